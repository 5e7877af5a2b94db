package aggregate

// Returns the first groups in any order, without sorting the others.

import (
	"cmp"
	"fmt"
	"slices"

	"nyala/store/schema"
)

// Order is one term of the order of a result.
type Order struct {
	Column                 int // position in Plan.Columns
	Descending, NullsFirst bool
}

// Top returns the first n rows of Result in another order. Ties are in the order of the keys.
// Values compare as in SQL: NaN is the greatest float, -0 equals 0, and texts compare by their
// bytes. Like Result, it fails with ErrOverflow if any group overflows.
func (g *Groups) Top(n int, by []Order) (*Output, error) {
	var terms []func(a, b int32) int
	for _, order := range by {
		if order.Column < 0 || order.Column >= len(g.plan.Columns) {
			return nil, fmt.Errorf("aggregate: order by column %d, want one of the %d of the result", order.Column, len(g.plan.Columns))
		}
		terms = append(terms, g.comparison(order))
	}
	if err := g.checkOverflow(); err != nil {
		return nil, err
	}

	compare := func(a, b int32) int {
		for _, term := range terms {
			if order := term(a, b); order != 0 {
				return order
			}
		}
		return g.compareKeys(a, b)
	}
	return g.output(g.plan.Columns, firstGroups(g.count, n, compare), false), nil
}

// firstGroups returns the n least of the groups below count, in order.
func firstGroups(count, n int, compare func(a, b int32) int) []int32 {
	n = min(n, count)
	if n <= 0 {
		return nil
	}

	// Whenever the candidates are full, the n least remain. The last of these then excludes most
	// other groups by one comparison.
	candidates := make([]int32, 0, min(2*n, count))
	bounded := false
	for group := range int32(count) {
		if len(candidates) == cap(candidates) {
			slices.SortFunc(candidates, compare)
			candidates = candidates[:n]
			bounded = true
		}
		if !bounded || compare(group, candidates[n-1]) < 0 {
			candidates = append(candidates, group)
		}
	}

	slices.SortFunc(candidates, compare)
	return candidates[:n]
}

// comparison returns the function that orders two groups by one term.
func (g *Groups) comparison(order Order) func(a, b int32) int {
	if order.Column < len(g.keys) {
		k := &g.keys[order.Column]
		return func(a, b int32) int {
			if aNull, bNull := k.of[a] == k.null, k.of[b] == k.null; aNull || bNull {
				return order.ofNulls(aNull, bNull)
			}
			return order.directed(k.compare(a, b))
		}
	}

	state := g.accumulators[order.Column-len(g.keys)]
	if c, ok := state.(*counter); ok {
		return func(a, b int32) int { return order.directed(cmp.Compare(c.counts[a], c.counts[b])) }
	}

	typ := g.plan.Columns[order.Column].Type
	return func(a, b int32) int {
		x, _ := state.result(a)
		y, _ := state.result(b)
		switch {
		case x.Null || y.Null:
			return order.ofNulls(x.Null, y.Null)
		case typ.Kind == schema.JSON:
			return order.directed(compareJSON(x.Bytes, y.Bytes))
		}
		return order.directed(schema.Compare(typ, x, y))
	}
}

// directed applies the direction to the ascending comparison of two values.
func (o Order) directed(ascending int) int {
	if o.Descending {
		return -ascending
	}
	return ascending
}

// ofNulls compares two values of which at least one is null.
func (o Order) ofNulls(aNull, bNull bool) int {
	switch {
	case aNull == bNull:
		return 0
	case aNull == o.NullsFirst:
		return -1
	}
	return 1
}
