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
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case t.Schema.Range == nil || t.Schema.Range.RangeOf(cmd.Below) != cmd.Below:
		return reject(Malformed, "table %s: no range starts at %d", t.Name, cmd.Below)
	}
	kept, _ := slices.BinarySearchFunc(t.Partitions, cmd.Below, func(p Partition, v int64) int { return cmp.Compare(p.Low, v) })
	gone := t.Partitions[:kept]
	if i := slices.IndexFunc(gone, func(p Partition) bool { return !c.view().Sleeps(p) }); i >= 0 {
		return reject(TableInUse, "table %s: a tablet of the range from %d is not asleep", t.Name, gone[i].Low)
	}
	if slices.ContainsFunc(gone, func(p Partition) bool { return !c.view().isArchived(t, p, cmd.Archives...) }) {
		return reject(TableInUse, "table %s: a range has changed since it was last exported, or is ahead of a checkpoint", t.Name)
	}
	old, _ := slices.BinarySearchFunc(t.Dropped, c.now, func(d DroppedRange, now Micros) int {
		if c.view().isForgotten(t, d, now) {
			return -1
		}
		return 1
	})
	if cmd.Below <= t.Floor && old == 0 {
		return c.unchanged()
	}
	next := *t
	next.Floor = max(t.Floor, cmd.Below)
	next.Partitions = slices.Clone(t.Partitions[kept:])
	next.Dropped = slices.Clone(t.Dropped[old:])
	for _, p := range gone {
		next.Dropped = append(next.Dropped, DroppedRange{p, c.now})
	}
	if len(t.Refused) < rejectedMax/2 { // above that, their count affects other ranges (PlanRange)
		above, _ := slices.BinarySearch(t.Refused, next.Floor)
		next.Refused = slices.Clone(t.Refused[above:])
	}
	s := c.edit()
	for _, d := range t.Dropped[:old] {
		c.dropTablets(t, d.Tablets)
		if s.Supports(featureForgottenRanges) {
			next.forget(d.Dropped)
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
	if below > t.Floor || len(t.Dropped) > 0 && s.isForgotten(t, t.Dropped[0], at.Timestamp) {
		return []Command{DropRanges{t.Name, below, archives}}
	}
	return nil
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
