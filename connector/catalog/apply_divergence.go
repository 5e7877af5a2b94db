package catalog

// Partitions whose log has lost records that were stored.
//
// After an unclean leader election or a power failure, a broker assigns the lost records' offsets to
// new ones. Tablets would discard those as duplicates. So the partition stops where the logs diverge,
// until a seek starts a new run there. The catalog keeps the stop, because Kafka forgets the evidence.

import (
	"slices"

	"nyala/offsets"
)

// Divergence is the first offset at which Kafka's log differs from the one that was read.
type Divergence struct {
	Move
	// Exact is set if leader epochs have shown the offset. Otherwise it was estimated from timestamps.
	Exact bool `json:"exact,omitempty"`
}

// NoteDivergence records a Divergence, unless the partition has one at the same or a lower offset.
type NoteDivergence struct {
	Connector   string `json:"connector"`
	Incarnation uint32 `json:"life"`
	Divergence
}

// Kind implements Command.
func (NoteDivergence) Kind() Kind { return KindNoteDivergence }

func (cmd NoteDivergence) apply(c *change) Result {
	old, rejected := c.connectorOfIncarnation(cmd.Connector, cmd.Incarnation)
	if old == nil {
		return rejected
	} else if cmd.Next < 0 || cmd.Partition < 0 {
		return reject(Malformed, "connector %s: a partition or offset is negative", old.Name)
	}
	if known, ok := old.DivergenceOf(cmd.source(old.Name)); ok && known.Next <= cmd.Next {
		return c.unchanged()
	}
	next := *old
	next.Diverged = append(withoutDivergence(old.Diverged, cmd.Position), cmd.Divergence)
	slices.SortFunc(next.Diverged, func(a, b Divergence) int { return a.source("").Compare(b.source("")) })
	return c.withConnector(&next)
}

// sameSource reports whether two positions are in the same partition.
func (p Position) sameSource(other Position) bool {
	return p.Topic == other.Topic && p.Partition == other.Partition
}

// findInSource returns the first element of a list that is in the partition of a position, or a zero one.
func findInSource[T interface{ sameSource(Position) bool }](list []T, in Position) (element T, found bool) {
	for _, candidate := range list {
		if candidate.sameSource(in) {
			return candidate, true
		}
	}
	return element, false
}

func withoutDivergence(list []Divergence, in Position) (others []Divergence) {
	for _, d := range list {
		if !d.sameSource(in) {
			others = append(others, d)
		}
	}
	return others
}

// DivergenceOf returns where the log of a source diverges, if it does.
func (k *Connector) DivergenceOf(s offsets.Source) (Divergence, bool) {
	return findInSource(k.Diverged, Position{Topic: s.Topic, Partition: s.Partition})
}

// Readable returns the offset of a position, or the lower one at which its log diverges. Owners
// cannot read beyond that.
func (k *Connector) Readable(p Position) int64 {
	if d, ok := k.DivergenceOf(p.source(k.Name)); ok {
		return min(p.Next, d.Next)
	}
	return p.Next
}

// OpenDivergences lists the divergences of the topics that still exist.
func (k *Connector) OpenDivergences() []Divergence {
	return slices.DeleteFunc(slices.Clone(k.Diverged), func(d Divergence) bool { return k.Topic(d.Topic).Deleted })
}

// forgetLost returns the runs without what they read or skipped from a divergence on. Those offsets now
// belong to other records, which no run has seen.
func forgetLost(runs []EndedRun, d Position) []EndedRun {
	runs = slices.Clone(runs)
	for i := range runs {
		run := &runs[i]
		run.Read, run.Skipped = slices.Clone(run.Read), slices.Clone(run.Skipped)
		for j, s := range run.Read {
			if s.sameSource(d) && s.Limit > d.Next {
				run.Lost = append(slices.Clip(run.Lost), Span{s.Position, max(s.First, d.Next), s.Limit})
				run.Read[j].First = min(s.First, d.Next)
				run.Read[j].Next = min(s.Next, d.Next)
				run.Read[j].Limit = d.Next
			}
		}
		for j, s := range run.Skipped {
			if s.sameSource(d) {
				run.Skipped[j].Next = min(s.Next, d.Next)
			}
		}
		run.Skipped = slices.DeleteFunc(run.Skipped, func(s Skip) bool { return s.Next <= s.First })
	}
	return runs
}
