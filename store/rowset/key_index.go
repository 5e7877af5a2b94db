package rowset

// The index of the key blocks, and reading the blocks.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"unsafe"
)

// keyIndex locates the key blocks of a file.
//
// A block of ascending integers takes a few hundred bytes. Caching each on its own would need a hundred
// thousand entries on a small node, whose pointers the garbage collector follows in every cycle. So
// consecutive blocks are read and cached together, as a bundle.
type keyIndex struct {
	*keyFooter
	widths  []int
	entries []byte // of indexEntry bytes, one more than there are blocks
	firsts  []byte
	count   int // number of blocks

	// These are zero if the index was loaded for streaming.
	shift    uint        // a bundle has 1<<shift blocks
	bundles  []bytesSlot // the blocks as they are stored
	resolved []bytesSlot // by block: those that have references, without these; nil if none can have one
}

const (
	indexEntry  = 16
	bundleBytes = 4 << 10 // the most in a bundle of several blocks, at their mean size
)

func (f *keyFooter) blockCount() int { return (f.rows + keyBlockRows - 1) / keyBlockRows }

// indexBytes returns the memory of a cached index, at most.
func (f *keyFooter) indexBytes() int64 {
	slots := int64(f.blockCount() + f.bundleCount())
	return int64(unsafe.Sizeof(keyIndex{})) + f.bytes() + f.sections[sectionIndex].size + slotBytes*slots
}

func (f *keyFooter) bundleCount() int { return (f.blockCount()-1)>>f.bundleShift() + 1 }

func (f *keyFooter) bundleShift() uint {
	blocks := bundleBytes * int64(f.blockCount()) / max(f.sections[sectionBlocks].size, 1)
	return uint(bits.Len64(uint64(max(blocks, 1))) - 1)
}

func (k *keysFile) loadIndex(f *keyFooter, a access) (*keyIndex, error) {
	if x := k.index.Get(); x != nil {
		return x, nil
	}
	if a == cachedOnly {
		return nil, ErrNotCached
	}
	d, err := k.readSection(f, sectionIndex)
	if err != nil {
		return nil, err
	}
	x := &keyIndex{keyFooter: f}
	if err := x.parse(d); err != nil {
		return nil, fmt.Errorf("key index at %d: %w", f.sections[sectionIndex].off, err)
	}
	if a == streaming {
		return x, nil
	}
	x.shift = f.bundleShift()
	x.bundles = make([]bytesSlot, f.bundleCount())
	if x.mayShare() {
		x.resolved = make([]bytesSlot, x.count)
	}
	return keep(k.cache, k.sharedFile, &k.index, x, f.indexBytes()), nil
}

// parse decodes and checks the section that keysWriter.putIndex writes. The index aliases d.
func (k *keyIndex) parse(d []byte) error {
	if len(d) < 9 {
		return corrupt("got %d bytes, want at least 9", len(d))
	}

	// The header is padded to 8 bytes. One more entry than there are blocks marks the end of the
	// last.
	k.count = int(binary.LittleEndian.Uint32(d))
	parts := int(d[8])
	head := 9 + parts
	head += -head & 7
	entries := (k.count + 1) * indexEntry
	count := k.blockCount()
	rows := binary.LittleEndian.Uint32(d[4:])
	if k.count != count || rows != keyBlockRows || parts > keyPartsMax || len(d) < head+entries {
		return corrupt("got %d blocks of %d rows with %d key columns in %d bytes, want %d of %d with at most %d in at least %d",
			k.count, rows, parts, len(d), count, keyBlockRows, keyPartsMax, head+entries)
	}

	// Keys of a fixed width are split by these widths without further checks.
	for _, w := range d[9 : 9+parts] {
		k.widths = append(k.widths, int(w))
	}
	if width := keyWidthOf(k.widths); parts > 0 && width != len(k.lo) {
		return corrupt("got key columns of %v bytes, want 1, 2, 4 or 8 each and %d in total", k.widths, len(k.lo))
	}

	// Offsets that ascend, and end at the sizes of their data, are all within bounds.
	k.entries, k.firsts = d[head:head+entries], d[head+entries:]
	for i := range k.count {
		if k.place(i) > k.place(i+1) || k.firstAt(i) > k.firstAt(i+1) {
			return corrupt("got block %d after block %d, want them in order", i, i+1)
		}
	}
	if k.place(k.count) != uint64(k.sections[sectionBlocks].size) || k.firstAt(k.count) != len(k.firsts) {
		return corrupt("got blocks of %d bytes and first keys of %d, want %d and %d", k.place(k.count), k.firstAt(k.count),
			k.sections[sectionBlocks].size, len(k.firsts))
	}
	return nil
}

func (k *keyIndex) place(i int) uint64 { return binary.LittleEndian.Uint64(k.entries[i*indexEntry:]) }
func (k *keyIndex) firstAt(i int) int {
	return int(binary.LittleEndian.Uint32(k.entries[i*indexEntry+8:]))
}

// first returns the first key of block i.
func (k *keyIndex) first(i int) []byte { return k.firsts[k.firstAt(i):k.firstAt(i+1)] }

// rowsOf returns the number of keys in block i.
func (k *keyIndex) rowsOf(i int) int { return min(keyBlockRows, k.rows-i*keyBlockRows) }

// find returns the last block whose first key is below key, or 0. It gallops from near, so
// ascending keys are cheap.
func (k *keyIndex) find(key []byte, near int) int {
	lo, step := near, 1
	for lo+step < k.count && bytes.Compare(k.first(lo+step), key) < 0 {
		lo += step
		step *= 2
	}
	hi := min(lo+step, k.count)
	for lo+1 < hi {
		m := int(uint(lo+hi) >> 1)
		if bytes.Compare(k.first(m), key) < 0 {
			lo = m
		} else {
			hi = m
		}
	}
	return lo
}

// blockReader returns the key blocks of a file. It keeps what it read last, because the next key is
// often in it. It is not safe for concurrent use.
type blockReader struct {
	file        *keysFile
	footer      *keyFooter
	access      access
	index       *keyIndex // nil until it is needed
	noWait      bool      // a block that is not in memory fails with ErrNotCached
	first, next int       // the blocks in buf
	last        []byte    // the block that was read last, or nil
	lastIndex   int
	blockBuffers
}

// blockBuffers are the buffers of a blockReader.
type blockBuffers struct{ buf, uuids, resolved []byte }

func (r *blockReader) loadIndex() (err error) {
	if r.index == nil {
		r.index, err = r.file.loadIndex(r.footer, r.access)
	}
	return err
}

// at returns block i, which is valid until the next call. The index must be loaded.
func (r *blockReader) at(i int) (block keyBlock, err error) {
	index := r.index
	caches := r.access != streaming
	block = keyBlock{rows: index.rowsOf(i), widths: index.widths}

	// The previous block and a cached block without references need no further work.
	if r.last != nil && r.lastIndex == i {
		block.data = r.last
	} else if caches && index.resolved != nil {
		block.data = index.resolved[i].get()
	}
	if block.data != nil {
		return block, nil
	}

	// The read may overwrite the buffer that holds the previous block, even if it fails.
	r.last = nil
	stored, fresh, err := r.stored(i)
	if err != nil {
		return block, err
	}
	block.data = stored

	// A block with references is cached in its resolved form, which also saves the read of the
	// Parquet file. Other blocks are cached with their bundle, once after it was read.
	resolved, err := r.resolve(block)
	switch {
	case err != nil:
		return block, err
	case resolved != nil:
		block.data = resolved
		if caches {
			index.resolved[i].offer(r.file.index.Parent(index), resolved, r.access.class())
		}
	case caches && fresh:
		index.bundles[i>>index.shift].offer(r.file.index.Parent(index), r.buf, r.access.class())
	}

	r.last, r.lastIndex = block.data, i
	return block, nil
}

// stored returns block i as it is in the file, and whether it has just filled the buffer.
func (r *blockReader) stored(i int) (block []byte, fresh bool, _ error) {
	x := r.index
	within := func(blocks []byte, first int) []byte {
		return blocks[x.place(i)-x.place(first) : x.place(i+1)-x.place(first)]
	}
	if r.first <= i && i < r.next {
		return within(r.buf, r.first), false, nil
	}
	first, next := i, i+1
	if r.access == streaming {
		for next < x.count && x.place(next+1)-x.place(first) <= streamBytes {
			next++
		}
	} else {
		first = i >> x.shift << x.shift
		if bundle := x.bundles[i>>x.shift].get(); bundle != nil {
			return within(bundle, first), false, nil
		}
		next = min(first+1<<x.shift, x.count)
	}
	if err := r.read(first, next); err != nil {
		return nil, false, err
	}
	return within(r.buf, first), true, nil
}

// read fills the buffer with the blocks [first, next).
func (r *blockReader) read(first, next int) error {
	x := r.index
	start := x.sections[sectionBlocks].off
	n := int(x.place(next) - x.place(first))
	r.buf = grow(r.buf, n+packedSlack)[:n]
	r.next = 0
	err := r.file.readUnless(r.noWait, r.buf, start+int64(x.place(first)), func(b []byte) error {
		for i := first; i < next; i++ {
			s := section{
				off:  start + int64(x.place(i)),
				size: int64(x.place(i+1) - x.place(i)),
				crc:  binary.LittleEndian.Uint32(x.entries[i*indexEntry+12:]),
			}
			if err := s.check(b[:s.size]); err != nil {
				return err
			}
			b = b[s.size:]
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.first, r.next = first, next
	return nil
}

// decode replaces keys with those of block i.
func (r *blockReader) decode(i int, keys *keyList) error {
	if err := r.loadIndex(); err != nil {
		return err
	}
	b, err := r.at(i)
	if err == nil {
		err = b.decode(keys)
	}
	return inBlock(i, err)
}

func inBlock(i int, err error) error {
	if err == nil || err == ErrNotCached {
		return err
	}
	return fmt.Errorf("block %d: %w", i, err)
}
