package aggregate

// The size of a state, for callers that keep several.

// Len returns the number of groups.
func (g *Groups) Len() int { return g.count }

// Bytes returns an upper estimate of the state's memory.
func (g *Groups) Bytes() int64 { return g.bytes() }
