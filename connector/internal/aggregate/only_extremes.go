package aggregate

// Recognizes the requests that need only the ends of their columns' order.

// OnlyExtremes reports whether the terms have min, and whether they have max. Both are false if there is any
// other term.
func (t Terms) OnlyExtremes() (hasMin, hasMax bool) {
	for _, a := range t.aggregates {
		if len(t.keys) > 0 || (a.function != "min" && a.function != "max") {
			return false, false
		}
		hasMin = hasMin || a.function == "min"
		hasMax = hasMax || a.function == "max"
	}
	return hasMin, hasMax
}

// HasExtreme reports whether a state of such terms has had a row whose first input is not null.
func (g *Groups) HasExtreme() bool {
	v, _ := g.accumulators[0].result(0)
	return !v.Null
}
