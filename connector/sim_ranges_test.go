package connector

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/replicas"
	"nyala/store"
)

// Some seeds have a table with ranges of one minute, of which it keeps ten. In one run they are made,
// written late, merged, put to sleep, woken and dropped.

// hasMinutes tells whether a seed has such a table, and whether its history is short: dropped ranges are
// deleted a minute later then.
func hasMinutes(seed uint64) (minutes, short bool) { return seed%7 == 3, seed%14 == 3 }

func minuteStream(short bool) *stream {
	ticks := streamOf(&topic{name: "ticks", repeat: true, ranged: true, minutes: true, retained: true, begun: 4}, "upsert")
	ticks.short = short
	return ticks
}

// minutesLate is how late records of such a table come: most of them at once, some too late.
var minutesLate = []int64{-1, 0, 0, 0, 0, 0, 0, 1, 2, 3, 5, 8, 9, 12}

const (
	minutesBefore = 64 // the start, that a key may name
	minuteBits    = 16 // of a key, below its minute
)

// minuteKey puts a minute into a key, for a key has one time.
func minuteKey(rng *rand.Rand, n int64) int64 {
	minute := int64(time.Since(bubbleStart)/time.Minute) - minutesLate[rng.IntN(len(minutesLate))]
	return (minute+minutesBefore)<<minuteBits | n&(1<<minuteBits-1)
}

// minuteOf is the minute that a key names.
func minuteOf(key int64) time.Time {
	return bubbleStart.Add(time.Duration(key&(oddKeys-1)>>minuteBits-minutesBefore) * time.Minute)
}

// keptFrom is the first time whose rows the table keeps, in microseconds.
func (t *topic) keptFrom(now time.Time) int64 {
	every, retain := 24*time.Hour, 48*time.Hour
	if t.minutes {
		every, retain = time.Minute, 10*time.Minute
	}
	return now.Add(-retain).Truncate(every).UnixMicro()
}

// readClocks lists what the nodes' clocks show, the earliest first.
func (s *simulation) readClocks() (times []time.Time) {
	for _, id := range s.ids() {
		times = append(times, s.clocks[id].now())
	}
	slices.SortFunc(times, time.Time.Compare)
	s.eyes.mu.Lock()
	defer s.eyes.mu.Unlock()
	if agreed := times[len(times)/2]; agreed.After(s.eyes.mu.agreed) {
		s.eyes.mu.agreed = agreed
	}
	return times
}

// followFloors learns which ranges the tables have dropped.
func (s *simulation) followFloors() {
	for _, st := range s.streams {
		for _, n := range s.nodes {
			if t, ok := n.catalog.Snapshot().Table(st.table); ok && st.retained {
				st.floor = max(st.floor, t.Floor)
			}
		}
	}
}

// checkFloors wants no range to be dropped before a majority of the clocks allows it.
func (s *simulation) checkFloors() {
	s.readClocks()
	w := s.eyes
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, n := range w.mu.nodes {
		for _, st := range s.streams {
			if t, ok := n.catalog.Snapshot().Table(st.table); ok && st.retained && t.Floor > st.keptFrom(w.mu.agreed) {
				w.accuseLocked("%s: %s has dropped what is below %s, and the clocks allow %s at most", st.table, id, micros(t.Floor), micros(st.keptFrom(w.mu.agreed)))
			}
		}
	}
}

func micros(at int64) string { return fmt.Sprint(time.UnixMicro(at).UTC()) }

// rangePoints are the steps of merges, and of tablets that sleep, wake and go.
var rangePoints = []string{
	store.CompactWritten.String(), store.CompactProposing.String(),
	control.TabletClosed.String(), control.TabletRested.String(), control.TabletAsleep.String(), replicas.LogLetGo.String(), replicas.ReplicaStopped.String(),
	replicas.TabletWoken.String(), control.TabletOpening.String(), control.TabletOpened.String(),
	control.RangesDropping.String(), control.RangesDropped.String(), replicas.FilesDeleted.String(), replicas.ReplicaDeleted.String(),
}

// cutAtRange cuts the power of a node at one of the rangePoints, three times in a seed with ranges of a
// minute. The seeds take turns, so that some hundreds have each point several times.
func (s *simulation) cutAtRange(step int) {
	if minutes, _ := hasMinutes(s.seed); !minutes || step%4 != 1 {
		return
	}
	point := rangePoints[(int(s.seed)/7*3+step/4)%len(rangePoints)]
	t := s.arm(point, "", 0, []float64{0, 0.5, 1}[s.rng.IntN(3)])
	s.note("power will be cut at %s", point)
	for range 6 { // a range is over each minute
		s.produceSome()
		if t.await(10 * time.Second) {
			break
		}
	}
}
