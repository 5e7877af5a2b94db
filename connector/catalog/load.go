package catalog

// Relieves nodes whose tablets are written much more than those of others.

// Load is how much the tablets were written lately.
type Load struct {
	Rates map[TabletID]int64 // bytes a second, through the tablet's log
	Fresh bool               // they were measured just now: each measurement moves one tablet at most
}

const (
	busyFrom = 4 << 20 // bytes a second, of about 30,000 events; below it a node is not worth a move
	busierBy = 1.5     // how many times another node's load is too much
	gainMin  = 0.1     // the share of its load that a busy node must lose by a move
)

// gain is how much the higher of two loads falls when a rate goes from the first to the second.
func gain(from, to, rate int64) int64 { return max(from, to) - max(from-rate, to+rate) }

// burdens tells whether a move that only evens out numbers would make loads worse. It would be taken back.
func burdens(from, to, rate int64) bool { return to+rate >= busyFrom && gain(from, to, rate) < 0 }

// relieveBusy moves a replica away from a node that applies much more than another one. If there is none,
// it does the same for leaders: they write the files.
func (h *healer) relieveBusy() {
	if !h.Load.Fresh || h.changing > 0 {
		return
	}
	fits := func(t *Tablet, p pair) bool { return h.mayMove(t, p) && h.hasRoom(t, p) }
	if t, p := h.busiestToMove(func(c *carrier) int64 { return c.applied }, fits); t != nil {
		h.change(t, p.most.Member(), p.least)
	} else if t, p := h.busiestToMove(func(c *carrier) int64 { return c.led }, h.mayLead); t != nil {
		h.setLeader(t, p)
	}
}

// busiestToMove finds the move that gains the most.
func (h *healer) busiestToMove(load func(*carrier) int64, may func(*Tablet, pair) bool) (found *Tablet, between pair) {
	var best int64
	for _, p := range unevenPairs(h.nodes, 0, func(c *carrier) int { return int(load(c)) }) {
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
