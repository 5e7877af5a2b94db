package catalog

// Moves replicas off drained nodes.

// drain moves the replicas of drained nodes to other nodes. It needs no grace period, because these
// nodes are up and can serve their files.
func (h *healer) drain() {
	var draining []*nodeLoad
	for _, c := range h.nodes {
		if c.State == NodeDraining && c.replicas > 0 && c.silent == 0 {
			draining = append(draining, c)
		}
	}
	if len(draining) > 0 {
		h.repairing = true
		h.empty(draining, "%s is drained, and no other node can take %s")
	}
}
