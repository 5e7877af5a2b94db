package rowset

// Writes the pages of a portable file, which old readers can open. See Options.Portable.

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// portableVersion is the nyala.format of a portable file. Releases up to 0.6.0 cannot decode its
// pages, and would otherwise report it as corrupt.
const portableVersion = "2"

// plainDictionary is the encoding of a dictionary and of its ids in a version 1 page.
//
//lint:ignore SA1019 old readers know no other name for it
const plainDictionary = format.PlainDictionary

// lengthBytes is the size of the length that precedes a plain text, or the levels of a version 1 page.
const lengthBytes = 4

// makePortable changes the plans of the current schema to those of a portable file.
func (w *parquetWriter) makePortable(o *Options) (err error) {
	w.portable = true
	w.snappy = o.Snappy
	w.footer[0].Value = portableVersion

	for i := range w.plans {
		p := &w.plans[i]
		p.encoding = format.Plain
		p.pageBytes = pageBytes
		p.dict = p.kind != physBool // without deltas, a dictionary may pay off for integer keys, too

		switch t := p.leaf.Type; {
		case t.Kind == schema.Timestamp && o.Int96:
			p.leaf.legacyWidth = int96Bytes
		case t.Kind == schema.Decimal && o.FixedDecimals:
			p.leaf.legacyWidth = decimalBytes(t.Precision)
		}
	}

	// Plain numbers and hexadecimal text have only short matches. The default level takes half as long
	// again to search for them, and saves nothing.
	w.zstd[1], err = newZstd(Fastest, true)
	return err
}

// appendPlainTexts appends the values of a span in the PLAIN encoding, each after its length.
func appendPlainTexts(dst []byte, s *span) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, len(s.data)+lengthBytes*s.values())...)
	for i := range s.values() {
		text := s.data[s.off[i]:s.off[i+1]]
		binary.LittleEndian.PutUint32(dst[at:], uint32(len(text)))
		at += lengthBytes + copy(dst[at+lengthBytes:], text)
	}
	return dst
}

// portablePage encodes a span without a dictionary.
func (w *parquetWriter) portablePage(c *writtenChunk, s *span) {
	if kind := c.plan.kind; kind != physBytes && kind != physFixed16 {
		c.literal = true
	}

	values := s.data
	switch leaf := c.plan.leaf; {
	case c.plan.kind == physBytes:
		w.body = appendPlainTexts(w.body[:0], s)
		values = w.body
		c.meta.SizeStatistics.UnencodedByteArrayDataBytes += int64(len(s.data))
		if !c.probed && len(s.data) > 0 {
			c.literal, c.probed = hexText(s.data), true
		}
	case leaf.legacyWidth > 0:
		w.body = leaf.appendLegacy(w.body[:0], s.data)
		values = w.body
	}

	w.putPortablePage(c, format.Plain, s, values)
	lo, hi, ok := bounds(c.plan.kind, s)
	c.index(s.levels(), s.nulls, lo, hi, ok)
}

// putPortablePage writes a version 1 data page. Unlike version 2, it compresses the levels together
// with the values, and has no flag for a page that does not shrink.
func (w *parquetWriter) putPortablePage(c *writtenChunk, enc format.Encoding, s *span, values []byte) {
	page := values
	if leaf := c.plan.leaf; leaf.def > 0 {
		w.levels = append(appendPortableLevels(w.levels[:0], leaf, s), values...)
		page = w.levels
	}
	stored := w.compress(page, c.literal)

	header := w.marshal(&format.PageHeader{
		Type:                 format.DataPage,
		UncompressedPageSize: int32(len(page)),
		CompressedPageSize:   int32(len(stored)),
		CRC:                  int32(crc32.ChecksumIEEE(stored)),
		DataPageHeader: thrift.New(format.DataPageHeader{
			NumValues:               int32(s.levels()),
			Encoding:                enc,
			DefinitionLevelEncoding: format.RLE,
			RepetitionLevelEncoding: format.RLE,
		}),
	})
	w.storePage(c, enc, s, header, nil, stored, len(page))
}

// appendPortableLevels appends the levels of a leaf that has some, each kind after its length.
func appendPortableLevels(dst []byte, leaf *node, s *span) []byte {
	prefixed := func(appendLevels func([]byte) []byte) {
		start := len(dst)
		dst = appendLevels(append(dst, make([]byte, lengthBytes)...))
		binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-lengthBytes))
	}

	if leaf.rep > 0 {
		prefixed(func(b []byte) []byte { return appendRuns(b, s.rep, levelWidth(leaf.rep)) })
	}
	if leaf.parent != nil {
		prefixed(func(b []byte) []byte { return appendRuns(b, s.def, levelWidth(leaf.def)) })
	} else {
		prefixed(func(b []byte) []byte { return appendLevels(b, s.rows, s.nulls, s.valid) })
	}
	return dst
}

// finishPortable is finish for a chunk of a portable file.
func (c *writtenChunk) finishPortable() {
	c.finishBounds()
	if c.plan.leaf.legacyWidth > 0 {
		c.convertBounds()
	}

	// Old readers know only the deprecated bounds, which are in signed order. parquet-java before
	// 1.8.3 takes missing ones for zero if the chunk has a null, and then skips matching rows.
	stats := &c.meta.Statistics
	if c.meta.Type != format.ByteArray && c.meta.Type != format.FixedLenByteArray {
		stats.Min, stats.Max = stats.MinValue, stats.MaxValue
	}

	// Readers conclude from this list whether the dictionary has all values of the chunk. So it names
	// PLAIN only for data pages.
	c.meta.Encoding = append(c.meta.Encoding, format.RLE)
	for _, e := range []format.Encoding{plainDictionary, format.Plain} {
		if pages := c.counts[e]; pages > 0 {
			c.meta.Encoding = append(c.meta.Encoding, e)
			c.meta.EncodingStats = append(c.meta.EncodingStats,
				format.PageEncodingStats{PageType: format.DataPage, Encoding: e, Count: pages})
		}
	}
}
