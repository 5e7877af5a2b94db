package catalog

// Decides which ranges are created on demand, and which exceed a table's limits.

import (
	"fmt"
	"slices"
)

const (
	// awakeTablets is how many tablets a table with ranges may have awake before a record outside
	// its schedule has to wait. Each costs memory and heartbeats on every node that holds it. A
	// backlog of a year opens one range after another, while the finished ones go to sleep.
	awakeTablets = 300
	awakeRanges  = 16 // but at least this many ranges
	// rangesMost is the maximum number of ranges in a table. Every view of the catalog contains all
	// of them.
	rangesMost = 20_000
	// remoteRanges is how many ranges ahead of now count as far ahead, unless RangesMax is larger.
	remoteRanges = 400
)

// PlanRange returns the command that creates the range for a record's value. If rejected is set,
// the range will never be created, and the record becomes a dead letter. An error says what the
// record has to wait for.
//
// Scheduled ranges are always created, even if the cluster was down when their time came. They
// extend from the range in which the table was created to the default bound on future times. Other
// ranges may stem from plausible but wrong times, which must not crowd out ordinary rows. They are
// created while few ranges are awake. At rangesMost, EnsureRange rejects them and records that.
//
// EnsureRange itself counts all ranges. So Scheduled is set when there is capacity, and otherwise
// its rejection is correct. The proposer does the counting instead of Apply, because the log of an
// earlier release must still produce the same state.
func (s *Snapshot) PlanRange(t *Table, value int64, now Micros) (cmd EnsureRange, rejected bool, err error) {
	cmd, rejected, throttled := t.planRange(value, now)
	if !throttled {
		return cmd, rejected, nil
	}
	if n, most := s.countAwake(t), t.awakeMost(); n >= most {
		err = fmt.Errorf("catalog: table %s has %d ranges awake, want fewer than %d: one of them has to go to sleep first", t.Name, n, most)
	}
	return cmd, false, err
}

// planRange is PlanRange, except that it only reports whether the limit on awake ranges applies.
func (t *Table) planRange(value int64, now Micros) (cmd EnsureRange, rejected, throttled bool) {
	cmd = EnsureRange{Table: t.Name, Value: value}
	if t.Schema.Range == nil {
		return cmd, false, false
	}
	if _, exists := t.Partition(value); exists {
		return cmd, false, false
	}
	low := t.Schema.Range.RangeOf(value)
	present, timed := t.timeOf(now)
	made, _ := t.timeOf(t.Created)
	made = t.Schema.Range.RangeOf(made)
	old := timed && low < made && low <= present
	switch {
	case timed && !old && !t.isFarAhead(low, present):
		cmd.Scheduled = true
	case (old || !timed) && t.rejectsUnrecorded(made):
		rejected = true
	case len(t.Partitions) < rangesMost:
		cmd.Scheduled, throttled = true, true
	}
	return cmd, rejected, throttled
}

// PlanRanges returns the commands that create the ranges of a backfill at once. The table may then
// have that many tablets awake, or its usual limit if that is higher. Each value is of another range.
// PlanRange must decide those that are left out: rejected and due ranges, and those beyond a limit.
func (s *Snapshot) PlanRanges(t *Table, values []int64, at Times, tablets int) (commands []EnsureRange) {
	room := min(max(tablets/t.rangeTablets(), t.awakeMost())-s.countAwake(t), rangesMost-len(t.Partitions))
	for _, v := range values {
		if len(commands) >= room {
			break
		}
		if cmd, _, _ := t.planRange(v, at.Now); cmd.Scheduled && v >= s.Due(t, at) {
			commands = append(commands, cmd)
		}
	}
	return commands
}

func (t *Table) awakeMost() int { return max(awakeTablets/t.rangeTablets(), awakeRanges) }

// Crowded reports whether a table has more than half as many ranges awake as PlanRange allows. Its
// idle ranges should then go to sleep soon, before a record has to wait.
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

// rejectsUnrecorded reports whether ranges from before the table's creation are permanently
// rejected without being recorded individually. At most rejectedMax rejections can be recorded, so
// once old ranges fill half of that, all old ranges are rejected. The rest is reserved for ranges
// far ahead, which stay rejected when their time comes.
func (t *Table) rejectsUnrecorded(made int64) bool {
	return t.countRejectedBelow(made) >= rejectedMax/2 || len(t.Refused) >= rejectedMax
}

// countRejectedBelow counts the recorded rejections of ranges below v.
func (t *Table) countRejectedBelow(v int64) int {
	n, _ := slices.BinarySearch(t.Refused, v)
	return n
}

// isFarAhead reports whether the range that starts at low is so far in the future that it counts
// towards the limit.
func (t *Table) isFarAhead(low, present int64) bool {
	return (low-t.Schema.Range.RangeOf(present))/t.Schema.Range.Every > int64(max(t.RangesMax, remoteRanges))
}
