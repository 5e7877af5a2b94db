package rowset

// Finds the rows that have certain keys, or keys in a range.

import (
	"bytes"
	"slices"
	"sort"

	"nyala/store/schema"
)

// KeySet is a set of encoded primary keys. Its zero value contains every key.
type KeySet struct {
	Keys     [][]byte // if not nil, only these complete keys, which are ascending and distinct
	From, To []byte   // only keys in [From, To); nil is unbounded
}

// All reports whether s has no restriction.
func (s *KeySet) All() bool { return s.Keys == nil && s.From == nil && s.To == nil }

// Contains reports whether key is in s.
func (s *KeySet) Contains(key []byte) bool {
	if s.From != nil && bytes.Compare(key, s.From) < 0 || s.To != nil && bytes.Compare(key, s.To) >= 0 {
		return false
	}
	_, found := slices.BinarySearchFunc(s.Keys, key, bytes.Compare)
	return found || s.Keys == nil
}

// Between returns those of s.Keys that are in s, and in [least, greatest]. A nil greatest is
// unbounded.
func (s *KeySet) Between(least, greatest []byte) [][]byte {
	keys := s.Keys[sort.Search(len(s.Keys), func(i int) bool {
		return bytes.Compare(s.Keys[i], least) >= 0 && bytes.Compare(s.Keys[i], s.From) >= 0
	}):]
	return keys[:sort.Search(len(keys), func(i int) bool {
		return greatest != nil && bytes.Compare(keys[i], greatest) > 0 || s.To != nil && bytes.Compare(keys[i], s.To) >= 0
	})]
}

// Overlaps reports whether s may have a key in [least, greatest].
func (s *KeySet) Overlaps(least, greatest []byte) bool {
	if s.Keys != nil {
		return len(s.Between(least, greatest)) > 0
	}
	return bytes.Compare(s.From, greatest) <= 0 && (s.To == nil || bytes.Compare(s.To, least) > 0)
}

// AfterPrefix returns the least bound above all byte strings with this prefix, or nil if there is none.
func AfterPrefix(prefix []byte) []byte {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			return append(prefix[:n-1:n-1], prefix[n-1]+1)
		}
	}
	return nil
}

// Spans lists row numbers, as ascending intervals.
type Spans []interval

// Add returns s with the rows [first, next), which must follow its other rows.
func (s Spans) Add(first, next int) Spans {
	if last := len(s) - 1; last >= 0 && s[last].next == first {
		s[last].next = next
	} else if first < next {
		s = append(s, interval{first, next})
	}
	return s
}

// Bounds returns the first row of s, which must not be empty, and the row after its last.
func (s Spans) Bounds() (first, next int) { return s[0].first, s[len(s)-1].next }

// Locate returns the rows whose keys are in s, dead or alive.
func (h *Handle) Locate(s *KeySet) (Spans, error) { return h.keys.locate(s, forRead) }

// TryLocate is like Locate, but returns ErrNotCached instead of reading the file.
func (h *Handle) TryLocate(s *KeySet) (Spans, error) { return h.keys.locate(s, cachedOnly) }

// Locate is Handle.Locate.
func (r *RowSet) Locate(s *KeySet) (rows Spans, err error) { return r.handle.Locate(s) }

func (k *keysFile) locate(set *KeySet, a access) (rows Spans, err error) {
	s, err := k.newSearch(0, a)
	defer s.free()
	switch {
	case err != nil:
	case set.Keys == nil:
		rows, err = s.locateRange(set.From, set.To)
	default:
		rows, err = s.locateKeys(set.Between(s.footer.lo, s.footer.hi))
	}
	if err != nil {
		return nil, k.named(err)
	}
	return rows, nil
}

// locateKeys uses only the cached part of the filter. Otherwise it reads the key's block, which
// unlike a piece of the filter is cached for the next get.
func (s *keySearch) locateKeys(keys [][]byte) (rows Spans, err error) {
	s.filter, err = s.file.filterFor(s.footer, len(keys), s.access)
	for i := 0; i < len(keys) && err == nil; i++ {
		if !s.filter.excludes(schema.HashBytes(keys[i])) {
			var first, versions int
			first, versions, err = s.lookup(keys[i])
			rows = rows.Add(first, first+versions)
		}
	}
	return rows, err
}

func (s *keySearch) locateRange(from, to []byte) (rows Spans, err error) {
	first, next := 0, s.footer.rows
	if bytes.Compare(from, s.footer.lo) > 0 {
		first, err = s.seek(from)
	}
	if err == nil && to != nil && bytes.Compare(to, s.footer.hi) <= 0 {
		next, err = s.seek(to)
	}
	return rows.Add(first, next), err
}

// seek returns the first row whose key is at least bound. The bound may have any length.
func (s *keySearch) seek(bound []byte) (int, error) {
	if err := s.loadIndex(); err != nil {
		return 0, err
	}
	key := bound
	if s.index.widths != nil && len(bound) != len(s.footer.lo) {
		key = make([]byte, len(s.footer.lo))
		copy(key, bound)
	}
	row, equal, err := s.lookup(key)
	if len(key) < len(bound) {
		row += equal
	}
	return row, err
}
