package catalog

// Commands for the cluster's identity and its nodes: their states, replacement and permanent
// removal.

import (
	"cmp"
	"slices"

	"github.com/dustin/go-humanize/english"
)

func (cmd InitCluster) apply(c *change) Result {
	if cmd.Name == "" || cmd.ID == "" || len(cmd.System) == 0 || len(cmd.System) > replicasMax {
		return reject(Malformed, "cluster %q, id %q with %d members", cmd.Name, cmd.ID, len(cmd.System))
	}
	if old := c.view().Cluster; old.ID != "" {
		if old.Name != cmd.Name {
			return reject(WrongCluster, "this is cluster %s, not %s", old.Name, cmd.Name)
		}
		return c.unchanged()
	}
	members := slices.Clone(cmd.System)
	slices.SortFunc(members, Member.compare)
	if len(slices.Compact(slices.Clone(members))) != len(members) {
		return reject(Malformed, "the system group has a duplicate member")
	}
	s := c.edit()
	s.Cluster = Cluster{Name: cmd.Name, ID: cmd.ID, Created: c.now}
	// The system group already exists, so it has no Bootstrap.
	system := &Tablet{ID: SystemTablet, Leader: members[0].Node}
	for _, m := range members {
		system.Replicas = append(system.Replicas, Replica{Member: m, Voter: true})
	}
	return c.withTablet(system)
}

func (cmd RegisterNode) apply(c *change) Result {
	cluster := c.view().Cluster
	switch {
	case cmd.Name == "" || cmd.Incarnation == "" || len(cmd.Name) > nameMax || len(cmd.Incarnation) > nameMax:
		return reject(Malformed, "node %q, incarnation %q", cmd.Name, cmd.Incarnation)
	case cmd.Cluster != "" && cmd.Cluster != cluster.ID:
		return reject(WrongCluster, "node %s has data of the cluster with id %s; this is %s with id %s",
			cmd.Name, cmd.Cluster, cluster.Name, cluster.ID)
	}
	if c.view().IsRemoved(Member{cmd.Name, cmd.Incarnation}) {
		return reject(NodeReplaced, "node %s: it was removed from the cluster, and cannot rejoin with its data directory %s",
			cmd.Name, cmd.Incarnation)
	}

	// A node that the operator has added must join with the address and the rack that were
	// announced. If its own file has no rack, it gets the announced one.
	added, _ := c.view().Added(cmd.Name)
	cmd.Rack = cmp.Or(cmd.Rack, added.Rack)
	if c.view().Awaits(cmd.Name) && (cmd.Peer != added.Peer || (added.Rack != "" && cmd.Rack != added.Rack)) {
		return reject(Conflict, "node %s was added with peer %s and rack %q, but has %s and %q: correct its file, or run nyala node add "+
			"again", cmd.Name, added.Peer, added.Rack, cmd.Peer, cmd.Rack)
	}

	next := &Node{
		Name: cmd.Name, Incarnation: cmd.Incarnation, Peer: cmd.Peer, HTTP: cmd.HTTP, Rack: cmd.Rack,
		Registered: c.now, State: NodeUp, Since: c.now,
	}
	if old, ok := c.view().Node(cmd.Name); ok {
		if slices.Contains(old.Past, cmd.Incarnation) {
			return reject(NodeReplaced, "node %s: its data directory %s was replaced by %s, and cannot rejoin",
				cmd.Name, cmd.Incarnation, old.Incarnation)
		}

		// Neither a restart nor a new data directory ends a drain, or the obligation to finish a
		// purge.
		next.Past = old.Past
		next.PurgeDue = old.PurgeDue
		if old.State == NodeDraining {
			next.State, next.Successor = NodeDraining, old.Successor
		}
		if old.State == next.State {
			next.Since = old.Since
		}

		// A new incarnation bars the previous one permanently, so it may have to wait while a
		// quorum needs that one. A restart with the same directory usually changes nothing.
		if old.Incarnation != cmd.Incarnation {
			if n := c.view().quorumsNeeding(old.Member()); n > 0 && cmd.KeepQuorum {
				return reject(Conflict,
					"it is empty, and %s would have no quorum without the previous data directory of %s: mount its volume "+
						"and restart the node. If that is lost permanently, run nyala unsafe recover %[2]s",
					english.Plural(n, "tablet", ""), cmd.Name)
			}
			next.Past = append(slices.Clone(old.Past), old.Incarnation)
		} else {
			next.Registered = old.Registered
			next.Disk = old.Disk
			if old.Peer == next.Peer && old.HTTP == next.HTTP && old.Rack == next.Rack && old.State == next.State {
				return c.unchanged()
			}
		}
	}

	// If a node of this name was removed, its data directories must stay barred.
	c.edit().rejoin(next)
	return c.withNode(next)
}

// quorumsNeeding counts the tablets that would be left without a quorum if a member were gone.
func (s *Snapshot) quorumsNeeding(m Member) (tablets int) {
	if s.IsGone(m) {
		return 0
	}
	for _, t := range s.WithoutDropped().Tablets {
		own, placed := t.Replica(m)
		if placed && own.Voter && !t.HasQuorum(func(o Member) bool { return o != m && !s.IsGone(o) }) {
			tablets++
		}
	}
	return tablets
}

func (cmd SetNodeState) apply(c *change) Result {
	if cmd.State != NodeUp && cmd.State != NodeDown && cmd.State != NodeDraining {
		return reject(Malformed, "node %s: state %q", cmd.Name, cmd.State)
	}
	old, ok := c.view().Node(cmd.Name)
	if !ok || old.Incarnation != cmd.Incarnation {
		return reject(NodeNotFound, "there is no node %s#%s", cmd.Name, cmd.Incarnation)
	}
	if old.State == cmd.State || (cmd.From != "" && cmd.From != old.State) {
		return c.unchanged()
	}
	next := *old
	next.State = cmd.State
	next.Since = c.now
	next.Successor = ""
	return c.withNode(&next)
}

// RemoveNode permanently removes a node from the cluster. No tablet may still need it. A node with
// the same name may join later, with an empty data directory. Without an incarnation, it withdraws
// the AddNode of a node that has not joined.
type RemoveNode struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
}

// Kind implements Command.
func (RemoveNode) Kind() Kind { return KindRemoveNode }

// RemovedNode is the tombstone of a removed node, which keeps its data directories from rejoining.
type RemovedNode struct {
	Name string   `json:"name"`
	Past []string `json:"past"` // its incarnations
}

func (cmd RemoveNode) apply(c *change) Result {
	if cmd.Incarnation == "" && c.view().Awaits(cmd.Name) {
		c.edit().forgetAdded(cmd.Name)
		return c.done()
	}
	n, ok := c.view().Node(cmd.Name)
	if !ok || n.Incarnation != cmd.Incarnation {
		return reject(NodeNotFound, "there is no node %s#%s", cmd.Name, cmd.Incarnation)
	}
	if !slices.ContainsFunc(c.view().Nodes, func(o *Node) bool { return o != n && o.State == NodeUp }) {
		return reject(Conflict, "node %s: no other node is up", n.Name)
	}
	for _, t := range c.view().WithoutDropped().Tablets {
		if slices.ContainsFunc(t.staying(), func(r Replica) bool { return r.Node == n.Name }) {
			return reject(Conflict, "node %s: it has a replica of tablet %d", n.Name, t.ID)
		}
	}
	for _, t := range c.view().Tables {
		if left := len(c.view().Nodes) - 1; t.Replicas > left { // its next range could not be created
			return reject(TooFewNodes, "node %s: table %s wants %d replicas, and %d nodes would be left", n.Name, t.Name, t.Replicas, left)
		}
	}
	s := c.edit()
	s.Nodes = slices.DeleteFunc(s.Nodes, func(o *Node) bool { return o == n })
	s.forgetAdded(n.Name)
	removed := RemovedNode{Name: n.Name, Past: append(slices.Clone(n.Past), n.Incarnation)}
	at, _ := s.findRemoved(n.Name)
	s.RemovedNodes = slices.Insert(slices.Clone(s.RemovedNodes), at, removed)
	return c.done()
}

func (s *Snapshot) findRemoved(name string) (at int, found bool) {
	return slices.BinarySearchFunc(s.RemovedNodes, name, func(n RemovedNode, name string) int { return cmp.Compare(n.Name, name) })
}

// WasRemoved reports whether a node of that name was removed, and none has joined since.
func (s *Snapshot) WasRemoved(name string) bool {
	_, found := s.findRemoved(name)
	return found
}

// IsRemoved reports whether the member belongs to a node that was removed and has not rejoined.
func (s *Snapshot) IsRemoved(m Member) bool {
	at, found := s.findRemoved(m.Node)
	return found && slices.Contains(s.RemovedNodes[at].Past, m.Incarnation)
}

// rejoin gives a rejoining node the list of its incarnations from before its removal.
func (s *Snapshot) rejoin(n *Node) {
	if at, found := s.findRemoved(n.Name); found {
		n.Past = s.RemovedNodes[at].Past
		s.RemovedNodes = slices.Delete(slices.Clone(s.RemovedNodes), at, at+1)
	}
}

// checkRemoved verifies the removed nodes.
func (s *Snapshot) checkRemoved(fault func(string, ...any)) {
	for i, r := range s.RemovedNodes {
		_, known := s.Node(r.Name)
		if known || len(r.Past) == 0 || (i > 0 && s.RemovedNodes[i-1].Name >= r.Name) {
			fault("removed node %s: still exists, has no incarnation, or is not sorted", r.Name)
		}
	}
}

// ReplaceNode drains a node, and names the node that takes its replicas. SetNodeState cancels it.
type ReplaceNode struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
	By          string `json:"by"`
}

// Kind implements Command.
func (ReplaceNode) Kind() Kind { return KindReplaceNode }

func (cmd ReplaceNode) apply(c *change) Result {
	old, ok := c.view().Node(cmd.Name)
	if !ok || old.Incarnation != cmd.Incarnation {
		return reject(NodeNotFound, "there is no node %s#%s", cmd.Name, cmd.Incarnation)
	}
	if by, ok := c.view().Node(cmd.By); !ok || by == old || by.State == NodeDraining {
		return reject(Conflict, "node %s: %s cannot take its replicas", cmd.Name, cmd.By)
	}
	if old.State == NodeDraining && old.Successor == cmd.By {
		return c.unchanged()
	}
	next := *old
	next.Successor = cmd.By
	if old.State != NodeDraining {
		next.State, next.Since = NodeDraining, c.now
	}
	return c.withNode(&next)
}
