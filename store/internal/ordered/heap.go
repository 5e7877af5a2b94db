package ordered

// The heap of a merge's runs. Package container/heap would make two calls through an interface for each
// comparison, of which a row needs several.

import (
	"bytes"
	"slices"

	"nyala/store/internal/keyrange"
)

// compare compares keys in the order of the merge. Nil, the head of a MemRowSet that is not yet
// loaded, is first in either order.
func (m *merge) compare(a, b []byte) int {
	if a == nil || b == nil {
		return bytes.Compare(a, b)
	}
	return m.sign * bytes.Compare(a, b)
}

// rankOf returns a number that does not fall in the order of compare.
func (m *merge) rankOf(key []byte) uint64 {
	if m.sign < 0 && key != nil {
		return ^keyrange.FirstWord(key)
	}
	return keyrange.FirstWord(key)
}

func (m *merge) precedes(a, b *run) bool {
	if a.rank != b.rank {
		return a.rank < b.rank
	}
	return m.compare(a.head, b.head) < 0
}

// arrange turns heads into a heap.
func (m *merge) arrange() {
	for i, r := range slices.Backward(m.heads) {
		r.rank = m.rankOf(r.head)
		m.sink(i)
	}
}

// fixFirst restores the heap after the head of its first run has changed.
func (m *merge) fixFirst() {
	r := m.heads[0]
	r.rank = m.rankOf(r.head)
	m.sink(0)
}

// dropFirst removes the first run.
func (m *merge) dropFirst() {
	last := len(m.heads) - 1
	m.heads[0], m.heads[last] = m.heads[last], nil
	m.heads = m.heads[:last]
	if last > 0 {
		m.sink(0)
	}
}

// sink moves run i down until it precedes its children.
func (m *merge) sink(i int) {
	heads := m.heads
	r := m.heads[i]
	for child := 2*i + 1; child < len(heads); child = 2*i + 1 {
		if child+1 < len(heads) && m.precedes(heads[child+1], heads[child]) {
			child++
		}
		if !m.precedes(heads[child], r) {
			return
		}
		heads[i], heads[child] = heads[child], r
		i = child
	}
}
