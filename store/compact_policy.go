package store

// The compaction policy: which DiskRowSets to compact, and when.

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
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
