package rowset

// Key blocks that refer to the uuids in the Parquet file, instead of repeating them.

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Random uuids do not compress, so Parquet stores them as they are. A block of fixed-width keys then
// has a reference in place of the uuid's two parts:
//
//	8 offset in the Parquet file, 8 CRC32C of the block's values there, 1 sharedMark
//
// A lookup reads exactly those bytes, whatever the size of their page. Searching Parquet's pages for
// all types would also save the few bytes of other keys, but each miss would have to load the footer,
// and decompress and decode a page of every key column.
const (
	sharedMark = 0xff
	uuidBytes  = 16
)

// sharedPart identifies the first of a uuid's two parts in a key block.
type sharedPart struct{ block, part int }

// sharesKeys reports whether key blocks may refer to the values of a chunk.
func (w *parquetWriter) sharesKeys(c *writtenChunk) bool {
	return w.format != FirstFormat && c.plan.shared
}

// noteShared records the key blocks that lie within the page just written, which ends with values.
func (w *parquetWriter) noteShared(c *writtenChunk, values []byte) {
	rows := len(values) / uuidBytes
	first := int(w.rows+c.rows) - rows
	start := w.out.size() - int64(len(values))
	for at := -first & (keyBlockRows - 1); at+keyBlockRows <= rows; at += keyBlockRows {
		b := values[at*uuidBytes:][:keyBlockRows*uuidBytes]
		w.shared[sharedPart{block: (first + at) / keyBlockRows, part: c.plan.keyPart}] = section{
			off: start + int64(at*uuidBytes), size: int64(len(b)), crc: crc32.Checksum(b, castagnoli)}
	}
}

// indexStoredBlocks returns the index entries for the blocks of eachBlock. A merge adds keys before it
// writes their columns, so the references are known only now.
func (w *keysWriter) indexStoredBlocks(shared map[sharedPart]section) ([]byte, error) {
	if len(shared) == 0 {
		return w.entries, nil
	}
	entries := slices.Clone(w.entries)
	end := 0
	return entries, w.eachBlock(shared, func(i int, block []byte) {
		end += len(block)
		binary.LittleEndian.PutUint32(entries[i*indexEntry+12:], crc32.Checksum(block, castagnoli))
		binary.LittleEndian.PutUint64(entries[(i+1)*indexEntry:], uint64(end))
	})
}

// eachBlock calls take with each block as it is stored.
func (w *keysWriter) eachBlock(shared map[sharedPart]section, take func(i int, block []byte)) error {
	x := keyIndex{entries: w.entries}
	i := 0
	return w.blocks.each(func(data []byte) {
		for ; len(data) > 0; i++ {
			block := data[:x.place(i+1)-x.place(i)]
			data = data[len(block):]
			if len(shared) > 0 && (i+1)*keyBlockRows <= w.rows {
				w.scratch = appendWithReferences(w.scratch[:0], block, i, shared)
				block = w.scratch
			}
			take(i, block)
		}
	})
}

// partBytes returns the size of the part that starts a full block.
func partBytes(block []byte) int {
	return partHeader + packedBytes(keyBlockRows, uint(block[partHeader-1]))
}

// appendWithReferences appends block i, which is full, without the parts that are shared.
func appendWithReferences(dst, block []byte, i int, shared map[sharedPart]section) []byte {
	for part := 0; len(block) > 0; part++ {
		n := partBytes(block)
		if s, ok := shared[sharedPart{block: i, part: part}]; ok {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(s.off))
			dst = append(binary.LittleEndian.AppendUint64(dst, uint64(s.crc)), sharedMark)
			n += partBytes(block[n:])
			part++
		} else {
			dst = append(dst, block[:n]...)
		}
		block = block[n:]
	}
	return dst
}

// mayShare reports whether the key has two parts that may be a uuid, in a format with references.
func (k *keyIndex) mayShare() bool {
	for i := 1; i < len(k.widths); i++ {
		if k.widths[i-1]+k.widths[i] == uuidBytes {
			return k.format != FirstFormat
		}
	}
	return false
}

// resolve returns a stored block without its references, or nil if it has none. The result is valid until
// the next call.
func (r *blockReader) resolve(b keyBlock) ([]byte, error) {
	if b.rows < keyBlockRows || !r.index.mayShare() {
		return nil, nil
	}
	r.resolved = r.resolved[:0]
	rest := b.data
	at := 0
	for part := 0; part < len(b.widths) && at+partHeader <= len(rest); part++ {
		if rest[at+partHeader-1] != sharedMark {
			at += partBytes(rest[at:])
			continue
		}
		r.resolved = append(r.resolved, rest[:at]...)
		if err := r.appendShared(partOf(rest[at:])); err != nil {
			return nil, err
		}
		rest, at = rest[at+partHeader:], 0
	}
	if len(r.resolved) == 0 {
		return nil, nil
	}
	r.resolved = slices.Grow(append(r.resolved, rest...), packedSlack)
	return r.resolved, nil
}

// appendShared reads the uuids of a reference, and appends them to r.resolved as two parts.
func (r *blockReader) appendShared(reference partReader) error {
	s := section{off: int64(reference.base), size: keyBlockRows * uuidBytes, crc: uint32(reference.step)}
	if s.off < 0 || s.off > r.footer.parquet-s.size {
		return corrupt("got a reference to %d, want one within the %d bytes of the Parquet file", s.off, r.footer.parquet)
	}
	r.uuids = grow(r.uuids, int(s.size))
	if err := r.file.parquet.readUnless(r.noWait, r.uuids, s.off, s.check); err != nil {
		return r.file.parquet.named(err)
	}
	for half := 0; half < uuidBytes; half += 8 {
		r.resolved = append(append(r.resolved, make([]byte, partHeader-1)...), 64)
		for at := half; at < len(r.uuids); at += uuidBytes {
			r.resolved = binary.LittleEndian.AppendUint64(r.resolved, binary.BigEndian.Uint64(r.uuids[at:]))
		}
	}
	return nil
}
