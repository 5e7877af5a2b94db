package store

// Finds where an ordered scan will reach its limit, from the keys alone.

import (
	"bytes"
	"slices"

	"nyala/store/internal/disk"
	"nyala/store/rowset"
)

// FirstKeys collects the first keys of an ordered scan with a limit, over several tablets. Without
// their Bound, the scan would read that many rows of every file, and discard most of them.
//
// The bound is an estimate. A reader continues beyond it if it gets too few rows, so no result
// depends on it. The zero value is ready to use.
type FirstKeys struct {
	limit      int
	descending bool
	keys       [][]byte      // in the order of the scan
	set        rowset.KeySet // the keys that can still be among them
	spare      []byte
}

// deadRowsMax is the number of dead rows after which a file is left to the scan, which skips them faster.
const deadRowsMax = 1 << 14

// Add adds the keys of a tablet. All calls must have the same options, except for the time. It adds
// nothing unless keys alone select the rows, and few of them.
func (f *FirstKeys) Add(t *Tablet, o ScanOptions) error {
	scan := &Scanner{}
	table, err := t.holdAll(scan, o.At)
	if err != nil {
		return err
	}
	defer disk.ReleaseAll(scan.disks)

	// Only a short scan of a key range has a useful bound. Any other condition on the rows could
	// reject the keys that are counted here.
	where, err := scan.bindKeys(table, &o)
	if err != nil || scan.keys.Keys != nil || !hasSmallLimit(table, &o, where) || o.After != 0 || o.Deleted || o.Dead || o.Markers {
		return err
	}
	if f.limit == 0 {
		f.limit = int(o.Limit)
		f.descending = o.Descending
		f.set = scan.keys
	}

	// The files come in the order of the scan. Once the first ones have filled the limit, the set
	// is so narrow that later files can be skipped without a read.
	slices.SortFunc(scan.disks, func(a, b *disk.RowSet) int {
		if f.descending {
			return bytes.Compare(b.Summary.Greatest, a.Summary.Greatest)
		}
		return bytes.Compare(a.Summary.Least, b.Summary.Least)
	})
	for _, rowSet := range scan.disks {
		if scan.seesNothingOf(rowSet) || !f.set.Overlaps(rowSet.Summary.Least, rowSet.Summary.Greatest) {
			continue
		}
		if err := f.addFile(rowSet, scan.at); err != nil {
			return err
		}
	}

	// The files have narrowed the set, so few of the unsorted rows are offered.
	for _, view := range scan.mems { // one that was just flushed is left out
		if len(view.batches) == 0 {
			continue
		}
		view.of.NeedKeys(t.withTurn)
		view.of.EachInRange(&f.set, view.endAt(scan.at), f.descending, func(row uint32, key []byte) bool {
			return !view.of.Alive(row, scan.at) || f.offer(key)
		})
	}
	return nil
}

func (f *FirstKeys) addFile(rowSet *disk.RowSet, at Timestamp) error {
	dead := rowSet.DeadAt(at)
	rows := 0
	skip := func(row uint32) bool {
		rows++
		return rows < deadRowsMax && dead.Has(row)
	}
	return rowSet.EachKey(f.set.From, f.set.To, f.descending, skip, func(key []byte) bool { return rows < deadRowsMax && f.offer(key) })
}

// offer adds a key, and reports whether it is among the first.
func (f *FirstKeys) offer(key []byte) bool {
	i, found := slices.BinarySearchFunc(f.keys, key, func(a, b []byte) int {
		if f.descending {
			return bytes.Compare(b, a)
		}
		return bytes.Compare(a, b)
	})
	if found || i == f.limit {
		return found
	}
	f.keys = slices.Insert(f.keys, i, append(f.spare[:0], key...))
	f.spare = nil
	if len(f.keys) > f.limit {
		f.keys, f.spare = f.keys[:f.limit], f.keys[f.limit]
	}
	if len(f.keys) == f.limit && f.descending {
		f.set.From = f.keys[f.limit-1]
	} else if len(f.keys) == f.limit {
		f.set.To = f.keys[f.limit-1]
	}
	return true
}

// Bound returns the ScanOptions.To, or in descending order the From, that leaves as many keys as the
// limit. It returns nil if there are fewer.
func (f *FirstKeys) Bound() []byte {
	if f.limit == 0 || len(f.keys) < f.limit {
		return nil
	}
	if f.descending {
		return f.set.From
	}
	return append(slices.Clip(f.set.To), 0)
}
