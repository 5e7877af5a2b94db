package catalog

// Closing: records wait while expired ranges are put to sleep and dropped.

import (
	"slices"
	"time"
)

// A range is dropped only when its tablets sleep, and they sleep only when they receive no writes
// and the checkpoints have passed their rows. A producer with a stuck clock could therefore keep a
// range, and all later ones, forever. To prevent that, every partition's owner pauses before the
// first record for an expired range. Its earlier rows are applied, the range is dropped, and the
// record is then late.
//
// The pause must be bounded. An owner that resumed at an older checkpoint may pause before a record
// that the tablet already has, and the tablet cannot sleep until the checkpoint has passed that
// record. So closing is attempted in periodic windows, which are derived from the cluster's time
// and are the same on all nodes.
const (
	closingFor   = Micros(30 * time.Second / time.Microsecond)
	closingEvery = Micros(2 * time.Minute / time.Microsecond)
)

// Due returns the bound below which ranges have expired by the clock. Snapshot.Due decides drops.
func (t *Table) Due(at Times) int64 { return t.Retained(t.RetentionTime(at)) }

// Due returns the bound below which a table's ranges are dropped. Their age counts only up to the
// time until which its input is consumed, so a record that was in time when it reached Kafka is
// never late. A new table gets its first floor before it has a connector, and so skips older
// history. With an archive it gets none until a range is dropped.
func (s *Snapshot) Due(t *Table, at Times) int64 {
	until, held := s.ConsumedUntil(t.ID)
	switch {
	case !held:
		return t.Due(at)
	case until == 0:
		return t.Floor
	}
	return t.Retained(min(until, t.RetentionTime(at)))
}

// HoldingRetention lists the connectors whose input has kept a range beyond its time for longer than grace.
func (s *Snapshot) HoldingRetention(t *Table, at Times, grace time.Duration) (names []string) {
	due := s.Due(t, at)
	expired := t.FloorAt(t.RetentionTime(at) - Micros(grace.Microseconds()))
	i := slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.High > due })
	if i < 0 || t.Partitions[i].High > expired {
		return nil
	}
	for _, k := range s.ConnectorsOf(t.Name) {
		if until := k.consumed().Time; until == 0 || t.FloorAt(until) < t.Partitions[i].High {
			names = append(names, k.Name)
		}
	}
	return names
}

// Closing reports whether records for ranges below Due should wait until those are dropped.
func (t *Table) Closing(at Times) bool {
	if len(t.Partitions) == 0 || t.Retain == 0 || t.Partitions[0].High > t.Due(at) {
		return false
	}
	return (t.RetentionTime(at)-t.micros(t.Retain)-t.micros(t.Partitions[0].High))%closingEvery < closingFor
}
