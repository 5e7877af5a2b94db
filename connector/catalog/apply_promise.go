package catalog

// Times that the leader makes final without a log entry (package reserve).

// Reserve is a Barrier that also lets the leader who appends it promise times up to Until.
type Reserve struct {
	Until Micros `json:"until"`
}

// Kind implements Command.
func (Reserve) Kind() Kind { return KindReserve }

func (cmd Reserve) apply(c *change) Result {
	c.reserved.Extend(c.term, int64(cmd.Until))
	return c.unchanged()
}

// Promise is called on the leader of a term. It reports whether no command that is stamped from now
// on gets a time before at, and the catalog has applied all entries of earlier terms.
func (c *Catalog) Promise(term uint64, at int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.applied.Term != term || !c.mu.reserved.Covers(term, int64(c.mu.clock), at) {
		return false
	}
	c.promised.Raise(at)
	return true
}

// Stamp raises a command's time, which is its proposer's clock, to the latest one that this leader
// has promised. The time only sets timestamps in the state, and Apply never lets it fall below that
// of an earlier command.
func (c *Catalog) Stamp(data []byte) {
	at := c.promised.Load()
	if len(data) >= commandHeader && int64(le.Uint64(data[4:])) < at && le.Uint32(data[12:]) == commandSum(data) {
		le.PutUint64(data[4:], uint64(at))
		le.PutUint32(data[12:], commandSum(data))
	}
}
