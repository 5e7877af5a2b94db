package catalog

// Retention: old ranges are dropped.

import (
	"cmp"
	"slices"
	"time"
)

// DropRanges removes the range partitions that lie wholly below Below, and keeps them from being
// made again. All of their tablets must sleep. So the checkpoints are above all that they hold, and
// an owner that begins again at a checkpoint never asks for a record of them.
//
// Reads of the past may ask for the rows until the table's history has gone by. Then the same command
// once more forgets the ranges, and the nodes delete their replicas.
type DropRanges struct {
	Table string `json:"table"`
	Below int64  `json:"below"` // a bound between two partitions
}

// DroppedRange is a range partition that is no longer there for writers and new reads.
type DroppedRange struct {
	Partition
	Dropped Micros `json:"dropped"` // the catalog's clock then: reads up to this time have its rows
}

// droppedAtLeast is how long a dropped range stays for reads that chose their time before.
const droppedAtLeast = Micros(time.Minute / time.Microsecond)

func (cmd DropRanges) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return refuse(TableNotFound, "there is no table %s", cmd.Table)
	case t.Schema.Range == nil || t.Schema.Range.RangeOf(cmd.Below) != cmd.Below:
		return refuse(Malformed, "table %s: no range begins at %d", t.Name, cmd.Below)
	}
	kept, _ := slices.BinarySearchFunc(t.Partitions, cmd.Below, func(p Partition, v int64) int { return cmp.Compare(p.Low, v) })
	gone := t.Partitions[:kept]
	if i := slices.IndexFunc(gone, func(p Partition) bool { return !c.view().Sleeps(p) }); i >= 0 {
		return refuse(TableInUse, "table %s: a tablet of the range from %d does not sleep", t.Name, gone[i].Low)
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
	if len(t.Refused) < refusedMax/2 { // from there on their number decides about others (PlanRange)
		above, _ := slices.BinarySearch(t.Refused, next.Floor)
		next.Refused = slices.Clone(t.Refused[above:])
	}
	s := c.edit()
	for _, d := range t.Dropped[:old] {
		s.dropTablets(d.Tablets)
		if s.Format >= FormatRecords {
			next.Forgotten = d.Dropped
		}
	}
	s.Tables = put(s.Tables, &next, tableID)
	return c.done()
}

// IsDropped tells whether a tablet is of a dropped range: it sleeps for ever, with the replicas that it has.
func (s *Snapshot) IsDropped(t *Tablet) bool {
	table, ok := s.TableByID(t.Table)
	return ok && table.Schema.Range != nil && t.Low < table.Floor
}

// WithoutDropped is the view without the tablets of dropped ranges. Nobody moves their replicas any more,
// and a node may leave with one: what is lost are reads of the past, until their history has ended.
func (s *Snapshot) WithoutDropped() *Snapshot {
	if !slices.ContainsFunc(s.Tables, func(t *Table) bool { return len(t.Dropped) > 0 }) {
		return s
	}
	rest := *s
	rest.Tablets = slices.DeleteFunc(slices.Clone(s.Tablets), s.IsDropped)
	return &rest
}

// isForgotten tells whether no read may ask for a dropped range any more.
func (s *Snapshot) isForgotten(t *Table, d DroppedRange, now Micros) bool {
	if held := s.Held(now); held != 0 && held <= d.Dropped {
		return false
	}
	return now-d.Dropped > max(Micros(t.History.Microseconds()), droppedAtLeast)
}

// planDrops drops the ranges whose time is over, as far as they sleep, and forgets those that were
// dropped long ago.
func (s *Snapshot) planDrops(t *Table, at Times) []Command {
	if t.Schema.Range == nil {
		return nil
	}
	if t.FloorAhead(at) {
		return nil // LowerFloor brings back what is not deleted yet
	}
	below := t.Due(at)
	for _, p := range t.Partitions {
		if p.Low < below && !s.Sleeps(p) {
			below = p.Low
			break
		}
	}
	if below > t.Floor || len(t.Dropped) > 0 && s.isForgotten(t, t.Dropped[0], at.Timestamp) {
		return []Command{DropRanges{t.Name, below}}
	}
	return nil
}

// Retained is the lower bound of the ranges that are to stay, by the table's retention and the time
// now. Ranges below it go as soon as they sleep.
func (t *Table) Retained(now Micros) int64 { return max(t.Floor, t.FloorAt(now)) }

// AsOf is the table with the partitions that a read as of a time finds: those that were dropped since
// are among them.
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

// PartitionOf finds the partition of a tablet, also if it was dropped.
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
