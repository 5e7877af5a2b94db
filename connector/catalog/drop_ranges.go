package catalog

// Retention: dropping old ranges.

import (
	"cmp"
	"slices"
	"time"
)

// DropRanges removes the range partitions that lie entirely below Below, and prevents their
// recreation. All of their tablets must be asleep, and the checkpoints past all their records
// (SleepLedger), so that an owner that resumes at a checkpoint never reads one of them again.
//
// Historical reads can see the rows until the table's history has passed. Repeating the command
// after that removes the ranges from the catalog, and the nodes delete their replicas.
type DropRanges struct {
	Table string `json:"table"`
	Below int64  `json:"below"` // a partition boundary
	// Archives are the locations of the exports that must have the ranges, besides those that the
	// table awaits.
	Archives []string `json:"archives,omitempty"`
}

// DroppedRange is a range partition that writers and new reads no longer see.
type DroppedRange struct {
	Partition
	Dropped Micros `json:"dropped"` // the catalog's clock at the drop; reads up to this time see its rows
}

// droppedAtLeast is how long a dropped range is kept for reads that chose their timestamp before
// the drop.
const droppedAtLeast = Micros(time.Minute / time.Microsecond)

func (cmd DropRanges) apply(c *change) Result {
	table, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case table.Schema.Range == nil || table.Schema.Range.RangeOf(cmd.Below) != cmd.Below:
		return reject(Malformed, "table %s: no range starts at %d", table.Name, cmd.Below)
	}

	// The planner has checked the same, but a late row may have woken or changed a range since.
	firstKept, _ := slices.BinarySearchFunc(table.Partitions, cmd.Below, func(p Partition, v int64) int { return cmp.Compare(p.Low, v) })
	expired := table.Partitions[:firstKept]
	if i := slices.IndexFunc(expired, func(p Partition) bool { return !c.view().Sleeps(p) }); i >= 0 {
		return reject(TableInUse, "table %s: a tablet of the range from %d is not asleep", table.Name, expired[i].Low)
	}
	if slices.ContainsFunc(expired, func(p Partition) bool { return !c.view().isArchived(table, p, cmd.Archives...) }) {
		return reject(TableInUse, "table %s: a range has changed since it was last exported, or is ahead of a checkpoint", table.Name)
	}

	// Earlier commands have dropped ranges that reads could still see. This counts those that no
	// read needs any more, which come first. They are removed even if the floor does not move.
	forgotten, _ := slices.BinarySearchFunc(table.Dropped, c.now, func(d DroppedRange, now Micros) int {
		if c.view().isForgotten(table, d, now) {
			return -1
		}
		return 1
	})
	if cmd.Below <= table.Floor && forgotten == 0 {
		return c.unchanged()
	}

	next := *table
	next.Floor = max(table.Floor, cmd.Below)
	next.Partitions = slices.Clone(table.Partitions[firstKept:])
	next.Dropped = slices.Clone(table.Dropped[forgotten:])
	for _, partition := range expired {
		next.Dropped = append(next.Dropped, DroppedRange{Partition: partition, Dropped: c.now})
	}

	// The floor rejects the ranges below it, so their recorded rejections can be removed. But a
	// long list stays, because its length then decides that other ranges are rejected (PlanRange).
	if len(table.Refused) < rejectedMax/2 {
		above, _ := slices.BinarySearch(table.Refused, next.Floor)
		next.Refused = slices.Clone(table.Refused[above:])
	}

	// Forgotten makes a read fail that would lack the rows of the removed tablets.
	s := c.edit()
	for _, dropped := range table.Dropped[:forgotten] {
		c.dropTablets(table, dropped.Tablets)
		if s.Supports(featureForgottenRanges) {
			next.forget(dropped.Dropped)
		}
	}
	return c.withTable(&next)
}

// IsDropped reports whether a tablet belongs to a dropped range. Such a tablet sleeps permanently,
// and its replicas do not change.
func (s *Snapshot) IsDropped(t *Tablet) bool {
	table, ok := s.TableByID(t.Table)
	return ok && table.Schema.Range != nil && t.Low < table.Floor
}

// WithoutDropped returns the view without the tablets of dropped ranges. Their replicas are no
// longer moved, and a node may be removed while it has one. That only affects historical reads,
// until the history has passed.
func (s *Snapshot) WithoutDropped() *Snapshot {
	if !slices.ContainsFunc(s.Tables, func(t *Table) bool { return len(t.Dropped) > 0 }) {
		return s
	}
	rest := *s
	rest.Tablets = slices.DeleteFunc(slices.Clone(s.Tablets), s.IsDropped)
	return &rest
}

// isForgotten reports whether no read can need a dropped range any more, or a purge ends its history.
func (s *Snapshot) isForgotten(t *Table, d DroppedRange, now Micros) bool {
	if held := s.HeldIn(t.ID, now); held != 0 && held <= d.Dropped {
		return false
	}
	blocks := func(later DroppedRange) bool { return later.Dropped >= d.Dropped && s.blocksPurge(t, later) }
	return now-d.Dropped > droppedAtLeast && (now-d.Dropped > Micros(t.History.Microseconds()) || slices.ContainsFunc(t.Dropped, blocks))
}

// planDrops drops the expired ranges up to the first that is awake or not archived, and removes
// dropped ranges whose history has passed.
func (s *Snapshot) planDrops(t *Table, at Times, archives ...string) []Command {
	if await := s.planArchives(t, archives); await != nil {
		return await
	}
	if t.Schema.Range == nil || s.Rebuilding(t.Name) {
		return nil
	}
	if t.FloorAhead(at) {
		return nil // LowerFloor brings back what is not deleted yet
	}
	below := s.Due(t, at)
	for _, p := range t.Partitions {
		if p.Low < below && !s.isArchived(t, p, archives...) {
			below = p.Low
			break
		}
	}
	if s.AwaitedArchives(t) != nil && (len(t.Partitions) == 0 || t.Partitions[0].High > below) {
		below = t.Floor // nothing is dropped, and an import of older history can still reach the archive
	}
	if below > t.Floor || (len(t.Dropped) > 0 && s.isForgotten(t, t.Dropped[0], at.Timestamp)) {
		return []Command{DropRanges{t.Name, below, archives}}
	}
	return s.planOvertaking(t, at)
}

// Retained returns the lower bound of the ranges that the table's retention keeps at a time. Ranges
// below it are dropped as soon as they sleep.
func (t *Table) Retained(now Micros) int64 { return max(t.Floor, t.FloorAt(now)) }

// AsOf returns the table with the partitions that a read at the given time sees, including those
// dropped since.
func (t *Table) AsOf(at int64) *Table {
	first := slices.IndexFunc(t.Dropped, func(d DroppedRange) bool { return int64(d.Dropped) >= at })
	if first < 0 {
		return t
	}
	as := *t
	as.Partitions = nil
	for _, d := range t.Dropped[first:] {
		as.Partitions = append(as.Partitions, d.Partition)
	}
	as.Partitions = append(as.Partitions, t.Partitions...)
	return &as
}

// PartitionOf finds the partition of a tablet, even if it was dropped.
func (t *Table) PartitionOf(tablet *Tablet) (Partition, bool) {
	if p, ok := t.Partition(tablet.Low); ok {
		return p, true
	}
	i := slices.IndexFunc(t.Dropped, func(d DroppedRange) bool { return slices.Contains(d.Tablets, tablet.ID) })
	if i < 0 {
		return Partition{}, false
	}
	return t.Dropped[i].Partition, true
}
