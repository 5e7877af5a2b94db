package catalog

// Decides which replicas and leaders move, so that the cluster stays whole without a hand on it.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Presence is what the leader of the system group knows of the nodes by their heartbeats.
type Presence struct {
	// Silent says how long a node has not answered. A node that answers is not in it.
	Silent      map[string]time.Duration
	RepairAfter time.Duration // the replicas of a node that is silent for so long are made anew on others
	Storage     Storage
	Load        Load
}

// Healing is what is to be done now, and what waits.
type Healing struct {
	Commands []Command
	Changing int      // tablets that get other replicas at present
	Waits    []string // why something is not done yet, a sentence each
}

const (
	joiningMost   = 2                // replicas that join on a node at a time: each copies files
	downAfter     = 30 * time.Second // a silent node gets no new replicas; a restart is quicker
	leadersAtOnce = 16               // tablets that get another leader in a round
)

// Heal decides the next steps: first replicas of nodes that are gone, then those of nodes that are
// drained, then tables with another number of replicas than they want. Only when nothing of that is
// left it evens out space, load, replicas and leaders.
//
// Each step is decided from the catalog as it is, and the present heartbeats. So whoever leads next
// goes on, and a node that returns keeps what was not given away yet.
func Heal(s *Snapshot, p Presence) Healing {
	h := newHealer(s.WithoutDropped(), p)
	h.noteStates()
	h.replaceLost()
	h.repair()
	h.drain()
	h.fitCounts()
	if len(h.out.Waits) == 0 && !h.uneasy {
		h.relieve()
		h.relieveBusy()
		h.balance()
		h.spreadLeaders()
	}
	h.out.Changing = h.changing
	return h.out
}

// healer gathers the steps of a round. Its counts are those of the time when all steps are done.
type healer struct {
	*Snapshot
	Presence
	nodes    []*carrier    // in the order of the catalog
	spread   map[place]int // replicas of a partition on a node; here makes it
	changing int           // tablets whose replicas change, or are about to
	uneasy   bool          // something is to be repaired, drained, added or removed
	touched  map[TabletID]bool
	out      Healing
}

// carrier is a node with what it carries.
type carrier struct {
	*Node
	silent   time.Duration
	replicas int // that stay or join
	joining  int
	leads    int   // tablets that are awake
	applied  int64 // the rates of its replicas together
	led      int64 // those of the tablets that it leads
	storage  NodeStorage
}

// place is a node as a partition sees it.
type place struct {
	table TableID
	low   int64
	node  string
}

func newHealer(s *Snapshot, p Presence) *healer {
	h := &healer{Snapshot: s, Presence: p, touched: map[TabletID]bool{}}
	for _, n := range s.Nodes {
		h.nodes = append(h.nodes, &carrier{Node: n, silent: p.Silent[n.Name], storage: p.Storage.Nodes[n.Name]})
	}
	for _, t := range s.Tablets {
		for _, r := range t.Replicas {
			if c := h.carrier(r.Node); c != nil && !r.Leaving {
				c.replicas++
				c.applied += p.Load.Rates[t.ID]
				if r.isJoining() {
					c.joining++
				}
			}
		}
		if c := h.carrier(t.Leader); c != nil && t.Asleep == nil {
			c.leads++
			c.led += p.Load.Rates[t.ID]
		}
		if t.replicasChange() {
			h.changing++
		}
	}
	return h
}

// here counts the replicas of each partition on each node. Most rounds have no use for it.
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

func (h *healer) carrier(name string) *carrier {
	i, ok := slices.BinarySearchFunc(h.nodes, name, func(c *carrier, name string) int { return cmp.Compare(c.Name, name) })
	if !ok {
		return nil
	}
	return h.nodes[i]
}

// takes tells whether the node may get replicas.
func (c *carrier) takes() bool { return c.silent == 0 && c.State != NodeDraining }

// answers tells whether a replica's node runs, with the data that the replica had.
func (h *healer) answers(r Replica) bool {
	c := h.carrier(r.Node)
	return c != nil && c.silent == 0 && c.Incarnation == r.Incarnation
}

// canChange tells whether enough of a tablet's voters answer to change its replicas.
func (h *healer) canChange(t *Tablet) bool {
	voters, answer := 0, 0
	for _, r := range t.Replicas {
		if r.Voter {
			voters++
			if h.answers(r) {
				answer++
			}
		}
	}
	return answer > voters/2
}

// noteStates tells the catalog which nodes are down, for new ranges. Drained nodes stay so.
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

// noteState does not end a drain that has begun since the catalog was looked at.
func (h *healer) noteState(c *carrier, to NodeState) {
	h.out.Commands = append(h.out.Commands, SetNodeState{Name: c.Name, Incarnation: c.Incarnation, State: to, From: c.State})
}

// replaceLost is for nodes that came back without their data, and for changes that cannot go on.
func (h *healer) replaceLost() {
	for _, command := range Replacements(h.Snapshot) {
		switch c := command.(type) {
		case ReplaceReplica:
			h.touched[c.Tablet] = true
		case Wake:
			h.touched[c.Tablet] = true
		}
		h.out.Commands = append(h.out.Commands, command)
		h.uneasy = true
	}
	for _, t := range h.Tablets { // one fell asleep while its replicas were about to change
		if t.Asleep != nil && t.replicasChange() && !h.touched[t.ID] {
			h.do(t, Wake{t.ID, t.Wakes})
		}
	}
}

// awakeFirst lists the tablets in the order in which their replicas are changed: a tablet that was
// woken for it does not wait behind others that sleep.
func (h *healer) awakeFirst() []*Tablet {
	list := slices.Clone(h.Tablets)
	slices.SortStableFunc(list, func(a, b *Tablet) int {
		switch {
		case a.Asleep == nil && b.Asleep != nil:
			return -1
		case a.Asleep != nil && b.Asleep == nil:
			return 1
		}
		return 0
	})
	return list
}

// nodeFor is where a replica of t goes that replaces old: to the successor of its node, if that has one.
// Else in the rack that the others use least, to the node with the fewest replicas of the partition,
// then of all. It is nil if no node can take one.
func (h *healer) nodeFor(t *Tablet, old Member) (best *carrier) {
	if from := h.carrier(old.Node); from != nil {
		if next := h.carrier(from.Successor); next != nil && h.mayJoin(t, old, next) {
			return next
		}
	}
	compare := func(a, b *carrier) int {
		return cmp.Or(
			cmp.Compare(h.rackUse(t, old, a), h.rackUse(t, old, b)),
			cmp.Compare(h.here()[place{t.Table, t.Low, a.Name}], h.here()[place{t.Table, t.Low, b.Name}]),
			cmp.Compare(a.replicas, b.replicas),
		)
	}
	for _, c := range h.nodes {
		if h.mayJoin(t, old, c) && (best == nil || compare(c, best) < 0) {
			best = c
		}
	}
	return best
}

// mayJoin tells whether a node can take a replica of t that replaces old.
func (h *healer) mayJoin(t *Tablet, old Member, c *carrier) bool {
	return c.takes() && !slices.ContainsFunc(t.Replicas, func(r Replica) bool {
		return r.Member == c.Member() || r.Node == c.Name && !r.Leaving && r.Member != old
	})
}

// rackUse counts the replicas of t, without old, in the rack of a node. A node without a rack is one
// of its own.
func (h *healer) rackUse(t *Tablet, old Member, c *carrier) (n int) {
	for _, r := range t.Replicas {
		if o := h.carrier(r.Node); o != nil && !r.Leaving && r.Member != old && c.Rack != "" && o.Rack == c.Rack {
			n++
		}
	}
	return n
}

// change has a replica join t on a node, instead of old if that is given. A tablet that sleeps is
// woken first. It returns false if that has to wait for others.
func (h *healer) change(t *Tablet, old Member, to *carrier) bool {
	if to.joining >= joiningMost || h.changing >= changedAtOnce && !t.replicasChange() {
		return false
	}
	var command Command = ReplaceReplica{Tablet: t.ID, Old: old, New: to.Member()}
	switch {
	case t.Asleep != nil:
		command = Wake{t.ID, t.Wakes}
	case old == Member{}:
		command = AddReplica{t.ID, to.Member()}
	}
	h.do(t, command)
	to.joining++
	to.replicas++
	to.applied += h.Load.Rates[t.ID]
	to.storage.Used += h.bytesOf(t)
	h.here()[place{t.Table, t.Low, to.Name}]++
	if from := h.carrier(old.Node); from != nil {
		from.replicas--
		from.applied -= h.Load.Rates[t.ID]
		from.storage.Used -= h.bytesOf(t)
		h.here()[place{t.Table, t.Low, from.Name}]--
	}
	return true
}

// do notes a command that changes the replicas of t.
func (h *healer) do(t *Tablet, c Command) {
	h.out.Commands = append(h.out.Commands, c)
	h.touched[t.ID] = true
	if !t.replicasChange() {
		h.changing++
	}
}

func (h *healer) wait(format string, args ...any) {
	h.out.Waits = append(h.out.Waits, fmt.Sprintf(format, args...))
}

func namesOf(nodes []*carrier) string {
	list := make([]string, len(nodes))
	for i, c := range nodes {
		list[i] = c.Name
	}
	return strings.Join(list, ", ")
}
