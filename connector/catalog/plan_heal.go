package catalog

// Plans the moves of replicas and leaders by which the cluster repairs itself.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Presence is what the leader of the system group knows about the nodes from their heartbeats.
type Presence struct {
	// Silent is how long each unresponsive node has been silent. Responsive nodes are not listed.
	Silent      map[string]time.Duration
	RepairAfter time.Duration        // the replicas of a node that is silent for this long are re-replicated
	Disks       map[string]DiskState // as each node reports it with its pings; omits nodes that do not
	Storage     Storage
	Load        Load
	Times       Times
}

// Healing is the result of Heal: the commands to propose now, and what is blocked.
type Healing struct {
	Commands []Command
	Changing int             // number of tablets whose replicas are changing
	Pending  int             // estimated number of changes that wait for their turn
	Waits    []string        // one sentence for each thing that is blocked, with the reason
	Blocked  []BlockedRepair // the same with their causes
}

// BlockedRepair is a re-replication that waits.
type BlockedRepair struct {
	Text     string
	Nodes    []string // whose replicas it would replace
	NoQuorum bool
}

const (
	downAfter     = 30 * time.Second // a node that is silent for this long gets no new replicas; a restart is faster
	leadersAtOnce = 16               // leader changes per round
)

// Heal plans the next steps: first for the replicas of lost nodes, then for quorums without disk space,
// for the replicas of drained nodes, for tables whose replica count differs from their setting, for
// replicas that missed a sleep, and for tablets with a quorum in one rack. Only when none of that is
// pending does it balance disk space, load, replicas, bytes and leaders.
//
// Each step depends only on the current catalog and heartbeats. So a new leader continues where the
// old one stopped, and a node that returns keeps the replicas that have not been moved yet.
func Heal(s *Snapshot, p Presence) Healing {
	h := newHealer(s.WithoutDropped(), p)
	h.noteStates()
	h.noteDisks()
	h.countArrivals()
	h.replaceLost()
	h.refill()
	h.repair()
	h.regainSpace()
	h.drain()
	h.fitCounts()
	h.catchUp()
	noSpace := h.spreadRacks()
	isCalm := len(h.out.Waits) == 0 && !h.repairing
	h.relieve(isCalm)
	if isCalm {
		h.relieveBusy()
		h.balance()
		h.balanceBytes()
		h.spreadLeaders()
	}
	h.waitForSpace(noSpace) // it must not stop the balancing, which may free that space
	h.out.Changing = h.changing
	return h.out
}

// healer collects the steps of one round. Its counts include the effect of those steps.
type healer struct {
	*Snapshot
	Presence
	nodes     []*nodeLoad   // in the order of the catalog
	spread    map[place]int // replicas per partition and node; built lazily by here
	changing  int           // tablets whose replicas are changing, or are about to
	repairing bool          // something needs to be repaired, drained, added or removed
	touched   map[TabletID]bool
	out       Healing

	changingAwake int // those among changing that cannot move asleep
}

// nodeLoad is a node with its replicas, leaders and load.
type nodeLoad struct {
	*Node
	nodePace
	silent   time.Duration
	replicas int   // staying or joining
	bytes    int64 // of those replicas, as far as they are known
	leads    int   // awake tablets only
	applied  int64 // total write rate of its replicas
	led      int64 // total write rate of the tablets that it leads
	storage  NodeStorage
}

// place identifies a partition on a node.
type place struct {
	table TableID
	low   int64
	node  string
}

func newHealer(s *Snapshot, p Presence) *healer {
	h := &healer{Snapshot: s, Presence: p, touched: map[TabletID]bool{}}
	for _, n := range s.Nodes {
		h.nodes = append(h.nodes, &nodeLoad{Node: n, silent: p.Silent[n.Name], storage: p.Storage.Nodes[n.Name]})
	}
	for _, t := range s.Tablets {
		for _, r := range t.Replicas {
			if c := h.nodeLoad(r.Node); c != nil && !r.Leaving {
				c.replicas++
				c.applied += p.Load.Rates[t.ID]
				c.bytes += h.bytesOf(t)
				if r.isJoining() {
					h.countJoining(t, c)
				}
			}
		}
		if c := h.nodeLoad(t.Leader); c != nil && t.Asleep == nil {
			c.leads++
			c.led += p.Load.Rates[t.ID]
		}
		if t.replicasChange() {
			h.countChanging(t)
		}
	}
	return h
}

// here counts the replicas of each partition on each node. Most rounds do not need it.
func (h *healer) here() map[place]int {
	if h.spread == nil {
		h.spread = map[place]int{}
		for _, t := range h.Tablets {
			for _, r := range t.staying() {
				h.spread[place{t.Table, t.Low, r.Node}]++
			}
		}
	}
	return h.spread
}

func (h *healer) nodeLoad(name string) *nodeLoad {
	i, ok := slices.BinarySearchFunc(h.nodes, name, func(c *nodeLoad, name string) int { return cmp.Compare(c.Name, name) })
	if !ok {
		return nil
	}
	return h.nodes[i]
}

// takes reports whether the node may receive replicas and leaders.
func (c *nodeLoad) takes() bool { return c.silent == 0 && c.Eligible() }

// answers reports whether a replica's node is up, with the same data directory.
func (h *healer) answers(m Member) bool {
	c := h.nodeLoad(m.Node)
	return c != nil && c.silent == 0 && c.Incarnation == m.Incarnation
}

// canChange reports whether a tablet has a responsive quorum, which a membership change needs.
func (h *healer) canChange(t *Tablet) bool { return t.HasQuorum(h.answers) }

// noteStates records which nodes are down, for the placement of new ranges. Drained nodes stay
// drained.
func (h *healer) noteStates() {
	for _, c := range h.nodes {
		switch {
		case c.State == NodeUp && c.silent >= downAfter:
			h.noteState(c, NodeDown)
		case c.State == NodeDown && c.silent == 0:
			h.noteState(c, NodeUp)
		}
	}
}

// noteState does not cancel a drain that started after the catalog was read. The later steps of the round
// already use the new state.
func (h *healer) noteState(c *nodeLoad, to NodeState) {
	h.out.Commands = append(h.out.Commands, SetNodeState{Name: c.Name, Incarnation: c.Incarnation, State: to, From: c.State})
	next := *c.Node
	next.State = to
	c.Node = &next
}

// replaceLost handles nodes that returned without their data, and changes that are stuck.
func (h *healer) replaceLost() {
	for _, command := range Replacements(h.Snapshot) {
		switch c := command.(type) {
		case ReplaceReplica:
			h.touched[c.Tablet] = true
		case Wake:
			h.touched[c.Tablet] = true
		}
		h.out.Commands = append(h.out.Commands, command)
		h.repairing = true
	}
	for _, t := range h.Tablets { // a tablet may have fallen asleep just before its replicas changed
		if t.Asleep != nil && t.replicasChange() && !h.mayMoveAsleep(t) && !h.touched[t.ID] {
			h.do(t, Wake{Tablet: t.ID, Wakes: t.Wakes})
		}
	}
}

// awakeFirst lists the tablets in the order in which their replicas are changed, so that a tablet
// that was woken for a change does not wait for sleeping ones.
func (h *healer) awakeFirst() []*Tablet {
	awake := slices.DeleteFunc(slices.Clone(h.Tablets), func(t *Tablet) bool { return t.Asleep != nil })
	asleep := slices.DeleteFunc(slices.Clone(h.Tablets), func(t *Tablet) bool { return t.Asleep == nil })
	return append(awake, asleep...)
}

// nodeFor chooses the node for a replica of t that replaces old. That is the successor of old's
// node, unless its rack would hold a quorum and there is a better one. It returns nil if no node has
// the space for it.
func (h *healer) nodeFor(t *Tablet, old Member) *nodeLoad {
	best := h.bestNode(t, old, func(c *nodeLoad) bool { return h.hasSpace(t, c) })
	if best == nil {
		return h.slowNodeFor(t, old)
	}
	if from := h.nodeLoad(old.Node); from != nil {
		next := h.nodeLoad(from.Successor)
		usable := next != nil && h.mayJoin(t, old, next) && h.hasSpace(t, next)
		if usable && (!h.givesQuorum(t, old, next) || h.rackUse(t, old, next) == h.rackUse(t, old, best)) {
			return next
		}
	}
	return best
}

// bestNode chooses among the accepted nodes that can replace old, or returns nil. It prefers the rack
// that the other replicas use least, then the fewest replicas of the partition, and then in total.
func (h *healer) bestNode(t *Tablet, old Member, accept func(*nodeLoad) bool) (best *nodeLoad) {
	compare := func(a, b *nodeLoad) int {
		return cmp.Or(
			cmp.Compare(h.rackUse(t, old, a), h.rackUse(t, old, b)),
			cmp.Compare(h.here()[place{t.Table, t.Low, a.Name}], h.here()[place{t.Table, t.Low, b.Name}]),
			cmp.Compare(a.replicas, b.replicas),
		)
	}
	for _, c := range h.nodes {
		if h.mayJoin(t, old, c) && accept(c) && (best == nil || compare(c, best) < 0) {
			best = c
		}
	}
	return best
}

// mayJoin reports whether a node can take a replica of t that replaces old.
func (h *healer) mayJoin(t *Tablet, old Member, c *nodeLoad) bool {
	return c.takes() && !t.excludes(old, c.Node)
}

// excludes reports whether a node cannot replace old, because it has a replica of t itself.
func (t *Tablet) excludes(old Member, n *Node) bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool {
		return r.Member == n.Member() || (r.Node == n.Name && !r.Leaving && r.Member != old)
	})
}

// rackUse counts the replicas of t, except old, in a node's rack. A node without a rack counts as
// its own rack.
func (h *healer) rackUse(t *Tablet, old Member, c *nodeLoad) (n int) {
	for _, r := range t.Replicas {
		if o := h.nodeLoad(r.Node); o != nil && !r.Leaving && r.Member != old && c.Rack != "" && o.Rack == c.Rack {
			n++
		}
	}
	return n
}

// change adds a replica of t on a node, replacing old if that is set. It returns false if too many other
// changes are in progress (plan_pace.go).
func (h *healer) change(t *Tablet, old Member, to *nodeLoad) bool {
	if !h.mayStart(t, to) {
		h.out.Pending++
		return false
	}
	h.start(t, old, to)
	return true
}

// start is change without its bounds. A sleeping tablet that cannot move as it is, is woken first.
func (h *healer) start(t *Tablet, old Member, to *nodeLoad) {
	var command Command = ReplaceReplica{Tablet: t.ID, Old: old, New: to.Member()}
	switch {
	case t.Asleep != nil && !h.mayMoveAsleep(t):
		command = Wake{Tablet: t.ID, Wakes: t.Wakes}
	case old == Member{}:
		command = AddReplica{t.ID, to.Member()}
	}
	h.do(t, command)
	h.countJoining(t, to)
	h.assume(t, old, to)
}

// assume changes the nodes' loads as if a replica of t had moved.
func (h *healer) assume(t *Tablet, old Member, to *nodeLoad) {
	add := func(c *nodeLoad, replicas int) {
		c.replicas += replicas
		c.applied += int64(replicas) * h.Load.Rates[t.ID]
		c.bytes += int64(replicas) * h.bytesOf(t)
		c.storage.Used += int64(replicas) * h.bytesOf(t)
		h.here()[place{t.Table, t.Low, c.Name}] += replicas
	}
	add(to, 1)
	if from := h.nodeLoad(old.Node); from != nil {
		add(from, -1)
	}
	h.touched[t.ID] = true
}

// do records a command that changes the replicas of t.
func (h *healer) do(t *Tablet, c Command) {
	h.out.Commands = append(h.out.Commands, c)
	h.touched[t.ID] = true
	if !t.replicasChange() {
		h.countChanging(t)
	}
}

func (h *healer) wait(b BlockedRepair, format string, args ...any) {
	b.Text = fmt.Sprintf(format, args...)
	h.out.Waits = append(h.out.Waits, b.Text)
	h.out.Blocked = append(h.out.Blocked, b)
}

func namesOf(nodes []*nodeLoad) string {
	list := make([]string, len(nodes))
	for i, c := range nodes {
		list[i] = c.Name
	}
	return strings.Join(list, ", ")
}
