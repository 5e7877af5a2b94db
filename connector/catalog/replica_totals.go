package catalog

// Counts missing and moving replicas, for the metrics.

// ReplicaTotals counts the under-replicated tablets and the joining replicas. Replicas on down
// nodes do not count, and a node is down 30 seconds after its last response.
func (s *Snapshot) ReplicaTotals() (under, joining int) {
	for _, t := range s.Tablets {
		have := 0
		for _, r := range t.Replicas {
			n, ok := s.Node(r.Node)
			switch {
			case r.isJoining():
				joining++
			case !r.Leaving && ok && n.Incarnation == r.Incarnation && n.State != NodeDown:
				have++
			}
		}
		if table, ok := s.TableByID(t.Table); ok && have < table.Replicas {
			under++
		}
	}
	return under, joining
}
