package catalog

import (
	"testing"
	"time"
)

// TestHeld: the earliest held time applies, until its hold expires.
func TestHeld(t *testing.T) {
	r := flat(t)
	now := r.Clock()
	held := func(in time.Duration, want Micros) {
		t.Helper()
		if got := r.Snapshot().held(now + Micros(in.Microseconds())); got != want {
			t.Errorf("in %s: history as of %d is held, want %d", in, got, want)
		}
	}
	until := func(d time.Duration) Micros { return now + Micros(d.Microseconds()) }
	held(0, 0)
	r.want(Done, HoldHistory{"n1", now - 50, until(time.Hour)})
	r.want(Done, HoldHistory{"n2", now - 90, until(10 * time.Minute)})
	r.want(Malformed, HoldHistory{"n9", now - 90, until(time.Hour)})
	held(9*time.Minute, now-90)
	held(11*time.Minute, now-50)
	held(2*time.Hour, 0)
	r.want(Done, HoldHistory{"n1", now - 20, until(time.Hour)})
	r.want(Done, HoldHistory{"n2", now - 90, 0})
	held(0, now-20)
	if got := len(r.Snapshot().Holds); got != 1 {
		t.Errorf("%d holds, want 1", got)
	}
}

// held returns the earliest time that a long read or a rebuild still needs in any table, or 0.
func (s *Snapshot) held(now Micros) (at Micros) {
	at = s.HeldIn(0, now)
	for _, t := range s.Tables {
		if held := s.HeldIn(t.ID, now); held != 0 && (at == 0 || held < at) {
			at = held
		}
	}
	return at
}
