package catalog

// History holds for long-running reads.

import "slices"

// HoldTable retains a table's history for reads as of At, until the time Until. A node proposes it for its
// oldest read of that table, and renews it while that runs. It replaces the node's previous hold of the
// table, so an Until of 0 releases that.
type HoldTable struct {
	Node  string  `json:"node"`
	Table TableID `json:"table"`
	At    Micros  `json:"at"`
	Until Micros  `json:"until"`

	// The other fields are for the status.
	Reader string `json:"reader,omitempty"` // such as "a scan by 10.0.0.7:51234"
	Job    string `json:"job,omitempty"`    // the id of the job that reads
	Paused bool   `json:"paused,omitempty"` // the request has ended, but its client may continue with another
}

// Kind implements Command.
func (HoldTable) Kind() Kind { return KindHoldTable }

func (cmd HoldTable) apply(c *change) Result {
	if _, known := c.view().Node(cmd.Node); !known || (cmd.At <= 0 && cmd.Until != 0) {
		return reject(Malformed, "history of table %d as of %d is held by node %q", cmd.Table, cmd.At, cmd.Node)
	}
	s := c.edit()
	s.TableHolds = slices.DeleteFunc(slices.Clone(s.TableHolds), func(h HoldTable) bool {
		return (h.Node == cmd.Node && h.Table == cmd.Table) || h.Until <= c.now
	})
	if cmd.Until > c.now {
		s.TableHolds = append(s.TableHolds, cmd)
	}
	return c.done()
}

// HoldOf returns a node's hold of a table, which may have expired, or the zero value.
func (s *Snapshot) HoldOf(node string, table TableID) HoldTable {
	for _, h := range s.TableHolds {
		if h.Node == node && h.Table == table {
			return h
		}
	}
	return HoldTable{}
}

// HeldIn is Held for one table.
func (s *Snapshot) HeldIn(table TableID, now Micros) (at Micros) {
	at = s.HeldByRebuild(table)
	for _, h := range s.Holds {
		if h.Until > now && (at == 0 || h.At < at) {
			at = h.At
		}
	}
	for _, h := range s.TableHolds {
		if h.Table == table && h.Until > now && (at == 0 || h.At < at) {
			at = h.At
		}
	}
	return at
}

// HeldByRebuild returns the earliest time that a rebuild still needs in a table, or 0.
func (s *Snapshot) HeldByRebuild(table TableID) (at Micros) {
	if s.Rebuild != nil && (s.Rebuild.Old == table || !s.Supports(featureRebuildShares)) { // Apply depends on it
		at = s.Rebuild.held()
	}
	return at
}
