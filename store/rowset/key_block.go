package rowset

// Blocks of 256 sorted keys, which are searched in compressed form.

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"nyala/store/schema"
)

// keyBlockRows is the number of keys in every block of a file but the last.
const keyBlockRows = 256

// keyRestart is the restart interval of variable-width keys: every keyRestart-th key is stored in
// full.
const keyRestart = 16

// keyBlock is a run of sorted keys that can be searched without being decompressed. Cached keys
// therefore cost a few bytes per row, and a lookup takes a few hundred nanoseconds.
//
// If all key columns have a fixed width, each is treated as a big-endian unsigned integer (a UUID
// as two of 8 bytes), and value i is base + i*step + residual i. Event keys grow almost evenly, so
// residuals are small: 17 bits each for a time and an id, and none for a tenant. The usual prefix
// compression needs 11 bytes for such a key.
//
//	per column: 8 base, 8 step, 1 width in bits, residuals bit-packed at that width
//
// Other keys are prefix-compressed, with every 16th stored in full:
//
//	per key: uvarint shared, uvarint length of the rest, the rest
//	at the end: 4 bytes for every 16th key, its offset in the block
type keyBlock struct {
	data   []byte // packedSlack bytes after it are readable
	rows   int
	widths []int // byte widths of the key's parts; nil for variable-width keys
}

// keyWidths returns the width of each part of a key of s, or nil for variable-width keys.
func keyWidths(s *schema.Schema) (widths []int) {
	if s.KeyWidth() == 0 {
		return nil
	}
	for _, k := range s.Key {
		if w := s.Columns[k].Type.Width(); w == 16 {
			widths = append(widths, 8, 8)
		} else {
			widths = append(widths, w)
		}
	}
	return widths
}

// keyWidthOf returns the width of a key with these parts, or -1 if one has an invalid width.
func keyWidthOf(widths []int) (total int) {
	for _, w := range widths {
		if w != 1 && w != 2 && w != 4 && w != 8 {
			return -1
		}
		total += w
	}
	return total
}

// shortKey is the length up to which a variable-width key is decoded on the stack.
const shortKey = 128

// keyPart reads a big-endian integer of w bytes.
func keyPart(b []byte, w int) uint64 {
	switch w {
	case 8:
		return binary.BigEndian.Uint64(b)
	case 4:
		return uint64(binary.BigEndian.Uint32(b))
	case 2:
		return uint64(binary.BigEndian.Uint16(b))
	}
	return uint64(b[0])
}

// appendKeyParts appends a block for concatenated keys whose parts have the given widths.
func appendKeyParts(dst, keys []byte, widths []int) []byte {
	var values [keyBlockRows]uint64
	stride := keyWidthOf(widths)
	n := len(keys) / stride
	off := 0
	for _, w := range widths {
		for i := range n {
			values[i] = keyPart(keys[i*stride+off:], w)
		}
		dst = appendPart(dst, values[:n])
		off += w
	}
	return dst
}

// appendPart encodes v relative to the line through its first and last values, or to a constant,
// whichever needs fewer bits. The arithmetic wraps around, and wraps back when decoded.
func appendPart(dst []byte, v []uint64) []byte {
	base := v[0]
	step := uint64(0)
	most := v[0]
	for _, x := range v {
		base, most = min(base, x), max(most, x)
	}
	width := widthOf(most - base)
	if len(v) > 1 && width < 62 {
		slope := uint64((int64(v[len(v)-1]-base) - int64(v[0]-base)) / int64(len(v)-1))
		low, high := int64(0), int64(0)
		for i, x := range v {
			d := int64(x - v[0] - uint64(i)*slope)
			low, high = min(low, d), max(high, d)
		}
		if w := widthOf(uint64(high - low)); w < width {
			base, step, width = v[0]+uint64(low), slope, w
		}
	}
	dst = binary.LittleEndian.AppendUint64(dst, base)
	dst = binary.LittleEndian.AppendUint64(dst, step)
	dst = append(dst, byte(width))
	for i := range v {
		v[i] -= base + uint64(i)*step
	}
	return appendPacked(dst, v, width)
}

// appendPrefixed appends a block of n variable-width keys. at(i) returns key i, and must not
// invalidate earlier keys.
func appendPrefixed(dst []byte, n int, at func(i int) []byte) []byte {
	start := len(dst)
	var restarts []byte
	var last []byte
	for i := range n {
		k := at(i)
		shared := 0
		if i%keyRestart == 0 {
			restarts = binary.LittleEndian.AppendUint32(restarts, uint32(len(dst)-start))
		} else {
			for shared < min(len(k), len(last)) && k[shared] == last[shared] {
				shared++
			}
		}
		dst = binary.AppendUvarint(dst, uint64(shared))
		dst = binary.AppendUvarint(dst, uint64(len(k)-shared))
		dst = append(dst, k[shared:]...)
		last = k
	}
	return append(dst, restarts...)
}

// partReader reads one column of a fixed-width block.
type partReader struct {
	base, step uint64
	residuals  packed
}

func (p *partReader) at(i int) uint64 { return p.base + uint64(i)*p.step + p.residuals.at(i) }

// lowerBound returns the first of the ascending rows [lo, hi) whose value is at least v, or hi. It has
// no branch on the values, which random keys would mispredict.
func (p *partReader) lowerBound(v uint64, lo, hi int) int {
	for n := hi - lo; n > 0; n /= 2 {
		_, below := bits.Sub64(p.at(lo+n/2), v, 0)
		lo += (n - n/2) & -int(below)
	}
	return lo
}

const partHeader = 17

// partOf decodes the header of a column.
func partOf(d []byte) partReader {
	return partReader{base: binary.LittleEndian.Uint64(d), step: binary.LittleEndian.Uint64(d[8:]), residuals: packed{width: uint(d[16])}}
}

// keyPartsMax is the maximum number of key parts, which a search keeps on the stack. Primary keys
// have few columns.
const keyPartsMax = 16

// parts returns readers for the columns of a fixed-width block.
func (b *keyBlock) parts(out []partReader) ([]partReader, error) {
	out = out[:0]
	d := b.data
	for range b.widths {
		if len(d) < partHeader || d[16] > 64 {
			return nil, corrupt("key column %d: got %d bytes, want %d that begin with values of at most 64 bits",
				len(out), len(d), partHeader)
		}
		p := partOf(d)
		n := packedBytes(b.rows, p.residuals.width)
		if len(d) < partHeader+n {
			return nil, corrupt("key column %d: got %d bytes, want %d", len(out), len(d), partHeader+n)
		}
		p.residuals.data = d[partHeader : partHeader+n+packedSlack]
		out = append(out, p)
		d = d[partHeader+n:]
	}
	if len(d) != 0 {
		return nil, corrupt("got %d bytes after the last key column, want none", len(d))
	}
	return out, nil
}

// blockTouchMax is the size of the largest block to prefetch. A search reads too small a share of a
// larger one.
const blockTouchMax = 32 * cacheLine

// touch prefetches the block. The cache misses overlap here, whereas search would incur a dozen in
// sequence.
func (b *keyBlock) touch() (sum byte) {
	if len(b.data) > blockTouchMax {
		return 0
	}
	for i := 0; i < len(b.data); i += cacheLine {
		sum += b.data[i]
	}
	return sum
}

// search returns the first row whose key is >= key, and the number of rows that equal it.
func (b *keyBlock) search(key []byte) (row, equal int, err error) {
	if b.widths == nil {
		return b.searchPrefixed(key)
	}
	var buf [4]partReader // enough for most keys, and quick to clear
	parts, err := b.parts(buf[:0])
	if err != nil {
		return 0, 0, err
	}
	lo, hi := 0, b.rows
	for k := 0; k < len(parts) && lo < hi; k++ { // rows with equal earlier parts are sorted by the next
		part := &parts[k]
		want := keyPart(key, b.widths[k])
		key = key[b.widths[k]:]
		lo = part.lowerBound(want, lo, hi)
		switch {
		case lo == hi || part.at(lo) != want:
			hi = lo
		case lo+1 == hi || part.at(lo+1) != want:
			hi = lo + 1
		case want < math.MaxUint64:
			hi = part.lowerBound(want+1, lo+2, hi)
		}
	}
	return lo, hi - lo, nil
}

// prefixed splits a variable-width block into its keys and its restart offsets.
func (b *keyBlock) prefixed() (keys, restarts []byte, err error) {
	n := (b.rows + keyRestart - 1) / keyRestart * 4
	if len(b.data) < n {
		return nil, nil, corrupt("got %d bytes, want at least %d for its restarts", len(b.data), n)
	}
	return b.data[:len(b.data)-n], b.data[len(b.data)-n:], nil
}

// nextPrefixed decodes the key after last from d. It overwrites last.
func nextPrefixed(last, d []byte) (key, rest []byte, err error) {
	shared, n := binary.Uvarint(d)
	if n <= 0 || shared > uint64(len(last)) {
		return nil, nil, corrupt("got a key that is truncated, or shares %d bytes with the previous one, want at most %d",
			shared, len(last))
	}
	length, k := binary.Uvarint(d[n:])
	if k <= 0 || length > uint64(len(d)-n-k) {
		return nil, nil, corrupt("got a key that is truncated, or adds %d bytes to the previous one, want at most %d", length, len(d)-n)
	}
	d = d[n+k:]
	return append(last[:shared], d[:length]...), d[length:], nil
}

func (b *keyBlock) searchPrefixed(key []byte) (row, equal int, err error) {
	keys, restarts, err := b.prefixed()
	if err != nil {
		return 0, 0, err
	}

	// Only the keys at restarts can be read without those before them, so only they are searched by
	// bisection.
	lo, hi := 0, len(restarts)/4 // the first restart at or above key
	for lo < hi {
		middle := int(uint(lo+hi) >> 1)
		full, _, err := restartKey(keys, restarts, middle)
		if err != nil {
			return 0, 0, err
		}
		if bytes.Compare(full, key) < 0 {
			lo = middle + 1
		} else {
			hi = middle
		}
	}

	// Several rows may have the key, so the first may precede that restart. Decoding therefore
	// starts at the one before it.
	from := max(lo-1, 0)
	rest := keys[min(int(binary.LittleEndian.Uint32(restarts[from*4:])), len(keys)):]
	decoded := make([]byte, 0, shortKey)
	first := -1
	for i := from * keyRestart; i < b.rows; i++ {
		if decoded, rest, err = nextPrefixed(decoded, rest); err != nil {
			return 0, 0, err
		}
		switch order := bytes.Compare(decoded, key); {
		case order == 0 && first < 0:
			first = i
		case order > 0 && first < 0:
			return i, 0, nil
		case order > 0:
			return first, i - first, nil
		}
	}

	if first < 0 {
		return b.rows, 0, nil
	}
	return first, b.rows - first, nil
}

// restartKey returns the full key at restart m, without copying it.
func restartKey(keys, restarts []byte, m int) (key, rest []byte, err error) {
	at := int(binary.LittleEndian.Uint32(restarts[m*4:]))
	if at >= len(keys) || keys[at] != 0 {
		return nil, nil, corrupt("restart %d: got offset %d, want that of a full key below %d", m, at, len(keys))
	}
	length, n := binary.Uvarint(keys[at+1:])
	if n <= 0 || length > uint64(len(keys)-at-1-n) {
		return nil, nil, corrupt("restart %d: got a key that is truncated, or has %d bytes, want at most %d", m, length, len(keys)-at-1)
	}
	at += 1 + n
	return keys[at : at+int(length)], keys[at+int(length):], nil
}

// decode replaces keys with those of the block.
func (b *keyBlock) decode(keys *keyList) error {
	keys.reset()
	if b.widths != nil {
		return b.decodeParts(keys)
	}
	d, _, err := b.prefixed()
	if err != nil {
		return err
	}
	k := make([]byte, 0, shortKey)
	for range b.rows {
		if k, d, err = nextPrefixed(k, d); err != nil {
			return err
		}
		keys.add(k)
	}
	if len(d) != 0 {
		return corrupt("got %d bytes after the last key, want none", len(d))
	}
	return nil
}

func (b *keyBlock) decodeParts(keys *keyList) error {
	var buf [keyPartsMax]partReader
	parts, err := b.parts(buf[:0])
	if err != nil {
		return err
	}
	width := keyWidthOf(b.widths)
	off := 0
	keys.data = grow(keys.data, b.rows*width)
	keys.ends = grow(keys.ends, b.rows)
	for k, w := range b.widths {
		parts[k].putAll(keys.data[off:], w, width)
		off += w
	}
	for i := range keys.ends {
		keys.ends[i] = (i + 1) * width
	}
	return nil
}

// putAll writes the values to dst as big-endian integers of w bytes, one every stride bytes.
func (p *partReader) putAll(dst []byte, w, stride int) {
	line, residuals := p.base, p.residuals
	for i, at := 0, 0; at < len(dst); i, at = i+1, at+stride {
		v := line + residuals.at(i)
		switch w {
		case 8:
			binary.BigEndian.PutUint64(dst[at:], v)
		case 4:
			binary.BigEndian.PutUint32(dst[at:], uint32(v))
		case 2:
			binary.BigEndian.PutUint16(dst[at:], uint16(v))
		default:
			dst[at] = byte(v)
		}
		line += p.step
	}
}
