package catalog

import (
	"testing"

	"nyala/store/vfs"
)

// member returns the first incarnation of node n.
func member(n int) Member { return Member{register(n, n).Name, register(n, n).Incarnation} }

// has checks the replicas and the preferred leader of a tablet.
func (r *replica) has(id TabletID, replicas, leader string) {
	r.t.Helper()
	t, _ := r.Snapshot().Tablet(id)
	if got := replicasText(t.Replicas); got != replicas || t.Leader != leader {
		r.t.Errorf("tablet %d: got %s, led by %s, want %s, led by %s", id, got, t.Leader, replicas, leader)
	}
}

// flat is a cluster of five nodes in the newest format, with table flat: its only tablet, 2, has
// the replicas n1, n2 and n3, and n1 should lead it.
func flat(t *testing.T) *replica {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{4})
	r.want(Done, CreateTable{events("flat", 1, 0)})
	r.want(Done, register(4, 4))
	r.want(Done, register(5, 5))
	r.want(Done, SetLeader{2, "n1"})
	r.has(2, "n1#00000001 n2#00000002 n3#00000003", "n1")
	return r
}

func TestNumberOfReplicas(t *testing.T) {
	r := flat(t)
	n1, n2, n3, n4 := Replica{member(1), true, false}, Replica{member(2), true, false}, Replica{member(3), true, false},
		Replica{member(4), true, false}
	r.want(Conflict, AddReplica{2, member(4)}) // it has what its table wants
	r.want(Malformed, SetReplicas{"flat", 4})
	r.want(TooFewNodes, SetReplicas{"flat", 7})
	r.want(TableNotFound, SetReplicas{"none", 5})
	r.want(Unchanged, SetReplicas{"flat", 3})
	r.want(Done, SetReplicas{"flat", 5})

	r.want(TabletNotFound, AddReplica{9, member(4)})
	r.want(NodeNotFound, AddReplica{2, Member{"n4", "00000044"}})
	r.want(Unchanged, AddReplica{2, member(3)})
	r.want(Done, AddReplica{2, member(4)})
	r.want(Unchanged, AddReplica{2, member(4)})
	r.want(Conflict, AddReplica{2, member(5)}) // one joins at a time
	r.want(Conflict, RemoveReplica{2, member(1)})
	r.has(2, "n1#00000001 n2#00000002 n3#00000003 n4#00000004(joining)", "n1")
	r.want(Done, UpdateReplicas{2, 10, []Replica{n1, n2, n3, n4}})
	r.want(Done, register(3, 0x33))
	r.want(Conflict, AddReplica{2, Member{"n3", "00000033"}}) // it replaces the one before

	r.want(Done, SetReplicas{"flat", 1})
	r.want(TabletNotFound, RemoveReplica{9, member(1)})
	r.want(Unchanged, RemoveReplica{2, member(5)})
	r.want(Done, RemoveReplica{2, member(1)})
	r.has(2, "n1#00000001(leaving) n2#00000002 n3#00000003 n4#00000004", "n2")
	r.want(Done, RemoveReplica{2, member(3)})
	r.want(Done, RemoveReplica{2, member(4)})
	r.want(Conflict, RemoveReplica{2, member(2)}) // the last one
	r.want(Done, SetReplicas{"flat", 3})
	r.want(Done, AddReplica{2, member(4)}) // it has not left yet
	r.want(Done, UpdateReplicas{2, 12, []Replica{n2, n4}})
	r.has(2, "n2#00000002 n4#00000004", "n2")
}

// TestJoinIsAbandoned: a joining node died before it was added to the group. No trace of it
// remains.
func TestJoinIsAbandoned(t *testing.T) {
	r := flat(t)
	group := []Replica{{member(1), true, false}, {member(2), true, false}, {member(3), true, false}}
	r.want(Done, UpdateReplicas{2, 10, group})
	r.want(Done, SetReplicas{"flat", 5})
	r.want(Done, AddReplica{2, member(4)})
	r.want(Unchanged, UpdateReplicas{2, 10, group})
	r.want(Done, RemoveReplica{2, member(4)})
	r.has(2, "n1#00000001 n2#00000002 n3#00000003 n4#00000004(leaving)", "n1")
	r.want(Done, UpdateReplicas{2, 10, group})
	r.want(Unchanged, UpdateReplicas{2, 10, group})
	r.has(2, "n1#00000001 n2#00000002 n3#00000003", "n1")
}

// TestOlderNodesSkipCommands: these commands are rejected until all nodes support them.
func TestOlderNodesSkipCommands(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(4)
	r.want(Done, RaiseFormat{3})
	r.want(Done, CreateTable{events("flat", 1, 0)})
	before := r.Snapshot()
	for _, c := range []Command{AddReplica{2, member(4)}, RemoveReplica{2, member(1)}, SetReplicas{"flat", 1}, SetLeader{2, "n2"},
		RemoveNode{"n4", "00000004"}, ReplaceNode{"n4", "00000004", "n1"}} {
		r.want(NotReady, c)
	}
	if r.Snapshot() != before {
		t.Error("the catalog has changed")
	}
}
