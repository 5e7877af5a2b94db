package catalog

// How views follow each other, and the cheap views that record direct writes.

import (
	"slices"
	"sync"
)

// succession is what a view knows of the views before and after it.
//
// Each write with a writer name changes Table.Writers twice, and there may be thousands in a second.
// The view for such a change is minor: it shares the nodes, tablets and connectors of the view before
// it, does not supersede that view, and does not make the file due. Keeping the writers outside the
// view, like the checkpoints, would be as cheap. But a write, a backup and a rebuild each need the
// writers and the table as of the same entry.
type succession struct {
	replaced   chan struct{} // closed by the next view
	superseded chan struct{} // closed by the next view that is not minor

	// These are set in a minor view. major is the last view that was not minor. self tells the view
	// from a copy, which its maker may have changed.
	self, major *Snapshot

	// publish sets these. published tells the view from a copy.
	published *Snapshot
	shortages func() shortages // computed by the first caller, because each chunk and each write needs them
}

func newSuccession() succession {
	return succession{replaced: make(chan struct{}), superseded: make(chan struct{})}
}

// publish returns a view that will not change any more, so that it can keep what is derived from it.
func (s *Snapshot) publish() *Snapshot {
	if !s.isMinor() {
		s.published = s
		s.shortages = sync.OnceValue(s.findShortages)
	}
	return s
}

// SameExceptWriters reports whether only direct writes lie between two views, so that they differ at
// most in Generation and Table.Writers. What is cached for one view is then valid for the other, unless
// it depends on those fields. other may be nil.
func (s *Snapshot) SameExceptWriters(other *Snapshot) bool {
	return other != nil && s.lastMajor() == other.lastMajor()
}

func (s *Snapshot) isMinor() bool { return s.self == s }

func (s *Snapshot) lastMajor() *Snapshot {
	if s.isMinor() {
		return s.major
	}
	return s
}

// editWriters returns a minor view. Only its list of tables may be modified.
func (s *Snapshot) editWriters() *Snapshot {
	c := *s
	c.succession = succession{replaced: make(chan struct{}), superseded: s.superseded, self: &c, major: s.lastMajor()}
	c.Tables = slices.Clone(s.Tables)
	return &c
}

// yieldTo wakes those who wait for the view after s. That view must have been stored, or they would
// find s again.
func (s *Snapshot) yieldTo(next *Snapshot) {
	close(s.replaced)
	if !next.isMinor() {
		close(s.superseded)
	}
}
