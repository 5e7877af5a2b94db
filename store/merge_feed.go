package store

// The row sources of an ordered scan, and the division of its memory.

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
)

// MergeBytes is the default memory limit of an ordered scan.
const MergeBytes = 64 << 20

// mergePlan divides the memory of a merge: half for files, a quarter for sorting MemRowSets, and a
// sixteenth for each returned batch. The rest is for the file that is being read.
type mergePlan struct {
	diskBytes  int64 // rows that a run buffers while its file is closed; 0 keeps files open
	memBytes   int64 // for sorting the rows of one MemRowSet
	batchRows  int
	batchBytes int64
}

// plan determines the maximum number of files that the merge reads at once. If there is memory to
// keep them all open, each page is decoded once. Otherwise each run buffers some decoded rows, and
// reopens its file for more. Pages are then decoded repeatedly, roughly by the ratio of these
// files' total size to the memory.
//
// The alternatives are worse. Buffering all rows needs unbounded memory. An external sort would
// write out an entire table for a reader that wants ten rows.
func (s *Scanner) plan(o *ScanOptions) (mergePlan, error) {
	memory := cmp.Or(o.Memory, MergeBytes)
	p := mergePlan{memBytes: memory / 4 / int64(max(1, len(s.mems))), batchRows: mergeRows, batchBytes: memory / 16}
	if o.Limit > 0 {
		p.batchRows = int(min(o.Limit, mergeRows))
	}
	depth := int64(max(1, overlap(s.disks)))
	p.diskBytes = max(1, memory/2/depth)
	if s.short || o.Descending { // files are read only once, or only forward
		return p, nil
	}
	open, err := s.openBytes()
	if depth*open <= memory/2 {
		p.diskBytes = 0
	}
	return p, err
}

// openBytes estimates the memory of scanning one file, from the largest one and that with the largest
// rows. Reading the footers of all would make a short scan of a large tablet slow.
func (s *Scanner) openBytes() (n int64, _ error) {
	if len(s.disks) == 0 {
		return 0, nil
	}
	largest := slices.MaxFunc(s.disks, func(a, b *diskRowSet) int { return cmp.Compare(a.parquet.size, b.parquet.size) })
	widest := slices.MaxFunc(s.disks, func(a, b *diskRowSet) int { return cmp.Compare(a.summary.RowBytes, b.summary.RowBytes) })
	for _, d := range []*diskRowSet{largest, widest} {
		file, err := d.Load()
		if err != nil {
			return 0, fmt.Errorf("store: rowset %s: %w", rowSetName(d.id), err)
		}
		n = max(n, file.ScanBytes(s.fetch))
	}
	return n, nil
}

// overlap returns the maximum number of rowsets whose key bounds contain the same key.
func overlap(disks []*diskRowSet) (most int) {
	least, greatest := make([][]byte, len(disks)), make([][]byte, len(disks))
	for i, d := range disks {
		least[i], greatest[i] = d.summary.Least, d.summary.Greatest
	}
	slices.SortFunc(least, bytes.Compare)
	slices.SortFunc(greatest, bytes.Compare)
	ended := 0
	for i, key := range least {
		for bytes.Compare(greatest[ended], key) < 0 {
			ended++
		}
		most = max(most, i+1-ended)
	}
	return most
}

// diskFeed reads a DiskRowSet, which is already sorted.
type diskFeed struct {
	s     *Scanner
	disk  *diskRowSet
	scan  *diskScan // nil while the file is closed
	bytes int64     // rows that the run buffers while the file is closed; 0 keeps it open
	limit int64     // number of rows that the reader wants; 0 means all
	next  int       // number of the next row to read; in descending order, counted from the end
}

func (f *diskFeed) load(r *run) error {
	r.batches, r.rows = nil, 0 // release them before loading more
	r.keys.Reset()
	b, err := f.read()
	if err != nil {
		return err
	}
	r.batches, r.rows, r.rowSize = []*batch.Batch{b}, b.Rows, b.MemoryBytes()/int64(b.Rows)
	r.keys.Append(b, 0, b.Rows)
	return nil
}

func (f *diskFeed) read() (*batch.Batch, error) {
	if f.next == int(f.disk.rows) {
		return nil, io.EOF
	}
	if f.s.merge.sign < 0 {
		return f.readBack()
	}
	if f.bytes > 0 {
		return f.readPart()
	}
	if f.scan == nil {
		var err error
		if f.scan, err = f.s.scanDisk(f.disk, rowset.ScanOptions{Rows: int(f.limit)}); err != nil {
			return nil, err
		}
	}
	c, err := f.scan.Next()
	if err != nil {
		return nil, err
	}
	return &c.Batch, nil
}

// pausedRows is the minimum number of rows to read each time a file is reopened. A page holds more
// than that, and extracting them is cheap.
const pausedRows = 256

// partRows returns how many rows to buffer, and the size of a key. It aims for three quarters of
// the buffer at the mean row size.
func (f *diskFeed) partRows() (rows, key int64) {
	key = int64(len(f.disk.summary.Least))
	rows = max(1, f.bytes*3/4/(f.disk.rowBytes(f.s.fetch)+key))
	if f.limit > 0 {
		rows = min(rows, f.limit)
	}
	return rows, key
}

// readPart opens the file, reads as many rows as the run may buffer, and closes it. It takes fewer
// than partRows if they are larger.
func (f *diskFeed) readPart() (*batch.Batch, error) {
	rows, key := f.partRows()
	scan, err := f.s.scanDisk(f.disk, rowset.ScanOptions{First: f.next, Rows: max(int(rows), pausedRows)})
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	var batches []*batch.Batch
	var refs []batch.Ref
	for left := f.bytes; left > 0 && int64(len(refs)) < rows; {
		c, err := scan.Next()
		if err == io.EOF {
			f.next = int(f.disk.rows)
			break
		}
		if err != nil {
			return nil, err
		}
		if len(refs) == 0 && int64(c.Rows) >= rows && c.MemoryBytes()+int64(c.Rows)*key <= left {
			f.next = int(c.Numbers[c.Rows-1]) + 1
			return &c.Batch, nil
		}
		batches = append(batches, &c.Batch)
		for i := 0; i < c.Rows && left > 0 && int64(len(refs)) < rows; i++ {
			refs = append(refs, batch.Ref{Batch: uint32(len(batches) - 1), Row: uint32(i)})
			left -= c.RowBytes(i) + key
			f.next = int(c.Numbers[i]) + 1
		}
	}
	if len(refs) == 0 {
		return nil, io.EOF
	}
	if len(batches) == 1 && len(refs) == batches[0].Rows {
		return batches[0], nil
	}
	return gather(f.s.fetch, batches, refs), nil
}

// readBack is readPart in descending order. It reads the window that ends where the previous one
// began, and keeps the last rows that fit. The window grows while no row of it is selected.
func (f *diskFeed) readBack() (*batch.Batch, error) {
	first, next := 0, int(f.disk.rows)-f.next
	if !f.s.keys.All() {
		located, err := f.s.locate(f.disk)
		if err != nil || len(located) == 0 {
			return nil, cmp.Or(err, io.EOF)
		}
		var end int
		first, end = located.Bounds()
		next = min(next, end)
	}
	rows, key := f.partRows()
	if f.limit == 0 { // the reader may still stop early, so start small
		rows = min(rows, int64(max(f.next, mergeRows)))
	}
	for window := int(rows); next > first; next, window = next-window, 4*window {
		parts, err := f.lastParts(rowset.ScanOptions{First: max(first, next-window), Next: next, Rows: max(int(rows), pausedRows)})
		if err != nil {
			return nil, err
		}
		var batches []*batch.Batch
		var refs []batch.Ref
		left := max(f.bytes, 1)
		for _, c := range slices.Backward(parts) {
			batches = append(batches, &c.Batch)
			for i := c.Rows - 1; i >= 0 && left > 0; i-- {
				refs = append(refs, batch.Ref{Batch: uint32(len(batches) - 1), Row: uint32(i)})
				left -= c.RowBytes(i) + key
				f.next = int(f.disk.rows) - int(c.Numbers[i])
			}
		}
		if len(refs) > 0 {
			return gather(f.s.fetch, batches, refs), nil
		}
	}
	return nil, io.EOF
}

// lastParts scans some rows, and returns as many of the last batches as fill the run's buffer.
func (f *diskFeed) lastParts(o rowset.ScanOptions) (parts []*rowset.ScanBatch, _ error) {
	scan, err := f.s.scanDisk(f.disk, o)
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	for held := int64(0); ; {
		c, err := scan.Next()
		if err == io.EOF {
			return parts, nil
		} else if err != nil {
			return nil, err
		}
		for parts, held = append(parts, c), held+c.MemoryBytes(); held-parts[0].MemoryBytes() > f.bytes; {
			held -= parts[0].MemoryBytes()
			parts = slices.Delete(parts, 0, 1)
		}
	}
}

func (f *diskFeed) close() {
	if f.scan != nil {
		f.scan.Close()
	}
	f.disk.release()
}

// memFeed selects and sorts the rows of a MemRowSet, which are stored in arrival order. It holds
// only their keys and positions. If these exceed its memory, it makes one pass over all rows for
// each part of the key range.
type memFeed struct {
	s      *Scanner
	mem    memView
	bytes  int64          // memory limit for keys, positions and order
	views  []*batch.Batch // mem.batches projected to the scan's columns; nil until used
	sorter batch.Sorter
	last   []byte // last key loaded so far, or nil
	done   bool
}

// sortBytes is the memory per row apart from its key: its Ref, its position in the order, and two
// words in the sorter.
const sortBytes = 8 + 4 + 16

func (f *memFeed) load(r *run) error {
	if f.done {
		return io.EOF
	}
	if f.views == nil {
		f.views = make([]*batch.Batch, len(f.mem.batches))
	}
	var below []byte     // rows from this key on are left for a later pass; nil if none are
	var rows, size int64 // totals of the batches
	r.keys.Reset()
	r.refs = r.refs[:0]
	for i := range f.mem.batches {
		b := &f.mem.batches[i]
		if f.s.choose(b, f.mem.deletions) == 0 {
			continue
		}
		if f.views[i] == nil {
			f.views[i] = rowset.FillSparse(b.rows, f.s.columns)
		}
		from := len(r.refs)
		r.refs = appendSelected(r.refs, f.s.selection, uint32(i))
		kept := r.refs[:from]
		for _, k := range r.refs[from:] {
			r.keys.Append(b.rows, int(k.Row), int(k.Row)+1)
			if key := r.keys.At(len(kept)); f.last != nil && f.s.merge.compare(key, f.last) <= 0 || below != nil &&
				f.s.merge.compare(key, below) >= 0 {
				r.keys.Truncate(len(kept))
				continue
			}
			kept = append(kept, k)
		}
		r.refs = kept
		if f.held(r) > f.bytes && len(kept) > 1 {
			below = f.halve(r)
		}
		rows, size = rows+int64(b.rows.Rows), size+b.rows.MemoryBytes()
	}
	if len(r.refs) == 0 {
		return io.EOF
	}
	f.done = below == nil
	r.order = f.sort(r.keys, r.order)
	r.batches, r.rows, r.rowSize = f.views, len(r.refs), size/rows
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
