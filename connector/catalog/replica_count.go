package catalog

// How many replicas a table has: the commands AddReplica, RemoveReplica and SetReplicas.

import (
	"slices"

	"github.com/dustin/go-humanize/english"
)

// systemReplicas is how many votes the system group wants, if there are so many nodes.
const systemReplicas = 3

// AddReplica decides that New joins a tablet that has fewer replicas than its table wants. One
// that was told to leave and has not left yet stays.
type AddReplica struct {
	Tablet TabletID `json:"tablet"`
	New    Member   `json:"new"`
}

// RemoveReplica decides that Old leaves a tablet, and that nobody takes its place. If Old is still
// joining, the replica that it was to replace stays.
type RemoveReplica struct {
	Tablet TabletID `json:"tablet"`
	Old    Member   `json:"old"`
}

// SetReplicas changes how many replicas a table wants. New ranges begin with so many. Those of the
// tablets that exist are added and removed by other commands, one after the other.
type SetReplicas struct {
	Table    string `json:"table"`
	Replicas int    `json:"replicas"`
}

// Kind implements Command.
func (AddReplica) Kind() Kind { return KindAddReplica }

// Kind implements Command.
func (RemoveReplica) Kind() Kind { return KindRemoveReplica }

// Kind implements Command.
func (SetReplicas) Kind() Kind { return KindSetReplicas }

// replicasOf is how many replicas a tablet should have.
func (s *Snapshot) replicasOf(t *Tablet) int {
	if table, ok := s.TableByID(t.Table); ok {
		return table.Replicas
	}
	return systemReplicas
}

// staying are the replicas that were not told to leave.
func (t *Tablet) staying() []Replica {
	return slices.DeleteFunc(slices.Clone(t.Replicas), func(r Replica) bool { return r.Leaving })
}

// isJoining tells whether the replica should get a vote, and has none yet.
func (r Replica) isJoining() bool { return !r.Voter && !r.Leaving }

func (cmd AddReplica) apply(c *change) Result {
	if refused, ok := c.knowsMembers(); !ok {
		return refused
	}
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return refuse(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !c.view().isCurrent(cmd.New) {
		return refuse(NodeNotFound, "there is no node %s", cmd.New)
	}
	at := slices.IndexFunc(t.Replicas, func(r Replica) bool { return r.Member == cmd.New })
	if at >= 0 && !t.Replicas[at].Leaving {
		return c.unchanged()
	}
	staying := t.staying()
	if want := c.view().replicasOf(t); len(staying) >= want {
		return refuse(Conflict, "tablet %d: has %d replicas already, and wants %d", t.ID, len(staying), want)
	}
	for _, r := range staying {
		switch {
		case r.Node == cmd.New.Node:
			return refuse(Conflict, "tablet %d: node %s has a replica already", t.ID, r.Node)
		case r.isJoining():
			return refuse(Conflict, "tablet %d: %s is still joining", t.ID, r.Member)
		}
	}
	next := *t
	next.Replicas = slices.Clone(t.Replicas)
	if at >= 0 {
		next.Replicas[at].Leaving = false
	} else {
		next.Replicas = append(next.Replicas, Replica{Member: cmd.New})
		slices.SortFunc(next.Replicas, compareReplicas)
	}
	return c.withTablet(&next)
}

func (cmd RemoveReplica) apply(c *change) Result {
	if refused, ok := c.knowsMembers(); !ok {
		return refused
	}
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return refuse(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	at := slices.IndexFunc(t.Replicas, func(r Replica) bool { return r.Member == cmd.Old })
	if at < 0 || t.Replicas[at].Leaving {
		return c.unchanged()
	}
	next := *t
	next.Replicas = slices.Clone(t.Replicas)
	next.Replicas[at].Leaving = true
	if t.Replicas[at].isJoining() && len(next.staying()) < c.view().replicasOf(t) {
		back := slices.IndexFunc(t.Replicas, func(r Replica) bool { return r.Leaving && r.Voter && c.view().isCurrent(r.Member) })
		if back >= 0 {
			next.Replicas[back].Leaving = false
		}
	}
	staying := next.staying()
	if i := slices.IndexFunc(staying, Replica.isJoining); i >= 0 {
		return refuse(Conflict, "tablet %d: %s is still joining", t.ID, staying[i].Member)
	}
	if len(staying) == 0 {
		return refuse(Conflict, "tablet %d: %s is its last replica", t.ID, cmd.Old)
	}
	if next.Leader == cmd.Old.Node {
		next.Leader = staying[0].Node
	}
	return c.withTablet(&next)
}

func (cmd SetReplicas) apply(c *change) Result {
	if refused, ok := c.knowsMembers(); !ok {
		return refused
	}
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return refuse(TableNotFound, "there is no table %s", cmd.Table)
	}
	next := *t
	next.Replicas = cmd.Replicas
	if err := next.Validate(); err != nil {
		return refuse(Malformed, "%v", err)
	}
	if t.Replicas == cmd.Replicas {
		return c.unchanged()
	}
	if n := len(c.view().Nodes); n < cmd.Replicas { // its next range could not be made
		return refuse(TooFewNodes, "table %s: %d replicas need as many nodes, got %d", t.Name, cmd.Replicas, n)
	}
	return c.withTable(&next)
}

// fitCounts adds and removes replicas where a table wants another number of them.
func (h *healer) fitCounts() {
	short := 0
	for _, t := range h.awakeFirst() {
		staying, want := t.staying(), h.replicasOf(t)
		if t.ID == SystemTablet && (len(staying) > want || len(h.Nodes) < want) {
			continue
		}
		if h.touched[t.ID] || len(staying) == want {
			continue
		}
		h.uneasy = true
		if slices.ContainsFunc(staying, Replica.isJoining) || !h.canChange(t) {
			continue
		}
		if len(staying) > want {
			h.removeOne(t, staying)
		} else if to := h.nodeFor(t, Member{}); to != nil {
			h.change(t, Member{}, to)
		} else {
			short++
		}
	}
	if short > 0 {
		h.wait("%s should have more replicas, and no other node can take one", english.Plural(short, "tablet", ""))
	}
}

// removeOne removes the replica that a tablet misses the least.
func (h *healer) removeOne(t *Tablet, staying []Replica) {
	if h.changing >= changedAtOnce && !t.replicasChange() {
		return
	}
	worth := func(r Replica) [3]int { // the smallest goes
		c := h.carrier(r.Node)
		if c == nil || !c.takes() || !h.answers(r) {
			return [3]int{-1, 0, 0}
		}
		return [3]int{0, -h.rackUse(t, r.Member, c), -c.replicas}
	}
	old := slices.MinFunc(staying, func(a, b Replica) int {
		x, y := worth(a), worth(b)
		return slices.Compare(x[:], y[:])
	})
	if t.Asleep != nil {
		h.do(t, Wake{t.ID, t.Wakes})
		return
	}
	h.do(t, RemoveReplica{t.ID, old.Member})
	if c := h.carrier(old.Node); c != nil {
		c.replicas--
		h.here()[place{t.Table, t.Low, c.Name}]--
	}
}
