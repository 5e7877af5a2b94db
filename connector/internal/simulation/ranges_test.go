package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/cluster/replicas"
	"nyala/store"
)

// Some seeds have a table with one-minute ranges, of which it keeps ten. Within one run they are
// created, written late, compacted, put to sleep, woken and dropped.

// hasMinutes reports whether a seed has such a table, and whether its history is short, in which
// case dropped ranges are deleted a minute later.
func hasMinutes(seed uint64) (minutes, short bool) { return seed%7 == 3, seed%14 == 3 }

func minuteStream(short bool) *stream {
	ticks := streamOf(&topic{name: "ticks", repeat: true, ranged: true, minutes: true, retained: true, begun: 4}, "upsert")
	ticks.short = short
	return ticks
}

// minutesLate is how late the records of such a table arrive: most on time, some too late.
var minutesLate = []int64{-1, 0, 0, 0, 0, 0, 0, 1, 2, 3, 5, 8, 9, 12}

const (
	minutesBefore = 64 // minutes before the start that a key may encode
	minuteBits    = 16 // bits of a key below its minute
)

// minuteKey encodes a minute in a key, because a key has only one time.
func minuteKey(rng *rand.Rand, n int64) int64 {
	minute := int64(time.Since(bubbleStart)/time.Minute) - minutesLate[rng.IntN(len(minutesLate))]
	return (minute+minutesBefore)<<minuteBits | n&(1<<minuteBits-1)
}

// minuteOf returns the minute that a key encodes.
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
	for _, id := range s.IDs() {
		times = append(times, s.Clocks[id].Now())
	}
	slices.SortFunc(times, time.Time.Compare)
	s.witness.mu.Lock()
	defer s.witness.mu.Unlock()
	for _, id := range s.IDs() {
		s.witness.mu.ahead[id] = max(s.witness.mu.ahead[id], time.Until(s.Clocks[id].Now()))
	}
	if agreed := agreedOf(times); agreed.After(s.witness.mu.agreed) {
		s.witness.mu.agreed = agreed
	}
	return times
}

// agreedOf returns the median of sorted clocks. Those far behind it have no vote, so that they cannot
// stop retention. Of two in the middle, the later counts, because the other's node may be down.
func agreedOf(times []time.Time) time.Time {
	const grace = 30 * time.Minute
	median := times[len(times)/2]
	for median.Sub(times[0]) > grace {
		times = times[1:]
	}
	return times[len(times)/2]
}

// followFloors learns which ranges the tables have dropped.
func (s *simulation) followFloors() {
	for _, st := range s.streams {
		for _, n := range s.Nodes {
			if t, ok := n.Catalog.Snapshot().Table(st.table); ok && st.retained {
				st.floor = max(st.floor, t.Floor)
			}
		}
	}
}

// checkFloors checks that no range is dropped before a quorum of the clocks allows it.
func (s *simulation) checkFloors() {
	clocks := s.readClocks()
	w := s.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, n := range w.mu.nodes {
		for _, st := range s.streams {
			if t, ok := n.Catalog.Snapshot().Table(st.table); ok && st.retained && t.Floor > st.keptFrom(w.mu.agreed) {
				w.failLocked("%s: %s has dropped what is below %s, and the clocks allow %s at most; they show %v",
					st.table, id, micros(t.Floor), micros(st.keptFrom(w.mu.agreed)), clocks)
			}
		}
	}
}

func micros(at int64) string { return fmt.Sprint(time.UnixMicro(at).UTC()) }

// rangePoints are the failpoints of compactions, and of tablets that sleep, wake and are dropped.
var rangePoints = []string{
	store.CompactWritten.String(), store.CompactProposing.String(),
	control.TabletClosed.String(), control.TabletRested.String(), control.TabletAsleep.String(), replicas.LogTruncated.String(),
	replicas.ReplicaStopped.String(), replicas.TabletWoken.String(), control.TabletOpening.String(), control.TabletOpened.String(),
	control.RangesDropping.String(), control.RangesDropped.String(), replicas.FilesDeleted.String(), replicas.ReplicaDeleted.String(),
}

// crashAtRange cuts a node's power at one of the rangePoints, three times in a seed with one-minute
// ranges. Seeds take turns, so a few hundred cover each failpoint several times.
func (s *simulation) crashAtRange(step int) {
	if minutes, _ := hasMinutes(s.Seed); !minutes || step%4 != 1 {
		return
	}
	point := rangePoints[(int(s.Seed)/7*3+step/4)%len(rangePoints)]
	t := s.Arm(point, "", 0, []float64{0, 0.5, 1}[s.Rand.IntN(3)])
	s.note("power will be cut at %s", point)
	for range 6 { // a range ends each minute
		s.produceSome()
		if t.Await(10 * time.Second) {
			break
		}
	}
}
