package catalog

// A table's replica count: the commands AddReplica, RemoveReplica and SetReplicas.

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"nyala/store/schema"
)

// systemReplicas is the minimum number of voters in the system group, if there are enough nodes.
const systemReplicas = 3

// AddReplica adds New to a tablet that has fewer replicas than its table wants. If New is still
// leaving, it stays instead.
type AddReplica struct {
	Tablet TabletID `json:"tablet"`
	New    Member   `json:"new"`
}

// RemoveReplica removes Old from a tablet without a replacement. If Old is still joining, the
// replica that it was to replace stays.
type RemoveReplica struct {
	Tablet TabletID `json:"tablet"`
	Old    Member   `json:"old"`
}

// SetReplicas changes a table's replica count, which new ranges start with. Other commands adjust
// the existing tablets, one replica at a time.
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

// replicasOf returns how many replicas a tablet should have.
func (s *Snapshot) replicasOf(t *Tablet) int {
	if table, ok := s.TableByID(t.Table); ok {
		return table.Replicas
	}
	voters, _ := s.catalogVoters()
	return voters
}

// catalogVoters returns how many voters the system group should have. That follows cluster.replicas,
// which is known once the system tables exist.
func (s *Snapshot) catalogVoters() (voters int, known bool) {
	if table, ok := s.Table(schema.DeadLettersTable); ok && s.Supports(featureZones) {
		return max(systemReplicas, table.Replicas), true
	}
	return systemReplicas, false
}

// staying returns the replicas that are not leaving.
func (t *Tablet) staying() []Replica {
	return slices.DeleteFunc(slices.Clone(t.Replicas), func(r Replica) bool { return r.Leaving })
}

// SurvivesLoss reports whether the tablet keeps its quorum without any one of its voters.
func (t *Tablet) SurvivesLoss() bool {
	voters := 0
	for _, r := range t.Replicas {
		if r.Voter {
			voters++
		}
	}
	return voters >= 3
}

// isJoining reports whether the replica is waiting to become a voter.
func (r Replica) isJoining() bool { return !r.Voter && !r.Leaving }

func (cmd AddReplica) apply(c *change) Result {
	tablet, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !c.view().isCurrent(cmd.New) {
		return reject(NodeNotFound, "there is no node %s", cmd.New)
	}

	// A duplicate is recognized before the replicas are counted, because its own replica would
	// count against it.
	listedAt := slices.IndexFunc(tablet.Replicas, func(r Replica) bool { return r.Member == cmd.New })
	if listedAt >= 0 && !tablet.Replicas[listedAt].Leaving {
		return c.unchanged()
	}

	// The command may have been planned from a stale view. A tablet gets no more replicas than it
	// wants, only one on each node, and only one at a time.
	staying := tablet.staying()
	if want := c.view().replicasOf(tablet); len(staying) >= want {
		return reject(Conflict, "tablet %d: already has %d replicas, and wants %d", tablet.ID, len(staying), want)
	}
	for _, replica := range staying {
		switch {
		case replica.Node == cmd.New.Node:
			return reject(Conflict, "tablet %d: node %s already has a replica", tablet.ID, replica.Node)
		case replica.isJoining():
			return reject(Conflict, "tablet %d: %s is still joining", tablet.ID, replica.Member)
		}
	}

	// A member that is still leaving stays instead, because it may be listed only once.
	next := *tablet
	next.Replicas = slices.Clone(tablet.Replicas)
	if listedAt >= 0 {
		next.Replicas[listedAt].Leaving = false
	} else {
		next.Replicas = append(next.Replicas, Replica{Member: cmd.New})
		slices.SortFunc(next.Replicas, compareReplicas)
	}
	return c.withReplicas(&next)
}

func (cmd RemoveReplica) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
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
		return reject(Conflict, "tablet %d: %s is still joining", t.ID, staying[i].Member)
	}
	if len(staying) == 0 {
		return reject(Conflict, "tablet %d: %s is its last replica", t.ID, cmd.Old)
	}
	if next.Leader == cmd.Old.Node {
		next.Leader = staying[0].Node
	}
	return c.withReplicas(&next)
}

func (cmd SetReplicas) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	}
	next := *t
	next.Replicas = cmd.Replicas
	if err := next.Validate(); err != nil {
		return reject(Malformed, "%v", err)
	}
	if t.Replicas == cmd.Replicas {
		return c.unchanged()
	}
	if n := len(c.view().Nodes); n < cmd.Replicas { // its next range could not be created
		return reject(TooFewNodes, "table %s: %d replicas need as many nodes, got %d", t.Name, cmd.Replicas, n)
	}
	return c.withTable(&next)
}

// fitCounts adds and removes replicas to match each table's replica count, and the catalog's.
func (h *healer) fitCounts() {
	short := 0
	_, known := h.catalogVoters()
	for _, t := range h.awakeFirst() {
		staying := t.staying()
		want := h.replicasOf(t)
		if t.ID == SystemTablet && ((len(staying) > want && !known) || len(h.Nodes) < want) {
			continue
		}
		if h.touched[t.ID] || len(staying) == want {
			continue
		}
		h.repairing = true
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
		h.wait(BlockedRepair{}, "%s should have more replicas, and no other node can take one", english.Plural(short, "tablet", ""))
	}
}

// removeOne removes the least valuable replica of a tablet.
func (h *healer) removeOne(t *Tablet, staying []Replica) {
	if !h.mayStart(t, nil) {
		h.out.Pending++
		return
	}
	worth := func(r Replica) [3]int { // the smallest is removed
		c := h.nodeLoad(r.Node)
		if !h.answers(r.Member) {
			return [3]int{-2, 0, 0}
		}
		if !c.takes() {
			return [3]int{-1, 0, 0}
		}
		return [3]int{0, -h.rackUse(t, r.Member, c), -c.replicas}
	}
	old := slices.MinFunc(staying, func(a, b Replica) int {
		x, y := worth(a), worth(b)
		return slices.Compare(x[:], y[:])
	})
	if t.Asleep != nil && !h.mayMoveAsleep(t) {
		h.do(t, Wake{Tablet: t.ID, Wakes: t.Wakes})
		return
	}
	h.do(t, RemoveReplica{t.ID, old.Member})
	if c := h.nodeLoad(old.Node); c != nil {
		c.replicas--
		h.here()[place{t.Table, t.Low, c.Name}]--
	}
}
