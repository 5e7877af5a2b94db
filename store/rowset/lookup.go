package rowset

// Finds the rows of keys.

import (
	"bytes"
	"slices"
	"sort"
	"sync"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Hit locates a key: its versions are the rows [Row, Row+Count), by ascending insert time.
type Hit struct {
	Key   uint32 // index of the key in the request
	Row   uint32
	Count uint32
}

// Find appends a Hit for each key at the given positions that is present. Those keys must be
// ascending, and may repeat. hashes has the schema.HashBytes of each key.
func (h *Handle) Find(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit) ([]Hit, error) {
	hits, _, err := h.find(keys, hashes, at, hits, false)
	return hits, err
}

// FindInMemory is like Find, but stops at the first key block or piece of the filter that it would have
// to wait for. It returns the positions that are left. It does wait for the footer and the indexes.
func (h *Handle) FindInMemory(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit) (_ []Hit, left []uint32, _ error) {
	return h.find(keys, hashes, at, hits, true)
}

func (h *Handle) find(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit, noWait bool) (_ []Hit, left []uint32, _ error) {
	if len(at) == 0 {
		return hits, nil, nil
	}
	s, err := h.keys.newSearch(len(at), forWrite)
	defer s.free()
	s.noWait = noWait
	left = at
	if err == nil && s.filter != nil {
		at, err = s.prober.filter(s.filter, hashes, at, noWait)
	}
	var row, count int
	for ; err == nil && len(at) > 0; at = at[1:] {
		key := keys.At(int(at[0]))
		if repeated := count > 0 && bytes.Equal(key, keys.At(int(left[0]))); !repeated {
			left = at
			row, count, err = s.lookup(key)
		}
		if count > 0 {
			hits = append(hits, Hit{Key: at[0], Row: uint32(row), Count: uint32(count)})
		}
	}
	if err == ErrNotCached {
		return hits, slices.Clone(left), nil
	}
	return hits, nil, h.keys.named(err)
}

// Lookup returns the rows [row, row+count) that have the encoded key, by ascending insert time.
// count is 0 if there are none.
func (h *Handle) Lookup(key []byte) (row, count int, err error) {
	s, err := h.keys.newSearch(1, forRead)
	defer s.free()
	if err == nil && !s.filter.excludes(schema.HashBytes(key)) {
		row, count, err = s.lookup(key)
	}
	return row, count, h.keys.named(err)
}

// keySearch looks up ascending keys in one file.
type keySearch struct {
	blockReader
	filter  *keyFilter // may be nil
	prober  prober
	keys    keyList // scratch for a decoded block
	near    int     // the block in which the previous lookup ended
	touched byte    // keeps the compiler from eliminating loads that only prefetch
}

var searches = sync.Pool{New: func() any { return new(keySearch) }}

// newSearch prepares for this many keys. The caller frees the search, even after an error.
func (k *keysFile) newSearch(keys int, a access) (s *keySearch, err error) {
	s = searches.Get().(*keySearch)
	s.file = k
	s.access = a
	s.noWait = a == cachedOnly
	if s.footer, err = k.loadFooter(a); err == nil && keys > 0 {
		s.filter, err = k.filterFor(s.footer, keys, a)
	}
	return s, err
}

func (s *keySearch) free() {
	s.blockReader = blockReader{blockBuffers: s.blockBuffers}
	s.filter = nil
	s.near = 0
	searches.Put(s)
}

// lookup returns the first row whose key is at least key, and the number of rows that equal it.
func (s *keySearch) lookup(key []byte) (row, equal int, err error) {
	if bytes.Compare(key, s.footer.lo) < 0 {
		return 0, 0, nil
	}
	if bytes.Compare(key, s.footer.hi) > 0 {
		return s.footer.rows, 0, nil
	}
	if err := s.loadIndex(); err != nil {
		return 0, 0, err
	}
	x := s.index
	block := x.find(key, s.near)
	if row, equal, err = s.searchBlock(block, key); err != nil {
		return 0, 0, err
	}
	s.near = block
	row += block * keyBlockRows
	next := block + 1
	if next == x.count || row+equal < next*keyBlockRows || !bytes.Equal(x.first(next), key) {
		return row, equal, nil
	}
	// The blocks that have only versions of the key need not be read.
	full := sort.Search(x.count-next-1, func(i int) bool { return !bytes.Equal(x.first(next+1+i), key) })
	_, rest, err := s.searchBlock(next+full, key)
	if err != nil {
		return 0, 0, err
	}
	return row, equal + full*keyBlockRows + rest, nil
}

func (s *keySearch) searchBlock(i int, key []byte) (row, equal int, err error) {
	b, err := s.at(i)
	if err == nil {
		if i != s.near {
			s.touched += b.touch()
		}
		row, equal, err = b.search(key)
	}
	return row, equal, inBlock(i, err)
}
