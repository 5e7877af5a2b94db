package simulation

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRetentionBesideALateClock has one clock a day behind, and stops the node with the median clock.
// Retention then follows the third node, whose clock is right, and the oracle allows exactly that.
func TestRetentionBesideALateClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulationOf(t, 3, 3, 3) // a seed with one-minute ranges
		defer s.end()
		s.Clocks["n1"].Set(0, 0)
		s.Clocks["n2"].Set(0, 0)
		s.Clocks["n3"].Set(-20*time.Second, 0)
		s.StartAll()
		s.produceSome()
		s.awaitTruth()
		s.crash("n3")
		s.Clocks["n1"].Set(-24*time.Hour, 0)
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(70 * time.Second)))
		s.followFloors()
		ticks := s.streams[len(s.streams)-1]
		if want := ticks.keptFrom(time.Now()); ticks.floor != want {
			t.Errorf("got the floor %s, want %s", micros(ticks.floor), micros(want))
		}
		if got := s.latestAgreed(); !got.Equal(time.Now()) {
			t.Errorf("the oracle allows %v, want %v", got, time.Now())
		}
		s.renewClients()
		s.StopAll()
	})
}

// clockJumpMax is well below the tables' history, because a wrong clock can make a read look too
// far back.
const clockJumpMax = 10 * time.Minute

// skewClocks sets every node's clock off by some seconds, with a drift of up to 1 %.
func (s *simulation) skewClocks() {
	for _, id := range s.IDs() {
		s.Clocks[id].Set(time.Duration(s.Rand.Int64N(int64(10*time.Second)))-5*time.Second, (s.Rand.Float64()-0.5)/50)
	}
}

// jumpClock moves a node's clock forward or back by minutes.
func (s *simulation) jumpClock(id string) {
	off := time.Duration(s.Rand.Int64N(2*int64(clockJumpMax))) - clockJumpMax
	s.note("the clock of %s is set off by %v", id, off)
	s.readClocks()
	s.Clocks[id].Set(off, 0)
}

// misclock sets one node's clock off by a day or a year until the next heal. Half of the time the
// node boots with it.
func (s *simulation) misclock(id string) {
	s.correctClock()
	off := []time.Duration{24 * time.Hour, 365 * 24 * time.Hour, -24 * time.Hour, -365 * 24 * time.Hour}[s.Rand.IntN(4)]
	s.note("the clock of %s is wrong by %v", id, off)
	s.readClocks()
	s.misclocked = id
	s.Clocks[id].Set(off, 0)
	if s.Rand.IntN(2) == 0 {
		s.renew(id, false)
	}
	if s.Nodes[id] != nil {
		if stream, _, err := s.ReadAt(id, s.streams[0].table, 0, rowColumns, readLimit); err == nil {
			stream.Close()
		}
	}
}

func (s *simulation) correctClock() {
	if s.misclocked != "" {
		s.readClocks()
		s.Clocks[s.misclocked].Set(0, 0)
		s.misclocked = ""
	}
}
