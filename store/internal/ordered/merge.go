package ordered

// Merges sorted runs by primary key.

import (
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/gather"
	"nyala/store/schema"
)

// merge yields a tablet's rows in the order of their encoded primary keys. A live row is in only
// one rowset, so there are no ties.
//
// Each rowset is a run, positioned at its next row, and is loaded only when the merge reaches it. A
// DiskRowSet's first key is known, so its file is opened late, or never if the reader stops
// early. If keys start with a time, few files are open at once. Otherwise all of a tablet's files
// overlap, possibly thousands, and each is read through a spool.
type merge struct {
	columns []schema.Column
	heads   []*run // a heap, ordered by their current keys
	sign    int    // 1, or -1 for descending order
	rows    int    // maximum rows per batch
	bytes   int64  // approximate maximum size of a batch
	mayTry  bool   // its feeds can fail with rowset.ErrNotCached, and continue later
	taken   takenRows
}

// takenRows are the rows of a merge's next batch. They outlast a rowset.ErrNotCached. Returning them early
// would hide a hung disk from a reader that judges its replica by the first batch.
type takenRows struct {
	batches    []*batch.Batch
	indexes    map[*batch.Batch]uint32 // in batches
	refs       []batch.Ref
	bytes      int64
	fromMemory bool // some are in a MemRowSet
}

// mergeRows is the maximum number of rows in a merged batch.
const mergeRows = 4096

// run is the sorted rows of one or more rowsets. It buffers some of them, and its feed loads more.
type run struct {
	head    []byte // key of the current row, or a bound on it if that row is not loaded
	rank    uint64 // orders most heads without comparing them; see merge.rankOf
	batches []*batch.Batch
	refs    []batch.Ref // nil: rows 0, 1, ... of batches[0]
	order   []uint32    // sort order of refs; nil if they are already sorted
	keys    *batch.Keys
	at      int
	rows    int
	rowSize int64 // average bytes per row; 0 in a MemRowSet, whose rows are measured

	last      *batch.Batch // the batch from which next last took a row
	lastIndex uint32
	feed      feed
}

// feed supplies the rows of a run.
type feed interface {
	load(r *run) error // replaces the rows of r with at least one new row, or returns io.EOF
	close()
}

// position returns the index of the current row in keys and refs.
func (r *run) position() int {
	if r.order != nil {
		return int(r.order[r.at])
	}
	return r.at
}

// row returns the batch and number of the current row.
func (r *run) row() (*batch.Batch, uint32) {
	if r.refs == nil {
		return r.batches[0], uint32(r.at)
	}
	k := r.refs[r.position()]
	return r.batches[k.Batch], k.Row
}

// step advances to the next row. After the last loaded row, head is left unchanged.
func (r *run) step() {
	r.at++
	if r.at < r.rows {
		r.head = r.keys.At(r.position())
	}
}

// load replaces the exhausted rows with the next ones.
func (r *run) load() error {
	err := r.feed.load(r)
	if err == nil {
		r.at = 0
		r.last = nil
		r.head = r.keys.At(r.position())
	}
	return err
}

// unload releases the rows of a run of files.
func (r *run) unload() {
	r.batches, r.last = nil, nil
	r.at, r.rows = 0, 0
}

// setRows loads a sorted batch.
func (r *run) setRows(b *batch.Batch) {
	r.batches = []*batch.Batch{b}
	r.rows = b.Rows
	r.rowSize = b.MemoryBytes() / int64(b.Rows)
	r.keys.Reset()
	r.keys.Append(b, 0, b.Rows)
}

// next returns between one and m.rows rows, or io.EOF.
func (m *merge) next() (*batch.Batch, error) {
	t := &m.taken
	for len(t.refs) < m.rows && t.bytes < m.bytes && len(m.heads) > 0 {
		r := m.heads[0]
		if r.at < r.rows {
			t.add(r, len(m.columns))
			r.step()
			m.fixFirst()
			continue
		}
		if f, ok := r.feed.(*spool); ok && len(t.refs) > 0 && f.willSpill() {
			break // all files may need that at the same key, and a client must see progress
		}
		if err := m.loadFirst(); err != nil {
			return nil, err
		}
	}
	taken := *t
	*t = takenRows{}
	return taken.batch(m.columns)
}

// add takes the current row of a run, for a batch of this many columns.
func (t *takenRows) add(r *run, columns int) {
	b, row := r.row()
	if b != r.last || int(r.lastIndex) >= len(t.batches) || t.batches[r.lastIndex] != b {
		at, ok := t.indexes[b]
		if !ok {
			if t.indexes == nil {
				t.indexes = map[*batch.Batch]uint32{}
			}
			at = uint32(len(t.batches))
			t.indexes[b] = at
			t.batches = append(t.batches, b)
		}
		r.last, r.lastIndex = b, at
	}
	t.refs = append(t.refs, batch.Ref{Batch: r.lastIndex, Row: row})
	t.bytes += r.rowSize
	if r.refs != nil {
		t.bytes += gather.RowBytes(b, row) + 8*int64(columns-len(b.Columns)) // and the slots of omitted columns
		t.fromMemory = true
	}
}

// batch returns the rows, or io.EOF. If they are all rows of one file's batch, it does not copy them.
func (t *takenRows) batch(columns []schema.Column) (*batch.Batch, error) {
	if len(t.refs) == 0 {
		return nil, io.EOF
	}
	if first := t.batches[0]; len(t.batches) == 1 && len(t.refs) == first.Rows && !t.fromMemory {
		return &batch.Batch{Rows: first.Rows, Columns: slices.Clone(first.Columns[:len(columns)])}, nil
	}
	return gather.Rows(columns, t.batches, t.refs), nil
}

// loadFirst loads the first run, and removes it if it has ended.
func (m *merge) loadFirst() error {
	r := m.heads[0]
	err := r.load()
	if err == io.EOF {
		m.dropFirst()
		r.feed.close()
		return nil
	}
	m.fixFirst()
	return err
}

func (m *merge) close() {
	for _, r := range m.heads {
		r.feed.close()
	}
	m.heads = nil
}
