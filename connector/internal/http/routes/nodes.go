package routes

// Routes that list, drain, undrain, replace and remove nodes.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/web"
	"nyala/internal/wait"
)

func (s *Routes) getNodes(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.SharedCluster.Brief(r.Context()).Nodes)
}

// drainNode moves a node's replicas and leaderships away, and keeps new ones off it.
func (s *Routes) drainNode(w http.ResponseWriter, r *http.Request) error {
	return s.changeNode(w, r, func(ctx context.Context, view *catalog.Snapshot, node *catalog.Node) error {
		if node.State == catalog.NodeDraining {
			return nil
		}
		if why := cannotSpare(view, s.SharedCluster.Brief(ctx).Nodes, node.Name); why != "" {
			return web.Errorf(http.StatusConflict, "too_few_nodes", "node %s cannot be drained: %s", node.Name, why)
		}
		return s.changeCatalog(ctx, catalog.SetNodeState{Name: node.Name, Incarnation: node.Incarnation, State: catalog.NodeDraining})
	})
}

// undrainNode returns a drained node to service.
func (s *Routes) undrainNode(w http.ResponseWriter, r *http.Request) error {
	return s.changeNode(w, r, func(ctx context.Context, _ *catalog.Snapshot, node *catalog.Node) error {
		if node.State != catalog.NodeDraining {
			return nil
		}
		return s.changeCatalog(ctx, catalog.SetNodeState{Name: node.Name, Incarnation: node.Incarnation, State: catalog.NodeUp})
	})
}

// replaceNode moves all of a node's replicas to another node.
func (s *Routes) replaceNode(w http.ResponseWriter, r *http.Request) error {
	return s.changeNode(w, r, func(ctx context.Context, view *catalog.Snapshot, node *catalog.Node) error {
		nodes, by := s.SharedCluster.Brief(ctx).Nodes, r.URL.Query().Get("by")
		i := slices.IndexFunc(nodes, func(o api.Node) bool { return o.ID == by })
		if _, ok := view.Node(by); !ok || i < 0 {
			return noNode(nodes, by)
		}
		if by == node.Name || nodes[i].Draining || nodes[i].State == api.StateDown {
			return web.Errorf(http.StatusConflict, "bad_successor",
				"node %s cannot replace %s: want a different node that is up and not drained", by, node.Name)
		}
		if why := cannotSpare(view, nodes, node.Name); why != "" {
			return web.Errorf(http.StatusConflict, "too_few_nodes", "node %s cannot be replaced: %s", node.Name, why)
		}
		if err := s.checkNoDuties(view, node.Name); err != nil {
			return err
		}
		return s.changeCatalog(ctx, catalog.ReplaceNode{Name: node.Name, Incarnation: node.Incarnation, By: by})
	})
}

// removeNode permanently removes a node that has no replicas from the cluster.
func (s *Routes) removeNode(w http.ResponseWriter, r *http.Request) error {
	view := s.Catalog.Snapshot()
	if name := r.PathValue("node"); view.Awaits(name) {
		return s.withdrawNode(w, r, name)
	}
	node, ok := view.Node(r.PathValue("node"))
	if !ok {
		return noNode(s.SharedCluster.Brief(r.Context()).Nodes, r.PathValue("node"))
	}
	if why := cannotLose(view, node.Name); why != "" {
		return web.Errorf(http.StatusConflict, "too_few_nodes", "node %s cannot be removed: %s", node.Name, why)
	}
	if err := s.checkNoDuties(view, node.Name); err != nil {
		return err
	}
	for _, t := range view.WithoutDropped().Tablets {
		if _, placed := t.Replica(node.Member()); placed {
			return web.Errorf(http.StatusConflict, "node_in_use", "node %s still has replicas, or a vote on the catalog: drain it first",
				node.Name)
		}
	}
	err := s.changeCatalog(r.Context(), catalog.RemoveNode{Name: node.Name, Incarnation: node.Incarnation})
	if err != nil && !s.Catalog.Snapshot().IsRemoved(node.Member()) { // a retry finds no such node
		return err
	}
	return web.WriteJSON(w, api.RemovedNode{ID: node.Name})
}

// checkNoDuties rejects the removal of a node that a backup or an export names, because no other node
// would take those over.
func (s *Routes) checkNoDuties(view *catalog.Snapshot, node string) error {
	config := s.Definition.At(view).Config
	var duties []string
	for _, b := range config.Backups {
		if b.Node == node {
			duties = append(duties, "the backups to "+b.To)
		}
	}
	for _, e := range config.Exports {
		if e.Node == node {
			duties = append(duties, "the export to "+e.Location())
		}
	}
	if duties == nil {
		return nil
	}
	return web.Errorf(http.StatusConflict, "node_has_duties",
		"node %s cannot leave, because only it writes %s: first change their `node` in the definition, with nyala apply",
		node, strings.Join(duties, ", "))
}

// changeNode applies a change to the node that a request names, and responds with its new status.
func (s *Routes) changeNode(w http.ResponseWriter, r *http.Request,
	do func(context.Context, *catalog.Snapshot, *catalog.Node) error) error {
	name, view := r.PathValue("node"), s.Catalog.Snapshot()
	node, ok := view.Node(name)
	if !ok {
		return noNode(s.SharedCluster.Brief(r.Context()).Nodes, name)
	}
	if err := do(r.Context(), view, node); err != nil {
		return err
	}
	return s.writeNode(w, r, name)
}

// writeNode responds with a node's status.
func (s *Routes) writeNode(w http.ResponseWriter, r *http.Request, name string) error {
	nodes := s.SharedCluster.Brief(r.Context()).Nodes
	i := slices.IndexFunc(nodes, func(o api.Node) bool { return o.ID == name })
	if i < 0 {
		return noNode(nodes, name)
	}
	return web.WriteJSON(w, nodes[i])
}

// noNode returns the error for a node that is unknown or has never joined.
func noNode(nodes []api.Node, name string) error {
	var names []string
	for _, node := range nodes {
		if node.ID == name {
			return web.Errorf(http.StatusNotFound, "node_not_found",
				"node %s is known, but has never joined the cluster: %s", name, node.Reason)
		}
		names = append(names, node.ID)
	}
	return web.Errorf(http.StatusNotFound, "node_not_found", "there is no node %q, want one of %s", name, strings.Join(names, ", "))
}

// electionLimit is how long a user's command is retried. A drain itself may move the catalog's
// leader.
const electionLimit = 5 * time.Second

// changeCatalog proposes a user's command, and waits until this node's catalog has applied it. The
// command may be applied twice.
func (s *Routes) changeCatalog(ctx context.Context, c catalog.Command) error {
	var rejected *catalog.RefusedError
	done, err := s.System.Propose(ctx, c)
	for end := time.Now().Add(electionLimit); err != nil && !errors.As(err, &rejected) && ctx.Err() == nil && time.Now().Before(end); {
		wait.Sleep(ctx, 100*time.Millisecond)
		done, err = s.System.Propose(ctx, c)
	}
	if err != nil {
		return system.AsConflict(err)
	}
	s.Logger.Info("node change requested by a user", "command", c.Kind(), "what", c)
	_, err = s.Catalog.Await(ctx, done.Generation)
	return err
}

// cannotSpare returns why the cluster cannot spare a node, or "" if it can. A drained node is about
// to be stopped, so the remaining nodes must form a quorum for each tablet and for the catalog.
func cannotSpare(view *catalog.Snapshot, nodes []api.Node, name string) string {
	replicas := 1
	for _, t := range view.Tables {
		replicas = max(replicas, t.Replicas)
	}
	if system, ok := view.Tablet(catalog.SystemTablet); ok {
		replicas = max(replicas, len(system.Replicas))
	}
	var left, gone []string
	for _, node := range nodes {
		switch {
		case node.ID == name:
		case node.Draining:
			gone = append(gone, node.ID+" is drained")
		case node.State == api.StateDown:
			gone = append(gone, node.ID+" is down")
		case node.Withdrawn != nil && node.Withdrawn.Quarantined:
			gone = append(gone, node.ID+" is quarantined")
		default:
			left = append(left, node.ID)
		}
	}
	if len(left) > replicas/2 {
		return ""
	}
	why := fmt.Sprintf("more than half of %d replicas must run", replicas)
	if replicas == 1 {
		why = "a replica must run"
	}
	why += ", and only " + strings.Join(left, ", ") + " would be left"
	if len(left) == 0 {
		why = "no node would be left"
	}
	if len(gone) > 0 {
		why += " (" + strings.Join(gone, ", ") + ")"
	}
	return why
}

// cannotLose returns why a node cannot be removed permanently, or "" if it can. The replicas of a
// tablet must be on different nodes.
func cannotLose(view *catalog.Snapshot, name string) string {
	left := len(view.Nodes) - 1
	if left == 0 {
		return "it is the last one"
	}
	most := 0
	for _, t := range view.Tables {
		most = max(most, t.Replicas)
	}
	if most > left {
		return fmt.Sprintf(
			"tables have %d replicas, each on a different node, and %d nodes would be left: first add a node, or change `replicas`",
			most, left)
	}
	return ""
}
