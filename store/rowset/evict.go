package rowset

// Evicts N.keys from memory, reads its parts from the file on demand, and reloads it.

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/parquet-go/parquet-go/bloom"
)

// Evict frees the keys, the insert times and, if filter is true, the Bloom filter. It returns the
// number of bytes freed. Lookups then read a key block from the file for each key that passes the
// filter, or for every key if the filter is evicted too. Scans of earlier times read the insert
// times. Evict, LoadFilter and UseKeys must not run concurrently with each other, but may with all
// other methods.
func (r *RowSet) Evict(filter bool) (freed int64) {
	k := r.keys.Load()
	if k.blocks == nil && (k.filter == nil || !filter) {
		return 0
	}
	e := *k
	e.blocks, e.blocksRead = nil, new(atomic.Int64)
	e.insertTimes = &insertTimes{table: k.insertTimes.table, rows: k.insertTimes.rows}
	e.entries, e.firsts, e.lo, e.hi = slices.Clone(k.entries), slices.Clone(k.firsts), slices.Clone(k.lo), slices.Clone(k.hi)
	switch {
	case filter:
		e.filter = nil
	case k.blocks != nil: // the filter aliases the memory that is being freed
		e.filter = slices.Clone(k.filter)
	}
	r.keys.Store(&e)
	return k.memoryBytes() - e.memoryBytes()
}

// Evicted reports whether the keys and insert times are evicted, and whether the filter is.
func (r *RowSet) Evicted() (keys, filter bool) {
	k := r.keys.Load()
	return k.blocks == nil, k.filter == nil
}

// LoadFilter reloads the Bloom filter ahead of many lookups, and returns the number of bytes
// allocated.
func (r *RowSet) LoadFilter() (taken int64, err error) {
	k := r.keys.Load()
	if k.filter != nil {
		return 0, nil
	}
	b, err := k.section(sectionBloom)
	if err != nil {
		return 0, err
	}
	f := *k
	f.filter = bloom.MakeSplitBlockFilter(b)
	r.keys.Store(&f)
	return f.memoryBytes() - k.memoryBytes(), nil
}

// KeysMissed reports whether the block reads since eviction have reached the file's number of
// blocks, so that reloading it would have cost no more. size is the memory that a reload needs.
func (r *RowSet) KeysMissed() (size int64, missed bool) {
	k := r.keys.Load()
	return k.size, k.blocks == nil && k.blocksRead.Load() >= int64(k.count)
}

// Keys is a reloaded key file that is not in use yet.
type Keys struct{ file *keysFile }

// ReadKeys reads and verifies the entire key file. It is slow, and therefore separate from UseKeys.
func (r *RowSet) ReadKeys() (Keys, error) {
	old := r.keys.Load()
	k := &keysFile{sharedFile: old.sharedFile, sum: old.sum}
	data := make([]byte, k.size, k.size+packedSlack)
	err := k.readChecked(data, 0, func(d []byte) error {
		if got := HashOf(d); got != k.sum {
			return corrupt("got hash %s, want %s", got, k.sum)
		}
		return nil
	})
	if err == nil {
		err = k.parse(data)
	}
	if err != nil {
		return Keys{}, fmt.Errorf("rowset: %s: %w", k.name, err)
	}
	return Keys{k}, nil
}

// UseKeys undoes Evict, and returns the increase in memory use.
func (r *RowSet) UseKeys(k Keys) (taken int64) {
	return k.file.memoryBytes() - r.keys.Swap(k.file).memoryBytes()
}

// memoryBytes estimates the memory in use.
func (k *keysFile) memoryBytes() int64 {
	n := 8 * int64(len(k.insertTimes.table))
	if k.blocks != nil {
		return n + k.size
	}
	return n + int64(len(k.entries)+len(k.firsts)+len(k.lo)+len(k.hi)+4*len(k.sums)+len(k.filter)*bloom.BlockSize)
}

// mayContain reports whether a key with this hash may be present.
func (k *keysFile) mayContain(hash uint64) bool { return k.filter == nil || k.filter.Check(hash) }

// allInsertTimes returns the insert times with their per-row ids, reading them if they are evicted.
func (k *keysFile) allInsertTimes() (*insertTimes, error) {
	if k.blocks != nil {
		return k.insertTimes, nil
	}
	b, err := k.section(sectionInsertTimes)
	if err != nil {
		return nil, err
	}
	all, err := parseInsertTimes(b, k.rows)
	if err != nil {
		return nil, fmt.Errorf("rowset: %s: insert times at %d: %w", k.name, k.sections[sectionInsertTimes].off, err)
	}
	return all, nil
}

// check verifies the checksum of a section and its padding.
func (s *section) check(padded []byte) error {
	if got := crc32.Checksum(padded, castagnoli); got != s.crc {
		return corrupt("%d bytes at %d: got crc %08x, want %08x", s.size, s.off, got, s.crc)
	}
	return nil
}

// section reads a section from the file, with packedSlack bytes of spare capacity.
func (k *keysFile) section(i int) ([]byte, error) {
	s := &k.sections[i]
	b := make([]byte, s.size+-s.size&7, s.size+-s.size&7+packedSlack)
	if err := k.readChecked(b, s.off, s.check); err != nil {
		return nil, fmt.Errorf("rowset: %s: section %d: %w", k.name, i, err)
	}
	return b[:s.size], nil
}

// blockReader returns key blocks from memory or from the file. It caches the last block read,
// because the next key is often in it. It is not safe for concurrent use.
type blockReader struct {
	of   *keysFile
	read int // index of the block in buf, plus one
	buf  []byte

	touched byte // keeps the compiler from eliminating loads that only prefetch
}

var blockReaders = sync.Pool{New: func() any { return new(blockReader) }}

func newBlockReader() *blockReader { return blockReaders.Get().(*blockReader) }

// free returns r to the pool.
func (r *blockReader) free() {
	r.of, r.read = nil, 0
	blockReaders.Put(r)
}

// at returns block i of k, which is valid until the next call. Its errors do not name the block.
func (r *blockReader) at(k *keysFile, i int) (keyBlock, error) {
	if k.blocks != nil {
		return k.block(i), nil
	}
	from, n := k.place(i), int(k.place(i+1)-k.place(i))
	if r.of != k || r.read != i+1 {
		r.of, r.read = k, 0
		r.buf = slices.Grow(r.buf[:0], n+packedSlack)[:n]
		s := section{k.sections[sectionBlocks].off + int64(from), int64(n), binary.LittleEndian.Uint32(k.entries[i*indexEntry+12:])}
		if err := k.readChecked(r.buf, s.off, s.check); err != nil {
			return keyBlock{}, err
		}
		r.read = i + 1
		k.blocksRead.Add(1)
	}
	return keyBlock{data: r.buf[:n], rows: k.rowsOf(i), widths: k.widths}, nil
}
