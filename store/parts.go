package store

// Presents a tablet snapshot as Parquet files, with the rows that readers must skip.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// ErrNoPart means that this replica does not have a part, or no longer has it.
var ErrNoPart = errors.New("the replica does not have these rows")

// A run ends with the entry that brings it to runRows or runBytes. Only the last run of a MemRowSet
// grows, so only that one is re-encoded for the next snapshot.
const (
	runRows    = 32 << 10
	runBytes   = 4 << 20
	runRowsMax = 1 << 20 // more than runRows plus the rows of any entry
)

// PartID identifies a Part on all replicas of its tablet.
type PartID struct {
	RowSet, Hash uint64    // for a DiskRowSet: its id, and a prefix of its Parquet file's hash
	First, Last  Timestamp // for a run: the timestamps of its first and last entries
}

// Part is a set of rows that other engines read as one file. It is either a DiskRowSet or a run. A
// run holds the rows of consecutive entries, including dead rows, sorted by insert time and key.
//
// A run is identified by insert times rather than by its MemRowSet. A replica that has since
// flushed, compacted or restarted therefore finds the same rows and produces the same file, as long
// as none of them was deleted before the tablet's horizon.
//
// A Part is not safe for concurrent use, and must be closed.
type Part struct {
	ID      PartID
	mem     memView        // set for a run in memory
	schema  *schema.Schema // set with mem; defines the key
	disk    *diskRowSet    // set otherwise
	flushed []uint32       // for a run on disk: its row numbers there
}

// Parts returns the parts that together contain all rows as of at.
func (t *Tablet) Parts(at Timestamp) (parts []*Part, err error) {
	var s Scanner
	columns, err := t.snapshot(&s, at)
	if err != nil {
		return nil, err
	}
	for _, d := range s.disks {
		if least, _ := d.Births(); least > s.at {
			d.release()
			continue
		}
		parts = append(parts, &Part{ID: d.partID(), disk: d})
	}
	for _, m := range s.mems {
		for left := m.insertedIn(0, s.at).batches; len(left) > 0; {
			n := runLength(left)
			parts = append(parts, &Part{ID: PartID{First: left[0].insertTime, Last: left[n-1].insertTime},
				mem: memView{batches: left[:n], deletions: m.deletions}, schema: columns})
			left = left[n:]
		}
	}
	return parts, nil
}

func (d *diskRowSet) partID() PartID {
	return PartID{RowSet: d.id, Hash: binary.BigEndian.Uint64(d.parquet.hash[:])}
}

// runLength returns the number of batches in the next run.
func runLength(batches []memBatch) (n int) {
	for rows, bytes := 0, 0; n < len(batches); n++ {
		if (rows >= runRows || bytes >= runBytes) && batches[n].insertTime != batches[n-1].insertTime { // an entry may span several batches
			break
		}
		b := batches[n].rows
		rows += b.Rows
		for i := range b.Columns {
			bytes += len(b.Columns[i].Stored().Values)
		}
	}
	return n
}

// insertedIn returns the batches of m with insert times in [first, last].
func (m memView) insertedIn(first, last Timestamp) memView {
	for len(m.batches) > 0 && m.batches[0].insertTime < first {
		m.batches = m.batches[1:]
	}
	for n := len(m.batches); n > 0 && m.batches[n-1].insertTime > last; n-- {
		m.batches = m.batches[:n-1]
	}
	return m
}

// rows iterates over the rows that were ever visible.
func (m memView) rows(yield func(batch.Ref) bool) {
	for i, b := range m.batches {
		for row := range uint32(b.rows.Rows) {
			if m.deletions.at(b.first+row) != b.insertTime && !yield(batch.Ref{Batch: uint32(i), Row: row}) {
				return
			}
		}
	}
}

// inOrder returns the rows of an in-memory run in file order. Senders sort their entries by key,
// but a tablet accepts any order.
func (p *Part) inOrder() []batch.Ref {
	if p.disk != nil {
		return nil
	}
	batches, keys := p.mem.batches, batch.NewKeys(p.schema)
	starts := make([]int, len(batches))
	for i, b := range batches {
		starts[i] = keys.Len()
		keys.Append(b.rows, 0, b.rows.Rows)
	}
	return slices.SortedFunc(p.mem.rows, func(a, b batch.Ref) int {
		return cmp.Or(cmp.Compare(batches[a.Batch].insertTime, batches[b.Batch].insertTime),
			bytes.Compare(keys.At(starts[a.Batch]+int(a.Row)), keys.At(starts[b.Batch]+int(b.Row))))
	})
}

// Part finds a part that Parts returned on this or another replica. A run may lack rows that have
// left the history, so the caller must compare the file with the expected one.
func (t *Tablet) Part(id PartID) (*Part, error) {
	var s Scanner
	columns, err := t.snapshot(&s, 0)
	if err != nil {
		return nil, err
	}
	disks := append(s.disks, t.manager.replaced.hold(t.spec.ID)...)
	defer releaseAll(disks)
	for _, d := range disks {
		if d.partID() == id {
			d.refs.Add(1)
			return &Part{ID: id, disk: d}, nil
		}
	}
	missing := fmt.Errorf("store: tablet %d: %w", t.spec.ID, ErrNoPart)
	if id.RowSet != 0 || id.Last > s.at {
		return nil, missing
	}
	for _, m := range s.mems {
		m = m.insertedIn(id.First, id.Last)
		if len(m.batches) > 0 {
			return &Part{ID: id, mem: m, schema: columns}, nil
		}
	}
	for _, d := range disks { // the rows of one MemRowSet stay together
		rows, err := d.BornIn(id.First, id.Last, true)
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			markers, err := d.markersSince(id.First - 1)
			if err != nil {
				return nil, err
			}
			rows = slices.DeleteFunc(rows, markers.has) // a run in memory lacks them too
		}
		if len(rows) > 0 && len(rows) <= runRowsMax {
			d.refs.Add(1)
			return &Part{ID: id, disk: d, flushed: rows}, nil
		}
	}
	return nil, missing
}

// Close releases the part's files.
func (p *Part) Close() {
	if p.disk != nil {
		p.disk.release()
	}
}

// Rows returns the number of rows in the part's file. A run of only deletes has no rows and no
// file.
func (p *Part) Rows() (n int) {
	if p.ID.RowSet != 0 {
		return p.disk.Rows()
	}
	for range p.mem.rows {
		n++
	}
	return n + len(p.flushed)
}

// Stored returns the length of the file's prefix that ReadStored serves.
func (p *Part) Stored() int64 {
	if p.ID.RowSet == 0 {
		return 0
	}
	return p.disk.PagesEnd()
}

// ReadStored fills b from the file at off. The range must lie below Stored.
func (p *Part) ReadStored(b []byte, off int64) error { return p.disk.ReadPages(b, off) }

// Serve generates the rest of the file, for a table with schema s.
func (p *Part) Serve(e *rowset.Encoder, s *schema.Schema) (rowset.Served, error) {
	if err := p.checkReadable(s); err != nil {
		return rowset.Served{}, err
	}
	if p.ID.RowSet != 0 {
		return e.RowSet(p.disk.RowSet, s)
	}
	if p.disk != nil {
		return p.serveFlushed(e, s)
	}
	var batches []*batch.Batch
	for _, b := range p.mem.batches {
		batches = append(batches, withoutDeletes(s, b.rows))
	}
	refs := p.inOrder()
	if len(refs) == 0 {
		return rowset.Served{}, ErrNoPart
	}
	return e.Rows(s, batches, refs)
}

func (p *Part) serveFlushed(e *rowset.Encoder, s *schema.Schema) (rowset.Served, error) {
	places := make(map[uint32]int, len(p.flushed))
	for i, row := range p.flushed {
		places[row] = i
	}
	var batches []*batch.Batch
	refs := make([]batch.Ref, len(p.flushed))
	err := p.disk.eachBatch(rowset.ScanOptions{Columns: s.Columns, After: p.ID.First - 1, At: p.ID.Last}, func(b *rowset.ScanBatch) {
		for i, row := range b.Numbers {
			if at, ok := places[row]; ok { // otherwise it is a delete marker
				refs[at] = batch.Ref{Batch: uint32(len(batches)), Row: uint32(i)}
			}
		}
		batches = append(batches, &b.Batch)
	})
	if err != nil {
		return rowset.Served{}, err
	}
	return e.Rows(s, batches, refs)
}

// HiddenSince returns a time from which Hidden is unchanged up to at, or 0 if no row is hidden at
// that time. The part must come from Parts(at).
func (p *Part) HiddenSince(at Timestamp) (since Timestamp) {
	note := func(_ uint32, deleted Timestamp) { since = max(since, deleted) }
	if p.disk == nil {
		last := p.mem.batches[len(p.mem.batches)-1]
		p.mem.deletions.span(uint64(p.mem.batches[0].first), uint64(last.first)+uint64(last.rows.Rows), at, note)
		return since
	}
	_, youngest := p.disk.Births()
	if youngest > at {
		return at
	}
	p.disk.deletions.each(uint32(p.disk.rows), at, note)
	if since == 0 {
		return 0
	}
	return max(since, youngest)
}

// Hidden returns the ascending file positions of the rows that are invisible as of at: dead rows
// and, in a DiskRowSet, rows inserted later.
func (p *Part) Hidden(at Timestamp) (hidden []uint32, err error) {
	if p.ID.RowSet != 0 {
		hidden, err = p.disk.BornIn(at+1, math.MaxInt64, false)
		p.disk.deletions.each(uint32(p.disk.rows), at, func(row uint32, _ Timestamp) { hidden = append(hidden, row) })
		slices.Sort(hidden)
		return hidden, err
	}
	position := uint32(0)
	next := func(deleted Timestamp) {
		if deleted != 0 && deleted <= at {
			hidden = append(hidden, position)
		}
		position++
	}
	for _, ref := range p.inOrder() {
		next(p.mem.deletions.at(p.mem.batches[ref.Batch].first + ref.Row))
	}
	for _, row := range p.flushed {
		next(p.disk.deletions.at(row))
	}
	return hidden, nil
}
