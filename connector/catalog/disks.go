package catalog

// The state of each node's disks, and what follows from it: which nodes get work, and which tables pause.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// DiskState is what is wrong with a node's disks. The node measures it, with hysteresis, and sends it with
// its pings. The values are stored.
type DiskState string

// The states of disks. A disk that is both full and slow counts as full.
const (
	DiskWell DiskState = ""
	DiskSlow DiskState = "slow" // its log syncs many times slower than those of most nodes
	DiskFull DiskState = "full" // one of them has reached node.disk
)

// Eligible reports whether a node should get work: new replicas, leaderships and Kafka's partitions. Every
// choice of a node starts with this test, and takes another node only if the work would otherwise stay
// undone.
func (n *Node) Eligible() bool { return n.State == NodeUp && n.Disk == DiskWell }

// IsEligible is Node.Eligible by name. An unknown node is not eligible.
func (s *Snapshot) IsEligible(node string) bool {
	n, ok := s.Node(node)
	return ok && n.Eligible()
}

// Yields reports whether a node runs, but should leave its work to eligible nodes.
func (s *Snapshot) Yields(node string) bool {
	n, ok := s.Node(node)
	return ok && n.State != NodeDown && !n.Eligible()
}

// isFull ignores a node that is down, because nobody updates its state, and no row reaches its disks.
func (n *Node) isFull() bool { return n.Disk == DiskFull && n.State != NodeDown }

// SetDiskState records the state of a node's disks. The catalog's leader proposes it, because a node
// without any free space cannot follow the catalog.
type SetDiskState struct {
	Member
	State DiskState `json:"state,omitempty"`
}

// Kind implements Command.
func (SetDiskState) Kind() Kind { return KindSetDiskState }

func (cmd SetDiskState) apply(c *change) Result {
	old, ok := c.view().Node(cmd.Node)
	switch {
	case !cmd.State.isKnown():
		return reject(Malformed, "node %s: state of the disks %q", cmd.Node, cmd.State)
	case !ok || old.Member() != cmd.Member:
		return reject(NodeNotFound, "there is no node %s", cmd.Member)
	case old.Disk == cmd.State:
		return c.unchanged()
	}
	next := *old
	next.Disk = cmd.State
	return c.withNode(&next)
}

func (d DiskState) isKnown() bool { return d == DiskWell || d == DiskSlow || d == DiskFull }

// SpaceShortage returns why new rows for a table must wait for disk space, or "". That is so if most nodes
// are full, or if an awake tablet of the table would have no quorum without the nodes that are.
//
// Writers check it before they take rows on, instead of each leader before it proposes an entry. So no
// request or chunk of records stops halfway, where it would hold memory that other tables need, and keep its
// tablets ahead of the checkpoints, so that they could not be dropped.
func (s *Snapshot) SpaceShortage(table TableID) string {
	// Any other view may still be changed by its maker.
	if major := s.lastMajor(); major.published == major {
		return major.shortages().of(table)
	}
	return s.findShortages().of(table)
}

// shortages has the results of SpaceShortage for all tables of a view.
type shortages struct {
	ofAll   string
	byTable map[TableID]string
}

func (s shortages) of(table TableID) string { return cmp.Or(s.ofAll, s.byTable[table]) }

func (s *Snapshot) findShortages() shortages {
	var full []string
	running := 0
	for _, n := range s.Nodes {
		if n.isFull() {
			full = append(full, n.Name)
		}
		if n.State != NodeDown {
			running++
		}
	}
	if len(full) == 0 {
		return shortages{}
	}

	const remedy = "free up space, or add disks or nodes"
	if 2*len(full) > running {
		return shortages{ofAll: fmt.Sprintf("most nodes have a full disk (%s): %s", strings.Join(full, ", "), remedy)}
	}
	byTable := map[TableID]string{}
	for _, t := range s.Tablets {
		if byTable[t.Table] == "" && s.lacksSpace(t) {
			own := slices.DeleteFunc(slices.Clone(full), func(node string) bool { return !t.hasReplicaOn(node) })
			byTable[t.Table] = fmt.Sprintf("tablet %d has no quorum without the nodes that have a full disk (%s): %s",
				t.ID, strings.Join(own, ", "), remedy)
		}
	}
	return shortages{byTable: byTable}
}

// lacksSpace reports whether an awake tablet has a quorum only with nodes whose disks are full.
func (s *Snapshot) lacksSpace(t *Tablet) bool {
	runs := func(m Member) bool {
		n, ok := s.Node(m.Node)
		return ok && n.State != NodeDown
	}
	hasSpace := func(m Member) bool {
		n, ok := s.Node(m.Node)
		return ok && n.State != NodeDown && !n.isFull()
	}
	return t.Asleep == nil && !t.HasQuorum(hasSpace) && t.HasQuorum(runs)
}
