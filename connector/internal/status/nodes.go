package status

// The catalog's view of each node, for the status.

import (
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// placements counts what the catalog assigns to each node, by name.
type placements map[string]*placement

type placement struct {
	replicas, joining, leaving int
	toMove                     int   // as api.Node.ToMove
	bytes                      int64 // as reported by the node, or as recorded when the tablets went to sleep
}

// placedOn counts each node's replicas. said holds the nodes' own reports.
func placedOn(view *catalog.Snapshot, said map[string]api.Local) placements {
	out := placements{}
	for _, n := range view.Nodes {
		out[n.Name] = &placement{}
	}
	for _, t := range view.WithoutDropped().Tablets {
		for _, r := range t.Replicas {
			p := out[r.Node]
			if p == nil {
				continue // the node was removed
			}
			if n, _ := view.Node(r.Node); n.State == catalog.NodeDraining && (r.Leaving || canMove(view, t)) {
				p.toMove++
			}
			if t.ID == catalog.SystemTablet {
				continue
			}
			if r.Leaving {
				p.leaving++
				continue
			}
			p.replicas++
			if !r.Voter {
				p.joining++
			}
			if running, ok := said[r.Node].Replicas[TabletID(t.ID)]; ok {
				p.bytes += running.Bytes
			} else if t.Asleep != nil {
				p.bytes += t.Asleep.Bytes
			}
		}
	}
	return out
}

// canMove reports whether any node could accept a replica of a tablet.
func canMove(view *catalog.Snapshot, t *catalog.Tablet) bool {
	return slices.ContainsFunc(view.Nodes, func(n *catalog.Node) bool {
		return n.State == catalog.NodeUp && !slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Node == n.Name })
	})
}

// describe adds the catalog's information to a node's status.
func (p placements) describe(view *catalog.Snapshot, node *api.Node) {
	if has := p[node.ID]; has != nil {
		node.Placed, node.Joining, node.Leaving, node.ToMove, node.Bytes = has.replicas, has.joining, has.leaving, has.toMove, has.bytes
	}
	known, ok := view.Node(node.ID)
	if !ok {
		return
	}
	node.Draining, node.Successor = known.State == catalog.NodeDraining, known.Successor
	if down := node.State == api.StateDown; node.Draining || down == (known.State == catalog.NodeDown) {
		node.Since = time.UnixMicro(int64(known.Since)).UTC()
	}
	if system, ok := view.Tablet(catalog.SystemTablet); ok && node.Catalog == "" {
		if r, ok := system.Replica(known.Member()); ok && r.Voter {
			node.Catalog = api.CatalogVotes
		}
	}
}
