package rowset

// Buffers that scans reuse. A single-row read would otherwise spend most of its time allocating
// them.

import (
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// scanBuffers holds a scan's decoding tools, and its cursors with their buffers.
type scanBuffers struct {
	*pageTools
	cursors []*cursor // those in use
	spare   []*cursor
	byLeaf  []*cursor // nil for a leaf without a cursor
	touched int       // keeps the compiler from eliminating the loads of touch
}

var scanBuffersPool sync.Pool // of *scanBuffers

// scanZstd is the decoder that all scans share. It contains a channel, and a simulation must not
// use a channel that was created in another one. It is therefore created at startup, and not
// pooled.
var scanZstd, errScanZstd = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(pageSizeMax))

func takeScanBuffers() (*scanBuffers, error) {
	if b, ok := scanBuffersPool.Get().(*scanBuffers); ok {
		return b, nil
	}
	if errScanZstd != nil {
		return nil, fmt.Errorf("rowset: zstd: %w", errScanZstd)
	}
	return &scanBuffers{pageTools: &pageTools{zstd: scanZstd}}, nil
}

// cursor returns the cursor of a leaf, and creates it if there is none.
func (b *scanBuffers) cursor(f *parquetFile, leaf int) *cursor {
	b.byLeaf = append(b.byLeaf, make([]*cursor, max(0, leaf+1-len(b.byLeaf)))...)
	if c := b.byLeaf[leaf]; c != nil {
		c.returns = true
		return c
	}
	var c *cursor
	if last := len(b.spare) - 1; last < 0 {
		c = newCursor(f, leaf, b.pageTools, 1)
	} else {
		c, b.spare = b.spare[last], b.spare[:last]
		c.file = f
		c.returns = false
		c.retarget(leaf)
	}
	b.byLeaf[leaf] = c
	b.cursors = append(b.cursors, c)
	return c
}

// touch loads what each cursor needs to find the page of a row. The misses of the CPU's cache overlap
// here, whereas a get would wait for four in each column.
func (b *scanBuffers) touch(f *parquetFile, row int) {
	if b.cache == nil {
		return
	}
	for _, c := range b.cursors {
		i := c.chunk.guess(row)
		b.touched += int(c.chunk.pages[i].FirstRowIndex) + int(f.sums[c.chunk.sum+i])
	}
	for _, c := range b.cursors {
		if p := b.cache.peek(c.chunk.sum + c.chunk.dictionaryPages() + c.chunk.guess(row)); p != nil {
			b.touched += p.rows + len(p.ids)
		}
	}
}

// release returns the cursors and buffers to the pool, without their references to the cache.
func (b *scanBuffers) release() {
	for _, c := range slices.Backward(b.cursors) { // the next scan of these columns finds buffers of the right types
		c.file, c.chunk, c.dict = nil, nil, nil
		c.buf = c.buf[:0]
		for i := range c.slots {
			c.slots[i].page = page{}
		}
		b.byLeaf[c.position] = nil
		b.spare = append(b.spare, c)
	}
	b.cursors = b.cursors[:0]
	b.cache, b.dictionaries = nil, nil
	scanBuffersPool.Put(b)
}
