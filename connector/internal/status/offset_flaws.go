package status

// Tables whose keys or versions of offsets can lose rows.

import "nyala/connector/internal/cluster/definition"

// mergeOffsetFlaws adds a note for each flaw. They leave the cluster healthy, because only another table
// removes them, and until then they must not block a rolling restart.
func (s *Builder) mergeOffsetFlaws() {
	for _, f := range definition.OffsetFlaws(s.Config, s.View, definition.RecordedPartitions(s.View, s.checkpoints)) {
		s.WarnOf(OfTable(f.Table), "%s: %s", f.Text, f.Remedy)
	}
}
