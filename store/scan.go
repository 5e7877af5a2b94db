package store

// Scanner: a tablet's rows at a timestamp, as columns.

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Errors of Scan that a caller acts upon.
var (
	ErrNotYet = errors.New("the tablet has not reached that time") // propose an AdvanceEntry, then try again
	ErrTooOld = errors.New("the history does not reach back that far")
)

// ScanOptions say what a scan returns.
type ScanOptions struct {
	At      Timestamp          // rows born at or before it and not dead by then; 0: as of the last entry applied
	After   Timestamp          // only rows born after it: what was written since another scan; 0: all
	Columns []schema.ColumnID  // in this order; none: rows are counted only, and batches have no columns
	Where   []rowset.Predicate // all of which must hold
	Ordered bool               // by primary key; else in any order
	Limit   int64              // how many rows the caller will take, so that an ordered scan reads less; 0: all
	Memory  int64              // bytes that an ordered scan may hold, about; 0: MergeBytes
	// Schema is the table's as the reader knows it; nil: the tablet's. A replica that lags behind
	// may not have the newest columns yet. No row there has a value in them, so all have the
	// default, or null. A reader from before a column was widened gets the type that it knows.
	Schema *schema.Schema
}

// Scanner gives the rows of a tablet at one timestamp. It keeps the rowsets that it began with,
// whatever is flushed or replaced meanwhile, and holds no lock. It belongs to one goroutine.
type Scanner struct {
	at      Timestamp
	after   Timestamp
	columns []schema.Column
	asked   []schema.Column // columns, in the types that the reader knows
	fetch   []schema.Column // columns, and the key's where the order needs them
	filter  *rowset.Filter
	key     []byte // encoded, if the predicates name one primary key: rowsets know where it is
	mems    []memView
	indexes []*memRowSet // of mems, until the scan begins
	disks   []*diskRowSet
	scan    *rowset.Scan // of disks[0]
	merge   *merge       // when ordered
	counts  bool         // all rows, and nothing of them
	closed  bool
	steps   atomic.Int64

	selection []uint64
	refs      []batch.Ref
}

// memView is a MemRowSet as of when the scan began.
type memView struct {
	batches []memBatch
	deaths  *deaths
}

// Scan begins a scan; the caller closes it.
func (t *Tablet) Scan(o ScanOptions) (*Scanner, error) {
	s := &Scanner{after: o.After}
	if s.after == 0 {
		s.after = math.MinInt64
	}
	table, err := t.snapshot(s, o.At)
	if err != nil {
		return nil, err
	}
	if o.Schema != nil && o.Schema.Version > table.Version {
		table = o.Schema
	}
	if err := s.bind(table, &o); err != nil {
		return nil, errors.Join(fmt.Errorf("store: tablet %d: %w", t.spec.ID, err), s.Close())
	}
	if s.key != nil {
		for i, m := range s.indexes {
			s.mems[i].batches = m.batchesWith(s.key, s.at, s.mems[i].batches)
		}
	}
	s.indexes = nil
	if o.Ordered && s.key == nil { // else there is one row at most
		s.order(table, o.Memory, o.Limit)
	}
	return s, nil
}

// bind finds the columns and predicates of a scan in the table.
func (s *Scanner) bind(table *schema.Schema, o *ScanOptions) (err error) {
	for _, id := range o.Columns {
		i := table.PositionOf(id)
		if i < 0 {
			return fmt.Errorf("scan of column id %d, which its table does not have", id)
		}
		c := table.Columns[i]
		s.columns = append(s.columns, c)
		if o.Schema != nil && c.Widened > o.Schema.Version {
			c = c.Narrow()
		}
		s.asked = append(s.asked, c)
	}
	s.fetch = s.columns
	s.counts = len(o.Columns) == 0 && len(o.Where) == 0 && !o.Ordered
	if s.filter, err = rowset.NewFilter(o.Where, table.Columns); err != nil {
		return err
	}
	s.key = wholeKey(table, o.Where)
	return nil
}

// snapshot takes the rowsets as they are, and returns a schema that is as new as all of them.
func (t *Tablet) snapshot(s *Scanner, at Timestamp) (*schema.Schema, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s.at = at; at == 0 {
		s.at = t.mu.last
	}
	switch {
	case t.mu.failed != nil:
		return nil, t.mu.failed
	case s.at > t.mu.last:
		return nil, fmt.Errorf("store: tablet %d: scan at %d: want at most %d, the time of its last entry: %w", t.spec.ID, s.at, t.mu.last, ErrNotYet)
	case s.at < t.mu.horizon:
		return nil, fmt.Errorf("store: tablet %d: scan at %d: want at least %d, where its history begins: %w", t.spec.ID, s.at, t.mu.horizon, ErrTooOld)
	}
	s.mems = append(s.mems, memView{t.mu.batches, &t.mu.mem.deaths})
	s.indexes = append(s.indexes, t.mu.mem)
	for _, f := range t.mu.frozen {
		s.mems = append(s.mems, memView{f.batches, &f.deaths})
		s.indexes = append(s.indexes, f.memRowSet)
	}
	s.disks = slices.Clone(t.mu.disks)
	for _, d := range s.disks {
		d.refs.Add(1)
	}
	return t.mu.schema, nil
}

// At is the timestamp of the scan.
func (s *Scanner) At() Timestamp { return s.at }

// Steps grows while the scan gets on, whether it finds rows or not. Any goroutine may call it.
func (s *Scanner) Steps() int64 { return s.steps.Load() }

// Columns are those of the batches that Next returns.
func (s *Scanner) Columns() []schema.Column { return s.asked }

// Next returns rows, at least one, or io.EOF. The batch is the caller's; it may look into log
// entries and must not be changed.
func (s *Scanner) Next() (*batch.Batch, error) {
	b, err := s.next()
	if err != nil {
		return nil, err
	}
	if s.counts {
		return s.countOn(b)
	}
	for i := range s.asked {
		c := &s.asked[i]
		if !b.Columns[i].Fits(c.Type) {
			return nil, fmt.Errorf("store: column %s became %s while it was read: read again", c.Name, c.Type.Wide())
		}
		b.Columns[i] = *b.Columns[i].As(c.Type)
	}
	return b, nil
}

// A batch of a count sums up to countBatches others, until it has countRows. To hand a batch on
// costs more than to count its rows.
const countBatches, countRows = 64, 1 << 16

// countOn adds the rows of the next batches to b.
func (s *Scanner) countOn(b *batch.Batch) (*batch.Batch, error) {
	for n := 1; n < countBatches && b.Rows < countRows; n++ {
		more, err := s.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		b.Rows += more.Rows
	}
	return b, nil
}

func (s *Scanner) next() (*batch.Batch, error) {
	if s.closed {
		return nil, errors.New("store: scan is closed")
	}
	if s.merge != nil {
		return s.merge.next()
	}
	for len(s.mems) > 0 {
		m := &s.mems[0]
		if len(m.batches) == 0 {
			s.mems = s.mems[1:]
			continue
		}
		b := &m.batches[0]
		m.batches = m.batches[1:]
		if out := s.project(b, m.deaths); out != nil {
			return out, nil
		}
	}
	for len(s.disks) > 0 {
		c, err := s.nextOnDisk(s.disks[0])
		if err == nil {
			return &c.Batch, nil
		}
		if err != io.EOF {
			return nil, err
		}
		if s.scan != nil {
			s.scan.Close()
			s.scan = nil
		}
		s.disks[0].release()
		s.disks = s.disks[1:]
	}
	return nil, io.EOF
}

// nextOnDisk returns rows of d, or io.EOF.
func (s *Scanner) nextOnDisk(d *diskRowSet) (*rowset.ScanBatch, error) {
	if s.scan == nil {
		s.steps.Add(1)
		part := rowset.ScanOptions{Count: len(s.columns) == 0}
		if s.key != nil {
			first, versions, err := d.Lookup(s.key)
			if err != nil {
				return nil, fmt.Errorf("store: rowset %d: %w", d.id, err)
			}
			if versions == 0 {
				return nil, io.EOF
			}
			part.First, part.Next, part.Rows = first, first+versions, versions
		}
		var err error
		if s.scan, err = s.scanDisk(d, part); err != nil {
			return nil, err
		}
	}
	return s.scan.Next()
}

// Close ends the scan.
func (s *Scanner) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	if s.scan != nil {
		s.scan.Close()
	}
	if s.merge != nil {
		s.merge.close()
	}
	releaseAll(s.disks)
	s.disks = nil
	return nil
}

// scanDisk scans the part of d that First, Next and Rows of o say.
func (s *Scanner) scanDisk(d *diskRowSet, o rowset.ScanOptions) (*rowset.Scan, error) {
	o.Columns, o.Where, o.At, o.After = s.fetch, s.filter, s.at, s.after
	o.Mask = func(first int, selection []uint64) {
		s.steps.Add(1)
		d.deaths.mask(first, selection, s.at)
	}
	scan, err := d.RowSet.Scan(o)
	if err != nil {
		return nil, fmt.Errorf("store: rowset %d: %w", d.id, err)
	}
	return scan, nil
}

// wholeKey is the encoded primary key that the predicates name, nil if they do not name one. A row
// that has it must still fulfil them all.
func wholeKey(table *schema.Schema, where []rowset.Predicate) (key []byte) {
	for _, position := range table.Key {
		c := &table.Columns[position]
		i := slices.IndexFunc(where, func(p rowset.Predicate) bool { return p.Column == c.ID && p.Op == rowset.Equal })
		if i < 0 {
			return nil
		}
		key = schema.AppendKeyValue(key, c.Type, where[i].Values[0])
	}
	return key
}

// choose fills s.selection with the rows of b that the scan sees and that fulfil its predicates,
// and returns their number.
func (s *Scanner) choose(b *memBatch, dead *deaths) (n int) {
	s.steps.Add(1)
	if b.birth > s.at || b.birth <= s.after {
		return 0
	}
	words := (b.rows.Rows + 63) / 64
	s.selection = slices.Grow(s.selection[:0], words)[:words]
	for i := range s.selection {
		s.selection[i] = ^uint64(0)
	}
	if k := b.rows.Rows & 63; k != 0 {
		s.selection[words-1] = 1<<k - 1
	}
	dead.mask(int(b.first), s.selection, s.at)
	s.filter.Apply(b.rows, s.selection)
	for _, w := range s.selection {
		n += bits.OnesCount64(w)
	}
	return n
}

// project returns the wanted columns of the wanted rows of b, nil if there are none. If all rows
// are wanted, it does not copy the columns.
func (s *Scanner) project(b *memBatch, dead *deaths) *batch.Batch {
	n := s.choose(b, dead)
	switch {
	case n == 0:
		return nil
	case len(s.columns) == 0:
		return &batch.Batch{Rows: n}
	case n == b.rows.Rows:
		return rowset.Fill(b.rows, s.columns)
	}
	s.refs = appendSelected(s.refs[:0], s.selection, 0)
	return gather(s.columns, []*batch.Batch{rowset.Fill(b.rows, s.columns)}, s.refs)
}

// appendSelected appends a Ref to each selected row of batch number at.
func appendSelected(refs []batch.Ref, selection []uint64, at uint32) []batch.Ref {
	for i, w := range selection {
		for ; w != 0; w &= w - 1 {
			refs = append(refs, batch.Ref{Batch: at, Row: uint32(i*64 + bits.TrailingZeros64(w))})
		}
	}
	return refs
}
