package catalog

// History holds for long-running reads.

import "slices"

// HoldHistory retains the history for reads as of At, until the time Until. A node proposes it for
// its longest read, and renews it while that runs. A hold is never released explicitly; it soon
// expires.
type HoldHistory struct {
	Node  string `json:"node"`
	At    Micros `json:"at"`
	Until Micros `json:"until"`
}

// Kind implements Command.
func (HoldHistory) Kind() Kind { return KindHoldHistory }

func (cmd HoldHistory) apply(c *change) Result {
	if _, known := c.view().Node(cmd.Node); !known || cmd.At <= 0 {
		return reject(Malformed, "history as of %d is held by node %q", cmd.At, cmd.Node)
	}
	s := c.edit()
	s.Holds = slices.DeleteFunc(slices.Clone(s.Holds), func(h HoldHistory) bool { return h.Node == cmd.Node || h.Until <= c.now })
	if cmd.Until > c.now {
		s.Holds = append(s.Holds, cmd)
	}
	return c.done()
}

// Held returns the earliest time that a long read or a rebuild still needs in any table, or 0.
func (s *Snapshot) Held(now Micros) (at Micros) {
	if s.Rebuild == nil {
		return s.HeldIn(0, now)
	}
	return s.HeldIn(s.Rebuild.Old, now)
}

// HeldIn is Held for one table. A long read holds all tables, and a rebuild only its own.
func (s *Snapshot) HeldIn(table TableID, now Micros) (at Micros) {
	if s.Rebuild != nil && (s.Rebuild.Old == table || !s.Supports(FeatureRebuildShares)) { // Apply depends on it
		at = s.Rebuild.held()
	}
	for _, h := range s.Holds {
		if h.Until > now && (at == 0 || h.At < at) {
			at = h.At
		}
	}
	return at
}

// HeldBy returns when a node's hold on the time at expires, or 0 if it has none.
func (s *Snapshot) HeldBy(node string, at Micros) (until Micros) {
	for _, h := range s.Holds {
		if h.Node == node && h.At <= at {
			return h.Until
		}
	}
	return 0
}
