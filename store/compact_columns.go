package store

// Decides which changes of columns a compaction may apply.

import (
	"nyala/store/internal/policy"
	"nyala/store/schema"
)

// Purged returns the schema version of the last drop of a column if no DiskRowSet has a dropped
// column, and otherwise 0.
func (t *Tablet) Purged() uint32 {
	s := t.stateNow()
	if policy.PickDropped(s.disks, s.schema) != nil {
		return 0
	}
	return s.schema.LastDrop()
}

// durableSchema returns the schema whose dropped columns a compaction may remove. A later drop must
// wait, because a partial row that is replayed after a restart may still read the column.
func (s *state) durableSchema() *schema.Schema {
	if s.schema.LastDrop() <= s.saved.SchemaVersion {
		return s.schema
	}
	return s.schema.At(s.saved.SchemaVersion)
}

// durableBloomChange returns the version whose Bloom filters a compaction writes, or 0.
func (s *state) durableBloomChange() uint32 {
	return s.schema.At(s.saved.SchemaVersion).LastBloomChange()
}
