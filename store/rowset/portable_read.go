package rowset

// Decodes the pages of a portable file.

import (
	"encoding/binary"

	"github.com/klauspost/compress/snappy"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
)

// pageLevelsMax bounds the levels that a page header may claim, because they are counted one by one.
const pageLevelsMax = pageSizeMax

// decompressAll decompresses a page that has no uncompressed part: a dictionary or a version 1 data
// page. The result is valid until the next page is decoded.
func (t *pageTools) decompressAll(b []byte, size int, codec format.CompressionCodec) ([]byte, error) {
	if codec != format.Snappy {
		return t.decompress(&t.body, b, size, codec == format.Zstd)
	}

	if n, err := snappy.DecodedLen(b); err != nil || n != size {
		return nil, miscounted("uncompressed bytes", n, size, err)
	}
	t.body = grow(t.body, size+slack)
	out, err := snappy.Decode(t.body, b)
	if err != nil {
		return nil, miscounted("uncompressed bytes", len(out), size, err)
	}
	return out, nil
}

// fromVersion1 converts a version 1 data page to an uncompressed page of version 2. It updates the
// header, and returns the body.
func (d *pageDecoder) fromVersion1(h *pageHeader, stored []byte, codec format.CompressionCodec) ([]byte, error) {
	if codec == format.Uncompressed || h.values < 0 || h.values > pageLevelsMax {
		return nil, corrupt("page header: got %d values and codec %s, want a compressed page of at most %d", h.values, codec, pageLevelsMax)
	}
	body, err := d.decompressAll(stored, h.size, codec)
	if err != nil {
		return nil, err
	}

	// Only the levels show how many rows and nulls the page has.
	var rep, def []byte
	leaf, values := d.column, body
	h.rows = h.values
	if leaf.rep > 0 {
		if rep, values, err = cutPrefixed(values); err != nil {
			return nil, err
		}
		h.rows = countLevel(rep, leaf.rep, h.values, 0)
	}
	if leaf.def > 0 {
		if def, values, err = cutPrefixed(values); err != nil {
			return nil, err
		}
		h.nulls = h.values - countLevel(def, leaf.def, h.values, leaf.def)
	}

	// Version 2 has no lengths before the levels, so the repetition levels move up to the others.
	body = body[len(body)-len(values)-len(def)-len(rep):]
	copy(body, rep)

	h.kind = format.DataPageV2
	h.size = len(body)
	h.repBytes = len(rep)
	h.defBytes = len(def)
	if h.encoding == plainDictionary {
		h.encoding = format.RLEDictionary
	}
	if h.encoding == format.RLEDictionary {
		return body, checkIDRuns(values, h.values-h.nulls)
	}
	return body, nil
}

// checkIDRuns rejects runs that claim more than n dictionary ids and their padding. parquet-go's
// decoder would allocate memory for all of them.
func checkIDRuns(b []byte, n int) error {
	if len(b) == 0 {
		return nil
	}
	width, left := uint64(b[0]), uint64(n)+7

	for b = b[1:]; len(b) > 0; {
		header, used := binary.Uvarint(b)
		ids := header >> 1
		size := (width + 7) / 8
		if isPacked := header&1 == 1; isPacked && ids <= left {
			size = ids * width
			ids *= 8
		}
		if used <= 0 || ids > left || size > uint64(len(b)-used) {
			return corrupt("dictionary ids: got a run that exceeds the page or its %d values", n)
		}
		left -= ids
		b = b[used+int(size):]
	}
	return nil
}

// cutPrefixed splits off the bytes that follow a length.
func cutPrefixed(b []byte) (first, rest []byte, _ error) {
	if len(b) < lengthBytes || uint64(binary.LittleEndian.Uint32(b)) > uint64(len(b)-lengthBytes) {
		return nil, nil, corrupt("got a length that exceeds the last %d bytes of the page", len(b))
	}
	end := lengthBytes + int(binary.LittleEndian.Uint32(b))
	return b[lengthBytes:end], b[end:], nil
}

// countLevel returns how many of n encoded levels, none of which exceeds highest, are equal to level.
func countLevel(encoded []byte, highest uint8, n int, level uint8) (count int) {
	r := levelReader{data: encoded, width: levelWidth(highest)}
	for n > 0 {
		got := r.next()
		repeats := 1
		if r.shift == 0 { // the rest of a run needs no decoding
			rest := min(r.left, uint64(n-1))
			r.left -= rest
			repeats += int(rest)
		}
		if got == level {
			count += repeats
		}
		n -= repeats
	}
	return count
}

// plainTexts decodes n PLAIN values of variable length.
func (d *pageDecoder) plainTexts(body []byte, n int, p *page) error {
	if n > len(body)/lengthBytes {
		return corrupt("got %d bytes of values, want at least %d", len(body), n*lengthBytes)
	}

	d.values = grow(d.values, len(body)+slack)[:0]
	d.offsets = append(grow(d.offsets, n+1)[:0], 0)
	for range n {
		text, rest, err := cutPrefixed(body)
		if err != nil {
			return err
		}
		body = rest
		d.values = append(d.values, text...)
		d.offsets = append(d.offsets, uint32(len(d.values)))
	}
	if len(body) > 0 {
		return corrupt("got %d bytes after the last value, want none", len(body))
	}

	p.col.Values = d.values
	p.col.Offsets = view[int32](batch.BytesOf(d.offsets))
	return nil
}
