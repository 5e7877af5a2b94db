package rowset

// The bounds of pages, which only scans with predicates need.

import (
	"fmt"
	"hash/crc32"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/internal/cache"
)

// deferredIndex is the column index of a chunk of many small pages, or in a wide file. It is five times
// as large as all that a get needs, so it is read on demand.
type deferredIndex struct {
	section
	slot cache.Slot[format.ColumnIndex]
}

const (
	deferFromPages = 8
	// boundsBytes is the memory for a page in a decoded column index, apart from its encoded size.
	boundsBytes = 64
)

// bindIndex reads the column index of a chunk, or records where it is.
func (p *parquetFile) bindIndex(c *columnChunk, m *format.ColumnChunk, column *node) error {
	b, err := p.indexBytes(m.ColumnIndexOffset, m.ColumnIndexLength)
	if err != nil {
		return err
	}
	if p.wide || (p.format == SmallPages && len(c.pages) >= deferFromPages) {
		c.deferred = &deferredIndex{section: section{off: m.ColumnIndexOffset, size: int64(len(b)), crc: crc32.Checksum(b, castagnoli)}}
		return nil
	}
	c.index, err = c.parseIndex(b, column)
	return err
}

// columnIndex returns the column index of a chunk, or nil if it has none.
func (p *parquetFile) columnIndex(c *columnChunk, column *node) (*format.ColumnIndex, error) {
	d := c.deferred
	if d == nil {
		return c.index, nil
	}
	x := d.slot.Get()
	if x != nil {
		return x, nil
	}
	b := make([]byte, d.size)
	err := p.readChecked(b, d.off, d.check)
	if err == nil {
		x, err = c.parseIndex(b, column)
	}
	if err != nil {
		return nil, p.named(fmt.Errorf("column %s: column index: %w", column.fullName(), err))
	}
	parent := p.entry()
	if p.wide {
		parent = c.slot.Parent(c)
	}
	if size := d.size + boundsBytes*int64(len(c.pages)); parent.Admits(size, cache.Block) {
		d.slot.PutUnder(parent, x, size, cache.Block)
	}
	return x, nil
}

// parseIndex decodes a column index, and verifies that each of its lists has an entry of the right
// width for every page.
func (c *columnChunk) parseIndex(b []byte, column *node) (*format.ColumnIndex, error) {
	x := new(format.ColumnIndex)
	if err := unmarshal(b, x); err != nil {
		return nil, err
	}
	n := len(c.pages)
	width := max(physicalOf(column.Type).width(), 1)
	if len(x.MinValues) != n || len(x.MaxValues) != n || len(x.NullPages) != n || len(x.NullCounts) != n {
		return nil, corrupt("got %d, %d, %d and %d entries, want %d of each kind",
			len(x.MinValues), len(x.MaxValues), len(x.NullPages), len(x.NullCounts), n)
	}
	for i := range n {
		if c.meta.Type != format.ByteArray && !x.NullPages[i] && (len(x.MinValues[i]) != width || len(x.MaxValues[i]) != width) {
			return nil, corrupt("page %d: got bounds of %d and %d bytes, want %d", i, len(x.MinValues[i]), len(x.MaxValues[i]), width)
		}
	}
	return x, nil
}

// chunkBounds returns the bounds of a chunk's values, if the footer has valid ones.
func (c *columnChunk) chunkBounds(column *node) (lo, hi []byte, ok bool) {
	lo, hi = c.meta.Statistics.MinValue, c.meta.Statistics.MaxValue
	if c.meta.Type == format.ByteArray {
		return lo, hi, len(hi) > 0
	}
	width := max(physicalOf(column.Type).width(), 1)
	return lo, hi, len(lo) == width && len(hi) == width
}

func unmarshal(b []byte, v any) (err error) {
	defer func() { // parquet-go may panic on malformed input
		if r := recover(); r != nil {
			err = corrupt("cannot be decoded: %v", r)
		}
	}()
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), b, v); err != nil {
		return corrupt("cannot be decoded: %v", err)
	}
	return nil
}
