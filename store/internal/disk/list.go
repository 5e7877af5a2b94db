package disk

// Functions of several DiskRowSets.

import "slices"

// ReleaseAll releases each rowset.
func ReleaseAll(disks []*RowSet) {
	for _, d := range disks {
		d.Release()
	}
}

// IDs returns the ids of rowsets.
func IDs(disks []*RowSet) (ids []uint64) {
	for _, d := range disks {
		ids = append(ids, d.ID)
	}
	return ids
}

// TotalRows counts the rows of rowsets, including dead ones.
func TotalRows(disks []*RowSet) (n int64) {
	for _, d := range disks {
		n += int64(d.Rows)
	}
	return n
}

// TotalBytes returns the space that rowsets take, on the local disk and in cold storage.
func TotalBytes(disks []*RowSet) (n int64) {
	for _, d := range disks {
		n += d.FileBytes() + d.RunBytes()
		if d.IsCold() {
			n += d.Cold.Stub.Size
		}
	}
	return n
}

// Warm returns the rowsets whose files are on the local disk.
func Warm(disks []*RowSet) []*RowSet {
	return slices.DeleteFunc(slices.Clone(disks), (*RowSet).IsCold)
}

// FirstCold returns a cold rowset, or nil if there is none.
func FirstCold(disks []*RowSet) *RowSet {
	if i := slices.IndexFunc(disks, (*RowSet).IsCold); i >= 0 {
		return disks[i]
	}
	return nil
}

// WithOldestDead returns the rowset with the earliest delete time, or nil if no row is dead.
func WithOldestDead(disks []*RowSet) (oldest *RowSet) {
	for _, d := range disks {
		if at := d.FirstDeletion(); at != 0 && (oldest == nil || at < oldest.FirstDeletion()) {
			oldest = d
		}
	}
	return oldest
}
