package simulation

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/cold"
)

// TestColdFailpoints cuts the power at each failpoint of a move, of an Offload and of a sweep. At those of
// the jobs, it also lets a node wait while the others overtake it, and a move while a sweep runs. Last, a
// sweep runs while a replica that needs the replaced objects is down.
func TestColdFailpoints(t *testing.T) {
	if testing.Short() {
		t.Skip("stops a node 22 times")
	}
	if got, want := slices.Concat(movePoints, sweepPoints), cold.Points(); !slices.Equal(got, want) {
		t.Fatalf("the simulation knows the failpoints %q, want %q", got, want)
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSimulationFor(t, 29, 3, 3, coldStreams())
		defer s.end()
		s.useColdStorage()
		s.SleepAfter, s.TabletLimit = time.Second, 0
		s.StartAll()
		for i, point := range slices.Concat(offloadPoints, cold.Points()) {
			s.crossCold(&clustertest.Trap{Point: point, Survive: float64(i%3) / 2}, nil)
		}
		for _, point := range cold.Points() {
			s.crossCold(&clustertest.Trap{Point: point, Hold: make(chan struct{})}, s.overtake)
		}
		for _, point := range movePoints {
			s.crossCold(&clustertest.Trap{Point: point, Hold: make(chan struct{})}, func(string) { s.passGrace() })
		}
		s.checkColdGarbage()
		s.rewriteWithout("n3")
		time.Sleep(20 * time.Second)
		s.passGrace()
		s.passGrace()
		s.boot("n3")
		s.finishCold()
		s.awaitTruth()
		s.compareReplicas()
		s.checkColdGarbage()
		s.checkSeen()
		s.renewClients()
		s.StopAll()
	})
}

// crossCold fires a trap while late rows move, or while the files that they have replaced are deleted.
// meanwhile gets the node that waits at a trap that holds.
func (s *simulation) crossCold(t *clustertest.Trap, meanwhile func(id string)) {
	s.T.Helper()
	if !slices.Contains(offloadPoints, t.Point) {
		s.ArmTrap(t)
	} else {
		s.produceLate()
		if !s.armAfterPermit(t, 2*time.Minute) { // a few late rows wait for the grace
			s.T.Fatalf("no Offload precedes %s", t.Point)
		}
	}
	for tries := 0; !t.Await(100 * time.Millisecond); tries++ {
		if tries == 10 {
			s.T.Fatalf("%s was never reached", t.Point)
		}
		s.produceLate()
		if t.Await(3*time.Second) || slices.Contains(movePoints, t.Point) && t.Await(10*time.Second) {
			break
		}
		s.askForTablets("compact")
		for i := 0; i < 3 && !t.Await(10*time.Second); i++ { // a move wakes a tablet, and its grace starts again
			s.advanceClocks(coldSetting.Grace)
		}
	}
	s.note("%s has stopped at %s", t.FiredOn(), t.Point)
	if t.Hold != nil {
		meanwhile(t.FiredOn())
		close(t.Hold)
	}
	time.Sleep(2 * time.Second)
	s.restartStopped()
	s.checkColdObjects()
}
