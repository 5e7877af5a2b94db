package policy

// Selects the rowsets to rewrite after a change of columns.

import (
	"nyala/store/internal/disk"
	"nyala/store/schema"
)

// PickOlder selects one rowset that was written before a schema version, or returns nil.
func PickOlder(disks []*disk.RowSet, version uint32) []*disk.RowSet {
	for _, d := range disks {
		if d.Summary.SchemaVersion < version {
			return []*disk.RowSet{d}
		}
	}
	return nil
}

// PickDropped selects one rowset that has a column or a field which s has dropped, or returns nil.
func PickDropped(disks []*disk.RowSet, s *schema.Schema) []*disk.RowSet {
	for c := range s.AllDropped() {
		for _, d := range disks {
			if d.Summary.SchemaVersion < c.Until && s.At(d.Summary.SchemaVersion).ByID(c.ID) != nil {
				return []*disk.RowSet{d}
			}
		}
	}
	return nil
}
