package reserve

// Span, the replicated reservation, and Floor, the leader's promise.

import "sync/atomic"

// Span is part of a replicated state: the leader of Term may promise timestamps up to Until.
type Span struct {
	Term  uint64 `json:"term"`
	Until int64  `json:"until"`
}

// Before returns the state's last timestamp as an entry of a term must see it.
func (s Span) Before(term uint64, last int64) int64 {
	if term != s.Term {
		return max(last, s.Until)
	}
	return last
}

// Extend applies an entry that reserves timestamps.
func (s *Span) Extend(term uint64, until int64) { *s = Span{term, max(s.Until, until)} }

// Covers reports whether the leader of a term may promise at, given the state's last timestamp.
func (s Span) Covers(term uint64, last, at int64) bool {
	return at <= last || term == s.Term && at <= s.Until
}

// Floor is the latest timestamp that a leader has promised or assigned. It is not replicated.
type Floor struct{ atomic.Int64 }

// Raise sets the floor to at least at.
func (f *Floor) Raise(at int64) {
	for old := f.Load(); old < at && !f.CompareAndSwap(old, at); {
		old = f.Load()
	}
}
