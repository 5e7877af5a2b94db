package rowset

// Buffers that scans reuse. A single-row read would otherwise spend most of its time allocating
// them.

import (
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// scanBuffers holds a scan's decoding tools, and its cursors with their buffers.
type scanBuffers struct {
	*pageTools
	spare []*cursor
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
	return &scanBuffers{pageTools: pageToolsWith(scanZstd)}, nil
}

// cursor returns a cursor for a column.
func (b *scanBuffers) cursor(f *parquetFile, position int) *cursor {
	last := len(b.spare) - 1
	if last < 0 {
		return newCursor(f, position, b.pageTools, cursorPages)
	}
	c := b.spare[last]
	b.spare = b.spare[:last]
	c.file = f
	c.retarget(position)
	return c
}

// release returns the cursors and buffers to the pool.
func (b *scanBuffers) release(cursors map[int]*cursor) {
	for _, c := range cursors {
		c.file, c.chunk, c.dict, c.buf = nil, nil, nil, c.buf[:0]
		b.spare = append(b.spare, c)
	}
	scanBuffersPool.Put(b)
}
