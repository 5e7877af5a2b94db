package catalog

// Decides which ranges are created on demand, and which exceed a table's limits.

import (
	"errors"
	"slices"
)

const (
	// A table with more than crowdedTablets awake, and more than crowdedRanges, is Crowded.
	crowdedTablets, crowdedRanges = 150, 8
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
// ranges may stem from plausible but wrong times, which must not crowd out ordinary rows. At
// rangesMost, EnsureRange rejects them and records that. An old range of either kind waits while a
// node is at its limit of awake tablets.
//
// EnsureRange itself counts all ranges. So Scheduled is set when there is capacity, and otherwise
// its rejection is correct. The proposer does the counting instead of Apply, because the log of an
// earlier release must still produce the same state.
func (s *Snapshot) PlanRange(t *Table, value int64, now Micros) (cmd EnsureRange, rejected bool, err error) {
	cmd, rejected = t.planRange(value, now)
	if cmd.Scheduled {
		if why := s.whyNoRange(t, t.Schema.Range.RangeOf(value), now); why != "" {
			return cmd, false, errors.New(why)
		}
		cmd.Bounded = now
	}
	return cmd, rejected, nil
}

// planRange is PlanRange without the limit on awake tablets.
func (t *Table) planRange(value int64, now Micros) (cmd EnsureRange, rejected bool) {
	cmd = EnsureRange{Table: t.Name, Value: value}
	if t.Schema.Range == nil {
		return cmd, false
	}
	if _, exists := t.Partition(value); exists {
		return cmd, false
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
		cmd.Scheduled = true
	}
	return cmd, rejected
}

// PlanNextRanges returns the commands that create the next ranges of a backfill at once, up to most.
// Each value is of another range. PlanRange must decide those that are left out: rejected and due
// ranges, and those beyond a limit.
func (s *Snapshot) PlanNextRanges(t *Table, values []int64, at Times, most int) (commands []EnsureRange) {
	most = min(most, rangesMost-len(t.Partitions))
	due := s.Due(t, at)
	for _, v := range values {
		if len(commands) >= most {
			break
		}
		if cmd, _ := t.planRange(v, at.Now); cmd.Scheduled && v >= due {
			if len(commands) == 0 && s.whyNoRange(t, t.Schema.Range.RangeOf(v), at.Now) != "" {
				break
			}
			cmd.Bounded = at.Now
			commands = append(commands, cmd)
		}
	}
	return commands
}

// Crowded reports whether a table has many ranges awake. Its idle ranges should then go to sleep
// soon.
func (s *Snapshot) Crowded(t *Table) bool { return s.countAwake(t) > t.crowdedAbove() }

func (t *Table) crowdedAbove() int { return max(crowdedTablets/t.rangeTablets(), crowdedRanges) }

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
