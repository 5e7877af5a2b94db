package store

// Selects the rowsets to rewrite after a change of columns.

import (
	"nyala/store/internal/disk"
	"nyala/store/schema"
)

// Purged returns the schema version of the last drop of a column if no DiskRowSet has a dropped
// column, and otherwise 0.
func (t *Tablet) Purged() uint32 {
	s := t.stateNow()
	if pickDropped(s.disks, s.schema) != nil {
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

// pickOlder selects one rowset that was written before a schema version, or returns nil.
func pickOlder(disks []*disk.RowSet, version uint32) []*disk.RowSet {
	for _, d := range disks {
		if d.Summary.SchemaVersion < version {
			return []*disk.RowSet{d}
		}
	}
	return nil
}

// pickDropped selects one rowset that has a column or a field which s has dropped, or returns nil.
func pickDropped(disks []*disk.RowSet, s *schema.Schema) []*disk.RowSet {
	for c := range s.AllDropped() {
		for _, d := range disks {
			if d.Summary.SchemaVersion < c.Until && s.At(d.Summary.SchemaVersion).ByID(c.ID) != nil {
				return []*disk.RowSet{d}
			}
		}
	}
	return nil
}
