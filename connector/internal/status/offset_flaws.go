package status

// Tables whose keys or versions of offsets can lose rows.

import "nyala/connector/internal/cluster/definition"

// mergeOffsetFlaws adds a note for each flaw. They leave the cluster healthy, because only another table
// removes them, and until then they must not block a rolling restart.
func (s *clusterStatus) mergeOffsetFlaws() {
	for _, f := range definition.OffsetFlaws(s.config, s.view, definition.RecordedPartitions(s.view, s.checkpoints)) {
		s.warnOf(ofTable(f.Table), "%s: %s", f.Text, f.Remedy)
	}
}
