package read

// Collects the groups of several workers and of the cache in one state.

import (
	"cmp"
	"slices"
	"sync"

	"nyala/connector/internal/groupcache"
)

// groupSink receives all groups of a read, or those of one sleeping tablet. It is safe for concurrent
// use until finish.
type groupSink struct {
	state *groupState
	// remembersPieces is false if the cache keeps the sink's own state instead.
	remembersPieces bool

	mu struct {
		sync.Mutex
		idle     []*groupState // state and those of its children that no worker has
		children []*groupState
		found    []*groupcache.Entry // not merged yet
	}
}

func newSink(state *groupState, remembersPieces bool) *groupSink {
	s := &groupSink{state: state, remembersPieces: remembersPieces}
	s.mu.idle = []*groupState{state}
	return s
}

// takeState returns a state to which no other worker adds rows. States are reused for later tablets,
// so a read merges only as many as it has had workers at a time.
func (s *groupSink) takeState() *groupState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.idle) == 0 {
		child := s.state.newChild()
		s.mu.children = append(s.mu.children, child)
		return child
	}
	last := len(s.mu.idle) - 1
	state := s.mu.idle[last]
	s.mu.idle = s.mu.idle[:last]
	return state
}

func (s *groupSink) returnState(state *groupState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.idle = append(s.mu.idle, state)
}

// addFound adds entries of the cache.
func (s *groupSink) addFound(entries ...*groupcache.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.found = append(s.mu.found, entries...)
}

// finish merges everything into s.state. All workers must have ended.
func (s *groupSink) finish() error {
	for _, child := range s.mu.children {
		if err := child.spill(); err != nil {
			return err
		}
	}
	if s.state.parent == nil && len(s.mu.found) > 1 {
		return s.mergeRemembering(s.mu.found)
	}
	return mergeEntries(s.state, s.mu.found)
}

func mergeEntries(state *groupState, entries []*groupcache.Entry) error {
	for _, e := range entries {
		if err := state.mergeEntry(e); err != nil {
			return err
		}
	}
	return nil
}

// The work of a merge is counted in groups.
const (
	entryWork    = 32   // for each entry, beside its groups
	mergeWorkMin = 2048 // less is not worth an entry
)

// mergeRemembering merges entries, and remembers that merge too. Each of them may have all groups of
// the result, so merging them at each refresh could take many times as long as the result itself.
//
// An earlier merge is valid as long as all of its members are still among the entries.
func (s *groupSink) mergeRemembering(entries []*groupcache.Entry) error {
	read := s.state.read
	slices.SortFunc(entries, func(a, b *groupcache.Entry) int { return cmp.Compare(a.Serial, b.Serial) })
	members := make([]uint64, len(entries))
	for i, e := range entries {
		members[i] = e.Serial
	}

	earlier := read.cache.Get(read.mergeKey)
	if earlier == nil || !containsAll(members, earlier.Members) {
		earlier = &groupcache.Entry{}
	}
	var others []*groupcache.Entry
	work := 0
	for _, e := range entries {
		if _, isMember := slices.BinarySearch(earlier.Members, e.Serial); !isMember {
			others = append(others, e)
			work += entryWork + e.Groups
		}
	}

	// A new merge costs about as much as two of the earlier one, so it waits until enough has been added.
	parts := append([]*groupcache.Entry{earlier}, others...)
	if work < max(mergeWorkMin, earlier.Groups/2) {
		return mergeEntries(s.state, parts)
	}
	merged := s.state.newChild()
	if err := mergeEntries(merged, parts); err != nil {
		return err
	}
	return merged.seal(read.mergeKey, &groupcache.Entry{Members: members})
}

// containsAll reports whether an ascending list has all elements of another.
func containsAll(list, wanted []uint64) bool {
	return !slices.ContainsFunc(wanted, func(n uint64) bool {
		_, found := slices.BinarySearch(list, n)
		return !found
	})
}
