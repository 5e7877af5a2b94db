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
// history. With an archive it gets none until a range is dropped. OvertakeInput is the one exception.
func (s *Snapshot) Due(t *Table, at Times) int64 {
	until, held := s.ConsumedUntil(t.ID)
	until = max(until, t.Overtaken)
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

// overtakeAfter is how long an expired range waits for its input although the disks are full. A connector
// that has nothing to read passes its watermark in that time.
const overtakeAfter = 20 * time.Second

// OvertakeInput lets a table's ranges expire up to a time, although its connectors have not read what Kafka
// had by then. While full disks pause those connectors, each would otherwise wait for the other. The unread
// records of the ranges become late. Their rows would be dropped as soon as the connectors caught up, so only
// an archive could have kept them.
type OvertakeInput struct {
	Table TableID `json:"table"`
	Until Micros  `json:"until"`
}

// Kind implements Command.
func (OvertakeInput) Kind() Kind { return KindOvertakeInput }

func (cmd OvertakeInput) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %d", cmd.Table)
	case cmd.Until <= t.Overtaken || !c.view().MayOvertake(t): // space may have returned since it was planned
		return c.unchanged()
	}
	next := *t
	next.Overtaken = cmd.Until
	return c.withTable(&next)
}

// MayOvertake reports whether full disks pause a table, and no archive needs the records that are unread.
func (s *Snapshot) MayOvertake(t *Table) bool {
	return s.AwaitedArchives(t) == nil && s.SpaceShortage(t.ID) != ""
}

// planOvertaking returns the command for a table whose expired range waits only because the disks are full.
func (s *Snapshot) planOvertaking(t *Table, at Times) []Command {
	if t.Retain == 0 || !s.MayOvertake(t) || s.HoldingRetention(t, at, overtakeAfter) == nil {
		return nil
	}
	return []Command{OvertakeInput{t.ID, t.RetentionTime(at)}}
}

// Closing reports whether records for ranges below Due should wait until those are dropped.
func (t *Table) Closing(at Times) bool {
	if len(t.Partitions) == 0 || t.Retain == 0 || t.Partitions[0].High > t.Due(at) {
		return false
	}
	return (t.RetentionTime(at)-t.micros(t.Retain)-t.micros(t.Partitions[0].High))%closingEvery < closingFor
}
