package rowset

// Reads the metadata of a wide file by column and row group.

import (
	"fmt"
	"hash/crc32"
	"slices"
	"unsafe"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/internal/cache"
)

// wideColumns is the number of columns and fields above which a file is wide.
const wideColumns = 64

// chunkRef is all that stays in memory of a column chunk in a wide file.
//
// The decoded metadata of a chunk takes over a kilobyte, which in a sparse column is about as much as its
// values, and most reads need few of the columns. The tail of a file has only one checksum. So it is
// verified once, which yields a checksum for each part that is later read on its own.
type chunkRef struct {
	chunkSize
	slot       cache.Slot[columnChunk]
	start      int64  // of its first page
	at, length uint32 // of its format.ColumnChunk, from the start of the tail
	sum        uint32 // see columnChunk

	metaCRC, offsetsCRC, boundsCRC uint32 // of its format.ColumnChunk, its offset index and its column index
}

const chunkRefBytes = int64(unsafe.Sizeof(chunkRef{}))

func isWide(footer encodedThrift) bool {
	elements, _ := footer.list(footer.field(0, footerSchemaField))
	return elements-1 > wideColumns // the first is the root
}

// bindWide is bind for a wide file. It decodes one row group at a time.
func (p *parquetFile) bindWide(footer encodedThrift) error {
	list := footer.field(0, footerRowGroupsField)
	emptyList := encodedThrift{thriftStruct}
	var rest format.FileMetaData
	if err := unmarshal(slices.Concat(footer[:list], emptyList, footer[footer.skip(list, thriftList):]), &rest); err != nil {
		return fmt.Errorf("footer: %w", err)
	}
	groups, next := footer.list(list)
	return p.bind(&rest, groups, func(_ int, sum *int) (g rowGroup, err error) {
		at := next
		next = footer.skip(at, thriftStruct)
		var m format.RowGroup
		if err := unmarshal(footer[at:next], &m); err != nil {
			return g, err
		}
		if g, err = p.bindGroup(&m, sum); err == nil {
			g.refs, g.chunks = p.refsOf(&g, &m, footer, at), nil
		}
		return g, err
	})
}

// refsOf describes the chunks of g. Its metadata m starts at this offset of the footer.
func (p *parquetFile) refsOf(g *rowGroup, m *format.RowGroup, footer encodedThrift, at int) []chunkRef {
	refs, footerAt := make([]chunkRef, len(g.chunks)), len(p.tailBytes)-parquetEnd-len(footer)
	_, at = footer.list(footer.field(at, groupColumnsField))
	for i := range refs {
		ref, c, k, end := &refs[i], &g.chunks[i], &m.Columns[i], footer.skip(at, thriftStruct)
		ref.chunkSize, ref.start, ref.sum = g.sizeOf(p.leaves[i]), g.startOf(i), uint32(c.sum)
		ref.at, ref.length, ref.metaCRC = uint32(footerAt+at), uint32(end-at), crc32.Checksum(footer[at:end], castagnoli)
		ref.offsetsCRC = crc32.Checksum(p.tailBytes[k.OffsetIndexOffset-p.tail:][:k.OffsetIndexLength], castagnoli)
		if c.deferred != nil {
			ref.boundsCRC = c.deferred.crc
		}
		at = end
	}
	return refs
}

// startOf returns the offset of a chunk's first page.
func (g *rowGroup) startOf(leaf int) int64 {
	if g.refs != nil {
		return g.refs[leaf].start
	}
	if c := &g.chunks[leaf]; c.hasDictionary {
		return c.meta.DictionaryPageOffset
	}
	return g.chunks[leaf].pages[0].Offset
}

// chunk returns the metadata of a leaf in a row group.
func (p *parquetFile) chunk(g *rowGroup, leaf int, a access) (*columnChunk, error) {
	if !p.wide {
		return &g.chunks[leaf], nil
	}
	ref := &g.refs[leaf]
	if c := ref.slot.Get(); c != nil {
		return c, nil
	}
	c, err := p.readChunk(ref, a == cachedOnly)
	if err == ErrNotCached {
		return nil, err
	} else if err != nil {
		return nil, p.named(fmt.Errorf("column %s: metadata of the rows from %d on: %w", p.leaves[leaf].fullName(), g.first, err))
	}
	size := chunkBytes + int64(ref.length) + int64(cap(c.pages))*int64(unsafe.Sizeof(c.pages[0]))
	if parent := p.entry(); a != streaming && parent.Admits(size, cache.Chunk) {
		ref.slot.PutUnder(parent, c, size, cache.Chunk)
	}
	return c, nil
}

// readChunk checks only checksums, because bindWide has checked the content of the same bytes.
func (p *parquetFile) readChunk(ref *chunkRef, noWait bool) (*columnChunk, error) {
	read := func(s section, v any) error {
		b := make([]byte, s.size)
		if err := p.readUnless(noWait, b, s.off, s.check); err != nil {
			return err
		}
		return unmarshal(b, v)
	}
	var m format.ColumnChunk
	var offsets format.OffsetIndex
	if err := read(section{p.tail + int64(ref.at), int64(ref.length), ref.metaCRC}, &m); err != nil {
		return nil, err
	}
	if err := read(section{m.OffsetIndexOffset, int64(m.OffsetIndexLength), ref.offsetsCRC}, &offsets); err != nil {
		return nil, err
	}
	c := &columnChunk{meta: &m.MetaData, sum: int(ref.sum), slot: &ref.slot}
	c.setPages(offsets.PageLocations)
	if m.ColumnIndexOffset != 0 {
		c.deferred = &deferredIndex{section: section{m.ColumnIndexOffset, int64(m.ColumnIndexLength), ref.boundsCRC}}
	}
	return c, nil
}
