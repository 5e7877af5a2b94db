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

// chunkRef is all that stays in memory of a column chunk in a wide file, apart from its pageRefs.
//
// The decoded metadata of a chunk takes over a kilobyte, which in a sparse column is about as much as its
// values. Reading rows needs none of it, and predicates need that of few columns. The tail of a file has
// only one checksum. So it is verified once, which yields a checksum for each part that is later read on
// its own.
type chunkRef struct {
	chunkSize
	slot       cache.Slot[columnChunk]
	start      int64  // of its first page, which may be the dictionary
	at, length uint32 // of its format.ColumnChunk, from the start of the tail
	sum        uint32 // see columnChunk
	firstPage  uint32 // in rowGroup.pages
	codec      format.CompressionCodec
	sparse     bool // the leaf is a flat column, and mostly null

	metaCRC, boundsCRC uint32 // of its format.ColumnChunk and its column index
}

// pageRef locates a data page of a wide file. It starts where the previous page of its chunk ends.
type pageRef struct {
	size     int32
	firstRow uint32
}

const chunkRefBytes, pageRefBytes = int64(unsafe.Sizeof(chunkRef{})), int64(unsafe.Sizeof(pageRef{}))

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
		if g, err = p.bindGroup(&m, sum); err != nil {
			return g, err
		}
		if g.pages, err = p.pageRefsOf(&g); err != nil {
			return g, err
		}
		g.refs = p.refsOf(&g, footer, at)
		g.chunks = nil
		g.preparePatterns()
		return g, nil
	})
}

// pageRefsOf describes the data pages of all chunks of g.
func (p *parquetFile) pageRefsOf(g *rowGroup) ([]pageRef, error) {
	count := 0
	for i := range g.chunks {
		count += len(g.chunks[i].pages)
	}
	refs := make([]pageRef, 0, count)
	for i := range g.chunks {
		at := g.startOf(i) + int64(g.sizeOf(p.leaves[i]).dictionary)
		for k, l := range g.chunks[i].pages {
			if l.Offset != at {
				return nil, corrupt("column %s: got page %d at %d, want it at %d", p.leaves[i].fullName(), k, l.Offset, at)
			}
			refs = append(refs, pageRef{l.CompressedPageSize, uint32(l.FirstRowIndex)})
			at += int64(l.CompressedPageSize)
		}
	}
	return refs, nil
}

// refsOf describes the chunks of g, whose metadata starts at this offset of the footer.
func (p *parquetFile) refsOf(g *rowGroup, footer encodedThrift, at int) []chunkRef {
	refs := make([]chunkRef, len(g.chunks))
	footerAt := len(p.tailBytes) - parquetEnd - len(footer)
	pages := 0
	_, at = footer.list(footer.field(at, groupColumnsField))
	for i := range refs {
		ref := &refs[i]
		c := &g.chunks[i]
		end := footer.skip(at, thriftStruct)
		ref.chunkSize = g.sizeOf(p.leaves[i])
		ref.start = g.startOf(i)
		ref.codec = c.codec
		ref.sum = uint32(c.sum)
		ref.firstPage = uint32(pages)
		ref.sparse = p.leaves[i].parent == nil && (c.meta.NumValues-c.meta.Statistics.NullCount)*sparseShare <= c.meta.NumValues
		ref.at, ref.length = uint32(footerAt+at), uint32(end-at)
		ref.metaCRC = crc32.Checksum(footer[at:end], castagnoli)
		if c.deferred != nil {
			ref.boundsCRC = c.deferred.crc
		}
		at = end
		pages += len(c.pages)
	}
	return refs
}

// startOf returns the offset of a chunk's first page.
func (g *rowGroup) startOf(leaf int) int64 {
	if g.refs != nil {
		return g.refs[leaf].start
	}
	if c := &g.chunks[leaf]; c.dictionary > 0 {
		return c.dictionary
	}
	return g.chunks[leaf].pages[0].Offset
}

// pagesOf returns a chunk with which the pages of a leaf can be read, without I/O. For a wide file that is
// buffer, whose memory it reuses.
func (g *rowGroup) pagesOf(leaf int, buffer *columnChunk) *columnChunk {
	if g.refs == nil {
		return &g.chunks[leaf]
	}
	ref := &g.refs[leaf]
	pages := slices.Grow(buffer.pages[:0], int(ref.pages))
	at := ref.start + int64(ref.dictionary)
	for _, p := range g.pages[ref.firstPage:][:ref.pages] {
		pages = append(pages, format.PageLocation{Offset: at, CompressedPageSize: p.size, FirstRowIndex: int64(p.firstRow)})
		at += int64(p.size)
	}
	*buffer = columnChunk{codec: ref.codec, sum: int(ref.sum)}
	if ref.dictionary > 0 {
		buffer.dictionary = ref.start
	}
	buffer.setPages(pages)
	return buffer
}

// chunk is like pagesOf, but the result also has its metadata.
func (p *parquetFile) chunk(g *rowGroup, leaf int, a access) (*columnChunk, error) {
	if !p.wide {
		return &g.chunks[leaf], nil
	}
	ref := &g.refs[leaf]
	if c := ref.slot.Get(); c != nil {
		return c, nil
	}
	c := g.pagesOf(leaf, new(columnChunk))
	if err := p.readMetadata(ref, c); err != nil {
		return nil, p.named(fmt.Errorf("column %s: metadata of the rows from %d on: %w", p.leaves[leaf].fullName(), g.first, err))
	}
	size := chunkBytes + int64(ref.length) + int64(cap(c.pages))*int64(unsafe.Sizeof(c.pages[0]))
	if parent := p.entry(); a != streaming && parent.Admits(size, cache.Chunk) {
		ref.slot.PutUnder(parent, c, size, cache.Chunk)
	}
	return c, nil
}

// readMetadata checks only a checksum, because bindWide has checked the content of the same bytes.
func (p *parquetFile) readMetadata(ref *chunkRef, c *columnChunk) error {
	s := section{off: p.tail + int64(ref.at), size: int64(ref.length), crc: ref.metaCRC}
	b := make([]byte, ref.length)
	if err := p.readChecked(b, s.off, s.check); err != nil {
		return err
	}
	var m format.ColumnChunk
	if err := unmarshal(b, &m); err != nil {
		return err
	}
	c.meta = &m.MetaData
	c.slot = &ref.slot
	if m.ColumnIndexOffset != 0 {
		c.deferred = &deferredIndex{section: section{m.ColumnIndexOffset, int64(m.ColumnIndexLength), ref.boundsCRC}}
	}
	return nil
}
