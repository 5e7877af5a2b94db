package read

// The states of an aggregation, and their memory.

import (
	"sync"

	"nyala/connector/internal/aggregate"
	"nyala/connector/internal/groupcache"
	"nyala/connector/read/query"
	"nyala/store/batch"
)

// groupState is groups that several goroutines may update.
//
// A read has one root state, whose memory it has reserved. Its other states let workers proceed
// without waiting for each other, or keep the groups of some rows apart for the cache. If such a state
// gets no more memory, it spills: it passes its groups to its parent, and from then on all updates
// too. So a read under pressure is as slow as with one state, but never fails or waits.
type groupState struct {
	read   *aggregateRead
	parent *groupState // nil for the root
	mu     struct {    // order: a state, then its parent
		sync.Mutex
		groups  *aggregate.Groups // nil once it has spilled or ended
		charged int64             // its part of aggregateRead.memory
	}
}

// newChild returns an empty state. The caller calls spill or seal.
func (s *groupState) newChild() *groupState {
	child := &groupState{read: s.read, parent: s}
	child.mu.groups = s.read.plan.NewGroups(s.read.groupsBytes)
	return child
}

// update applies a change to s, or to the ancestor that has taken over from it.
func (s *groupState) update(change func(*aggregate.Groups) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	groups := s.mu.groups
	switch {
	case groups == nil && s.parent == nil:
		return errReadEnded
	case groups == nil:
		return s.parent.update(change)
	}
	if err := change(groups); err != nil {
		return err
	}

	// Only the node that has all groups rejects a read for their number. Any other sends what it has.
	// It holds the lock meanwhile, because its workers must wait for the connection.
	tooMany := groups.Check()
	switch {
	case s.parent == nil && (tooMany == nil || s.read.send == nil):
		return tooMany
	case s.parent == nil:
		s.mu.groups = s.read.plan.NewGroups(s.read.rootBytes)
		return Each(groups.Partial(), s.read.send)
	case tooMany != nil:
		return s.spillLocked()
	}

	bytes := groups.Bytes()
	if !s.read.memory.take(bytes - s.mu.charged) {
		return s.spillLocked()
	}
	s.mu.charged = bytes
	return nil
}

// adder returns a function that accumulates the rows of one stream.
func (s *groupState) adder() func(*batch.Batch) error {
	var current *aggregate.Groups
	var add func(*batch.Batch) error
	return func(b *batch.Batch) error {
		return s.update(func(groups *aggregate.Groups) error {
			if groups != current {
				current, add = groups, groups.Adder()
			}
			return add(b)
		})
	}
}

// merge accumulates a batch of partial groups.
func (s *groupState) merge(b *batch.Batch) error {
	return s.update(func(groups *aggregate.Groups) error { return groups.Merge(b) })
}

// mergeEntry accumulates remembered groups.
func (s *groupState) mergeEntry(e *groupcache.Entry) error {
	for _, b := range e.Batches {
		if err := s.merge(b); err != nil {
			return err
		}
	}
	return nil
}

// satisfies reports whether s has not spilled, and its groups pass a test.
func (s *groupState) satisfies(test func(*aggregate.Groups) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.groups != nil && test(s.mu.groups)
}

// spill passes the groups to the parent.
func (s *groupState) spill() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.spillLocked()
}

func (s *groupState) spillLocked() error {
	if s.mu.groups == nil {
		return nil
	}
	err := Each(s.mu.groups.Partial(), s.parent.merge)
	s.endLocked()
	return err
}

// seal passes the groups to the parent, and puts them into the cache as an entry. A state that has
// spilled lacks some of them, and is not remembered.
func (s *groupState) seal(key groupcache.Key, entry *groupcache.Entry) error {
	groups := s.end()
	if groups == nil {
		return nil
	}
	entry.Groups = groups.Len()
	var err error
	if entry.Batches, err = copyBatches(groups.Partial()); err != nil {
		return err
	}
	s.read.cache.Put(key, entry)
	return s.parent.mergeEntry(entry)
}

// end returns the groups, or nil after a spill. Later updates do not reach them.
func (s *groupState) end() *aggregate.Groups {
	s.mu.Lock()
	defer s.mu.Unlock()
	groups := s.mu.groups
	s.endLocked()
	return groups
}

func (s *groupState) endLocked() {
	s.read.memory.take(-s.mu.charged)
	s.mu.groups, s.mu.charged = nil, 0
}

// copyBatches returns all batches of a stream that reuses them.
func copyBatches(in query.Stream) (all []*batch.Batch, _ error) {
	err := Each(in, func(b *batch.Batch) error {
		own := &batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, len(b.Columns))}
		for i := range b.Columns {
			own.Columns[i] = b.Columns[i].Clone()
		}
		all = append(all, own)
		return nil
	})
	return all, err
}

// stateMemory is the memory of a read's states other than the root. Admission has reserved a little,
// which is enough for most. The rest is borrowed from the lane of scans while no read waits for it.
type stateMemory struct {
	admission *admission
	mu        struct {
		sync.Mutex
		free, borrowed int64
		isReleased     bool // a worker on a hung disk may outlast its read
	}
}

// take reports whether n more bytes are available, and then counts them. A negative n returns bytes.
func (m *stateMemory) take(n int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if lacks := n - m.mu.free; lacks > 0 {
		lacks += mib // so that a growing state borrows rarely
		if m.mu.isReleased || !m.admission.tryBorrow(lacks) {
			return false
		}
		m.mu.borrowed += lacks
		m.mu.free += lacks
	}
	m.mu.free -= n
	return true
}

// release returns what was borrowed.
func (m *stateMemory) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.borrowed > 0 {
		m.admission.giveBack(m.mu.borrowed)
	}
	m.mu.borrowed, m.mu.isReleased = 0, true
}
