package catalog

import (
	"slices"
	"strings"
	"testing"
)

func TestRemoveNode(t *testing.T) {
	r := flat(t)
	r.want(NodeNotFound, RemoveNode{"n9", "00000009"})
	r.want(NodeNotFound, RemoveNode{"n3", "00000009"})
	r.want(Conflict, RemoveNode{"n3", "00000003"}) // it has replicas
	r.want(Done, ReplaceReplica{2, member(3), member(4)})
	r.want(Conflict, RemoveNode{"n3", "00000003"}) // of the system group
	r.want(Done, ReplaceReplica{SystemTablet, member(3), member(4)})
	r.want(Done, RemoveNode{"n3", "00000003"}) // a dead node does not confirm that it leaves
	if _, ok := r.Snapshot().Node("n3"); ok || !r.Snapshot().IsRemoved(member(3)) {
		t.Error("n3 is still there")
	}
	var text strings.Builder
	if err := r.Snapshot().Dump(&text); err != nil || !strings.Contains(text.String(), "removed node  past\nn3            00000003") {
		t.Errorf("got %v, %s", err, text.String())
	}

	r.want(NodeReplaced, register(3, 3))
	r.want(Done, register(3, 0x33))
	if n, _ := r.Snapshot().Node("n3"); !slices.Equal(n.Past, []string{"00000003"}) || r.Snapshot().IsRemoved(member(3)) {
		t.Errorf("rejoined: got %+v", n)
	}
	r.want(NodeReplaced, register(3, 3))
	r.want(Done, RemoveNode{"n3", "00000033"})
	r.want(NodeReplaced, register(3, 3))
	r.want(NodeReplaced, register(3, 0x33))
}

// TestNodesThatAreNeeded: a cluster keeps as many nodes as its tables want, and one that is up.
func TestNodesThatAreNeeded(t *testing.T) {
	r := flat(t)
	r.want(Done, SetReplicas{"flat", 5})
	r.want(TooFewNodes, RemoveNode{"n5", "00000005"})
	r.want(Done, SetReplicas{"flat", 3})
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		r.want(Done, SetNodeState{name, "0000000" + name[1:], NodeDown, ""})
	}
	r.want(Conflict, RemoveNode{"n5", "00000005"})
	r.want(Done, RemoveNode{"n4", "00000004"})
}
