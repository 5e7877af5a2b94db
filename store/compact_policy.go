package store

// Which DiskRowSets of a tablet become one, and when.

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
)

// A tablet would have a DiskRowSet more with every flush, and the space of dead rows would never
// come back. So fanIn rowsets of one size become one of the next. Every row is written again once
// for each size, which is three times at most if a flush has 1 MiB. From 128 MiB on only rowsets with
// keys in common are worth it, because a lookup has to ask all of these.
const (
	fanIn        = 8
	levels       = 3         // below 8, 64 and 512 MiB
	overlapBytes = 128 << 20 // from here on only keys in common are a reason
	compactedMax = 512 << 20 // and from here on only dead rows are
	deadShare    = 0.35      // of a rowset's rows, from which it is written again alone
	finalAfter   = time.Hour // without a fresh row: what is left of small rowsets becomes one, for there will be no others
)

// candidate is what the choice needs to know of a DiskRowSet.
type candidate struct {
	*diskRowSet
	bytes  int64
	lo, hi int64 // values of the key column that tells the rowsets apart best; equal for all if there is none
}

// pickCompaction chooses what is compacted next: the lowest level that has enough rowsets, there
// the neighbours; or one that has many dead rows; nil if nothing pays. In a final tablet all small
// ones become one. Rows that were dead at the horizon are left out of the new rowset.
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
			if same = append(same, c.diskRowSet); len(same) == fanIn {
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

// withoutLargest leaves out each rowset that is larger than all smaller ones together, but keeps two.
// The lowest level has sizes from a few bytes on. Without this a quiet stream would have its whole
// tablet written again for every seven flushes, 50 times a day.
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

// candidates are the rowsets in the order of the column that tells them apart best.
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

// sharedRange is how much of a key column's range one rowset covers on average: 1 if each has all
// of it.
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

// overlaps tells whether the narrower of two rowsets has half of its range or more in common with
// the other one.
func (c candidate) overlaps(o candidate) bool {
	common := float64(min(c.hi, o.hi)) - float64(max(c.lo, o.lo))
	return common >= min(float64(c.hi)-float64(c.lo), float64(o.hi)-float64(o.lo))/2
}

// deadAt tells whether so many rows were dead at the horizon that the rowset should be written
// again.
func (d *diskRowSet) deadAt(horizon Timestamp) bool {
	enough := int64(deadShare*float64(d.rows)) + 1
	return d.deaths.count.Load() >= enough && d.diedBy(horizon) >= enough
}

// diedBy counts the rows that were dead at the horizon.
func (d *diskRowSet) diedBy(horizon Timestamp) (n int64) {
	d.deaths.each(uint32(d.rows), horizon, func(uint32, Timestamp) { n++ })
	return n
}
