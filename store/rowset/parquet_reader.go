package rowset

// Opens a Parquet file that this package wrote, and reads its footer and indexes.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/internal/cache"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// parquetFile is an open Parquet file that this package wrote, with its footer and indexes in
// memory, unless it is wide. It is immutable and safe for concurrent use.
type parquetFile struct {
	*sharedFile
	*fileSchema
	footer    []Pair // nil if it is wide
	rows      int
	groups    []rowGroup
	tail      int64               // end of the pages; without sums, the start of the footer
	tailBytes []byte              // all bytes from tail on; set only during load
	sums      []uint32            // CRC32C of each page in file order, then of the tail; nil if unknown
	cache     *cachedPages        // nil for a File
	format    Format              // FirstFormat for a File
	entry     func() cache.Parent // returns its entry in the cache; nil for a File

	wide          bool // its row groups have refs instead of chunks. Before load, it means that they may.
	borrowsSchema bool // another file was charged for the fileSchema
	portable      bool // see Options.Portable
}

type rowGroup struct {
	first, rows int
	chunks      []columnChunk // by leaf
	refs        []chunkRef    // likewise
	pages       []pageRef     // of all refs
	patterns    groupPatterns
}

type columnChunk struct {
	meta        *format.ColumnMetaData // nil in a result of pagesOf for a wide file
	pages       []format.PageLocation
	index       *format.ColumnIndex // nil if there is none, or it is deferred
	deferred    *deferredIndex
	lastPageRow int   // the first row of the last page
	dictionary  int64 // offset of its dictionary page, or 0
	codec       format.CompressionCodec
	sum         int // index in sums of the chunk's first page, including a dictionary page

	slot *cache.Slot[columnChunk] // where the chunk of a wide file may be cached
}

func (c *columnChunk) setPages(pages []format.PageLocation) {
	c.pages = pages
	c.lastPageRow = int(pages[len(pages)-1].FirstRowIndex)
}

// dictionaryPages returns 1 if the chunk has a dictionary page, and 0 otherwise.
func (c *columnChunk) dictionaryPages() int { return int(oneIf(c.dictionary > 0)) }

// rowsOf returns the rows [first, next) of page i, relative to a row group of n rows.
func (c *columnChunk) rowsOf(i, n int) (first, next int) {
	if i+1 < len(c.pages) {
		n = int(c.pages[i+1].FirstRowIndex)
	}
	return int(c.pages[i].FirstRowIndex), n
}

// column returns the column with this id, or nil.
func (p *parquetFile) column(id schema.ColumnID) *node {
	if at := p.schema.PositionOf(id); at >= 0 {
		return &p.columns[at]
	}
	return nil
}

// readAt fills b from off, or fails.
func readAt(f io.ReaderAt, b []byte, off int64) error {
	n, err := f.ReadAt(b, off)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		return corrupt("read at %d: got %d bytes, want %d", off, n, len(b))
	}
	return fmt.Errorf("read at %d: %w", off, err)
}

// openParquet reads the footer and the indexes of a file without a key file. On failure it closes f.
func openParquet(f *sharedFile) (*File, error) {
	p := &parquetFile{sharedFile: f}
	if err := p.load(f.read); err != nil {
		return nil, errors.Join(f.named(err), f.close())
	}
	return &File{p}, nil
}

const parquetEnd = 8 // length of the footer, magic

// load reads the footer and the indexes. If p has tail and sums from a key file, all bytes are
// verified before they are decoded.
func (p *parquetFile) load(read readFunc) (err error) {
	defer func() { // parquet-go may panic on malformed input
		if r := recover(); r != nil {
			err = corrupt("footer: cannot be decoded: %v", r)
		}
	}()

	// The magic at both ends identifies the file, and the footer's length precedes the last.
	var head [len(parquetMagic)]byte
	var end [parquetEnd]byte
	if p.size < int64(len(head)+len(end)) {
		return corrupt("got its end at %d, want a Parquet file, which has at least %d bytes", p.size, len(head)+len(end))
	}
	if err := errors.Join(read(head[:], 0), read(end[:], p.size-parquetEnd)); err != nil {
		return err
	}
	length := int64(binary.LittleEndian.Uint32(end[:]))
	if string(head[:]) != parquetMagic || string(end[4:]) != parquetMagic || length > p.size-parquetEnd-int64(len(head)) {
		return corrupt(
			"got %q at 0, %q at the end and a footer of %d bytes, want a Parquet file, which has %q at both and a footer of at most %d",
			head[:], end[4:], length, parquetMagic, p.size-parquetEnd-int64(len(head)))
	}

	// With a key file, the end of the pages is known, and one read and one checksum cover the
	// indexes and the footer. Without one, only the footer is read here, and indexBytes reads each
	// index.
	start := p.size - parquetEnd - length
	if p.sums != nil {
		start = p.tail
	}
	if start < int64(len(head)) || start > p.size-parquetEnd-length {
		return corrupt("footer: got it at %d, want it after the pages, which end at %d", p.size-parquetEnd-length, start)
	}
	tailBytes := make([]byte, p.size-start)
	if err := read(tailBytes, start); err != nil {
		return err
	}
	p.tailBytes = tailBytes
	p.tail = start
	defer func() { p.tailBytes = nil }()

	if p.sums != nil {
		if got, want := crc32.Checksum(tailBytes, castagnoli), p.sums[len(p.sums)-1]; got != want {
			return corrupt("indexes and footer at %d: got crc %08x, want %08x", start, got, want)
		}
	}

	// A wide file does not keep the metadata of all its chunks, so it decodes the footer in parts.
	footer := tailBytes[int64(len(tailBytes))-parquetEnd-length : len(tailBytes)-parquetEnd]
	p.wide = p.wide && isWide(footer)
	if p.wide {
		return p.bindWide(footer)
	}

	meta := new(format.FileMetaData)
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), footer, meta); err != nil {
		return corrupt("footer: cannot be decoded: %v", err)
	}
	for _, kv := range meta.KeyValueMetadata {
		p.footer = append(p.footer, Pair{Key: kv.Key, Value: kv.Value})
	}
	return p.bind(meta, len(meta.RowGroups), func(i int, sum *int) (rowGroup, error) { return p.bindGroup(&meta.RowGroups[i], sum) })
}

// bind checks the footer against the schema that it carries. It calls bindGroup for each row group in turn.
func (p *parquetFile) bind(meta *format.FileMetaData, groups int, bindGroup func(i int, sum *int) (rowGroup, error)) error {
	// The schema comes first, because the chunks are checked against its leaves.
	for _, kv := range meta.KeyValueMetadata {
		switch kv.Key {
		case "nyala.format":
			p.portable = kv.Value == portableVersion && p.sums == nil // a DiskRowSet is never portable
			if kv.Value != formatVersion && !p.portable {
				return fmt.Errorf("got format %q, want %q: %w", kv.Value, formatVersion, vfs.ErrNewerFormat)
			}
		case "nyala.schema":
			if err := p.bindSchema(kv.Value); err != nil {
				return err
			}
		}
	}
	if p.fileSchema == nil {
		return errors.New("footer: got no nyala.schema, want a file that nyala wrote")
	}
	if p.portable {
		p.bindLegacy(meta.Schema)
	}

	// A row's number has 32 bits.
	if meta.NumRows < 0 || meta.NumRows > math.MaxUint32 {
		return corrupt("footer: got %d rows, want 0 to %d", meta.NumRows, uint32(math.MaxUint32))
	}

	// sum counts the pages in file order, which gives each chunk its position in p.sums.
	sum := 0
	for i := range groups {
		group, err := bindGroup(i, &sum)
		if err != nil {
			return fmt.Errorf("row group %d: %w", i, err)
		}
		group.first = p.rows
		p.groups = append(p.groups, group)
		p.rows += group.rows
	}

	if p.rows != int(meta.NumRows) {
		return corrupt("row groups: got %d rows, want %d according to the footer", p.rows, meta.NumRows)
	}
	if p.sums != nil && sum != len(p.sums)-1 {
		return corrupt("row groups: got %d pages, want %d according to the keys file", sum, len(p.sums)-1)
	}
	return nil
}

func (p *parquetFile) bindGroup(m *format.RowGroup, sum *int) (rowGroup, error) {
	g := rowGroup{rows: int(m.NumRows), chunks: make([]columnChunk, 0, len(m.Columns))}
	if len(m.Columns) != len(p.leaves) || m.NumRows < 1 {
		return g, corrupt("got %d columns and %d rows, want %d and at least 1", len(m.Columns), m.NumRows, len(p.leaves))
	}
	for i := range m.Columns {
		c := columnChunk{meta: &m.Columns[i].MetaData, sum: *sum}
		column := p.leaves[i]
		if err := p.bindChunk(&c, &m.Columns[i], g.rows, column); err != nil {
			return g, fmt.Errorf("column %s: %w", column.fullName(), err)
		}
		*sum += len(c.pages) + c.dictionaryPages() + c.bloomPieces()
		g.chunks = append(g.chunks, c)
	}
	return g, nil
}

// bindChunk checks the metadata of a chunk against its leaf, and loads its indexes.
func (p *parquetFile) bindChunk(c *columnChunk, stored *format.ColumnChunk, rows int, column *node) error {
	if column.legacyWidth > 0 { // a scan cannot compare bounds in that form
		c.meta.Statistics = format.Statistics{NullCount: c.meta.Statistics.NullCount}
	}

	isSnappy := p.portable && c.meta.Codec == format.Snappy
	switch {
	case c.meta.Codec != format.Zstd && c.meta.Codec != format.Uncompressed && !isSnappy: // LZ4_RAW would silently decode to wrong values
		return fmt.Errorf("got codec %s, want %s or %s", c.meta.Codec, format.Zstd, format.Uncompressed)
	case c.meta.Type != column.storedType():
		return corrupt("got type %s, want %s for %s", c.meta.Type, column.storedType(), column.Type)
	case c.meta.NumValues < int64(rows) || (column.rep == 0 && c.meta.NumValues != int64(rows)):
		return corrupt("got %d values, want %d", c.meta.NumValues, rows)
	case c.meta.BloomFilterLength < 0 || int64(c.meta.BloomFilterLength) > p.size:
		return corrupt("got a Bloom filter of %d bytes, want one within the %d of the file", c.meta.BloomFilterLength, p.size)
	}

	var offsetIndex format.OffsetIndex
	b, err := p.indexBytes(stored.OffsetIndexOffset, stored.OffsetIndexLength)
	if err == nil {
		err = unmarshal(b, &offsetIndex)
	}
	if err != nil {
		return fmt.Errorf("offset index: %w", err)
	}

	// columnChunk.find relies on a first page that starts at row 0, and on ascending rows. A cursor
	// reads the locations without a check.
	lastRow := int64(-1)
	for i, location := range offsetIndex.PageLocations {
		ascends := location.FirstRowIndex > lastRow && (i > 0 || location.FirstRowIndex == 0)
		inFile := location.Offset >= int64(len(parquetMagic)) && location.CompressedPageSize > 0 &&
			location.Offset+int64(location.CompressedPageSize) <= p.size
		if !ascends || location.FirstRowIndex >= int64(rows) || !inFile {
			return corrupt("offset index: page %d: got %d bytes at %d from row %d on, want them within %d bytes, and rows that ascend "+
				"from 0 to less than %d",
				i, location.CompressedPageSize, location.Offset, location.FirstRowIndex, p.size, rows)
		}
		lastRow = location.FirstRowIndex
	}
	if len(offsetIndex.PageLocations) == 0 {
		return corrupt("offset index: got no pages, want at least one")
	}
	c.setPages(offsetIndex.PageLocations)
	c.dictionary = c.meta.DictionaryPageOffset
	c.codec = c.meta.Codec

	// A chunk with a NaN or a legacy form has no column index.
	if stored.ColumnIndexOffset == 0 {
		return nil
	}
	if err := p.bindIndex(c, stored, column); err != nil {
		return fmt.Errorf("column index: %w", err)
	}
	return nil
}

// indexBytes returns an encoded index, during load.
func (p *parquetFile) indexBytes(off int64, length int32) ([]byte, error) {
	if off < int64(len(parquetMagic)) || length < 1 || off+int64(length) > p.size {
		return nil, corrupt("got %d bytes at %d, want 1 or more within the %d of the file", length, off, p.size)
	}
	if off >= p.tail {
		return p.tailBytes[off-p.tail:][:length], nil
	}
	b := make([]byte, length) // without a key file, the start of the indexes is unknown
	return b, p.read(b, off)
}

// pageSum returns the checksum of page i of a chunk, counting the dictionary page, or nil if it is
// unknown.
func (p *parquetFile) pageSum(c *columnChunk, i int) *uint32 {
	if p.sums == nil {
		return nil
	}
	return &p.sums[c.sum+i]
}

// dictionaryAt returns the location of a chunk's dictionary page.
func (c *columnChunk) dictionaryAt() (off int64, size int64) {
	return c.dictionary, c.pages[0].Offset - c.dictionary
}
