package store

// The compaction policy: which DiskRowSets to compact and when, also to remove dropped columns, and
// whether compaction keeps up.

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"nyala/store/schema"
)

// Without compaction, every flush would add a DiskRowSet, and the space of dead rows would never be
// reclaimed. Compaction is size-tiered: fanIn rowsets of one level become one of the next. Each row
// is rewritten once per level, so at most three times if a flush writes 1 MiB. From 128 MiB up,
// only rowsets with overlapping keys are worth compacting, because a lookup must search all of
// those.
const (
	fanIn        = 8
	levels       = 3         // below 8, 64 and 512 MiB
	overlapBytes = 128 << 20 // from this size, compact only for overlapping keys
	compactedMax = 512 << 20 // from this size, compact only for dead rows
	deadShare    = 0.35      // share of dead rows at which a rowset is rewritten on its own
	finalAfter   = time.Hour // after this long without writes, the remaining small rowsets are combined
)

// candidate is what the policy needs to know about a DiskRowSet.
type candidate struct {
	*diskRowSet
	bytes  int64
	lo, hi int64 // range of the key column that best separates the rowsets; equal for all if there is none
}

// pickCompaction selects the next inputs: neighbouring rowsets of the lowest level that has enough
// of them, or else one rowset with many dead rows. It returns nil if no compaction is worthwhile.
// In a final tablet, all small rowsets are combined. Rows that were dead at the horizon are dropped
// from the output.
func pickCompaction(disks []*diskRowSet, horizon Timestamp, final bool) []*diskRowSet {
	all := candidates(disks)
	for level := range levels {
		var same []*diskRowSet
		var last candidate
		for _, c := range all {
			if c.level() != level || c.bytes >= compactedMax {
				continue
			}
			if len(same) > 0 && c.bytes >= overlapBytes && !c.overlaps(last) {
				same = same[:0]
			}
			last = c
			same = append(same, c.diskRowSet)
			if len(same) == fanIn {
				if level == 0 {
					return withoutLargest(same)
				}
				return same
			}
		}
	}
	if final {
		var small []*diskRowSet
		for _, c := range all {
			if c.bytes < overlapBytes && len(small) < fanIn {
				small = append(small, c.diskRowSet)
			}
		}
		if len(small) > 1 {
			return small
		}
	}
	for _, c := range all {
		if c.deadAt(horizon) {
			return []*diskRowSet{c.diskRowSet}
		}
	}
	return nil
}

// withoutLargest excludes each rowset that is larger than all smaller ones combined, but keeps at
// least two. Sizes in the lowest level start at a few bytes. Without this rule, a slow stream would
// rewrite its entire tablet every seven flushes, 50 times a day.
func withoutLargest(disks []*diskRowSet) []*diskRowSet {
	bySize := slices.SortedStableFunc(slices.Values(disks), func(a, b *diskRowSet) int { return cmp.Compare(a.fileBytes(), b.fileBytes()) })
	var sum, most int64
	for i, d := range bySize {
		if i < 2 || d.fileBytes() <= sum {
			most = d.fileBytes()
		}
		sum += d.fileBytes()
	}
	return slices.DeleteFunc(disks, func(d *diskRowSet) bool { return d.fileBytes() > most })
}

// candidates returns the rowsets, sorted by the key column that best separates them.
func candidates(disks []*diskRowSet) []candidate {
	all := make([]candidate, len(disks))
	for i, d := range disks {
		all[i] = candidate{diskRowSet: d, bytes: d.fileBytes()}
	}
	if len(disks) == 0 {
		return nil
	}
	best := 1.0
	for k := range disks[0].ranges {
		if share := sharedRange(disks, k); share < best {
			best = share
			for i, d := range disks {
				all[i].lo, all[i].hi = d.ranges[k].lo, d.ranges[k].hi
			}
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.lo, b.lo), cmp.Compare(a.id, b.id)) })
	return all
}

// sharedRange returns the average fraction of a key column's range that one rowset covers. It is 1
// if each covers all of it.
func sharedRange(disks []*diskRowSet, column int) float64 {
	lo, hi, sum := disks[0].ranges[column].lo, disks[0].ranges[column].hi, 0.0
	for _, d := range disks {
		r := d.ranges[column]
		lo, hi, sum = min(lo, r.lo), max(hi, r.hi), sum+float64(r.hi)-float64(r.lo)
	}
	if hi == lo {
		return 1
	}
	return sum / (float64(hi) - float64(lo)) / float64(len(disks))
}

func (c candidate) level() int { return (bits.Len64(uint64(c.bytes>>20)) - 1) / 3 }

// overlaps reports whether at least half of the narrower rowset's range lies within the other's.
func (c candidate) overlaps(o candidate) bool {
	common := float64(min(c.hi, o.hi)) - float64(max(c.lo, o.lo))
	return common >= min(float64(c.hi)-float64(c.lo), float64(o.hi)-float64(o.lo))/2
}

// deadAt reports whether enough rows were dead at the horizon to justify rewriting the rowset.
func (d *diskRowSet) deadAt(horizon Timestamp) bool {
	enough := int64(deadShare*float64(d.rows)) + 1
	return d.deletions.count.Load() >= enough && d.deletedBy(horizon) >= enough
}

// deletedBy counts the rows that were dead at the horizon.
func (d *diskRowSet) deletedBy(horizon Timestamp) (n int64) {
	d.deletions.each(uint32(d.rows), horizon, func(uint32, Timestamp) { n++ })
	return n
}

// Purged returns the schema version of the last drop of a column if no DiskRowSet has a dropped
// column, and otherwise 0.
func (t *Tablet) Purged() uint32 {
	s := t.stateNow()
	if pickDropped(s.disks, s.schema) != nil {
		return 0
	}
	return s.schema.LastDrop()
}

// durableSchema returns the schema whose dropped columns a compaction may remove. A later drop must
// wait, because a partial row that is replayed after a restart may still read the column.
func (s *state) durableSchema() *schema.Schema {
	if s.schema.LastDrop() <= s.saved.schema {
		return s.schema
	}
	return s.schema.At(s.saved.schema)
}

// durableBloomChange returns the version whose Bloom filters a compaction writes, or 0.
func (s *state) durableBloomChange() uint32 { return s.schema.At(s.saved.schema).LastBloomChange() }

// pickOlder selects one rowset that was written before a schema version, or returns nil.
func pickOlder(disks []*diskRowSet, version uint32) []*diskRowSet {
	for _, d := range disks {
		if d.Schema().Version < version {
			return []*diskRowSet{d}
		}
	}
	return nil
}

// pickDropped selects one rowset that has a column or a field which s has dropped, or returns nil.
func pickDropped(disks []*diskRowSet, s *schema.Schema) []*diskRowSet {
	for c := range s.AllDropped() {
		for _, d := range disks {
			if d.Schema().Version < c.Until && d.Schema().ByID(c.ID) != nil {
				return []*diskRowSet{d}
			}
		}
	}
	return nil
}

// Compaction is behind if a tablet has more than compactBehind small DiskRowSets older than
// behindAfter. When nothing is due, at most 21 remain: seven per level.
const compactBehind, behindAfter = 64, 10 * time.Minute

// smallFiles counts the DiskRowSets that qualify for compaction by size alone.
func (t *Tablet) smallFiles() (n int) {
	for _, d := range t.diskRowSets() {
		if d.fileBytes() < overlapBytes {
			n++
		}
	}
	return n
}

// behind returns the reason why compaction is behind, or "" if it is not.
func (t *Tablet) behind(s *state) string {
	small, before := 0, t.manager.options.Now().Add(-behindAfter).UnixMicro()
	for _, d := range s.disks {
		if _, inserted := d.Births(); inserted < before && d.fileBytes() < overlapBytes {
			small++
		}
	}
	if small <= compactBehind || !t.manager.options.Merges() {
		return ""
	}
	why := "rows arrive faster than this node can compact them"
	if failed := t.compactFault.Load(); failed != nil {
		why = (*failed).Error()
	} else if !t.hasCapacityFor(pickCompaction(s.disks, s.saved.horizon, false)) {
		why = "not enough disk space for new files next to the old ones, or not enough memory to compact"
	}
	return fmt.Sprintf("%d small files are older than %d minutes: %s", small, int(behindAfter.Minutes()), why)
}

// setCompactFault records the error of the tablet's last compaction, or nil if it succeeded.
func (t *Tablet) setCompactFault(err error) {
	if err == nil {
		t.compactFault.Store(nil)
	} else {
		t.compactFault.Store(&err)
	}
}

// deadBytes estimates the file space that the DiskRowSet's dead rows occupy.
func (d *diskRowSet) deadBytes() int64 {
	return int64(float64(d.fileBytes()) * float64(d.deletions.count.Load()) / float64(max(d.rows, 1)))
}
