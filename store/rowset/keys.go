package rowset

// Reads N.keys: the Bloom filter, the index, and lookups.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"

	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// keysFile is an open key file. Initially all of it is in memory, about 6 bytes per row for events,
// because applying an entry looks up keys and should not wait for a disk. When memory is short,
// everything but the index (a fortieth of the file) is evicted. It is then read on demand, and
// verified against the checksums in memory. A keysFile is immutable: eviction creates a new one for
// the same file.
type keysFile struct {
	*sharedFile
	sum         Hash
	rows        int
	parquet     int64 // size of the Parquet file
	lo, hi      []byte
	sections    [sectionCount]section
	filter      bloom.SplitBlockFilter // nil if evicted
	widths      []int
	entries     []byte // index entries of indexEntry bytes, one more than there are blocks
	firsts      []byte
	count       int          // number of blocks
	blocks      []byte       // nil if evicted
	insertTimes *insertTimes // without ids if blocks is evicted
	tail        int64
	sums        []uint32

	blocksRead *atomic.Int64 // blocks read from the file since eviction; nil before
}

// section locates a part of the file.
type section struct {
	off, size int64
	crc       uint32 // CRC32C of the section and its padding
}

const indexEntry = 16

func openKeys(fsys vfs.FS, name string) (*keysFile, error) {
	f, err := openShared(fsys, name)
	if err != nil {
		return nil, err
	}
	data := make([]byte, f.size, f.size+packedSlack)
	k := &keysFile{sharedFile: f}
	if err = f.read(data, 0); err == nil {
		err = k.parse(data)
		k.sum = HashOf(data)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("rowset: %s: %w", name, err), f.close())
	}
	return k, nil
}

// parse verifies every byte of the file, and locates its sections.
func (k *keysFile) parse(d []byte) error {
	n := len(d)
	if n < len(keysMagic)+keysFooter+keysEnd || string(d[:len(keysMagic)]) != keysMagic || string(d[n-len(keysMagic):]) != keysMagic {
		return corrupt("at 0: got %d bytes, want a keys file, which begins and ends with %q", n, keysMagic)
	}
	end := n - keysEnd
	length := int(binary.LittleEndian.Uint32(d[end:]))
	if length < keysFooter || length > end-len(keysMagic) {
		return corrupt("length of the footer at %d: got %d, want %d to %d", end, length, keysFooter, end-len(keysMagic))
	}
	footer := d[end-length : end]
	if got, want := crc32.Checksum(d[end-length:end+4], castagnoli), binary.LittleEndian.Uint32(d[end+4:]); got != want {
		return corrupt("footer at %d: got crc %08x, want %08x", end-length, got, want)
	}
	if v := binary.LittleEndian.Uint32(footer); v != keysVersion {
		return fmt.Errorf("footer at %d: got version %d, want %d: %w", end-length, v, keysVersion, vfs.ErrNewerFormat)
	}
	k.rows = int(binary.LittleEndian.Uint32(footer[4:]))
	k.parquet = int64(binary.LittleEndian.Uint64(footer[24:]))
	lo, hi := int(binary.LittleEndian.Uint32(footer[32:])), int(binary.LittleEndian.Uint32(footer[36:]))
	if sections := binary.LittleEndian.Uint32(footer[40:]); lo+hi != length-keysFooter || sections != sectionCount || k.rows < 1 {
		return corrupt("footer at %d: got %d rows, %d sections and bounds of %d bytes, want at least 1, %d and %d",
			end-length, k.rows, sections, lo+hi, sectionCount, length-keysFooter)
	}
	k.lo, k.hi = footer[keysFooter:keysFooter+lo], footer[keysFooter+lo:]
	var sections [sectionCount][]byte
	at := len(keysMagic)
	for i := range sections {
		e := footer[footerHead+i*sectionEntry:]
		off, size := binary.LittleEndian.Uint64(e), binary.LittleEndian.Uint64(e[8:])
		if off != uint64(at) || size > uint64(end-length-at) || size+-size&7 > uint64(end-length-at) {
			return corrupt("section %d: got %d bytes at %d, want at most %d at %d", i, size, off, end-length-at, at)
		}
		padded := int(size + -size&7)
		k.sections[i] = section{int64(at), int64(size), binary.LittleEndian.Uint32(e[16:])}
		if err := k.sections[i].check(d[at : at+padded]); err != nil {
			return fmt.Errorf("section %d: %w", i, err)
		}
		sections[i] = d[at : at+int(size)]
		at += padded
	}
	if at != end-length {
		return corrupt("footer at %d: got %d bytes between the sections and it, want none", end-length, end-length-at)
	}
	return k.bind(sections)
}

func (k *keysFile) bind(sections [sectionCount][]byte) (err error) {
	if b := sections[sectionBloom]; len(b) == 0 || len(b)%bloom.BlockSize != 0 {
		return corrupt("Bloom filter at %d: got %d bytes, want one or more blocks of %d", k.sections[sectionBloom].off, len(b),
			bloom.BlockSize)
	}
	k.filter = bloom.MakeSplitBlockFilter(sections[sectionBloom])
	k.blocks = sections[sectionBlocks]
	if err := k.bindIndex(sections[sectionIndex]); err != nil {
		return fmt.Errorf("key index at %d: %w", k.sections[sectionIndex].off, err)
	}
	if k.insertTimes, err = parseInsertTimes(sections[sectionInsertTimes], k.rows); err != nil {
		return fmt.Errorf("insert times at %d: %w", k.sections[sectionInsertTimes].off, err)
	}
	p := sections[sectionPages]
	if len(p) < 8+4 || len(p)%4 != 0 {
		return corrupt("checksums of pages at %d: got %d bytes, want 8 and 4 for each page", k.sections[sectionPages].off, len(p))
	}
	k.tail = int64(binary.LittleEndian.Uint64(p))
	for p = p[8:]; len(p) > 0; p = p[4:] {
		k.sums = append(k.sums, binary.LittleEndian.Uint32(p))
	}
	return nil
}

func (k *keysFile) bindIndex(d []byte) error {
	if len(d) < 9 {
		return corrupt("got %d bytes, want at least 9", len(d))
	}
	k.count = int(binary.LittleEndian.Uint32(d))
	parts := int(d[8])
	head := 9 + parts
	head += -head & 7
	entries := (k.count + 1) * indexEntry
	count, rows := (k.rows+keyBlockRows-1)/keyBlockRows, binary.LittleEndian.Uint32(d[4:])
	if k.count != count || rows != keyBlockRows || parts > keyPartsMax || len(d) < head+entries {
		return corrupt("got %d blocks of %d rows with %d key columns in %d bytes, want %d of %d with at most %d in at least %d",
			k.count, rows, parts, len(d), count, keyBlockRows, keyPartsMax, head+entries)
	}
	for _, w := range d[9 : 9+parts] {
		k.widths = append(k.widths, int(w))
	}
	k.entries, k.firsts = d[head:head+entries], d[head+entries:]
	for i := range k.count {
		if k.place(i) > k.place(i+1) || k.firstAt(i) > k.firstAt(i+1) {
			return corrupt("got block %d after block %d, want them in order", i, i+1)
		}
	}
	if k.place(k.count) != uint64(len(k.blocks)) || k.firstAt(k.count) != len(k.firsts) {
		return corrupt("got blocks of %d bytes and first keys of %d, want %d and %d", k.place(k.count), k.firstAt(k.count), len(k.blocks),
			len(k.firsts))
	}
	return nil
}

func (k *keysFile) place(i int) uint64 { return binary.LittleEndian.Uint64(k.entries[i*indexEntry:]) }
func (k *keysFile) firstAt(i int) int {
	return int(binary.LittleEndian.Uint32(k.entries[i*indexEntry+8:]))
}

// first returns the first key of block i.
func (k *keysFile) first(i int) []byte { return k.firsts[k.firstAt(i):k.firstAt(i+1)] }

// rowsOf returns the number of keys in block i.
func (k *keysFile) rowsOf(i int) int { return min(keyBlockRows, k.rows-i*keyBlockRows) }

// block returns block i, which must be in memory.
func (k *keysFile) block(i int) keyBlock {
	return keyBlock{data: k.blocks[k.place(i):k.place(i+1)], rows: k.rowsOf(i), widths: k.widths}
}

// lookup returns the first row with key, and the number of such rows. The search starts at block
// near. The block in which it ended is returned, as the start for the next higher key. On error, it
// is the block that failed.
func (k *keysFile) lookup(key []byte, near int, blocks *blockReader) (row, equal, block int, err error) {
	block = k.find(key, near)
	var b keyBlock
	if k.blocks != nil {
		b = k.block(block)
		if block != near {
			blocks.touched += b.touch()
		}
	} else if b, err = blocks.at(k, block); err != nil {
		return 0, 0, block, err
	}
	if row, equal, err = b.search(key); err != nil {
		return 0, 0, block, err
	}
	row += block * keyBlockRows
	if equal > 0 || row == (block+1)*keyBlockRows { // the key's versions may continue in later blocks
		for next := block + 1; next < k.count && row+equal == next*keyBlockRows && bytes.Equal(k.first(next), key); next++ {
			b, err := blocks.at(k, next)
			more := 0
			if err == nil {
				_, more, err = b.search(key)
			}
			if err != nil {
				return 0, 0, next, err
			}
			equal += more
		}
	}
	return row, equal, block, nil
}

// find returns the last block whose first key is below key, or 0. It gallops from near, so
// ascending keys are cheap.
func (k *keysFile) find(key []byte, near int) int {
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

// Hit locates a key: its versions are the rows [Row, Row+Count), by ascending insert time.
type Hit struct {
	Key   uint32 // index of the key in the request
	Row   uint32
	Count uint32
}

// AppendHashes appends the Bloom filter hash of each key. Callers compute the hashes once for the
// lookups in all rowsets.
func AppendHashes(dst []uint64, keys *batch.Keys) []uint64 {
	for i := range keys.Len() {
		dst = append(dst, schema.HashBytes(keys.At(i)))
	}
	return dst
}

// hitGroup is the number of keys that are filtered before any is searched, so that the filter's
// cache misses overlap.
const hitGroup = 64

// lookupAll appends a Hit for each of the ascending keys that is present and not marked in skip.
func (k *keysFile) lookupAll(keys *batch.Keys, hashes []uint64, skip []bool, hits []Hit) ([]Hit, error) {
	near := 0
	blocks := newBlockReader()
	defer blocks.free()
	filter := k.filter
	var pass [hitGroup]bool
	for at := 0; at < len(hashes); at += hitGroup {
		group := hashes[at:min(at+hitGroup, len(hashes))]
		any := false
		for i, h := range group {
			pass[i] = !skip[at+i] && (filter == nil || filter.Check(h))
			any = any || pass[i]
		}
		if !any {
			continue
		}
		for i := range group {
			if !pass[i] {
				continue
			}
			var err error
			if hits, near, err = k.appendHit(hits, keys, uint32(at+i), near, blocks); err != nil {
				return hits, err
			}
		}
	}
	return hits, nil
}

// appendHit appends a Hit for key i if it is present. It takes and returns the starting block, as
// lookup does.
func (k *keysFile) appendHit(hits []Hit, keys *batch.Keys, i uint32, near int, blocks *blockReader) ([]Hit, int, error) {
	key := keys.At(int(i))
	if bytes.Compare(key, k.lo) < 0 || bytes.Compare(key, k.hi) > 0 {
		return hits, near, nil
	}
	row, n, block, err := k.lookup(key, near, blocks)
	if err != nil {
		return hits, block, fmt.Errorf("rowset: %s: block %d: %w", k.name, block, err)
	}
	if n > 0 {
		hits = append(hits, Hit{Key: i, Row: uint32(row), Count: uint32(n)})
	}
	return hits, block, nil
}
