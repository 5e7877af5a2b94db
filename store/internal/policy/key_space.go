package policy

// Which DiskRowSets cover the same keys.

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"

	"nyala/store/internal/disk"
)

// keySpace arranges rowsets as boxes. Axis 0 is the order of the encoded keys, and each of the
// Ranges adds another. A lookup searches only the boxes that contain its key. With a key of tenant
// and time, all files overlap on axis 0, but time separates them.
type keySpace struct {
	extents []*extent
	axis    int // the one that separates the rowsets best
}

// extent is the box of a rowset.
type extent struct {
	*disk.RowSet
	lo, hi   []int64 // by axis; on axis 0, ranks among all bounds
	from, to float64 // estimated bytes of the tablet below its least key, and up to its greatest
	density  float64
}

func newKeySpace(disks []*disk.RowSet) *keySpace {
	space := &keySpace{}
	if len(disks) == 0 {
		return space
	}

	// Only the order of the keys matters, so each bound is replaced with its rank among all bounds.
	// Axis 0 then has integers, like the others.
	var bounds [][]byte
	for _, rowSet := range disks {
		bounds = append(bounds, rowSet.Summary.Least, rowSet.Summary.Greatest)
	}
	slices.SortFunc(bounds, bytes.Compare)
	rank := func(key []byte) []int64 {
		i, _ := slices.BinarySearchFunc(bounds, key, bytes.Compare)
		return []int64{int64(i)}
	}
	for _, rowSet := range disks {
		box := &extent{RowSet: rowSet, lo: rank(rowSet.Summary.Least), hi: rank(rowSet.Summary.Greatest)}
		for _, column := range rowSet.Ranges {
			box.lo, box.hi = append(box.lo, column.Lo), append(box.hi, column.Hi)
		}
		space.extents = append(space.extents, box)
	}

	// The best axis is the one on which the fewest rowsets overlap. stacks sweeps along it, and
	// needs the extents in the order in which they begin there.
	lowest := math.MaxInt
	for axis := range space.extents[0].lo {
		if height, _ := highestPoint(space.extents, axis); height < lowest {
			lowest, space.axis = height, axis
		}
	}
	slices.SortStableFunc(space.extents, func(a, b *extent) int { return cmp.Compare(a.lo[space.axis], b.lo[space.axis]) })
	space.measure()
	return space
}

// peaks yields, in order, each point of an axis at which the number of extents has a local maximum,
// and that number.
func peaks(extents []*extent, axis int) iter.Seq2[int64, int] {
	return func(yield func(int64, int) bool) {
		starts, ends := make([]int64, len(extents)), make([]int64, len(extents))
		for i, e := range extents {
			starts[i], ends[i] = e.lo[axis], max(e.lo[axis], e.hi[axis])
		}
		slices.Sort(starts)
		slices.Sort(ends)
		ended := 0
		for i, point := range starts {
			for ends[ended] < point {
				ended++
			}
			if isPeak := i+1 == len(starts) || starts[i+1] > ends[ended]; isPeak && !yield(point, i+1-ended) {
				return
			}
		}
	}
}

func highestPoint(extents []*extent, axis int) (height int, point int64) {
	for at, n := range peaks(extents, axis) {
		if n > height {
			height, point = n, at
		}
	}
	return height, point
}

// measure estimates widths from the bounds alone, because keys need not be evenly distributed: it
// spreads each file's bytes evenly over the peaks that it covers.
func (s *keySpace) measure() {
	var points []int64
	for point := range peaks(s.extents, 0) {
		points = append(points, point)
	}
	covered := func(e *extent) (first, end int) {
		first, _ = slices.BinarySearch(points, e.lo[0])
		end, _ = slices.BinarySearch(points, max(e.lo[0], e.hi[0])+1)
		return first, end
	}
	steps := make([]float64, len(points)+1)
	below := make([]float64, len(points)+1)
	for _, e := range s.extents {
		first, end := covered(e)
		share := float64(e.FileBytes()) / float64(end-first)
		steps[first] += share
		steps[end] -= share
	}
	size := 0.0
	for i := range points {
		size += steps[i]
		below[i+1] = below[i] + size
	}
	for _, e := range s.extents {
		first, end := covered(e)
		e.from, e.to = below[first], below[end]
		e.density = float64(e.FileBytes()) / (e.to - e.from)
	}
}

// stacks yields sets of extents that have a point in common: one for each peak of the best axis. A
// set is valid until the next, and must not be modified.
func (s *keySpace) stacks(yield func([]*extent) bool) {
	var open, stack []*extent
	rest := s.extents
	for point := range peaks(s.extents, s.axis) {
		for len(rest) > 0 && rest[0].lo[s.axis] <= point {
			open, rest = append(open, rest[0]), rest[1:]
		}
		open = keepAt(open, s.axis, point)
		stack = append(stack[:0], open...)
		for axis := range s.extents[0].lo {
			if axis != s.axis {
				_, highest := highestPoint(stack, axis)
				stack = keepAt(stack, axis, highest)
			}
		}
		if !yield(stack) {
			return
		}
	}
}

// keepAt removes the extents that do not contain a point.
func keepAt(extents []*extent, axis int, point int64) []*extent {
	return slices.DeleteFunc(extents, func(e *extent) bool { return point < e.lo[axis] || point > e.hi[axis] })
}

// height returns the size of the largest stack.
func (s *keySpace) height() (n int) {
	for stack := range s.stacks {
		n = max(n, len(stack))
	}
	return n
}

// inOrder returns the rowsets along the best axis.
func (s *keySpace) inOrder() (disks []*disk.RowSet) {
	for _, e := range s.extents {
		disks = append(disks, e.RowSet)
	}
	return disks
}
