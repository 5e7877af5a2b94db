package catalog

// Moves load off nodes whose tablets receive far more writes than those of other nodes.

// Load is the recent write rate of the tablets.
type Load struct {
	Rates map[TabletID]int64 // bytes per second through the tablet's log
	Fresh bool               // the rates were just measured; each measurement moves at most one tablet
}

const (
	busyFrom = 4 << 20 // bytes per second, about 30,000 events; a lower load is not worth a move
	busierBy = 1.5     // load ratio between two nodes that triggers a move
	gainMin  = 0.1     // the fraction of a busy node's load that a move must remove
)

// gain returns how much the higher of two loads falls when rate moves from the first to the second.
func gain(from, to, rate int64) int64 { return max(from, to) - max(from-rate, to+rate) }

// worsensLoad reports whether a move that only balances counts would unbalance the load, and would
// therefore be reverted.
func worsensLoad(from, to, rate int64) bool { return to+rate >= busyFrom && gain(from, to, rate) < 0 }

// relieveBusy moves a replica off a node that applies far more than another. If there is no such
// move, it does the same for leaders, which write the files.
func (h *healer) relieveBusy() {
	if !h.Load.Fresh || h.changing > 0 {
		return
	}
	fits := func(t *Tablet, p pair) bool { return h.mayMove(t, p) && h.hasCapacity(t, p) }
	if t, p := h.busiestToMove(func(c *nodeLoad) int64 { return c.applied }, fits); t != nil {
		h.change(t, p.most.Member(), p.least)
	} else if t, p := h.busiestToMove(func(c *nodeLoad) int64 { return c.led }, h.mayLead); t != nil {
		h.setLeader(t, p)
	}
}

// busiestToMove finds the move with the highest gain.
func (h *healer) busiestToMove(load func(*nodeLoad) int64, may func(*Tablet, pair) bool) (found *Tablet, between pair) {
	var best int64
	for _, p := range unevenPairs(h.nodes, 0, func(c *nodeLoad) int { return int(load(c)) }) {
		from, to := load(p.most), load(p.least)
		if from < busyFrom || float64(from) <= busierBy*float64(to) {
			continue
		}
		for _, t := range h.Tablets {
			if g := gain(from, to, h.Load.Rates[t.ID]); g > best && float64(g) >= gainMin*float64(from) && may(t, p) {
				found, between, best = t, p, g
			}
		}
	}
	return found, between
}
