package ingest

// The decoded rows of a chunk, and their memory pool.

import (
	"sync"

	"nyala/store/batch"
	"nyala/store/schema"
)

// decoded holds a chunk's rows, their entry metadata, and scratch memory.
type decoded struct {
	pool  *decodedPool // nil: the memory is not reused
	class int          // its size class in the pool
	size  int64        // its footprint when it was returned to the pool

	rows    *batch.Builder
	view    batch.Batch
	offsets []int64    // per row
	records []int32    // per row: index of its record in the run
	ops     []batch.Op // per row, if mixed
	op      batch.Op
	mixed   bool
	formers formerRows

	bounds        []int64 // per row, or empty: as in batch.Expiry
	unlessDeleted []int64 // per row, or nil: as in batch.Write

	hashes       []uint64
	slots        []slot
	slotOfBucket []int32
	slotOfTablet map[uint64]int32
}

func newDecoded(s *schema.Schema, rows int) *decoded {
	return &decoded{rows: batch.NewBuilder(s.Columns, rows)}
}

// footprint returns the allocated memory, used or not.
func (d *decoded) footprint() int64 {
	n := d.rows.Capacity() + 8*cap(d.offsets) + 4*cap(d.records) + cap(d.ops) + 8*cap(d.hashes) + 32*len(d.slotOfTablet)
	for _, s := range d.slots[:cap(d.slots)] {
		n += 4 * cap(s.rows)
	}
	return int64(n + 8*cap(d.bounds))
}

// addOp records the operation of the last appended row.
func (d *decoded) addOp(op batch.Op) {
	if len(d.offsets) == 1 {
		d.op = op
	}
	if op != d.op && !d.mixed {
		d.mixed = true
		d.ops = d.ops[:0]
		for range len(d.offsets) - 1 {
			d.ops = append(d.ops, d.op)
		}
	}
	if d.mixed {
		d.ops = append(d.ops, op)
	}
}

// decodedPool recycles memory for rows of one schema, because the first touch of fresh memory costs
// more than decoding into it. There is one free list per size class, so that a thousand partitions
// with a few records each do not hold a thousand large chunks.
type decodedPool struct {
	schema *schema.Schema
	limit  int64 // maximum bytes that the pool retains
	mu     struct {
		sync.Mutex
		free   [sizeClasses][]*decoded
		blocks []*tabletBlocks
		bytes  int64
	}
}

// Size class n holds classRowsMin << (2n) rows.
const (
	sizeClasses  = 5
	classRowsMin = 16
)

func sizeClass(rows int) int {
	n := 0
	for n < sizeClasses-1 && rows > classRowsMin<<(2*n) {
		n++
	}
	return n
}

func newDecodedPool(s *schema.Schema, limit int64) *decodedPool {
	return &decodedPool{schema: s, limit: limit}
}

// get returns memory for the given number of rows.
func (p *decodedPool) get(rows int) *decoded {
	class := sizeClass(rows)
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.mu.free[class]); n > 0 {
		d := p.mu.free[class][n-1]
		p.mu.free[class] = p.mu.free[class][:n-1]
		p.mu.bytes -= d.size
		return d
	}
	d := newDecoded(p.schema, min(rows, classRowsMin<<(2*class)))
	d.pool, d.class = p, class
	return d
}

// put returns d to the pool, or drops it if the pool is full.
func (p *decodedPool) put(d *decoded) {
	d.rows.Reset()
	d.view = batch.Batch{}
	d.offsets = d.offsets[:0]
	d.records = d.records[:0]
	d.ops = d.ops[:0]
	d.op = 0
	d.mixed = false
	d.formers = nil
	d.slots = d.slots[:0]
	d.bounds = d.bounds[:0]
	d.size = d.footprint()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fitsLocked(d.size) {
		p.mu.free[d.class] = append(p.mu.free[d.class], d)
		p.mu.bytes += d.size
	}
}

// fitsLocked reports whether the pool can retain size more bytes.
func (p *decodedPool) fitsLocked(size int64) bool {
	return size <= p.limit/2 && p.mu.bytes+size <= p.limit
}
