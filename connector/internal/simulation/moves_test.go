package simulation

import (
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
)

// sleepingMovePoints are the failpoints of tablets that move while they sleep.
var sleepingMovePoints = []string{replicas.StartedAsleep.String(), replicas.FilesCopied.String(), replicas.CopyRecorded.String()}

// sleeper waits for a tablet that sleeps and is not dropped. It returns nil if none does in time.
func (s *simulation) sleeper(limit time.Duration) *catalog.Tablet {
	for end := time.Now().Add(limit); s.Nodes["n1"] != nil && time.Now().Before(end); time.Sleep(time.Second) {
		tablets := s.Nodes["n1"].Catalog.Snapshot().WithoutDropped().Tablets
		if i := slices.IndexFunc(tablets, func(t *catalog.Tablet) bool { return t.Asleep != nil }); i >= 0 {
			return tablets[i]
		}
	}
	return nil
}

// crossByRefill wipes a node that has a replica of a sleeping tablet.
func (s *simulation) crossByRefill(point string, survive float64) {
	s.begin()
	for range 10 { // the tablet may be woken or dropped first
		s.produceSome()
		if !s.healthyAgain() {
			continue
		}
		tablet := s.sleeper(time.Minute)
		if tablet == nil {
			continue
		}
		s.wiped = false
		s.wipe(tablet.Replicas[len(tablet.Replicas)-1].Node)
		if t := s.Arm(point, "", 0, survive); t.Await(time.Minute) {
			s.crossOn(t)
			return
		}
	}
	s.T.Fatalf("%s was never reached", point)
}

// drainSleeper drains a node of a sleeping tablet, and cuts the power at a step of such a move. The faults and
// late records of the seed's next phases meet the rest of it.
func (h *healing) drainSleeper() {
	if !slices.ContainsFunc(h.streams, func(st *stream) bool { return st.ranged }) || !h.healthyAgain() {
		return
	}
	tablet := h.sleeper(h.SleepAfter + 10*time.Second)
	if tablet == nil {
		return
	}
	point := sleepingMovePoints[h.Seed%uint64(len(sleepingMovePoints))]
	h.note("power will be cut at %s", point)
	trap := h.Arm(point, "", 0, []float64{0, 0.5, 1}[h.Rand.IntN(3)])
	h.drain(tablet.Replicas[len(tablet.Replicas)-1].Node)
	if trap.Await(10 * time.Second) {
		h.Happened(movedAsleep)
	}
}

const movedAsleep = "power cut in the move of a sleeping tablet"
