package ingest

// Splitting a chunk's rows into one block per tablet.

import (
	"nyala/store/batch"
)

// tabletBlocks holds a chunk's rows, split into one block per tablet. An entry is built long after
// the chunk has left the CPU caches, and with many tablets each entry would gather scattered rows.
// So the rows are copied while they are still cached, and the decode buffer is reused for the next
// records.
type tabletBlocks struct {
	batch.Blocks
	pool     *decodedPool // nil: the memory is not reused
	size     int64        // its footprint when it was returned to the pool
	firstRow []int        // per block
	offsets  []int64      // per row
	bounds   []int64      // per row, if the chunk has an expiryColumn
	ops      []batch.Op   // per row, when they differ
	op       batch.Op
}

// fillBlocks copies the rows of c into blocks, slot i into block i. Entries no longer need the
// decoded rows afterwards.
func (c *chunk) fillBlocks() {
	b := c.pool.getBlocks()
	b.Reset(&c.view)
	b.op = c.op
	for i := range c.slots {
		rows := c.slots[i].rows
		b.Add(&c.view, rows)
		b.firstRow = append(b.firstRow, len(b.offsets))
		for _, r := range rows {
			b.offsets = append(b.offsets, c.offsets[r])
			if c.expiryColumn != 0 {
				b.bounds = append(b.bounds, c.bounds[r])
			}
			if c.mixed {
				b.ops = append(b.ops, c.ops[r])
			}
		}
	}
	c.blocks = b
}

// origin holds the rows of a piece and their entry metadata.
type origin struct {
	view    batch.Batch
	offsets []int64    // per row of the view
	bounds  []int64    // per row of the view; nil: no row has expired
	ops     []batch.Op // per row of the view; nil: all rows have op
	op      batch.Op
}

// origin returns the rows of a piece. columns is the backing memory for the view.
func (p *piece) origin(columns []batch.Column) origin {
	b := p.chunk.blocks
	from := b.firstRow[p.block]
	o := origin{view: b.Batch(p.block, columns), offsets: b.offsets[from:], op: b.op}
	if len(b.ops) > 0 {
		o.ops = b.ops[from:]
	}
	if len(b.bounds) > 0 && p.chunk.overflows == p.chunk.owner.overflows.Load() { // a later overflow holds the expiry
		o.bounds = b.bounds[from:]
	}
	return o
}

func (b *tabletBlocks) footprint() int64 {
	return int64(b.Capacity() + 8*cap(b.firstRow) + 8*cap(b.offsets) + 8*cap(b.bounds) + cap(b.ops))
}

// getBlocks returns memory for blocks. A nil pool allocates it.
func (p *decodedPool) getBlocks() *tabletBlocks {
	if p == nil {
		return &tabletBlocks{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.mu.blocks)
	if n == 0 {
		return &tabletBlocks{pool: p}
	}
	b := p.mu.blocks[n-1]
	p.mu.blocks = p.mu.blocks[:n-1]
	p.mu.bytes -= b.size
	return b
}

// putBlocks returns b to the pool, or drops it if the pool is full.
func (p *decodedPool) putBlocks(b *tabletBlocks) {
	b.firstRow = b.firstRow[:0]
	b.offsets = b.offsets[:0]
	b.bounds = b.bounds[:0]
	b.ops = b.ops[:0]
	b.size = b.footprint()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fitsLocked(b.size) {
		p.mu.blocks = append(p.mu.blocks, b)
		p.mu.bytes += b.size
	}
}
