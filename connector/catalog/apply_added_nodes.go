package catalog

// Nodes that an operator has added, so that no configuration file needs to list them.

import (
	"cmp"
	"slices"
)

// AddNode announces a node, so that the others accept it and can connect to it. For a known node, it
// changes the addresses. The record stays until RemoveNode, and supplies the rack of a node whose file
// has none.
type AddNode struct {
	Name string `json:"name"`
	Peer string `json:"peer"`
	HTTP string `json:"http"`
	Rack string `json:"rack,omitempty"` // "" keeps the rack of an earlier AddNode
}

// Kind implements Command.
func (AddNode) Kind() Kind { return KindAddNode }

func (cmd AddNode) apply(c *change) Result {
	if cmd.Name == "" || len(cmd.Name) > nameMax || cmd.Peer == "" || cmd.HTTP == "" {
		return reject(Malformed, "node %q with the addresses %q and %q", cmd.Name, cmd.Peer, cmd.HTTP)
	}
	for _, other := range c.view().Addresses() {
		if other.Name != cmd.Name && other.Peer == cmd.Peer {
			return reject(Conflict, "%s is already the peer address of %s", cmd.Peer, other.Name)
		}
	}
	earlier, _ := c.view().Added(cmd.Name)
	cmd.Rack = cmp.Or(cmd.Rack, earlier.Rack)
	if cmd == earlier && slices.Contains(c.view().Addresses(), cmd) {
		return c.unchanged()
	}
	s := c.edit()
	s.forgetAdded(cmd.Name)
	s.AddedNodes = append(s.AddedNodes, cmd)
	old, joined := s.Node(cmd.Name)
	if !joined {
		return c.done()
	}
	next := *old
	next.Peer = cmd.Peer
	next.HTTP = cmd.HTTP
	next.Rack = cmp.Or(cmd.Rack, old.Rack)
	return c.withNode(&next)
}

// Added returns the command that added a node.
func (s *Snapshot) Added(name string) (AddNode, bool) {
	if i := slices.IndexFunc(s.AddedNodes, func(n AddNode) bool { return n.Name == name }); i >= 0 {
		return s.AddedNodes[i], true
	}
	return AddNode{}, false
}

// Awaits reports whether a node was added, and has not joined yet.
func (s *Snapshot) Awaits(name string) bool {
	_, added := s.Added(name)
	_, joined := s.Node(name)
	return added && !joined
}

// Addresses lists the nodes that have joined, and then those that are awaited.
func (s *Snapshot) Addresses() (nodes []AddNode) {
	for _, n := range s.Nodes {
		nodes = append(nodes, AddNode{n.Name, n.Peer, n.HTTP, n.Rack})
	}
	for _, n := range s.AddedNodes {
		if _, joined := s.Node(n.Name); !joined {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (s *Snapshot) forgetAdded(name string) {
	var kept []AddNode
	for _, n := range s.AddedNodes {
		if n.Name != name {
			kept = append(kept, n)
		}
	}
	s.AddedNodes = kept
}
