package rowset

// Writes a column chunk: its encodings, page boundaries and dictionary.

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Parameters of a chunk. Replicas must write identical bytes, so every decision in this file
// depends only on constants and on integer arithmetic over the rows.
const (
	pageBytes    = 128 << 10 // size of a page's values, before encoding
	keyPageBytes = 32 << 10  // smaller for key columns, so that a lookup in Parquet reads little
	dictRows     = 32 << 10  // rows per page of dictionary ids
	dictStep     = 2048      // rows added to the dictionary at a time
	dictStepMax  = 1 << 20   // bytes added at a time
	dictSample   = 4096      // after this many values, a dictionary is abandoned if nearly all are distinct
	dictMax      = 1 << 20   // maximum dictionary size; later values are written without it
	dictValueMax = 4 << 10   // maximum size of one value, by which a scan bounds what its ids expand to
	bitPageRows  = 1 << 20
)

// columnPlan defines how a leaf is written.
type columnPlan struct {
	leaf      *node
	kind      physical
	encoding  format.Encoding // for values that are not dictionary-encoded
	dict      bool            // try a dictionary, and abandon it if it does not pay off
	text      bool            // bounds must be valid UTF-8
	pageBytes int

	inKey   bool
	shared  bool // it is a uuid in a fixed-width key
	keyPart int  // the first of that uuid's parts

	dictAlways bool // keep the dictionary even if it does not pay off
}

// planColumns chooses the encodings: DELTA_BINARY_PACKED for integers, DELTA_LENGTH_BYTE_ARRAY for
// text, and PLAIN otherwise. It tries a dictionary for everything except bools and integer key
// columns, whose deltas are smaller.
func planColumns(l *layout, s *schema.Schema) []columnPlan {
	plans := make([]columnPlan, len(l.leaves))
	for i, c := range l.leaves {
		p := columnPlan{leaf: c, kind: physicalOf(c.Type), dict: true, pageBytes: pageBytes}
		switch p.kind {
		case physInt32, physInt64:
			p.encoding = format.DeltaBinaryPacked
		case physBytes:
			p.encoding = format.DeltaLengthByteArray
			p.text = c.Type.Kind != schema.Binary
		case physBool:
			p.dict = false
		}
		plans[i] = p
	}
	part := 0
	for _, k := range s.Key {
		k = l.columns[k].first
		plans[k].shared = plans[k].kind == physFixed16 && s.KeyWidth() > 0
		plans[k].keyPart = part
		part += (plans[k].kind.width() + 7) / 8
		plans[k].inKey = true
		plans[k].pageBytes = keyPageBytes
		if plans[k].encoding == format.DeltaBinaryPacked {
			plans[k].dict = false
		}
	}
	return plans
}

// writtenChunk is a column chunk that is being written.
type writtenChunk struct {
	plan *columnPlan
	meta format.ColumnMetaData
	cix  format.ColumnIndex
	oix  format.OffsetIndex
	sums []uint32 // CRC32C of each page in file order

	rows    int64
	hold    bool // buffer pages until the dictionary that precedes them is complete
	literal bool // entropy-code literals, see hexText
	probed  bool // literal has been decided
	noIndex bool // a non-null page has no bounds, so the chunk has no bounds or column index
	untried int  // bytes to store before compression is tried again
	ratio   int  // of the last page's values to its stored size
	lo, hi  []byte
	counts  [format.ByteStreamSplit + 1]int32 // pages by encoding

	ascending, descending bool
	last                  [2][]byte // bounds of the previous page
	hasLast               bool
}

func (w *parquetWriter) newChunk(p *columnPlan) *writtenChunk {
	c := &writtenChunk{plan: p, ascending: true, descending: true}
	c.meta = format.ColumnMetaData{Type: p.leaf.storedType(), PathInSchema: p.leaf.pathInSchema(), Codec: w.codec()}
	return c
}

// writeChunk writes rows [0, n) of w.take as a column chunk.
func (w *parquetWriter) writeChunk(p *columnPlan, n int) *writtenChunk {
	c := w.newChunk(p)
	w.bloom.begin(p.leaf.Column, n)
	if p.leaf.legacyWidth > 0 {
		w.bloom.begin(&schema.Column{}, n) // no filter, because readers would hash the legacy form
	}
	at := 0
	if p.dict {
		at = w.dictPages(c, n)
		if at > 0 {
			w.putDictionaryPage(c)
			w.placeHeldPages(c)
			w.out.put(w.held)
			w.bloom.add(p.kind, &span{rows: w.dict.n, data: w.dict.data, off: w.dict.off})
		}
	}
	c.hold = false
	c.untried = 0
	if at == 0 {
		c.meta.DataPageOffset = w.out.size()
	}
	w.plainPages(c, at, n)
	w.putBloom(c)
	if w.portable {
		c.finishPortable()
	} else {
		c.finish()
	}
	return c
}

// plainPages writes rows [at, n) of w.take without a dictionary.
func (w *parquetWriter) plainPages(c *writtenChunk, at, n int) {
	for at < n {
		rows, bytes := w.nextPage(c, at)
		s := w.take(at, min(rows, n-at), bytes)
		w.bloom.add(c.plan.kind, &s)
		if w.portable {
			w.portablePage(c, &s)
		} else {
			w.plainPage(c, &s)
		}
		at += s.rows
	}
}

// plainPage encodes a span without a dictionary. parquet-go's Encode functions overwrite their
// destination. For text, only the lengths are encoded, and the bytes are appended unchanged.
func (w *parquetWriter) plainPage(c *writtenChunk, s *span) {
	values := s.values()
	body := s.data
	text := []byte(nil)

	switch e := c.plan.encoding; {
	case e == format.DeltaBinaryPacked && c.plan.kind == physInt64:
		w.body, _ = w.deltaInts.EncodeInt64(w.body, view[int64](s.data))
		body = w.body
	case e == format.DeltaBinaryPacked:
		w.body, _ = w.deltaInts.EncodeInt32(w.body, view[int32](s.data))
		body = w.body
	case e == format.DeltaLengthByteArray:
		if values == 0 {
			s.off = []uint32{0}
		}
		w.body, _ = w.deltaBytes.EncodeByteArray(w.body, nil, s.off)
		body, text = w.body, s.data
		c.meta.SizeStatistics.UnencodedByteArrayDataBytes += int64(len(s.data))
		if !c.probed && len(s.data) > 0 {
			c.literal, c.probed = hexText(s.data), true
		}
	}

	lo, hi, ok := bounds(c.plan.kind, s)
	if len(text) > 0 {
		w.body = append(body, text...)
		body = w.body
	}

	// The ratio of this page determines how many values the next small page gets.
	size, compressed := w.putPage(c, c.plan.encoding, s, body)
	c.ratio = max(len(s.data), s.rows*c.plan.kind.width()) / size

	// A key block can refer only to uuids that are in the file as they are.
	if !compressed && w.sharesKeys(c) {
		w.noteShared(c, body)
	}

	c.index(s.levels(), s.nulls, lo, hi, ok)
}

// hexText reports whether text uses a small alphabet, such as hexadecimal digits and dashes. zstd's
// fastest level finds no matches in such text and would leave it uncompressed, although entropy
// coding halves it.
func hexText(data []byte) bool {
	const sample, few = 16 << 10, 24
	var seen [4]uint64
	for _, b := range data[:min(len(data), sample)] {
		seen[b>>6] |= 1 << (b & 63)
	}
	return batch.CountBits(seen[:]) <= few
}

// dictPages buffers pages of ids until the rows end or the dictionary is full. It returns the next
// row, or 0 if the chunk should have no dictionary.
func (w *parquetWriter) dictPages(c *writtenChunk, n int) int {
	w.dict.reset()
	w.held = w.held[:0]
	c.hold = true
	return w.continueDictPages(c, &dictTally{}, n)
}

// continueDictPages is dictPages for a dictionary that may have values already.
func (w *parquetWriter) continueDictPages(c *writtenChunk, tally *dictTally, n int) int {
	// The pages are only held so far, so restoring the chunk is enough to abandon them.
	empty := *c
	largeLimit := w.largeDictLimit(c.plan, n)
	isProvisional := false
	for at := 0; at < n; {
		page := uint32(len(c.oix.PageLocations) + 1)
		rows := w.takeIDs(c, tally, at, n, page)

		// The dictionary is judged once, by its first page. Small pages are judged by as many rows
		// as the first large one.
		if end := at + rows.rows; !tally.judged && (w.format != SmallPages || end >= min(dictRows, n) || tally.full) {
			isProvisional = end == 0 || (!c.plan.dictAlways && !tally.isWorthwhile(w.dict.size(c.plan.kind), w.dict.n))
			tally.judged = true
		}

		// A dictionary that has failed that test stays only if it may be a large one, and pays for
		// the complete chunk.
		isTooLarge := tally.full || w.dict.n == 0 || w.dict.n > largeLimit
		isWasteful := at+rows.rows == n && !tally.isWorthwhile(w.dict.size(c.plan.kind), w.dict.n)
		if isProvisional && (isTooLarge || isWasteful) {
			*c = empty
			return 0
		}

		// A page is empty if its first rows did not fit into the dictionary.
		if rows.rows > 0 {
			w.body = appendIDRuns(w.body[:0], w.ids)
			if w.portable {
				w.putPortablePage(c, plainDictionary, rows, w.body)
			} else {
				w.putPage(c, format.RLEDictionary, rows, w.body)
			}

			// The page's distinct values have the same bounds as its rows, and are fewer.
			seen := w.dict.pageSpan(page)
			lo, hi, ok := bounds(c.plan.kind, &seen)
			c.index(rows.levels(), rows.nulls, lo, hi, ok)
		}

		at += rows.rows
		if at == n || tally.full {
			if c.plan.kind == physBytes {
				// The statistic excludes the four bytes of each length, which the tally includes.
				c.meta.SizeStatistics.UnencodedByteArrayDataBytes += int64(tally.plain - 4*tally.values)
			}
			return at
		}
	}
	return n
}

// dictTally summarizes the values that were added to a chunk's dictionary.
type dictTally struct {
	values int
	plain  int  // their size without a dictionary
	full   bool // the dictionary accepts no more
	futile bool // nearly all are distinct
	judged bool // its first page is complete
}

// isWorthwhile reports whether a dictionary of this size and number of values saves at least a
// fifth.
func (t *dictTally) isWorthwhile(size, n int) bool {
	return !t.futile && n > 0 && size+t.values*bits.Len(uint(n))/8 <= t.plain*4/5
}

// takeIDs fills w.ids with one page of rows, starting at row at, and returns their span without the
// values.
func (w *parquetWriter) takeIDs(c *writtenChunk, tally *dictTally, at, n int, page uint32) *span {
	taken := &w.idSpan
	nested := c.plan.leaf.parent != nil
	plainBefore := tally.plain
	w.ids = w.ids[:0]
	*taken = span{valid: taken.valid[:0], rep: taken.rep[:0], def: taken.def[:0]}

	rowsMax, levelsMax := dictRows, pageLevels
	if w.format == SmallPages {
		rowsMax, levelsMax = smallDictRows, smallDictRows
	}

	// The sample of a column with largeDictValues equally frequent values repeats one in 32.
	distinctShare := 30
	if w.largeDictLimit(c.plan, n) > 0 {
		distinctShare = 31
	}

	// Rows are added in steps, so that the dictionary stops growing soon after it is full.
	for taken.rows < rowsMax && at+taken.rows < n && !tally.full {
		if nested && (taken.levels() >= levelsMax || tally.plain-plainBefore >= dictStepMax) { // only pages bound a batch of lists
			break
		}

		// A step that is too large is rejected before it changes the dictionary. Its rows are then
		// written without one.
		step := w.take(at+taken.rows, min(dictStep, rowsMax-taken.rows, n-at-taken.rows), dictStepMax)
		tally.full = step.values() > dictRows || (c.plan.kind == physBytes && step.longest() > dictValueMax)
		if tally.full {
			break
		}

		if c.plan.kind == physBytes {
			tally.plain += 4 * step.values()
		}
		w.ids = w.dict.appendIDs(w.ids, c.plan.kind, &step, page)
		if nested {
			taken.rep, taken.def = append(taken.rep, step.rep...), append(taken.def, step.def...)
			taken.repeats += step.repeats
		} else {
			taken.valid = appendBits(taken.valid, taken.rows, &step)
		}

		early := tally.values < dictSample
		tally.plain += len(step.data)
		taken.rows += step.rows
		taken.nulls += step.nulls
		tally.values += step.values()

		// If nearly all values of the sample are distinct, hashing the rest of the page is wasted.
		tally.full = w.dict.size(c.plan.kind) > w.dictLimit(c.plan)
		if early && !tally.judged && tally.values >= dictSample && w.dict.n > tally.values*distinctShare/32 {
			tally.futile, tally.full = true, true
		}
	}
	return taken
}

// putDictionaryPage writes w.dict. Such a page is always compressed, because it has no flag to say
// otherwise.
func (w *parquetWriter) putDictionaryPage(c *writtenChunk) {
	if leaf := c.plan.leaf; leaf.legacyWidth > 0 {
		w.body = leaf.appendLegacy(w.body[:0], w.dict.data)
	} else {
		w.body = w.dict.appendPlain(w.body[:0], c.plan.kind)
	}
	enc := format.Plain
	if w.portable {
		enc = plainDictionary
	}
	body := w.body
	if w.level != levelNone {
		body = w.compress(body, false)
	}
	h := format.PageHeader{Type: format.DictionaryPage, UncompressedPageSize: int32(len(w.body)), CompressedPageSize: int32(len(body)),
		CRC:                  int32(crc32.ChecksumIEEE(body)),
		DictionaryPageHeader: thrift.New(format.DictionaryPageHeader{NumValues: int32(w.dict.n), Encoding: enc})}
	header := w.marshal(&h)
	c.meta.DictionaryPageOffset = w.out.size()
	w.out.put(header)
	w.out.put(body)
	c.sums = append([]uint32{crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, body)}, c.sums...)
	c.meta.TotalUncompressedSize += int64(len(header) + len(w.body))
	c.meta.TotalCompressedSize += int64(len(header) + len(body))
	c.meta.EncodingStats = append(c.meta.EncodingStats, format.PageEncodingStats{PageType: format.DictionaryPage, Encoding: enc, Count: 1})
}

// placeHeldPages records that the buffered pages of a chunk are written next.
func (w *parquetWriter) placeHeldPages(c *writtenChunk) {
	c.meta.DataPageOffset = w.out.size()
	for i := range c.oix.PageLocations {
		c.oix.PageLocations[i].Offset += c.meta.DataPageOffset
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// putPage writes a data page: header, the levels of s (never compressed), body. It returns its size.
func (w *parquetWriter) putPage(c *writtenChunk, enc format.Encoding, s *span, body []byte) (total int, compressed bool) {
	leaf, rows, nulls := c.plan.leaf, s.rows, s.nulls
	w.levels = appendRuns(w.levels[:0], s.rep, levelWidth(leaf.rep))
	repBytes := len(w.levels)
	if leaf.parent != nil {
		w.levels = appendRuns(w.levels, s.def, levelWidth(leaf.def))
	} else if leaf.Nullable {
		w.levels = appendLevels(w.levels, rows, nulls, s.valid)
	}
	size := len(w.levels) + len(body)
	body, compressed = w.compressPage(c, body)
	w.dataHeader = appendDataHeader(w.dataHeader[:0], &pageHeader{
		size: size, stored: len(w.levels) + len(body), crc: crc32.Update(crc32.ChecksumIEEE(w.levels), crc32.IEEETable, body),
		values: s.levels(), nulls: nulls, rows: rows, encoding: enc,
		repBytes: repBytes, defBytes: len(w.levels) - repBytes, isCompressed: compressed})
	total = w.storePage(c, enc, s, w.dataHeader, w.levels, body, size)
	c.sums = append(c.sums, crc32.Update(crc32.Update(crc32.Checksum(w.dataHeader, castagnoli), castagnoli, w.levels), castagnoli, body))
	return total, compressed
}

// storePage adds the parts of a data page to the chunk, and returns their size. size is that of the
// levels and the body before compression.
func (w *parquetWriter) storePage(c *writtenChunk, enc format.Encoding, s *span, header, levels, body []byte, size int) int {
	total := len(header) + len(levels) + len(body)
	place := format.PageLocation{Offset: w.out.size(), CompressedPageSize: int32(total), FirstRowIndex: c.rows}
	if c.hold {
		place.Offset = int64(len(w.held))
		w.held = append(append(append(w.held, header...), levels...), body...)
	} else {
		w.out.put(header)
		w.out.put(levels)
		w.out.put(body)
	}
	c.oix.PageLocations = append(c.oix.PageLocations, place)
	c.rows += int64(s.rows)
	c.counts[enc]++
	c.meta.NumValues += int64(s.levels())
	c.meta.TotalUncompressedSize += int64(len(header) + size)
	c.meta.TotalCompressedSize += int64(total)
	c.meta.Statistics.NullCount += int64(s.nulls)
	return total
}

// index adds a page's bounds to the column index and the chunk's statistics. An empty bound must be
// an empty slice, because nil is omitted.
func (c *writtenChunk) index(levels, nulls int, lo, hi []byte, ok bool) {
	x := &c.cix
	x.NullPages = append(x.NullPages, levels == nulls)
	x.NullCounts = append(x.NullCounts, int64(nulls))
	if !ok {
		x.MinValues = append(x.MinValues, []byte{})
		x.MaxValues = append(x.MaxValues, []byte{})
		c.noIndex = c.noIndex || levels != nulls
		return
	}
	k := c.plan.kind
	if k == physBytes {
		lo, hi = truncateLower(lo, c.plan.text), truncateUpper(hi, c.plan.text)
		lo, hi = append([]byte{}, lo...), append([]byte{}, hi...) // only now, or the index would keep entire values
	}
	if c.lo == nil || plainLess(k, lo, c.lo) {
		c.lo = lo
	}
	if c.hi == nil || plainLess(k, c.hi, hi) {
		c.hi = hi
	}
	if c.hasLast {
		c.ascending = c.ascending && !plainLess(k, lo, c.last[0]) && !plainLess(k, hi, c.last[1])
		c.descending = c.descending && !plainLess(k, c.last[0], lo) && !plainLess(k, c.last[1], hi)
	}
	c.hasLast = true
	c.last = [2][]byte{lo, hi}
	x.MinValues = append(x.MinValues, lo)
	x.MaxValues = append(x.MaxValues, hi)
}

// finishBounds completes the column index and the statistics.
func (c *writtenChunk) finishBounds() {
	switch {
	case c.noIndex:
		c.cix = format.ColumnIndex{}
	case c.ascending:
		c.cix.BoundaryOrder = format.Ascending
	case c.descending:
		c.cix.BoundaryOrder = format.Descending
	}
	if !c.noIndex {
		c.meta.Statistics.MinValue, c.meta.Statistics.MaxValue = c.lo, c.hi
	}
}

func (c *writtenChunk) finish() {
	c.finishBounds()
	if c.plan.leaf.def > 0 {
		c.meta.Encoding = append(c.meta.Encoding, format.RLE)
	}
	if c.meta.DictionaryPageOffset > 0 {
		c.meta.Encoding = append(c.meta.Encoding, format.Plain)
	}
	for e, n := range c.counts {
		if n == 0 {
			continue
		}
		if e := format.Encoding(e); e != format.Plain || c.meta.DictionaryPageOffset == 0 {
			c.meta.Encoding = append(c.meta.Encoding, e)
		}
		c.meta.EncodingStats = append(c.meta.EncodingStats, format.PageEncodingStats{PageType: format.DataPageV2,
			Encoding: format.Encoding(e), Count: n})
	}
}

// appendBits appends a span's validity bits after the first rows bits of dst.
func appendBits(dst []byte, rows int, s *span) []byte {
	dst = append(dst, make([]byte, (rows+s.rows+7)/8-len(dst))...)
	if rows&7 == 0 && s.valid != nil {
		copy(dst[rows>>3:], s.valid)
		return dst
	}
	for i := range s.rows {
		v := byte(1)
		if s.valid != nil {
			v = bit(s.valid, i)
		}
		dst[(rows+i)>>3] |= v << ((rows + i) & 7)
	}
	return dst
}

// appendLevels writes one-bit definition levels in the RLE/bit-packing hybrid. Runs of 64 or more
// equal bits are run-length encoded, and the rest is bit-packed.
func appendLevels(dst []byte, rows, nulls int, valid []byte) []byte {
	if nulls == 0 || nulls == rows {
		return append(binary.AppendUvarint(dst, uint64(rows)<<1), oneIf(nulls == 0))
	}

	// The bytes from packed on are not written yet. They are bit-packed once a run or the end
	// follows.
	bitmap := valid[:(rows+7)/8]
	packed := 0
	pack := func(to int) {
		if to > packed {
			dst = append(binary.AppendUvarint(dst, uint64(to-packed)<<1|1), bitmap[packed:to]...)
		}
	}

	// Only complete bytes can be part of a run.
	full := bitmap[:rows/8]
	for i := 0; i+8 <= len(full); {
		// A run can only start with the equal bytes at the end of these eight.
		word := binary.LittleEndian.Uint64(full[i:])
		if equal := max(bits.LeadingZeros64(word), bits.LeadingZeros64(^word)) / 8; equal < 8 {
			i += 8 - equal
			continue
		}

		end := i + 8
		for end < len(full) && full[end] == full[i] {
			end++
		}
		pack(i)
		dst = append(binary.AppendUvarint(dst, uint64(end-i)*8<<1), full[i]&1)
		packed = end
		i = end
	}

	pack(len(bitmap)) // a source's bitmaps are zero after the last row
	return dst
}
