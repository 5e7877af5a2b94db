package catalog

// Which ranges are made for records, and which are beyond a table's limits.

import (
	"fmt"
	"slices"
)

const (
	// awakeTablets is how many tablets of ranges a table may have awake before a record from outside
	// of its schedule has to wait: each costs every node that holds it memory and heartbeats. A
	// backlog of a year opens one range after the other, and those that it has left go to sleep.
	awakeTablets = 300
	awakeRanges  = 16 // but so many ranges at least
	// rangesMost is how many ranges a table may have: every view of the catalog has them all.
	rangesMost = 20_000
	// remoteRanges is how many ranges ahead of now a time counts as far ahead, or RangesMax if that
	// is more.
	remoteRanges = 400
)

// PlanRange is the command that makes the range of a record's value. refused: the range will never
// be made, so the record becomes a dead letter. An error says what the record has to wait for.
//
// The ranges of the schedule are always made, one for each that has passed, also if the cluster was
// down: from that in which the table was made to as far ahead of now as the range's future is without
// a setting. Others may come from times that are plausible and wrong, which must not cost an ordinary
// row its place. They are made as long as few ranges are awake. When there are rangesMost, EnsureRange
// refuses them and remembers that.
//
// EnsureRange itself counts all ranges. So it is told Scheduled where there is room, and is right to
// refuse where there is none. The proposer counts, not Apply: the log of an earlier release must
// still apply to the same state.
func (s *Snapshot) PlanRange(t *Table, value int64, now Micros) (cmd EnsureRange, refused bool, err error) {
	cmd = EnsureRange{Table: t.Name, Value: value}
	if t.Schema.Range == nil {
		return cmd, false, nil
	}
	if _, exists := t.Partition(value); exists {
		return cmd, false, nil
	}
	low := t.Schema.Range.RangeOf(value)
	present, timed := t.timeOf(now)
	made, _ := t.timeOf(t.Created)
	made = t.Schema.Range.RangeOf(made)
	old := timed && low < made && low <= present
	switch {
	case timed && !old && !t.isFarAhead(low, present):
		cmd.Scheduled = true
	case (old || !timed) && t.refusesUnseen(made):
		refused = true
	case len(t.Partitions) < rangesMost:
		cmd.Scheduled = true
		if n, most := s.countAwake(t), t.awakeMost(); n >= most {
			err = fmt.Errorf("catalog: table %s has %d ranges awake, want fewer than %d: one of them has to go to sleep first", t.Name, n, most)
		}
	}
	return cmd, refused, err
}

func (t *Table) awakeMost() int { return max(awakeTablets/t.Schema.Buckets, awakeRanges) }

// Crowded tells whether a table has half as many ranges awake as PlanRange allows. From there on those
// that nobody writes should go to sleep soon, before a record has to wait for it.
func (s *Snapshot) Crowded(t *Table) bool { return s.countAwake(t) > t.awakeMost()/2 }

// countAwake counts the ranges of a table that have a tablet awake.
func (s *Snapshot) countAwake(t *Table) (n int) {
	for _, p := range t.Partitions {
		if !s.Sleeps(p) {
			n++
		}
	}
	return n
}

// refusesUnseen tells whether ranges from before the table was made are refused for ever without
// being remembered one by one. The memory of refusals ends at refusedMax. So once half of it is full,
// all of them are refused. That leaves the rest to ranges far ahead, which are refused when their time
// comes, too.
func (t *Table) refusesUnseen(made int64) bool {
	return t.countRefusedBelow(made) >= refusedMax/2 || len(t.Refused) >= refusedMax
}

// countRefusedBelow counts the remembered refusals of ranges below v.
func (t *Table) countRefusedBelow(v int64) int {
	n, _ := slices.BinarySearch(t.Refused, v)
	return n
}

// isFarAhead tells whether the range that begins at low is so far ahead of the present that the
// limit counts it.
func (t *Table) isFarAhead(low, present int64) bool {
	return (low-t.Schema.Range.RangeOf(present))/t.Schema.Range.Every > int64(max(t.RangesMax, remoteRanges))
}
