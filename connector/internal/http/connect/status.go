package connect

// The routes that describe connectors and their tasks.

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/connector/internal/status"
	"nyala/connector/web"
	"nyala/ingest"
)

// Connect's states. PAUSED is an operator's pause; backpressure is RUNNING.
const (
	running    = "RUNNING"
	paused     = "PAUSED"
	stopped    = "STOPPED"
	failed     = "FAILED"
	unassigned = "UNASSIGNED"
	restarting = "RESTARTING"
)

// State is the state of a connector or of a task.
type State struct {
	ID      *int   `json:"id,omitempty"`
	State   string `json:"state"`
	Worker  string `json:"worker_id"`
	Trace   string `json:"trace,omitempty"`
	Version string `json:"version"`
}

// Status is the state of a connector and of its tasks.
type Status struct {
	Name      string  `json:"name"`
	Connector State   `json:"connector"`
	Tasks     []State `json:"tasks"`
	Type      string  `json:"type"`
}

// Info is a connector's configuration, and the ids of its tasks.
type Info struct {
	Name   string             `json:"name"`
	Config configs.Properties `json:"config"`
	Tasks  []object           `json:"tasks"`
	Type   string             `json:"type"`
}

// ServeList lists the connectors.
func (s *Server) ServeList(w http.ResponseWriter, r *http.Request) error {
	view := s.latest(r.Context())
	all, expand := s.all(view), r.URL.Query()["expand"]
	if expand == nil {
		return web.WriteJSON(w, append([]string{}, slices.Sorted(maps.Keys(all))...))
	}
	out, nodes := map[string]object{}, s.SharedCluster.Nodes(r.Context())
	for name, k := range all {
		k = &Connector{name, k.properties, k.parts, view}
		out[name] = (object{})
		if slices.Contains(expand, "status") {
			out[name]["status"] = s.status(k, nodes)
		}
		if slices.Contains(expand, "info") {
			out[name]["info"] = s.info(k)
		}
	}
	return web.WriteJSON(w, out)
}

// ServeInfo responds with a connector's configuration and the ids of its tasks.
func (s *Server) ServeInfo(w http.ResponseWriter, _ *http.Request, k *Connector) error {
	return web.WriteJSON(w, s.info(k))
}

// ServeConfig responds with a connector's configuration.
func (s *Server) ServeConfig(w http.ResponseWriter, _ *http.Request, k *Connector) error {
	return web.WriteJSON(w, toConnect(k.properties))
}

// ServeStatus responds with the state of a connector and its tasks.
func (s *Server) ServeStatus(w http.ResponseWriter, r *http.Request, k *Connector) error {
	return web.WriteJSON(w, s.status(k, s.SharedCluster.Nodes(r.Context())))
}

// ServeTasks lists a connector's tasks, which all have its configuration.
func (s *Server) ServeTasks(w http.ResponseWriter, _ *http.Request, k *Connector) error {
	tasks := s.taskIDs(k)
	for i, id := range tasks {
		tasks[i] = object{"id": id, "config": toConnect(k.properties)}
	}
	return web.WriteJSON(w, tasks)
}

// ServeTaskStatus responds with the state of one task.
func (s *Server) ServeTaskStatus(w http.ResponseWriter, r *http.Request, k *Connector) error {
	task, err := s.task(r, k)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, task)
}

// ServeTopics lists the topics that a connector reads.
func (s *Server) ServeTopics(w http.ResponseWriter, r *http.Request, k *Connector) error {
	topics := []string{}
	for _, l := range s.SharedCluster.Nodes(r.Context()).Said {
		for _, part := range k.parts {
			for _, p := range slices.Concat(l.Connectors[part.Name].Partitions, l.Connectors[part.Name].Unread) {
				topics = append(topics, p.Topic)
			}
		}
	}
	slices.Sort(topics)
	return web.WriteJSON(w, object{k.name: object{"topics": slices.Compact(topics)}})
}

// ServeResetTopics has nothing to reset, because ServeTopics lists no past topics.
func ServeResetTopics(w http.ResponseWriter, _ *http.Request) error {
	return respond(w, http.StatusAccepted, nil)
}

func (s *Server) task(r *http.Request, k *Connector) (State, error) {
	tasks := s.status(k, s.SharedCluster.Nodes(r.Context())).Tasks
	i, err := strconv.Atoi(r.PathValue("task"))
	if err != nil || i < 0 || i >= len(tasks) {
		return State{}, notFound("connector %s has no task %q", k.name, r.PathValue("task"))
	}
	return tasks[i], nil
}

func (s *Server) info(k *Connector) Info {
	return Info{k.name, toConnect(k.properties), s.taskIDs(k), "sink"}
}

func (s *Server) taskIDs(k *Connector) []object {
	ids := []object{}
	for range s.SharedCluster.Directory.All() {
		if s.stateOf(k) != stopped {
			ids = append(ids, object{"connector": k.name, "task": len(ids)})
		}
	}
	return ids
}

// stateOf returns the state of a connector's most active part. One that is still finishing the records
// below its cut is running.
func (s *Server) stateOf(k *Connector) string {
	if len(k.parts) == 0 { // create_tables waits for a topic
		return running
	}
	out := stopped
	for _, part := range k.parts {
		known, ok := k.view.Connector(part.Name)
		if !ok {
			return unassigned
		}
		switch status.StateOf(known, s.System.Catalog.Checkpoint) {
		case api.ConnectorStopped:
		case api.ConnectorSuspended:
			out = paused
		default:
			return running
		}
	}
	return out
}

func (s *Server) status(k *Connector, nodes control.Nodes) Status {
	own := State{State: s.stateOf(k), Worker: nodes.Said[s.SharedCluster.Node].Node.HTTP, Version: s.SharedCluster.Version}
	out := Status{k.name, own, []State{}, "sink"}
	if own.State == stopped {
		return out
	}
	for i, name := range nodes.Names {
		task, l := own, nodes.Said[name]
		task.ID, task.Worker = &i, l.Node.HTTP
		for _, part := range k.parts {
			share, runs := l.Connectors[part.Name]
			task.Trace = cmp.Or(task.Trace, failureOf(share))
			if task.Trace != "" {
				task.State = failed
			} else if !runs || (share.State == api.ConnectorStarting || share.Silent != "") && own.State == running {
				task.State = unassigned
			}
		}
		out.Tasks = append(out.Tasks, task)
	}
	return out
}

// failureOf returns why a node's share of a connector needs an operator, or "".
func failureOf(share api.NodeConnector) string {
	for _, p := range share.Partitions {
		if p.Held || share.State == api.ConnectorFailed && p.State != api.ConnectorRunning && p.Reason != "" {
			return fmt.Sprintf("partition %d of %s: %s", p.Partition, p.Topic, p.Reason)
		}
	}
	if share.State == api.ConnectorFailed {
		return cmp.Or(share.Reason, "see nyala status")
	}
	if share.LagSeconds < ingest.SilentAfter.Seconds() { // a broker may be restarting
		return ""
	}
	return share.Silent
}
