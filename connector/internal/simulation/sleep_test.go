package simulation

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
)

// awaitSleep waits until the tablets of all past ranges sleep, and all expired rows are dropped. It
// does so in two of three seeds, so that the others end with some tablets awake.
func (s *simulation) awaitSleep() {
	s.T.Helper()
	if s.Seed%3 == 0 {
		return
	}
	s.await(time.Now().Add(endLimit), func() error {
		view := s.Nodes["n1"].Catalog.Snapshot()
		clocks := s.readClocks()
		for _, t := range view.Tablets {
			of, ok := view.TableByID(t.Table)
			if !ok || of.Schema.Range == nil || t.Asleep != nil {
				continue
			}
			over := !slices.ContainsFunc(clocks, func(now time.Time) bool { // whichever node leads it
				present, _ := of.IsPresent(t.Low, t.High, catalog.Micros(now.UnixMicro()), sleepsWithin)
				return present
			})
			if over {
				return fmt.Errorf("tablet %d of %s does not sleep: %+v", t.ID, of.Name, t)
			}
		}
		return s.findTooOld(clocks[0].Add(-goneWithin))
	})
}

// Ranges go to sleep one by one as time passes, and are dropped once they sleep.
const sleepsWithin, goneWithin = 90 * time.Second, time.Minute

// findTooOld looks for rows that retention must have removed by a time. A node whose clock is
// behind may read at a timestamp before a drop, and still find its rows.
func (s *simulation) findTooOld(now time.Time) error {
	for _, st := range s.streams {
		if !st.retained {
			continue
		}
		stream, at, err := s.ReadAt("n1", st.table, 0, rowColumns, 20*time.Second)
		if err != nil {
			return err
		}
		rows, err := readRows(stream)
		stream.Close()
		table, _ := s.Nodes["n1"].Catalog.Snapshot().Table(st.table)
		early := len(table.AsOf(at).Partitions) > len(table.Partitions)
		for key, r := range rows {
			if early && st.isBefore(key, table.Floor) {
				continue
			}
			if st.isBefore(key, st.keptFrom(now)) {
				return fmt.Errorf("%s: the row %d of %v is still there at %d, the floor is %d", st.table, key, r.place, at, table.Floor)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// The events of expireWithoutANode.
const missedSleep, missedDrop = "sleep without a replica", "drop without a replica"

// expireWithoutANode keeps a node down until a one-minute range has been dropped without it. The
// following faults then meet replicas that are behind.
func (s *simulation) expireWithoutANode(step int) {
	if minutes, short := hasMinutes(s.Seed); !minutes || short || step != simSteps/2 || !s.healthyAgain() {
		return
	}
	s.crash(s.IDs()[1+s.Rand.IntN(len(s.IDs())-1)])
	for i, dropped := 0, false; i < 6 && !dropped; i++ {
		s.produceSome()
		time.Sleep(20 * time.Second)
		view := s.Nodes["n1"].Catalog.Snapshot()
		for _, t := range view.Tablets {
			if t.Missed != nil {
				s.Happened(missedSleep)
			}
			if t.Missed != nil && view.IsDropped(t) {
				s.Happened(missedDrop)
				dropped = true
			}
		}
	}
}

// awaitRetention waits until every range that has expired by now is dropped, and no replica of the
// others is behind.
func (s *simulation) awaitRetention() {
	s.T.Helper()
	now := catalog.Micros(s.readClocks()[0].UnixMicro())
	s.await(time.Now().Add(endLimit), func() error {
		view := s.Nodes["n1"].Catalog.Snapshot()
		for _, t := range view.WithoutDropped().Tablets {
			if of, ok := view.TableByID(t.Table); ok && of.Retain > 0 && t.High <= of.FloorAt(now) {
				return fmt.Errorf("tablet %d of %s has expired, and is not dropped: %+v", t.ID, of.Name, t)
			}
			if slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return t.IsBehind(r.Member) }) {
				return fmt.Errorf("tablet %d still sleeps without %v", t.ID, t.Missed.Members)
			}
		}
		return nil
	})
}
