package catalog

// Permanent removal of nodes: the RemoveNode command.

import (
	"cmp"
	"slices"
)

// RemoveNode permanently removes a node from the cluster. No tablet may still need it. A node with
// the same name may join later, with an empty data directory.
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
		if known || len(r.Past) == 0 || i > 0 && s.RemovedNodes[i-1].Name >= r.Name {
			fault("removed node %s: still exists, has no incarnation, or is not sorted", r.Name)
		}
	}
}
