package catalog

// Who should lead a tablet: the command SetLeader, and when it is sent.

// SetLeader decides which node should lead a tablet, so that leaders are spread.
type SetLeader struct {
	Tablet TabletID `json:"tablet"`
	Node   string   `json:"node"`
}

// Kind implements Command.
func (SetLeader) Kind() Kind { return KindSetLeader }

func (cmd SetLeader) apply(c *change) Result {
	if refused, ok := c.knowsMembers(); !ok {
		return refused
	}
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return refuse(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !t.votesOn(cmd.Node) {
		return refuse(Conflict, "tablet %d: node %s has no replica that votes and stays", t.ID, cmd.Node)
	}
	if t.Leader == cmd.Node {
		return c.unchanged()
	}
	next := *t
	next.Leader = cmd.Node
	return c.withTablet(&next)
}

// votesOn tells whether a node has a replica that votes and stays.
func (t *Tablet) votesOn(node string) bool {
	for _, r := range t.Replicas {
		if r.Node == node && r.Voter && !r.Leaving {
			return true
		}
	}
	return false
}

// spreadLeaders evens out how many tablets each node should lead. It comes last: moving a replica
// moves a leader as well. Tablets that sleep have no leader, and do not count: beside a year of them,
// one node could lead all that are written.
func (h *healer) spreadLeaders() {
	if h.changing > 0 {
		return
	}
	for range leadersAtOnce {
		t, p := h.leaderToMove()
		if t == nil {
			return
		}
		h.setLeader(t, p)
	}
}

// mayLead tells whether the lead of t can go from one node to the other.
func (h *healer) mayLead(t *Tablet, p pair) bool {
	return t.ID != SystemTablet && t.Asleep == nil && t.Leader == p.most.Name && !h.touched[t.ID] && t.votesOn(p.least.Name)
}

func (h *healer) setLeader(t *Tablet, p pair) {
	h.out.Commands = append(h.out.Commands, SetLeader{t.ID, p.least.Name})
	h.touched[t.ID] = true
	p.most.leads--
	p.least.leads++
	p.most.led -= h.Load.Rates[t.ID]
	p.least.led += h.Load.Rates[t.ID]
}

// leaderToMove finds a tablet of the node that leads the most, for the one that leads the fewest.
func (h *healer) leaderToMove() (*Tablet, pair) {
	for _, p := range unevenPairs(h.nodes, leadersSlack, func(c *carrier) int { return c.leads }) {
		for _, t := range h.Tablets {
			if h.mayLead(t, p) && !burdens(p.most.led, p.least.led, h.Load.Rates[t.ID]) {
				return t, p
			}
		}
	}
	return nil, pair{}
}
