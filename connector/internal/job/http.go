package job

// Lists and cancels the jobs of a cluster.

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/web"
)

// cancellations says what a cancellation leaves behind, where that is more than unfinished work.
var cancellations = map[catalog.JobKind]string{
	catalog.JobRebuild: "Its copy is deleted. The table and the definition stay as they were.",
	catalog.JobRestore: "What it has copied is deleted, on all nodes.",
	catalog.JobDelete:  "The rows that it has deleted stay deleted. Repeat the delete to finish it.",
	catalog.JobPurge:   "The rows that it has deleted stay deleted, but may remain in files. Repeat the purge to finish it.",
	catalog.JobReplay:  "The dead letters that it has replayed stay rows. Repeat the replay to finish it.",
	catalog.JobWrite:   "Some of its rows may be written, and the others never will be. Its sequence number cannot be sent again.",
}

// Report lists the jobs that this node is responsible for.
func (r *Runner) Report() (list []api.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	jobs := map[string]api.Job{}
	for id, j := range r.mu.jobs {
		out := describe(j.spec)
		switch {
		case j.Err != nil:
			out.State, out.Seconds = api.JobFailing, time.Since(j.Failing).Seconds()
			out.Reason, _, _ = strings.Cut(j.Err.Error(), "\n")
		case j.Waits != "":
			out.State, out.Reason = api.JobWaiting, j.Waits
		case j.Cancelled:
			out.Reason = "its last run was cancelled"
		}
		jobs[id] = out
	}
	for _, u := range r.mu.runs {
		if out, known := jobs[u.ID]; u.progress != nil && out.State != api.JobFailing {
			if !known {
				out = describeRun(u.Job)
			}
			out.State, out.Seconds, out.Reason = api.JobRunning, time.Since(u.began).Seconds(), ""
			step, counted := u.progress.Report()
			out.Step, out.Progress, out.Bytes = cmp.Or(step, out.Step), counted, u.progress.Bytes.Load()
			jobs[u.ID] = out
		}
	}
	for id, w := range r.mu.watched {
		jobs[id] = w.describe()
	}
	for _, j := range jobs {
		j.Node = r.System.Self.Node
		list = append(list, j)
	}
	return sorted(list)
}

func describe(s Spec) api.Job {
	return api.Job{ID: s.ID(), Kind: string(s.Kind), Subject: s.Subject, Node: s.Node, State: api.JobScheduled, Step: s.Detail}
}

func describeRun(j catalog.Job) api.Job {
	return api.Job{ID: j.ID, Kind: string(j.Kind), Subject: j.Subject, Node: j.Node.Node}
}

func sorted(list []api.Job) []api.Job {
	slices.SortFunc(list, func(a, b api.Job) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// Server answers for the jobs of all nodes.
type Server struct {
	*Runner
	Nodes func(context.Context) control.Nodes
}

// List combines what the catalog calls for with what the nodes report.
func (s *Server) List(ctx context.Context) []api.Job {
	nodes, view := s.Nodes(ctx), s.System.Catalog.Snapshot()
	jobs, specs := map[string]api.Job{}, map[string]Spec{}
	for _, j := range view.Jobs {
		out := describeRun(j)
		out.State, out.Reason = api.JobUnknown, "node "+out.Node+" does not report it"
		jobs[j.ID] = out
	}
	for _, spec := range s.specs(view) {
		out := describe(spec)
		out.State = api.JobWaiting
		if spec.Step != nil {
			out.State, out.Reason = api.JobUnknown, "no node reports it: "+cmp.Or(spec.Node, "the catalog's leader")+" must be running"
		}
		jobs[out.ID], specs[out.ID] = out, spec
	}
	for _, name := range nodes.Names {
		for _, j := range nodes.Said[name].Jobs {
			if recorded, ok := view.Job(j.ID); !ok || recorded.Node.Node == name { // otherwise it is a former leader's
				jobs[j.ID] = j
			}
		}
	}
	list := []api.Job{}
	for id, j := range jobs {
		if recorded, _ := view.Job(id); recorded.Cancelled {
			j.State = api.JobCancelling
		}
		if specs[id].Required == "" && slices.Contains(catalog.JobKinds(), catalog.JobKind(j.Kind)) {
			j.Cancellation = cmp.Or(cancellations[catalog.JobKind(j.Kind)], "It stops, and runs again at its next turn.")
		}
		if idle := j.State == api.JobScheduled || j.Node == ""; !specs[id].Quiet || !idle {
			list = append(list, j)
		}
	}
	return sorted(list)
}

// ServeList responds with the jobs. It also works without a quorum.
func (s *Server) ServeList(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.List(r.Context()))
}

// ServeCancel cancels a job. It does not wait until the job has stopped.
func (s *Server) ServeCancel(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	ctx, cancel := context.WithTimeout(r.Context(), 3*s.System.Timeout())
	defer cancel()
	view, err := s.System.Latest(ctx)
	if err != nil {
		return err
	}
	id := query.Get("job")
	spec, wanted := s.find(view, id)
	recorded, runs := view.Job(id)
	command := spec.Cancel
	switch {
	case spec.Required != "":
		return web.Errorf(http.StatusConflict, "job_required", "job %s cannot be cancelled: %s", id, spec.Required)
	case command != nil:
	case runs:
		command = catalog.CancelJob{Run: recorded.JobRun}
	case wanted:
		return web.Errorf(http.StatusConflict, "job_not_running",
			"job %s is not running now: to end its schedule, remove it from the definition", id)
	case slices.ContainsFunc(s.List(ctx), func(j api.Job) bool { return j.ID == id && j.Cancellation == "" }):
		return web.Errorf(http.StatusConflict, "job_required", "job %s cannot be cancelled here: interrupt the command that started it", id)
	default:
		return web.Errorf(http.StatusNotFound, "job_not_found", "there is no job %q, or it has ended: nyala job list shows the jobs", id)
	}
	if _, err := s.System.Commit(ctx, command); err != nil {
		return system.AsConflict(err)
	}
	s.Logger.Warn("job cancelled", "job", id)
	return web.WriteJSON(w, struct{}{})
}
