package perf

// Weighted values and their quantiles.

import (
	"cmp"
	"slices"
)

// distribution stores weighted values without summarizing them, since a run has only some tens of
// thousands.
type distribution struct {
	values []weighted
	sorted bool
}

type weighted struct {
	value  float64
	weight int
}

func (d *distribution) add(value float64, weight int) {
	d.values, d.sorted = append(d.values, weighted{value, weight}), false
}

func (d *distribution) weight() (n int64) {
	for _, v := range d.values {
		n += int64(v.weight)
	}
	return n
}

// quantile returns the smallest value that a fraction q of the weight does not exceed, or 0 if
// there are no values.
func (d *distribution) quantile(q float64) float64 {
	if !d.sorted {
		slices.SortFunc(d.values, func(a, b weighted) int { return cmp.Compare(a.value, b.value) })
		d.sorted = true
	}
	sum, want := int64(0), q*float64(d.weight())
	for _, v := range d.values {
		sum += int64(v.weight)
		if float64(sum) >= want {
			return v.value
		}
	}
	return 0
}
