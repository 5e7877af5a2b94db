package rowset

// Decodes data pages into typed columns.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
)

// ErrCorrupt is wrapped by every error that reports a corrupt file.
var ErrCorrupt = errors.New("corrupt")

func corrupt(format string, args ...any) error {
	return fmt.Errorf(format+": %w", append(args, ErrCorrupt)...)
}

// miscounted returns the error for a decoder that failed, or that produced the wrong number of
// items for a page.
func miscounted(what string, got, want int, err error) error {
	if err != nil {
		return corrupt("%s: cannot be decoded: %v", what, err)
	}
	return corrupt("got %d %s, want %d", got, what, want)
}

// page is a decoded data page. Its values are indexed by row, so nulls take up a slot. They do not in a
// leaf of a nested column, or in a sparse page (sparse_page.go). It is valid until its decoder decodes
// another page.
type page struct {
	first, rows int          // first is relative to the row group
	col         batch.Column // the values; only validity and counts if ids is set
	ids         []int32      // each row's index into the chunk's dictionary
	levels      int          // equal to rows outside lists and maps
	rep, def    []byte       // the encoded levels of a nested column
	present     []byte       // in a sparse page, a bit for each row that has a value; otherwise nil
}

// nulls returns the number of levels without a value.
func (p *page) nulls() int { return p.levels - p.col.Rows + p.col.Nulls }

// pageTools are shared by the decoders of one goroutine. They keep no state between pages.
type pageTools struct {
	zstd *zstd.Decoder
	body []byte // decompressed

	cache        *cachedPages // that of the file being scanned; nil bypasses it
	dictionaries *cachedPages // likewise, for dictionaries
	onlyCached   bool         // a page that is not in memory fails with ErrNotCached
	onlyLevels   bool         // a page of a flat column says only which rows have a value
}

func newPageTools() (*pageTools, error) {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(pageSizeMax))
	if err != nil {
		return nil, fmt.Errorf("rowset: zstd: %w", err)
	}
	return &pageTools{zstd: z}, nil
}

func (t *pageTools) close() { t.zstd.Close() }

// pageDecoder decodes the pages of one column, reusing its buffers.
type pageDecoder struct {
	*pageTools
	column  *node
	borrows bool // a page may alias the bytes that it was decoded from
	levels  []byte
	kind    physical
	valid   []byte
	ints32  []int32
	ints64  []int64
	offsets []uint32
	values  []byte

	deltaInts delta.BinaryPackedEncoding
	idCodes   rle.DictionaryEncoding
}

// pageSizeMax limits the size that a page header may claim. No entry can hold a value of 1 GiB.
const pageSizeMax = 1 << 30

// retarget switches the decoder to another column, reusing its buffers.
func (d *pageDecoder) retarget(c *node) { d.column, d.kind = c, physicalOf(c.Type) }

// splitPage decodes a page's header, and verifies the body against it. sum, if known, covers the entire
// page.
func splitPage(b []byte, sum *uint32) (h pageHeader, body []byte, err error) {
	if sum != nil {
		if got := crc32.Checksum(b, castagnoli); got != *sum {
			return h, nil, corrupt("%d bytes: got crc %08x, want %08x", len(b), got, *sum)
		}
	}
	h, body, ok := parsePageHeader(b)
	if !ok {
		return h, nil, corrupt("page header: cannot be decoded")
	}
	if len(body) != h.stored || h.size < 0 || h.size > pageSizeMax {
		return h, nil, corrupt("page header: got sizes of %d and uncompressed %d, want %d and at most %d",
			h.stored, h.size, len(body), pageSizeMax)
	}
	if sum != nil {
		return h, body, nil
	}
	if got := crc32.ChecksumIEEE(body); got != h.crc {
		return h, nil, corrupt("%d bytes: got crc %08x, want %08x", len(body), got, h.crc)
	}
	return h, body, nil
}

func (t *pageTools) decompress(buf *[]byte, b []byte, size int, compressed bool) ([]byte, error) {
	if !compressed {
		if len(b) != size {
			return nil, corrupt("got %d bytes, want %d", len(b), size)
		}
		return b, nil
	}
	*buf = grow(*buf, size+slack)
	out, err := t.zstd.DecodeAll(b, (*buf)[:0])
	if err != nil || len(out) != size {
		return nil, miscounted("uncompressed bytes", len(out), size, err)
	}
	return out, nil
}

// data decodes a data page into p.
func (d *pageDecoder) data(b []byte, sum *uint32, codec format.CompressionCodec, p *page) (err error) {
	h, body, err := splitPage(b, sum)
	if err != nil {
		return err
	}

	// A page of a portable file is converted, so that the rest needs to know only one version.
	if h.kind == format.DataPage {
		if body, err = d.fromVersion1(&h, body, codec); err != nil {
			return err
		}
	}

	// The counts size buffers and slice the body, so they are checked before any use.
	repBytes, defBytes := h.repBytes, h.defBytes
	repeated := d.column.rep > 0
	rowsValid := 0 <= h.rows && h.rows <= bitPageRows && h.rows <= h.values
	repeatsValid := repeated || (h.values == h.rows && repBytes == 0)
	nullsValid := 0 <= h.nulls && h.nulls <= h.values
	levelsValid := min(repBytes, defBytes) >= 0 && repBytes+defBytes <= len(body)
	if h.kind != format.DataPageV2 || !rowsValid || !repeatsValid || !nullsValid || !levelsValid {
		return corrupt("page header: got %s of %d rows with %d values, %d of them null, and levels of %d and %d bytes, want %s of at "+
			"most %d rows, which repeat only in lists and maps, and levels of at most %d bytes",
			h.kind, h.rows, h.values, h.nulls, repBytes, defBytes, format.DataPageV2, bitPageRows, len(body))
	}

	// A nested leaf keeps its levels encoded (see levelReader), in a copy because the buffer of b
	// is reused. The levels of a flat column become a bitmap, and the page starts out sparse.
	levels := body[:repBytes+defBytes]
	p.rows, p.levels = h.rows, h.values
	p.ids, p.present = nil, nil
	p.col = batch.Column{ID: d.column.ID, Type: d.column.Type, Rows: h.values - h.nulls}
	if d.column.parent != nil {
		d.levels = append(d.levels[:0], levels...)
		p.rep, p.def = d.levels[:repBytes], d.levels[repBytes:]
	} else if h.nulls > 0 {
		if err := d.decodeLevels(levels, p.rows, h.nulls); err != nil {
			return err
		}
		p.present = d.valid
	}
	if d.onlyLevels {
		return nil
	}

	// Texts are not copied out of the body, so their body must last as long as the page. It cannot
	// be in d.body, which all decoders of a goroutine share, or in b, unless d may borrow.
	compressed := codec == format.Zstd && h.isCompressed
	body = body[len(levels):]
	buf := &d.body
	if h.encoding == format.DeltaLengthByteArray {
		buf = &d.values
		if !compressed && !d.borrows {
			d.values = append(d.values[:0], body...)
			body = d.values
		}
	}
	body, err = d.decompress(buf, body, h.size-len(levels), compressed)
	if err != nil {
		return err
	}

	// parquet-go's decoders may panic on malformed input.
	defer func() {
		if r := recover(); r != nil {
			err = corrupt("values in encoding %s: cannot be decoded: %v", h.encoding, r)
		}
	}()
	if err := d.decodeValues(h.encoding, body, p); err != nil {
		return err
	}

	// Only a page that is mostly null stays sparse.
	if p.col.Rows*sparseShare > p.rows {
		d.spread(p)
	}
	return nil
}

// decodeLevels turns definition levels of one bit into a validity bitmap.
func (d *pageDecoder) decodeLevels(b []byte, rows, nulls int) error {
	d.valid = grow(d.valid, (rows+7)/8)
	clear(d.valid)

	at, ones := 0, 0
	for len(b) > 0 && at < rows {
		// The lowest bit of a header distinguishes a run of one level from bit-packed levels. The
		// other bits count the run's rows, or the packed bytes.
		header, n := binary.Uvarint(b)
		if n <= 0 || header>>1 > math.MaxInt32 {
			return corrupt("definition levels: got no run length at row %d", at)
		}
		b = b[n:]
		if header&1 == 0 {
			run := min(int(header>>1), rows-at)
			if len(b) < 1 || run == 0 {
				return corrupt("definition levels: got an empty or truncated run at row %d", at)
			}
			if b[0] != 0 {
				setBits(d.valid, at, run)
				ones += run
			}
			b = b[1:]
			at += run
			continue
		}

		// Packed levels already are a bitmap, and can be copied if they start at a byte of it. The
		// last byte may have padding after the last row, so it goes bit by bit, like levels that
		// need a shift.
		size := int(header >> 1)
		if len(b) < size || size == 0 {
			return corrupt("definition levels: got a run of %d bytes at row %d, want 1 to %d", size, at, len(b))
		}
		aligned := 0
		if at&7 == 0 {
			aligned = copy(d.valid[at>>3:rows>>3], b[:size])
		}
		ones += countOnes(b[:aligned])
		for i := 8 * aligned; i < min(size*8, rows-at); i++ {
			v := bit(b, i)
			d.valid[(at+i)>>3] |= v << ((at + i) & 7)
			ones += int(v)
		}
		b = b[size:]
		at += size * 8
	}

	// Readers trust that the bitmap has exactly one bit for each value.
	if at < rows || rows-ones != nulls {
		return corrupt("definition levels: got %d rows with %d nulls, want %d with %d", min(at, rows), min(at, rows)-ones, rows, nulls)
	}
	return nil
}

// setBits sets n bits, from bit at on.
func setBits(b []byte, at, n int) {
	for i := at; i < at+n; i++ {
		if i&7 == 0 && at+n-i >= 8 {
			b[i>>3] = 0xff
			i += 7
			continue
		}
		b[i>>3] |= 1 << (i & 7)
	}
}

// countOnes returns the number of bits that are set.
func countOnes(b []byte) (n int) {
	for ; len(b) >= 8; b = b[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b))
	}
	for _, eight := range b {
		n += bits.OnesCount8(eight)
	}
	return n
}

// decodeValues decodes the p.col.Rows values of a page, without slots for its nulls.
func (d *pageDecoder) decodeValues(encoding format.Encoding, body []byte, p *page) (err error) {
	count := p.col.Rows
	switch {
	case encoding == format.RLEDictionary:
		if cap(body)-len(body) < slack { // parquet-go would allocate a padded copy for each page
			d.body = append(grow(d.body, len(body)+slack)[:0], body...)
			body = d.body
		}

		// The last run may be padded, so there may be more ids than values.
		d.ints32 = grow(d.ints32, min(count, bitPageRows)+slack)
		if d.ints32, err = d.idCodes.DecodeInt32(d.ints32[:0], body); err != nil || len(d.ints32) < count {
			return miscounted("dictionary ids", len(d.ints32), count, err)
		}
		p.ids = d.ints32[:count]
		return nil
	case encoding == format.DeltaBinaryPacked && d.kind == physInt32:
		d.ints32, err = d.deltaInts.DecodeInt32(d.ints32[:0], body)
		if err != nil || len(d.ints32) != count {
			return miscounted("integers", len(d.ints32), count, err)
		}
		p.col.Values = narrow(d.column.Type, d.ints32)
		return nil
	case encoding == format.DeltaBinaryPacked && d.kind == physInt64:
		d.ints64, err = d.deltaInts.DecodeInt64(d.ints64[:0], body)
		if err != nil || len(d.ints64) != count {
			return miscounted("integers", len(d.ints64), count, err)
		}
		p.col.Values = batch.BytesOf(d.ints64)
		return nil
	case encoding == format.DeltaLengthByteArray && d.kind == physBytes:
		return d.texts(body, count, p)
	case encoding == format.Plain && d.kind == physBytes:
		return d.plainTexts(body, count, p)
	case encoding == format.Plain && d.column.legacyWidth > 0:
		d.values, err = d.column.appendFromLegacy(d.values[:0], body, count)
		d.values = slices.Grow(d.values, slack)
		p.col.Values = d.values
		return err
	case encoding == format.Plain:
		return d.plain(body, count, p)
	}
	return corrupt("got encoding %s, want one that nyala writes for type %s", encoding, d.column.Type)
}

// texts decodes DELTA_LENGTH_BYTE_ARRAY. Unlike parquet-go's decoder, it does not copy the values.
func (d *pageDecoder) texts(body []byte, n int, p *page) (err error) {
	if d.ints32, err = d.deltaInts.DecodeInt32(d.ints32[:0], body); err != nil || len(d.ints32) != n {
		return miscounted("texts", len(d.ints32), n, err)
	}
	d.offsets = grow(d.offsets, n+1)
	ends := d.offsets[1:]
	total := uint64(0)
	for i, length := range d.ints32 {
		total += uint64(uint32(length))
		ends[i] = uint32(total)
	}
	if total >= uint64(len(body)) {
		return corrupt("got texts of %d bytes, want less than %d", total, len(body))
	}
	d.offsets[0] = 0
	p.col.Values = body[len(body)-int(total):]
	p.col.Offsets = view[int32](batch.BytesOf(d.offsets))
	return nil
}

// plain decodes PLAIN values of a fixed width.
func (d *pageDecoder) plain(body []byte, n int, p *page) error {
	w := d.kind.width()
	want := n * w
	if d.kind == physBool {
		want = (n + 7) / 8
	}
	if len(body) != want {
		return corrupt("got %d bytes of values, want %d", len(body), want)
	}
	d.values = append(grow(d.values, len(body)+slack)[:0], body...)
	p.col.Values = d.values
	if d.kind == physInt32 {
		p.col.Values = narrow(d.column.Type, view[int32](p.col.Values))
	}
	return nil
}

// narrow converts integers, in place, to the type's in-memory width.
func narrow(t schema.Type, v []int32) []byte {
	b := batch.BytesOf(v)
	switch t.Layout() {
	case schema.Fixed1:
		for i, x := range v {
			b[i] = byte(x)
		}
		return b[:len(v)]
	case schema.Fixed2:
		for i, x := range v {
			binary.LittleEndian.PutUint16(b[i*2:], uint16(x))
		}
		return b[:len(v)*2]
	}
	return b
}

// dictionary decodes a dictionary page into a column with one row per id. The caller owns the
// column.
func (d *pageDecoder) dictionary(b []byte, sum *uint32, codec format.CompressionCodec) (col *batch.Column, err error) {
	h, body, err := splitPage(b, sum)
	if err != nil {
		return nil, err
	}
	isPlain := h.encoding == format.Plain || h.encoding == plainDictionary
	if h.kind != format.DictionaryPage || !isPlain || h.values < 0 {
		return nil, corrupt("page header: got type %s in encoding %s with %d values, want %s in %s",
			h.kind, h.encoding, h.values, format.DictionaryPage, format.Plain)
	}

	if body, err = d.decompressAll(body, h.size, codec); err != nil {
		return nil, err
	}

	// The dictionary outlives the decoder's buffers, and may be cached, so each path copies it.
	n := h.values
	col = &batch.Column{ID: d.column.ID, Type: d.column.Type, Rows: n}
	if d.kind == physBytes {
		return col, dictionaryBytes(col, body)
	}

	if d.column.legacyWidth > 0 {
		if body, err = d.column.appendFromLegacy(nil, body, n); err != nil {
			return nil, err
		}
	}
	if len(body) != n*d.kind.width() || d.kind == physBool {
		return nil, corrupt("got %d bytes, want %d values of type %s", len(body), n, d.column.Type)
	}

	// The copy is also what narrow may overwrite.
	col.Values = append(make([]byte, 0, len(body)+slack), body...)
	if d.kind == physInt32 {
		col.Values = narrow(d.column.Type, view[int32](col.Values))
	}
	return col, nil
}

func dictionaryBytes(col *batch.Column, body []byte) error {
	col.Offsets = append(make([]int32, 0, min(col.Rows, len(body)/4)+1), 0)
	col.Values = make([]byte, 0, max(len(body)-4*col.Rows, 0)+slack)
	for range col.Rows {
		if len(body) < 4 || uint64(binary.LittleEndian.Uint32(body)) > uint64(len(body)-4) {
			return corrupt("got %d complete values, want %d", len(col.Offsets)-1, col.Rows)
		}
		n := 4 + int(binary.LittleEndian.Uint32(body))
		col.Values = append(col.Values, body[4:n]...)
		col.Offsets = append(col.Offsets, int32(len(col.Values)))
		body = body[n:]
	}
	if len(body) > 0 {
		return corrupt("got %d bytes after the last value, want none", len(body))
	}
	return nil
}
