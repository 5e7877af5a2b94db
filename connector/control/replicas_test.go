package control

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// TestReplicasAgreed: a table's replica count changes only when all nodes' files agree.
func TestReplicasAgreed(t *testing.T) {
	copies := func(wanted ...int) Nodes { // -1: the node is down
		n := nodesOf(make([]nodeReport, len(wanted))...)
		for i, name := range n.Names {
			l := n.Said[name]
			if wanted[i] > 0 {
				l.Copies = map[string]int{"events": wanted[i]}
			} else if wanted[i] < 0 {
				l = api.Local{Node: api.Node{ID: name, State: api.StateDown}}
			}
			n.Said[name] = l
		}
		return n
	}
	table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Replicas: 3}}
	for _, c := range []struct {
		nodes     Nodes
		joined    int
		wantAgree bool
		want      string
	}{
		{copies(3, 3, 3), 5, false, ""},
		{copies(5, 5, 5), 5, true, "it has 3 replicas, and will soon have 5"},
		{copies(5, -1, 5), 5, true, "it has 3 replicas, and will soon have 5"},
		{copies(5, 5, 5), 4, true, "it keeps its number of replicas, 3, until 5 nodes have joined; there are 4"},
		{copies(5, 3, 5), 5, false,
			"`replicas` differs between the nodes (5 on n1, n3; 3 on n2): it keeps 3 until all have the same configuration"},
		{copies(5, -1, -1), 5, false, "it has 3 replicas, and will soon have 5"},
	} {
		got := c.nodes.agreed([]catalog.Command{catalog.SetReplicas{Table: "events", Replicas: 5}}, "")
		if (len(got) == 1) != c.wantAgree {
			t.Errorf("%q: got %v", c.want, got)
		}
		if got := c.nodes.ReplicasWait(&catalog.Snapshot{Nodes: make([]*catalog.Node, c.joined)}, table); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestSystemTableGrowsAfterTheTablesThatFollowIt(t *testing.T) {
	own, system := catalog.SetReplicas{Table: "events"}, catalog.SetReplicas{Table: "nyala.dead_letters"}
	for want, leftOut := range map[int][]catalog.Command{2: nil, 1: {catalog.SetReplicas{Table: "old"}}} {
		if got := afterLeftOut(leftOut, []catalog.Command{own, system}); len(got) != want || got[0] != own {
			t.Errorf("after %v: got %v, want the first %d", leftOut, got, want)
		}
	}
}
