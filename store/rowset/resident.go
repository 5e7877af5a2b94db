package rowset

// The API of release 0.4.0 for keys in memory, on top of a Handle with a Cache of its own.

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"math"
	"sync/atomic"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/cache"
	"nyala/store/vfs"
)

// resident is the state of a RowSet from Open. Its keys count as in memory while their Cache has no
// limit.
type resident struct {
	times     atomic.Pointer[allTimes] // nil if the keys are evicted
	filter    atomic.Bool
	evictedAt atomic.Int64 // Cache.probes at the last eviction
}

// allTimes holds all insert times, for the methods that cannot return an error.
type allTimes struct {
	table []int64
	ids   packed
}

func (t *allTimes) at(row int) int64 { return t.table[min(int(t.ids.at(row)), len(t.table)-1)] }

func (r *RowSet) allTimes() (*allTimes, error) {
	if r.resident != nil {
		if t := r.resident.times.Load(); t != nil {
			return t, nil
		}
	}
	times, err := r.keys.readTimes(streaming)
	if err != nil {
		return nil, r.keys.named(err)
	}
	defer times.free()
	b := make([]byte, times.size+packedSlack)
	t := &allTimes{make([]int64, times.distinct), packed{b[times.idsAt:], times.width}}
	err = times.read(b[:times.size], 0)
	for id := 0; id < len(t.table) && err == nil; id++ {
		t.table[id], err = times.timeOf(id)
	}
	return t, r.keys.named(err)
}

// OpenKnown is like Open, but also checks the key file's size and Hash.
//
// Deprecated: use [NewHandle].
func OpenKnown(fsys vfs.FS, base string, size int64, sum Hash) (*RowSet, error) {
	r, err := Open(fsys, base)
	if err != nil {
		return nil, err
	}
	h := NewHasher().Expect(r.keys.size)
	_, err = io.Copy(h, io.NewSectionReader(*r.keys.current.Load(), 0, r.keys.size))
	if got := h.Sum(); err == nil && (r.keys.size != size || got != sum) {
		err = corrupt("got %d bytes of hash %s, want %d of %s", r.keys.size, got, size, sum)
	}
	if err != nil {
		return nil, errors.Join(r.keys.named(err), r.Close())
	}
	return r, nil
}

// UseCache makes r keep pages in c until it is closed. Call it before the first scan.
//
// Deprecated: use [HandleOptions].
func (r *RowSet) UseCache(c *Cache) { r.handle.pages.Cache = c }

// SetOtherCopies sets the fallback for unreadable bytes of each file.
//
// Deprecated: use [HandleOptions].
func (r *RowSet) SetOtherCopies(parquet, keys OtherCopy) {
	r.parquet.spare.Store(&parquet)
	r.keys.spare.Store(&keys)
}

// RenewParquet reopens the Parquet file by name, after it was replaced with identical content.
//
// Deprecated: use [Handle.Renew].
func (r *RowSet) RenewParquet(fsys vfs.FS) error {
	defer r.handle.pages.slots.Drop()
	return cmp.Or(r.parquet.renew(fsys), r.parquet.named(r.parquet.open()))
}

// RenewKeys is RenewParquet for the keys file.
//
// Deprecated: use [Handle.Renew].
func (r *RowSet) RenewKeys(fsys vfs.FS) error {
	return cmp.Or(r.keys.renew(fsys), r.keys.named(r.keys.open()))
}

// Birth returns the insert time of a row. The keys must not be evicted.
//
// Deprecated: use [Handle.AppendInsertTimes].
func (r *RowSet) Birth(row int) int64 {
	evicted, _ := r.Evicted()
	assert.That(!evicted, "rowset: %s: insert times are evicted", r.keys.name)
	return r.resident.times.Load().at(row)
}

// InsertTimes returns a function like Birth that also works if the keys are evicted.
//
// Deprecated: use [Handle.AppendInsertTimes].
func (r *RowSet) InsertTimes() (func(row int) int64, error) {
	t, err := r.allTimes()
	if err != nil {
		return nil, err
	}
	return t.at, nil
}

// MayContain reports whether the Bloom filter may contain a key with this hash. It returns true if
// the filter is evicted.
//
// Deprecated: use [Handle.Lookup].
func (r *RowSet) MayContain(hash uint64) bool { return !r.keys.filter.Get().excludes(hash) }

// LookupAll appends a Hit for each key that is present and not marked in skip. The keys must be
// ascending, and hashes must come from AppendHashes.
//
// Deprecated: use [Handle.Find].
func (r *RowSet) LookupAll(keys *batch.Keys, hashes []uint64, skip []bool, hits []Hit) ([]Hit, error) {
	assert.That(len(hashes) == keys.Len() && len(skip) == keys.Len(), "rowset: %d hashes and %d marks of %d keys",
		len(hashes), len(skip), keys.Len())
	at := make([]uint32, 0, len(skip))
	for i := range skip {
		if !skip[i] {
			at = append(at, uint32(i))
		}
	}
	return r.handle.Find(keys, hashes, at, hits)
}

// LookupSome is like LookupAll for the keys at the given positions, in any order.
//
// Deprecated: use [Handle.Find].
func (r *RowSet) LookupSome(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit) (_ []Hit, err error) {
	for len(at) > 0 && err == nil {
		n := 1
		for n < len(at) && bytes.Compare(keys.At(int(at[n-1])), keys.At(int(at[n]))) <= 0 {
			n++
		}
		hits, err = r.handle.Find(keys, hashes, at[:n], hits)
		at = at[n:]
	}
	return hits, err
}

// KeyBlocks returns the number of key blocks.
//
// Deprecated: use [Handle.Find].
func (r *RowSet) KeyBlocks() int { return r.footer.blockCount() }

// AppendBlockHashes appends the hashes of one block's keys, as AppendHashes computes them. block
// must be in [0, KeyBlocks()).
//
// Deprecated: use [Handle.Find].
func (r *RowSet) AppendBlockHashes(dst []uint64, block int) ([]uint64, error) {
	blocks := r.blocks(forWrite)
	keys := keyList{}
	if err := blocks.decode(block, &keys); err != nil {
		return dst, r.keys.named(err)
	}
	return keys.appendHashes(dst), nil
}

// MemoryBytes estimates the memory of an open RowSet.
//
// Deprecated: use [Cache.Stats].
func (r *RowSet) MemoryBytes() int64 { return r.keyBytes() + 2*(r.parquet.size-r.parquet.tail) }

// keyBytes returns the memory for the parts of the key file that are not evicted.
func (r *RowSet) keyBytes() int64 {
	const entries = 512 // the cache's own memory
	s := &r.footer.sections
	n := entries + r.footer.bytes() + r.footer.indexBytes()
	keys, filter := r.Evicted()
	if !filter {
		n += s[sectionBloom].size + s[sectionBloom].size/100
	}
	if !keys {
		n += s[sectionBlocks].size + s[sectionInsertTimes].size
	}
	return n
}

// change applies a change of the resident parts, and returns the increase in memory use.
func (r *RowSet) change(apply func(*resident)) int64 {
	if r.resident == nil {
		return 0
	}
	before := r.keyBytes()
	limit := int64(math.MaxInt64)
	apply(r.resident)
	if keys, _ := r.Evicted(); keys {
		limit = r.keyBytes()
	}
	r.keys.cache.SetLimit(limit)
	return r.keyBytes() - before
}

// Evict frees the keys, the insert times and, if filter is true, the Bloom filter. It returns the
// number of bytes freed. Evict, LoadFilter and UseKeys must not run concurrently with each other,
// but may with all other methods.
//
// Deprecated: use [Cache.SetLimit].
func (r *RowSet) Evict(filter bool) (freed int64) {
	return -r.change(func(s *resident) {
		s.times.Store(nil)
		s.evictedAt.Store(r.keys.cache.probes.Load())
		r.keys.index.Drop()
		r.keys.times.Drop()
		if filter {
			s.filter.Store(false)
			r.keys.filter.Drop()
		}
	})
}

// Evicted reports whether the keys and insert times are evicted, and whether the filter is.
//
// Deprecated: use [Handle.TryLocate].
func (r *RowSet) Evicted() (keys, filter bool) {
	return r.resident == nil || r.resident.times.Load() == nil, r.resident == nil || !r.resident.filter.Load()
}

// LoadFilter reloads the Bloom filter, and returns the number of bytes allocated.
//
// Deprecated: use a [Handle], which loads on demand.
func (r *RowSet) LoadFilter() (taken int64, err error) {
	taken = r.change(func(s *resident) {
		r.keys.cache.SetLimit(math.MaxInt64)
		if _, err = r.keys.loadFilter(r.footer, cache.Filter(1, 1)); err == nil {
			s.filter.Store(true)
		}
	})
	return taken, r.keys.named(err)
}

// KeysMissed reports whether the lookups since eviction have reached the file's number of blocks.
// size is the memory that a reload needs.
//
// Deprecated: use a [Handle], which loads on demand.
func (r *RowSet) KeysMissed() (size int64, missed bool) {
	s := r.resident
	return r.keys.size, s != nil && s.times.Load() == nil && r.keys.cache.probes.Load()-s.evictedAt.Load() >= int64(r.KeyBlocks())
}

// Keys is a verified key file that is not in use yet.
//
// Deprecated: use a [Handle], which loads on demand.
type Keys struct{ times *allTimes }

// ReadKeys reads and verifies the entire key file. It is slow, and therefore separate from UseKeys.
//
// Deprecated: use a [Handle], which loads on demand.
func (r *RowSet) ReadKeys() (Keys, error) {
	r.keys.footer.Drop()
	if err := r.keys.verifySums(nil); err != nil {
		return Keys{}, r.keys.named(err)
	}
	times, err := r.allTimes()
	return Keys{times}, err
}

// UseKeys undoes Evict, and returns the increase in memory use.
//
// Deprecated: use a [Handle], which loads on demand.
func (r *RowSet) UseKeys(k Keys) (taken int64) {
	return r.change(func(s *resident) {
		s.times.Store(k.times)
		s.filter.Store(true)
	})
}
