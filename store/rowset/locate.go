package rowset

// Finds the rows that have certain keys, or keys in a range.

import (
	"bytes"
	"fmt"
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
func (r *RowSet) Locate(s *KeySet) (rows Spans, err error) {
	k := r.keys.Load()
	blocks := newBlockReader()
	defer blocks.free()
	first, next, block := 0, k.rows, 0
	if s.Keys == nil {
		if bytes.Compare(s.From, k.lo) > 0 {
			first, block, err = k.seek(s.From, block, blocks)
		}
		if err == nil && s.To != nil && bytes.Compare(s.To, k.hi) <= 0 {
			next, block, err = k.seek(s.To, block, blocks)
		}
		rows = rows.Add(first, next)
	}
	keys := s.Between(k.lo, k.hi)
	for i := 0; i < len(keys) && err == nil; i++ {
		if k.mayContain(schema.HashBytes(keys[i])) {
			var versions int
			first, versions, block, err = k.lookup(keys[i], block, blocks)
			rows = rows.Add(first, first+versions)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("rowset: %s: block %d: %w", k.name, block, err)
	}
	return rows, nil
}

// seek is like lookup, and returns the first row whose key is at least bound. The bound may have
// any length.
func (k *keysFile) seek(bound []byte, near int, blocks *blockReader) (row, block int, err error) {
	key := bound
	if k.widths != nil && len(bound) != len(k.lo) {
		key = make([]byte, len(k.lo))
		copy(key, bound)
	}
	row, equal, block, err := k.lookup(key, near, blocks)
	if len(key) < len(bound) {
		row += equal
	}
	return row, block, err
}
