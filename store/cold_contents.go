package store

// Describes the cold rowsets of a tablet, so that their objects can be read without any replica.

import (
	"cmp"
	"errors"
	"path"

	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
)

// ColdContents says which rows of a tablet's objects are live. It has no key or other value of a row.
// Its JSON is stored in cold storage, so its fields never change.
type ColdContents struct {
	AsOf      Timestamp      `json:"as_of"` // that of the tablet's last entry
	RowSets   []StoredRowSet `json:"rowsets"`
	LocalRows int64          `json:"local_rows"` // the live rows that only the replicas have
}

// StoredRowSet is a cold rowset with its dead rows.
type StoredRowSet struct {
	Parquet NamedObject `json:"parquet"`
	Keys    NamedObject `json:"keys"`
	Rows    int64       `json:"rows"` // including the dead ones
	// Dead has the runs of dead rows, in order. Each is two uvarints: the number of live rows since the
	// previous run, and its length.
	Dead []byte `json:"dead,omitempty"`
}

// NamedObject is an object with its name in the tablet's directory.
type NamedObject struct {
	Name string `json:"name"`
	Object
}

// ColdContents reads only local files.
func (t *Tablet) ColdContents() (ColdContents, error) {
	t.mu.RLock()
	s := t.mu.state
	disks := s.holdRowSets(disk.IDs(s.disks))
	t.mu.RUnlock()
	defer disk.ReleaseAll(disks)
	if err := cmp.Or(s.failed, t.checkNotGivingUp(&s)); err != nil {
		return ColdContents{}, err
	}

	out := ColdContents{AsOf: s.last, LocalRows: t.Brief().Rows}
	for _, d := range disks {
		if !d.IsCold() {
			continue
		}
		files := coldFilesOf(d.Added, d.Cold.Directory)
		runs, dead, err := d.DeadRuns(s.last)
		if err != nil {
			return ColdContents{}, err
		}
		out.RowSets = append(out.RowSets, StoredRowSet{files[0].named(), files[1].named(), int64(d.Rows), runs})
		out.LocalRows = max(0, out.LocalRows-(int64(d.Rows)-dead))
	}
	return out, nil
}

func (f ColdFile) named() NamedObject { return NamedObject{path.Base(f.Location), f.Object} }

// Mask returns the rowset.ScanOptions.Mask that leaves the dead rows out.
func (s *StoredRowSet) Mask() (func(first int, selection []uint64), error) {
	if s.Rows < 0 || s.Rows > manifest.RowsMax {
		return nil, errors.Join(errors.New("store: the number of rows is invalid"), rowset.ErrCorrupt)
	}
	bits := make([]uint64, (s.Rows+63)/64)
	r := manifest.NewDecoder(s.Dead)
	for row, rows := uint64(0), uint64(s.Rows); len(r.Rest()) > 0; {
		live, dead := r.Uvarint(), r.Uvarint()
		if r.Err() != nil || live > rows-row || dead > rows-row-live {
			return nil, errors.Join(errors.New("store: the list of dead rows is invalid"), rowset.ErrCorrupt)
		}
		for row += live; dead > 0; dead-- {
			bits[row/64] |= 1 << (row % 64)
			row++
		}
	}
	return func(first int, selection []uint64) { deletion.ClearBits(selection, bits, -first) }, nil
}
