package system

// What the log needs from the catalog: a state machine, and facts about nodes and tablets.

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// catalogMachine is the catalog as raftlog's state machine.
type catalogMachine struct {
	*catalog.Catalog
	attempts *sync.Map // Group.attempts
}

func (s *Group) machine() catalogMachine { return catalogMachine{s.Catalog, &s.attempts} }

// Apply implements raftlog.StateMachine.
func (m catalogMachine) Apply(entries []raftlog.Entry) [][]byte {
	out := make([]catalog.Entry, len(entries))
	for i, e := range entries {
		out[i] = catalog.Entry{Index: e.Index, Term: e.Term, Membership: e.Kind == raftlog.Membership, Data: e.Data}
	}
	results := m.Catalog.Apply(out)
	for i, e := range entries {
		m.deliver(e.Data, results[i])
	}
	return results
}

// Durable implements raftlog.StateMachine.
func (m catalogMachine) Durable() raftlog.Durable { return raftlog.Durable(m.Catalog.Durable()) }

// Position implements raftlog.Readable.
func (m catalogMachine) Position() int64 { return int64(m.Snapshot().Generation) }

// Manifest implements raftlog.StateMachine.
func (m catalogMachine) Manifest() (raftlog.Durable, []byte, error) {
	d, b, err := m.Catalog.Manifest()
	return raftlog.Durable(d), b, err
}

// Prepare implements raftlog.StateMachine. The catalog's manifest is its entire state.
func (m catalogMachine) Prepare(ctx context.Context, manifest []byte, _ raftlog.Fetcher) error {
	return m.Catalog.Prepare(ctx, manifest)
}

// Restore implements raftlog.StateMachine.
func (m catalogMachine) Restore(d raftlog.Durable, manifest []byte) error {
	return m.Catalog.Restore(catalog.Durable(d), manifest)
}

// Manifest returns the saved catalog for another node. It saves first if the file ends before least.
func (s *Group) Manifest(ctx context.Context, least uint64) (raftlog.Durable, []byte, error) {
	if s.Member() == nil {
		return raftlog.Durable{}, nil, fmt.Errorf("connector: the system group does not run on %s yet", s.Self.Node)
	}
	if s.Catalog.Durable().Index < max(least, 1) {
		if err := s.Catalog.Save(ctx); err != nil {
			return raftlog.Durable{}, nil, err
		}
	}
	return s.machine().Manifest()
}

// ClusterID is raftlog.Options.ClusterID.
func (s *Group) ClusterID() raftlog.ClusterID {
	c := s.Catalog.Snapshot().Cluster
	return raftlog.ClusterID{ID: c.ID, Created: int64(c.Created)}
}

// Knows is raftlog.Options.Knows. Founders are members of the system group before they register.
func (s *Group) Knows(node, incarnation string) bool {
	view := s.Catalog.Snapshot()
	if known, ok := view.Node(node); ok && known.Incarnation == incarnation || s.IsGone(node, incarnation) {
		return true
	}
	g := s.Member()
	return g != nil &&
		slices.ContainsFunc(g.Members(), func(m raftlog.Member) bool { return m.Node == node && m.Incarnation == incarnation })
}

// IsLost reports whether this incarnation of a node was declared lost, and has no successor yet.
func (s *Group) IsLost(node, incarnation string) bool {
	known, ok := s.Catalog.Snapshot().Node(node)
	return ok && known.Incarnation == incarnation && s.IsGone(node, incarnation)
}

// IsGone reports whether this incarnation of a node was replaced or declared lost.
func (s *Group) IsGone(node, incarnation string) bool {
	return s.Catalog.Snapshot().IsGone(catalog.Member{Node: node, Incarnation: incarnation})
}

// VotesFrom is raftlog.Options.VotesFrom. A replica is deleted only after the catalog records a
// membership without it. The system group's log is never deleted.
func (s *Group) VotesFrom(id raftlog.GroupID) uint64 {
	t, ok := s.Catalog.Snapshot().Tablet(catalog.TabletID(id))
	if !ok || t.ID == catalog.SystemTablet {
		return 0
	}
	if own, placed := t.Replica(s.Self); placed && own.Voter {
		return 0
	}
	return t.MembersIndex
}

// PreferredLeader returns the node that should lead a tablet, or "" if the local catalog lacks the
// tablet.
func (s *Group) PreferredLeader(id raftlog.GroupID) string {
	t, ok := s.Catalog.Snapshot().Tablet(catalog.TabletID(id))
	if !ok {
		return ""
	}

	// The group of a sleeping tablet runs only to change its members, which a leader that leaves cannot do.
	if t.Asleep != nil {
		for _, r := range t.ReplicasFrom(t.Leader) {
			if r.Voter && !r.Leaving {
				return r.Node
			}
		}
	}
	return t.Leader
}
