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
	if (s.From != nil && bytes.Compare(key, s.From) < 0) || (s.To != nil && bytes.Compare(key, s.To) >= 0) {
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
		return (greatest != nil && bytes.Compare(keys[i], greatest) > 0) || (s.To != nil && bytes.Compare(keys[i], s.To) >= 0)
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

// TryLocate is like Locate, but returns ErrNotCached instead of waiting for the disk.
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

func (s *keySearch) locateKeys(keys [][]byte) (rows Spans, err error) {
	s.filter, err = s.file.filterFor(s.footer, len(keys), s.access)
	for i := 0; i < len(keys) && err == nil; i++ {
		if i%keysAhead == 0 && len(keys) > 1 && s.file.isRemote() && !s.noWait {
			if err := s.requestBlocks(keys[i:min(i+keysAhead, len(keys))]); err != nil {
				return nil, err
			}
		}
		passed := []uint32{0}
		if s.filter != nil {
			passed, err = s.prober.filter(s.filter, []uint64{schema.HashBytes(keys[i])}, passed, s.noWait)
		}
		if len(passed) > 0 {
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

// EachKey visits the keys in [from, to) in order, until visit returns false. It passes over the rows
// that skip accepts, without reading their keys. A key is valid only during the call.
func (h *Handle) EachKey(from, to []byte, descending bool, skip func(row uint32) bool, visit func(key []byte) bool) error {
	s, err := h.keys.newSearch(0, forRead)
	defer s.free()
	if err != nil {
		return h.keys.named(err)
	}
	rows, err := s.locateRange(from, to)
	if err != nil || len(rows) == 0 {
		return h.keys.named(err)
	}

	row, end := rows[0].first, rows[0].next
	step := 1
	if descending {
		row, end = end-1, row-1
		step = -1
	}

	// A block is decoded only when one of its rows is visited.
	for block := -1; row != end; row += step {
		if skip(uint32(row)) {
			continue
		}
		if block != row/keyBlockRows {
			block = row / keyBlockRows
			if err := s.decode(block, &s.keys); err != nil {
				return h.keys.named(err)
			}
		}
		if !visit(s.keys.at(row % keyBlockRows)) {
			break
		}
	}
	return nil
}
