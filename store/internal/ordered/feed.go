package ordered

// The row sources of an ordered scan.

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/gather"
	"nyala/store/rowset"
)

// diskFeed reads a DiskRowSet, which is already sorted. As a feed, it keeps the file open. As a
// blockSource, it closes the file at each pause.
type diskFeed struct {
	s       *Scan
	plan    *mergePlan
	disk    *disk.RowSet
	next    int   // number of the next row to return; in descending order, counted from the end
	rowSize int64 // mean size of a row with its key; 0 until it is needed

	// pause resets these.
	scan  FileScan
	parts []*rowset.ScanBatch // decoded rows; the last batch is returned first
	taken int                 // rows of that batch that were returned
}

func (f *diskFeed) load(r *run) (err error) {
	r.unload()
	if f.scan == nil {
		if f.scan, err = f.s.reader.ScanFile(f.disk, rowset.ScanOptions{Rows: int(f.plan.limit)}); err != nil {
			return err
		}
	}
	c, err := f.scan.Next()
	if err == nil {
		r.setRows(&c.Batch)
	}
	return err
}

// pausedRows is the minimum number of rows to read each time a file is reopened. A page holds more
// than that, and extracting them is cheap.
const pausedRows = 256

// rowsIn returns how many rows of the mean size fill three quarters of a buffer.
func (f *diskFeed) rowsIn(bytes int64) int {
	if f.rowSize == 0 {
		f.rowSize = f.disk.RowBytes(f.s.fetch) + int64(len(f.disk.Summary.Least))
	}
	rows := max(1, bytes*3/4/f.rowSize)
	return int(min(rows, cmp.Or(f.plan.limit, rows)))
}

// block implements blockSource. It returns the next rows of the file, as many as rowsIn estimates
// for this many bytes, or fewer if they turn out to be larger.
func (f *diskFeed) block(bytes, ahead int64) (*batch.Batch, error) {
	if f.next == int(f.disk.Rows) {
		return nil, io.EOF
	}
	if f.s.reader.IsTrying() && f.disk.Loaded() == nil { // rowsIn needs the footer
		return nil, rowset.ErrNotCached
	}
	if f.s.merge.sign < 0 {
		return f.blockBack(bytes, ahead)
	}

	// A pause has closed the scan, so it resumes at the first row that was not returned.
	if f.scan == nil {
		var err error
		rest := rowset.ScanOptions{First: f.next, Rows: max(f.rowsIn(ahead), pausedRows)}
		if f.scan, err = f.s.reader.ScanFile(f.disk, rest); err != nil {
			return nil, err
		}
	}

	wanted := f.rowsIn(bytes)
	keyBytes := int64(len(f.disk.Summary.Least))
	var batches []*batch.Batch
	var refs []batch.Ref
	for bytes > 0 && len(refs) < wanted {
		// If the next page is not in memory, the rows so far make a short block. An error would
		// lose them, because f.next has passed them.
		if len(f.parts) == 0 {
			part, err := f.s.nextOf(f.scan)
			if err == io.EOF {
				f.next = int(f.disk.Rows)
				break
			} else if err == rowset.ErrNotCached && len(refs) > 0 {
				break
			} else if err != nil {
				return nil, err
			}
			// A batch that makes a block by itself needs no copy.
			if len(refs) == 0 && part.Rows >= wanted && part.MemoryBytes()+int64(part.Rows)*keyBytes <= bytes {
				f.next = int(part.Numbers[part.Rows-1]) + 1
				return &part.Batch, nil
			}
			f.parts = append(f.parts, part)
		}

		// The rows that do not fit stay in parts for the next block.
		part := f.parts[0]
		batches = append(batches, &part.Batch)
		for ; f.taken < part.Rows && bytes > 0 && len(refs) < wanted; f.taken++ {
			refs = append(refs, batch.Ref{Batch: uint32(len(batches) - 1), Row: uint32(f.taken)})
			bytes -= part.RowBytes(f.taken) + keyBytes
			f.next = int(part.Numbers[f.taken]) + 1
		}
		f.dropTaken()
	}

	if len(refs) == 0 {
		return nil, io.EOF
	}
	if len(batches) == 1 && len(refs) == batches[0].Rows {
		return batches[0], nil
	}
	return gather.Rows(f.s.fetch, batches, refs), nil
}

// dropTaken drops the last of the parts if all its rows were returned.
func (f *diskFeed) dropTaken() {
	if last := len(f.parts) - 1; f.taken == f.parts[last].Rows {
		f.parts = slices.Delete(f.parts, last, last+1)
		f.taken = 0
	}
}

// blockBack is block in descending order.
func (f *diskFeed) blockBack(bytes, ahead int64) (*batch.Batch, error) {
	if len(f.parts) == 0 {
		if err := f.readWindow(max(bytes, min(ahead, f.plan.windowBytes))); err != nil {
			return nil, err
		}
	}
	var batches []*batch.Batch
	var refs []batch.Ref
	for bytes > 0 && len(f.parts) > 0 {
		part := f.parts[len(f.parts)-1]
		batches = append(batches, &part.Batch)
		for ; f.taken < part.Rows && bytes > 0; f.taken++ {
			i := part.Rows - 1 - f.taken
			refs = append(refs, batch.Ref{Batch: uint32(len(batches) - 1), Row: uint32(i)})
			bytes -= part.RowBytes(i) + int64(len(f.disk.Summary.Least))
			f.next = int(f.disk.Rows) - int(part.Numbers[i])
		}
		f.dropTaken()
	}
	return gather.Rows(f.s.fetch, batches, refs), nil
}

// readWindow decodes the rows that precede those already returned, or returns io.EOF. The window
// grows while no row of it is selected.
func (f *diskFeed) readWindow(bytes int64) error {
	first, end, err := f.s.reader.RowsWithKeys(f.disk)
	if err != nil {
		return err
	}
	next := min(int(f.disk.Rows)-f.next, end)

	rows := f.rowsIn(bytes)
	if f.plan.selectsFirst {
		return f.readLastSelected(first, next, rows, bytes)
	}
	if f.plan.limit == 0 { // the reader may still stop early, so start small
		rows = min(rows, max(f.next, mergeRows))
	}
	for window := rows; next > first; next, window = next-window, 4*window {
		part := rowset.ScanOptions{First: max(first, next-window), Next: next, Rows: max(rows, pausedRows)}
		scan, err := f.s.reader.ScanFile(f.disk, part)
		if err == nil {
			f.parts, err = f.lastParts(scan, bytes)
		}
		if err != nil || len(f.parts) > 0 {
			return err
		}
	}
	return io.EOF
}

// lastParts reads and closes a scan, and returns as many of the last batches as have this size.
func (f *diskFeed) lastParts(scan FileScan, bytes int64) (parts []*rowset.ScanBatch, _ error) {
	defer scan.Close()
	for held := int64(0); ; {
		c, err := f.s.nextOf(scan)
		if err == io.EOF {
			return parts, nil
		} else if err != nil {
			return nil, err
		}
		for parts, held = append(parts, c), held+c.MemoryBytes(); held-parts[0].MemoryBytes() > bytes; {
			held -= parts[0].MemoryBytes()
			parts = slices.Delete(parts, 0, 1)
		}
	}
}

// pause implements blockSource.
func (f *diskFeed) pause() {
	if f.scan != nil {
		f.scan.Close()
	}
	f.scan = nil
	f.parts = nil
	f.taken = 0
}

func (f *diskFeed) close() {
	f.pause()
	if f.plan.keepOpen {
		f.disk.Release()
	} else {
		f.s.spool.releaseLater(f.disk)
	}
}

// memFeed selects and sorts the rows of a MemRowSet, which are stored in arrival order. It holds
// only their keys and positions. If these exceed its memory, it makes one pass over all rows for
// each part of the key range.
type memFeed struct {
	s      *Scan
	mem    MemRows
	bytes  int64          // memory limit for keys, positions and order
	views  []*batch.Batch // mem.Batches projected to the scan's columns; nil until used
	sorter batch.Sorter
	last   []byte // last key loaded so far, or nil
	done   bool
}

// sortBytes is the memory per row apart from its key: its Ref, its position in the order, and two
// words in the sorter.
const sortBytes = 8 + 4 + 16

// load implements feed. It makes one pass over the MemRowSet, and loads the first rows after f.last
// that fit in memory.
func (f *memFeed) load(r *run) error {
	if f.done {
		return io.EOF
	}
	if f.views == nil {
		f.views = make([]*batch.Batch, len(f.mem.Batches))
	}

	var below []byte // rows from this key on are left for a later pass; nil if none are
	r.keys.Reset()
	r.refs = r.refs[:0]
	for i := range f.mem.Batches {
		source := &f.mem.Batches[i]
		selection := f.s.reader.Select(source, f.mem.Deletions)
		if selection == nil {
			continue
		}
		if f.views[i] == nil {
			f.views[i] = gather.View(source.Rows, f.s.columns)
		}

		// A row is dropped if an earlier pass has returned it, or if it is left for a later one.
		// Only its encoded key can tell, so that is appended first, and taken back.
		from := len(r.refs)
		r.refs = gather.AppendSelected(r.refs, selection, uint32(i))
		kept := r.refs[:from]
		for _, ref := range r.refs[from:] {
			r.keys.Append(source.Rows, int(ref.Row), int(ref.Row)+1)
			key := r.keys.At(len(kept))
			wasReturned := f.last != nil && f.s.merge.compare(key, f.last) <= 0
			if wasReturned || (below != nil && f.s.merge.compare(key, below) >= 0) {
				r.keys.Truncate(len(kept))
				continue
			}
			kept = append(kept, ref)
		}
		r.refs = kept

		// At least one row stays, whatever its size, so that each pass makes progress.
		if f.held(r) > f.bytes && len(kept) > 1 {
			below = f.halve(r)
		}
	}
	if len(r.refs) == 0 {
		return io.EOF
	}

	// The next pass continues after the last key of this one.
	f.done = below == nil
	r.order = f.sort(r.keys, r.order)
	r.batches = f.views
	r.rows = len(r.refs)
	f.last = append(f.last[:0], r.keys.At(int(r.order[r.rows-1]))...)
	return nil
}

// sort returns the positions of keys in the order of the merge.
func (f *memFeed) sort(keys *batch.Keys, order []uint32) []uint32 {
	order = f.sorter.Sort(keys, order)
	if f.s.merge.sign < 0 {
		slices.Reverse(order)
	}
	return order
}

// held returns the memory that the rows of r use in this feed.
func (f *memFeed) held(r *run) int64 { return int64(len(r.keys.Data) + len(r.refs)*sortBytes) }

// halve keeps the first half of the rows in r, and returns the first key of the rest.
func (f *memFeed) halve(r *run) []byte {
	order := f.sort(r.keys, nil)
	half := len(order) / 2
	below := bytes.Clone(r.keys.At(int(order[half])))
	r.refs, r.keys = pick(r.refs, order[:half]), r.keys.Pick(order[:half])
	return below
}

func pick(refs []batch.Ref, at []uint32) []batch.Ref {
	out := make([]batch.Ref, len(at))
	for i, k := range at {
		out[i] = refs[k]
	}
	return out
}

func (f *memFeed) close() {}
