package store

// A tablet at an instant as Parquet files, and the rows in them that a reader must not see.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// ErrNoPart says that this replica does not have a part, or not any more.
var ErrNoPart = errors.New("the replica does not have these rows")

// A run ends with the entry that brings it to runRows or runBytes. Only the last run of a MemRowSet
// grows, so only that one is encoded again for the next instant.
const (
	runRows    = 32 << 10
	runBytes   = 4 << 20
	runRowsMax = 1 << 20 // more than any entry adds to runRows
)

// PartID names a Part on all replicas of its tablet.
type PartID struct {
	RowSet, Hash uint64    // of a DiskRowSet: its id, and the beginning of its Parquet file's hash
	First, Last  Timestamp // of a run: the births of its first and last entry
}

// Part is rows of a tablet that other engines read as one file. It is a DiskRowSet, or a run: the
// rows of some entries in a row, in the order of (birth, key), dead ones included.
//
// A run is named by births and not by its MemRowSet. So a replica that has flushed it, or merged it,
// or was restarted, finds the same rows and makes the same file, as long as none of them died before
// the tablet's history begins.
//
// A Part belongs to one goroutine, which closes it.
type Part struct {
	ID      PartID
	mem     memView        // of a run in memory
	schema  *schema.Schema // with mem: says what the key is
	disk    *diskRowSet    // else
	flushed []uint32       // of a run on disk: its rows there
}

// Parts lists the parts that have all rows as of a time.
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
		for left := m.bornIn(0, s.at).batches; len(left) > 0; {
			n := runLength(left)
			parts = append(parts, &Part{ID: PartID{First: left[0].birth, Last: left[n-1].birth}, mem: memView{left[:n], m.deaths}, schema: columns})
			left = left[n:]
		}
	}
	return parts, nil
}

func (d *diskRowSet) partID() PartID {
	return PartID{RowSet: d.id, Hash: binary.BigEndian.Uint64(d.parquet.hash[:])}
}

// runLength is how many of the batches make the next run.
func runLength(batches []memBatch) (n int) {
	for rows, bytes := 0, 0; n < len(batches); n++ {
		if (rows >= runRows || bytes >= runBytes) && batches[n].birth != batches[n-1].birth { // an entry may be several batches
			break
		}
		b := batches[n].rows
		rows += b.Rows
		for i := range b.Columns {
			bytes += len(b.Columns[i].Values)
		}
	}
	return n
}

// bornIn is the batches of m that were born from first to last.
func (m memView) bornIn(first, last Timestamp) memView {
	for len(m.batches) > 0 && m.batches[0].birth < first {
		m.batches = m.batches[1:]
	}
	for n := len(m.batches); n > 0 && m.batches[n-1].birth > last; n-- {
		m.batches = m.batches[:n-1]
	}
	return m
}

// rows lists the rows that were ever alive.
func (m memView) rows(yield func(batch.Ref) bool) {
	for i, b := range m.batches {
		for row := range uint32(b.rows.Rows) {
			if m.deaths.at(b.first+row) != b.birth && !yield(batch.Ref{Batch: uint32(i), Row: row}) {
				return
			}
		}
	}
}

// inOrder lists the rows of a run in memory as its file has them. Senders sort their entries by key,
// but a tablet takes any order.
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
		return cmp.Or(cmp.Compare(batches[a.Batch].birth, batches[b.Batch].birth),
			bytes.Compare(keys.At(starts[a.Batch]+int(a.Row)), keys.At(starts[b.Batch]+int(b.Row))))
	})
}

// Part finds a part that Parts has listed, on this replica or another. A run may lack rows that are
// older than the history: the caller compares the file with the one that it expects.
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
		if m = m.bornIn(id.First, id.Last); len(m.batches) > 0 {
			return &Part{ID: id, mem: m, schema: columns}, nil
		}
	}
	for _, d := range disks { // the rows of one MemRowSet stay together
		rows, err := d.BornIn(id.First, id.Last, true)
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 && len(rows) <= runRowsMax {
			d.refs.Add(1)
			return &Part{ID: id, disk: d, flushed: rows}, nil
		}
	}
	return nil, missing
}

// Close lets go of the part's files.
func (p *Part) Close() {
	if p.disk != nil {
		p.disk.release()
	}
}

// Rows is the number of rows in the part's file. A run of deletes has none, and no file.
func (p *Part) Rows() (n int) {
	if p.ID.RowSet != 0 {
		return p.disk.Rows()
	}
	for range p.mem.rows {
		n++
	}
	return n + len(p.flushed)
}

// Stored is how many bytes at the beginning of the file are read by ReadStored.
func (p *Part) Stored() int64 {
	if p.ID.RowSet == 0 {
		return 0
	}
	return p.disk.PagesEnd()
}

// ReadStored fills b with bytes of the file, below Stored.
func (p *Part) ReadStored(b []byte, off int64) error { return p.disk.ReadPages(b, off) }

// Serve makes the rest of the file, for a table of the schema s.
func (p *Part) Serve(e *rowset.Encoder, s *schema.Schema) (rowset.Served, error) {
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
	scan, err := p.disk.Scan(rowset.ScanOptions{Columns: s.Columns, After: p.ID.First - 1, At: p.ID.Last})
	if err != nil {
		return rowset.Served{}, err
	}
	defer scan.Close()
	places := make(map[uint32]int, len(p.flushed))
	for i, row := range p.flushed {
		places[row] = i
	}
	var batches []*batch.Batch
	refs := make([]batch.Ref, len(p.flushed))
	for {
		b, err := scan.Next()
		if err == io.EOF {
			return e.Rows(s, batches, refs)
		}
		if err != nil {
			return rowset.Served{}, err
		}
		for i, row := range b.Numbers {
			refs[places[row]] = batch.Ref{Batch: uint32(len(batches)), Row: uint32(i)}
		}
		batches = append(batches, &b.Batch)
	}
}

// HiddenSince returns a time from which Hidden stays the same up to at; 0 if no row is hidden at at.
// It is for parts that Parts(at) has listed.
func (p *Part) HiddenSince(at Timestamp) (since Timestamp) {
	note := func(_ uint32, died Timestamp) { since = max(since, died) }
	if p.disk == nil {
		last := p.mem.batches[len(p.mem.batches)-1]
		p.mem.deaths.span(uint64(p.mem.batches[0].first), uint64(last.first)+uint64(last.rows.Rows), at, note)
		return since
	}
	_, youngest := p.disk.Births()
	if youngest > at {
		return at
	}
	if p.disk.deaths.each(uint32(p.disk.rows), at, note); since == 0 {
		return 0
	}
	return max(since, youngest)
}

// Hidden lists the positions in the part's file whose rows are dead at a time, or in a DiskRowSet not
// born yet. They ascend.
func (p *Part) Hidden(at Timestamp) (hidden []uint32, err error) {
	if p.ID.RowSet != 0 {
		hidden, err = p.disk.BornIn(at+1, math.MaxInt64, false)
		p.disk.deaths.each(uint32(p.disk.rows), at, func(row uint32, _ Timestamp) { hidden = append(hidden, row) })
		slices.Sort(hidden)
		return hidden, err
	}
	position := uint32(0)
	next := func(died Timestamp) {
		if died != 0 && died <= at {
			hidden = append(hidden, position)
		}
		position++
	}
	for _, ref := range p.inOrder() {
		next(p.mem.deaths.at(p.mem.batches[ref.Batch].first + ref.Row))
	}
	for _, row := range p.flushed {
		next(p.disk.deaths.at(row))
	}
	return hidden, nil
}
