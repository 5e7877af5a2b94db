package ordered

// An ordered scan, and what it needs from the scanner of its tablet.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/mem"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Options describe a Scan.
type Options struct {
	Table      *schema.Schema
	Columns    []schema.Column // of the returned batches
	Memory     int64           // approximate limit
	Limit      int64           // hint that lets the scan read less; 0 means all rows
	Descending bool
	Short      bool // it reads few rows of each file
	Temporary  Temporary
}

// Reader selects the rows of single rowsets, by the keys, predicates and timestamp of a scan.
type Reader interface {
	// ScanFile starts a scan of the part of a file that o.First, o.Next and o.Rows select. Its batches
	// have the columns of Scan.Fetched.
	ScanFile(d *disk.RowSet, o rowset.ScanOptions) (FileScan, error)
	// ScanRows starts a scan of a few rows that ScanFile has selected.
	ScanRows(d *disk.RowSet, rows rowset.Spans) (FileScan, error)
	// RowsWithKeys returns bounds of the rows of a file that have the wanted keys, or io.EOF if none has.
	RowsWithKeys(d *disk.RowSet) (first, end int, err error)
	// Select returns a bit for each row of a batch in memory, or nil if no row is selected. The bits
	// are valid until the next call.
	Select(b *mem.Batch, dead *deletion.Vector) []uint64
	// IsTrying reports whether the current call of Scan.Next must return rowset.ErrNotCached instead of
	// waiting for the disk.
	IsTrying() bool
}

// FileScan returns the selected rows of a file, as a rowset.Scan does.
type FileScan interface {
	Next() (*rowset.ScanBatch, error)
	TryNext() (*rowset.ScanBatch, error)
	Close()
}

// MemRows are the batches of a MemRowSet that a scan sees.
type MemRows struct {
	Batches   []mem.Batch
	Deletions *deletion.Vector
}

// Scan returns the rows of several rowsets in key order. It is not safe for concurrent use.
type Scan struct {
	reader  Reader
	columns []schema.Column
	fetch   []schema.Column // columns, plus the key columns
	short   bool
	merge   *merge
	spool   *spoolFile

	// The runs take these over once the plan is made.
	mems  []MemRows
	disks []*disk.RowSet
}

// NewScan plans a scan, and reads no rows yet. Unless it fails, the Scan takes over the caller's holds on
// disks, and must be closed.
func NewScan(reader Reader, o *Options, mems []MemRows, disks []*disk.RowSet) (*Scan, error) {
	s := &Scan{reader: reader, columns: o.Columns, short: o.Short, mems: mems, disks: disks}
	table := o.Table

	// The merge compares keys, so files must supply the key columns even if the reader does not
	// want them. They follow the reader's columns, where the output can drop them.
	s.fetch = slices.Clip(s.columns)
	key := &schema.Schema{}
	for _, position := range table.Key {
		column := table.Columns[position]
		i := slices.IndexFunc(s.fetch, func(f schema.Column) bool { return f.ID == column.ID })
		if i < 0 {
			i = len(s.fetch)
			s.fetch = append(s.fetch, column)
		}
		key.Key = append(key.Key, i)
	}
	key.Columns = s.fetch
	s.spool = &spoolFile{Temporary: o.Temporary, columns: s.fetch}

	// The plan depends on the size of the fetched columns.
	plan, err := s.plan(o)
	if err != nil {
		return nil, err
	}
	s.merge = &merge{columns: s.columns, rows: plan.batchRows, bytes: plan.batchBytes, sign: 1}
	if o.Descending {
		s.merge.sign = -1
	}

	// No run loads rows yet. That of a MemRowSet has no head, so the merge will load it first.
	for i := range s.mems {
		rows := &memFeed{s: s, mem: s.mems[i], bytes: plan.memBytes}
		s.merge.heads = append(s.merge.heads, &run{feed: rows, keys: batch.NewKeys(table)})
	}
	s.merge.heads = append(s.merge.heads, s.diskRuns(plan, key)...)

	// A spool that reads several blocks at a time would lose the first if a later one were not in memory.
	s.merge.mayTry = s.short && len(s.disks) <= plan.fanIn && plan.aheadBytes <= plan.blockBytes
	s.mems, s.disks = nil, nil
	s.merge.arrange()
	return s, nil
}

// Fetched returns the columns that the scan needs of each file.
func (s *Scan) Fetched() []schema.Column { return s.fetch }

// Next returns at least one row, or io.EOF.
func (s *Scan) Next() (*batch.Batch, error) { return s.merge.next() }

// MayTry reports whether Next may be called while Reader.IsTrying.
func (s *Scan) MayTry() bool { return s.merge.mayTry || len(s.merge.heads) == 0 }

// Close releases the scan's rowsets and its temporary file.
func (s *Scan) Close() {
	s.merge.close()
	s.spool.close()
}

// HeldBytes returns the memory that the runs hold, for tests.
func (s *Scan) HeldBytes() int64 { return s.merge.heldBytes() }

// nextOf returns the next batch of a file.
func (s *Scan) nextOf(scan FileScan) (*rowset.ScanBatch, error) {
	if s.reader.IsTrying() {
		return scan.TryNext()
	}
	return scan.Next()
}

// diskRuns returns a run for each file, or for each group of them if they exceed the plan's fan-in.
func (s *Scan) diskRuns(p *mergePlan, key *schema.Schema) (runs []*run) {
	for _, d := range s.disks {
		f := &diskFeed{s: s, plan: p, disk: d}
		r := &run{feed: f, keys: batch.NewKeys(key), head: d.Summary.Least}
		if s.merge.sign < 0 {
			r.head = d.Summary.Greatest
		}
		if !p.keepOpen {
			r.feed = newSpool(f, p, s.spool, p.aheadBytes)
		}
		runs = append(runs, r)
	}
	for !p.keepOpen && len(runs) > p.fanIn {
		var groups []*run
		for members := range slices.Chunk(runs, p.fanIn) {
			m := &merge{columns: s.fetch, heads: members, sign: s.merge.sign, rows: p.batchRows}
			m.arrange()
			ahead := min(p.aheadBytes, groupAheadBlocks*int64(p.fanIn)*p.blockBytes)
			groups = append(groups, &run{feed: newSpool(spoolGroup{m}, p, s.spool, ahead), keys: batch.NewKeys(key), head: m.heads[0].head})
		}
		runs = groups
	}
	return runs
}

func (m *merge) heldBytes() (total int64) {
	for _, r := range m.heads {
		total += int64(len(r.keys.Data) + len(r.refs)*sortBytes)
		var source any = r.feed
		switch f := r.feed.(type) {
		case *memFeed:
			continue
		case *spool:
			source = f.source
		}
		for _, b := range r.batches {
			total += b.MemoryBytes()
		}
		if g, ok := source.(spoolGroup); ok {
			total += g.heldBytes()
		} else if f := source.(*diskFeed); f.scan != nil {
			file, _ := f.disk.Load()
			total += file.ScanBytes(f.s.fetch)
		}
	}
	return total
}
