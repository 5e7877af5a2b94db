package catalog

// Preferred leaders: the SetLeader command, and when it is planned.

import "slices"

// SetLeader sets a tablet's preferred leader, to balance leaders across nodes.
type SetLeader struct {
	Tablet TabletID `json:"tablet"`
	Node   string   `json:"node"`
}

// Kind implements Command.
func (SetLeader) Kind() Kind { return KindSetLeader }

func (cmd SetLeader) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !t.votesOn(cmd.Node) {
		return reject(Conflict, "tablet %d: node %s has no voting replica that is staying", t.ID, cmd.Node)
	}
	if t.Leader == cmd.Node {
		return c.unchanged()
	}
	next := *t
	next.Leader = cmd.Node
	return c.withTablet(&next)
}

// votesOn reports whether a node has a voting replica that is not leaving.
func (t *Tablet) votesOn(node string) bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Node == node && r.Voter && !r.Leaving })
}

// spreadLeaders balances the number of tablets that each node should lead. It runs last, because
// moving a replica also moves a leader. Sleeping tablets have no leader and do not count: with a
// year of them, one node could otherwise lead all active tablets.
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

// mayLead reports whether the leadership of t can move between the pair.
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

// leaderToMove finds a tablet to move from the node that leads the most to the one that leads the
// fewest.
func (h *healer) leaderToMove() (*Tablet, pair) {
	for _, p := range unevenPairs(h.nodes, leadersSlack, func(c *nodeLoad) int { return c.leads }) {
		for _, t := range h.Tablets {
			if h.mayLead(t, p) && !worsensLoad(p.most.led, p.least.led, h.Load.Rates[t.ID]) {
				return t, p
			}
		}
	}
	return nil, pair{}
}

// ReplicasFrom returns a copy of the tablet's replicas that starts with the one on a node, if it has one.
func (t *Tablet) ReplicasFrom(node string) []Replica {
	replicas := slices.Clone(t.Replicas)
	if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.Node == node }); i > 0 {
		replicas[0], replicas[i] = replicas[i], replicas[0]
	}
	return replicas
}
