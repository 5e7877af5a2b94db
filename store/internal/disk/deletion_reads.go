package disk

// Reads a DiskRowSet's deletions from its runs, through the cache.

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"path"
	"slices"

	"nyala/store/internal/cache"
	"nyala/store/internal/deletion"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
)

// runIndex is the decoded index of a manifest.Run.
type runIndex struct {
	entries []chunkEntry
	data    []byte // all chunks of a small run, or nil
}

// smallRunBytes is the size up to which a run is read at once. Scattered updates leave a few
// deletions in each of many chunks.
const smallRunBytes = 16 << 10

// deadRows are the rows of a chunk that were dead at a time. After a flush, only the newest run has
// to be added.
type deadRows struct {
	rows *chunkBitmap
	at   Timestamp
}

// noRows is never modified.
var noRows chunkBitmap

// readRun returns n bytes of a run, whose checksum from position checked on must be crc. It falls
// back to another replica.
func (d *RowSet) readRun(run *manifest.Run, off int64, n, checked int, crc uint32) ([]byte, error) {
	b := make([]byte, n)
	name := run.In.Name()
	check := func(err error) error {
		if got := crc32.Checksum(b[checked:], castagnoli); err == nil && got != crc {
			err = fmt.Errorf("got crc %08x, want %08x: %w", got, crc, rowset.ErrCorrupt)
		}
		if err != nil {
			return fmt.Errorf("store: %s at %d: %w", path.Join(d.source.Dir, name), run.Offset+off, err)
		}
		return nil
	}
	err := check(d.source.readAt(name, b, run.Offset+off))
	if other := d.source.OtherCopy(name); err != nil && other != nil {
		if otherErr := check(other(b, run.Offset+off, err)); otherErr == nil {
			return b, nil
		}
	}
	return b, err
}

// indexOf reads the index of run i, unless it is cached.
func (d *RowSet) indexOf(i int) (*runIndex, error) {
	if x := d.indexes[i].Get(); x != nil {
		return x, nil
	}
	run := &d.Runs[i]
	n := run.IndexBytes()
	if run.Size <= smallRunBytes {
		n = run.Size
	}
	start := int(n - run.IndexBytes())
	b, err := d.readRun(run, run.Size-n, int(n), start, run.CRC)
	if err != nil {
		return nil, err
	}
	x := &runIndex{}
	if start > 0 {
		x.data = b
	}
	if x.entries, err = parseIndex(run, b[start:], d.Rows); err != nil {
		return nil, fmt.Errorf("store: %s: run at %d: %w", path.Join(d.source.Dir, run.In.Name()), run.Offset, err)
	}
	d.indexes[i].Put(d.source.Cache.Shared(), x, n+2*run.IndexBytes(), cache.Index)
	return x, nil
}

// find returns the entry of a chunk, or nil if the run has no deletions there.
func (x *runIndex) find(chunk uint32) *chunkEntry {
	i, ok := slices.BinarySearchFunc(x.entries, chunk, func(e chunkEntry, n uint32) int { return cmp.Compare(e.number, n) })
	if !ok {
		return nil
	}
	return &x.entries[i]
}

// readChunk returns the first n bytes of a chunk of run i, whose checksum is crc.
func (d *RowSet) readChunk(i int, x *runIndex, e *chunkEntry, n int, crc uint32) ([]byte, error) {
	if x.data != nil && crc32.Checksum(x.data[e.off:][:n], castagnoli) == crc {
		return x.data[e.off:][:n], nil
	}
	return d.readRun(&d.Runs[i], e.off, n, 0, crc)
}

// eachStored visits the deletions that run i has in a chunk, in row order.
func (d *RowSet) eachStored(i int, chunk uint32, visit func(row uint32, at Timestamp)) error {
	x, err := d.indexOf(i)
	if err != nil {
		return err
	}
	e := x.find(chunk)
	if e == nil {
		return nil
	}
	data, err := d.readChunk(i, x, e, e.size(), e.crc)
	if err != nil {
		return err
	}
	return e.each(data, visit)
}

// cachedDead is like storedDead, but returns nil instead of reading a file.
func (d *RowSet) cachedDead(chunk uint32, at Timestamp) *chunkBitmap {
	if len(d.Runs) == 0 || at < d.Runs[0].Earliest {
		return &noRows
	}
	if known := d.chunk(chunk).dead.Get(); known != nil && known.at == min(at, d.StoredUpTo()) {
		return known.rows
	}
	return nil
}

// HasCachedDeletions reports whether a DeadCursor at a time can pass the rows [first, end) without
// reading a file.
func (d *RowSet) HasCachedDeletions(first, end int, at Timestamp) bool {
	for chunk := first / chunkRows; chunk*chunkRows < end; chunk++ {
		if d.cachedDead(uint32(chunk), at) == nil {
			return false
		}
	}
	return true
}

// storedDead returns the rows of a chunk that were dead at a time according to the runs. The caller
// must not modify them.
func (d *RowSet) storedDead(chunk uint32, at Timestamp) (*chunkBitmap, error) {
	if rows := d.cachedDead(chunk, at); rows != nil {
		return rows, nil
	}
	slot := &d.chunk(chunk).dead
	base := deadRows{rows: &noRows}
	cached := slot.Get()
	at = min(at, d.StoredUpTo())
	superseded := cached != nil && cached.at > at
	if cached != nil && !superseded {
		base = *cached
	}
	rows := new(*base.rows)
	for i := range d.Runs {
		if run := &d.Runs[i]; run.Latest <= base.at || run.Earliest > at {
			continue
		}
		if err := d.addDead(i, chunk, at, rows); err != nil {
			return nil, err
		}
	}
	if at == d.StoredUpTo() && !superseded {
		slot.Put(d.source.Cache.Shared(), &deadRows{rows, at}, chunkRows/8, cache.Index)
	}
	return rows, nil
}

// addDead adds the rows of a chunk that run i had deleted by a time.
func (d *RowSet) addDead(i int, chunk uint32, at Timestamp, to *chunkBitmap) error {
	x, err := d.indexOf(i)
	if err != nil {
		return err
	}
	e := x.find(chunk)
	if e == nil || e.earliest > at {
		return nil
	}
	if e.latest > at {
		return d.eachStored(i, chunk, func(row uint32, deleted Timestamp) {
			if deleted <= at {
				to.set(row)
			}
		})
	}
	data, err := d.readChunk(i, x, e, e.rowsBytes(), e.rowsCRC)
	if err == nil {
		e.addRows(data, to)
	}
	return err
}

// DeadCursor reports which rows of a DiskRowSet were dead at a time. It holds one chunk, so rows
// should ascend. Its results are meaningless once Err is set, which the caller must check.
type DeadCursor struct {
	disk  *RowSet
	at    Timestamp
	chunk uint32
	rows  *chunkBitmap // nil before the first seek
	Err   error
}

// DeadAt returns a cursor over the rows that were dead at a time.
func (d *RowSet) DeadAt(at Timestamp) *DeadCursor { return &DeadCursor{disk: d, at: at} }

func (c *DeadCursor) seek(chunk uint32) {
	c.chunk = chunk
	if c.Err == nil {
		c.rows, c.Err = c.disk.storedDead(chunk, c.at)
	}
	if c.Err != nil {
		c.rows = &noRows
	}
}

// stored returns the rows of a chunk that are dead according to the runs.
func (c *DeadCursor) stored(chunk uint32) *chunkBitmap {
	if c.rows == nil || c.chunk != chunk {
		c.seek(chunk)
	}
	return c.rows
}

// Has reports whether a row was dead.
func (c *DeadCursor) Has(row uint32) bool {
	if c.stored(row / chunkRows).has(row) {
		return true
	}
	recent := c.disk.Recent
	if !recent.AnyBy(c.at) || !recent.Has(row) {
		return false
	}
	return c.at == deletion.EndOfTime || recent.At(row) <= c.at
}

// Mask clears the bits of the dead rows; bit i of selection is row first+i.
func (c *DeadCursor) Mask(first int, selection []uint64) {
	c.disk.Recent.Mask(first, selection, c.at)
	end := min(first+64*len(selection), int(c.disk.Rows))
	for chunk := first / chunkRows; chunk*chunkRows < end; chunk++ {
		if rows := c.stored(uint32(chunk)); rows != &noRows {
			deletion.ClearBits(selection, rows[:], chunk*chunkRows-first)
		}
	}
}

// chunkTimes holds the delete times of one chunk.
type chunkTimes struct {
	rows  chunkBitmap
	times []Timestamp // by row of the chunk; valid for those in rows
}

// load replaces the content with the deletions that d's runs from this one on have in a chunk.
func (c *chunkTimes) load(d *RowSet, from int, chunk uint32) error {
	clear(c.rows[:])
	if n := int(min(d.Rows, chunkRows)); len(c.times) < n {
		c.times = make([]Timestamp, n)
	}
	for i := from; i < len(d.Runs); i++ {
		if err := d.eachStored(i, chunk, c.add); err != nil {
			return err
		}
	}
	return nil
}

// add records a deletion, unless the row has one.
func (c *chunkTimes) add(row uint32, at Timestamp) {
	if int(row%chunkRows) < len(c.times) && !c.rows.has(row) {
		c.rows.set(row)
		c.times[row%chunkRows] = at
	}
}

// at returns the delete time of a row, or 0.
func (c *chunkTimes) at(row uint32) Timestamp {
	if !c.rows.has(row) {
		return 0
	}
	return c.times[row%chunkRows]
}

// eachDeletion visits the deletions of a chunk up to a time with the rows' insert times, in row
// order.
func (d *RowSet) eachDeletion(chunk uint32, upTo Timestamp, visit func(row uint32, inserted, deleted Timestamp)) error {
	var dead chunkTimes
	if err := dead.load(d, 0, chunk); err != nil {
		return err
	}
	first, end := d.chunkBounds(chunk)
	d.Recent.Span(first, end, upTo, dead.add)
	if dead.rows == noRows {
		return nil
	}
	inserted, err := d.AppendInsertTimes(nil, int(first), int(end))
	for i, at := range inserted {
		if deleted := dead.at(uint32(i)); err == nil && deleted != 0 && deleted <= upTo {
			visit(uint32(first)+uint32(i), at, deleted)
		}
	}
	return err
}
