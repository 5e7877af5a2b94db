package routes

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

func TestCannotSpare(t *testing.T) {
	up, down, draining := api.Node{State: api.StateUp}, api.Node{State: api.StateDown}, api.Node{State: api.StateUp, Draining: true}
	for _, c := range []struct {
		replicas int
		others   []api.Node
		want     string
	}{
		{1, nil, "no node would be left"},
		{1, []api.Node{up}, ""},
		{1, []api.Node{down}, "no node would be left (n2 is down)"},
		{3, []api.Node{up, up}, ""},
		{3, []api.Node{up, draining}, "more than half of 3 replicas must run, and only n2 would be left (n3 is drained)"},
		{3, []api.Node{up, up, draining, down}, ""},
		{5, []api.Node{up, up, draining, draining},
			"more than half of 5 replicas must run, and only n2, n3 would be left (n4 is drained, n5 is drained)"},
		{5, []api.Node{up, up, up, draining}, ""},
	} {
		nodes := []api.Node{{ID: "n1", State: api.StateUp}}
		for i, n := range c.others {
			n.ID = []string{"n2", "n3", "n4", "n5"}[i]
			nodes = append(nodes, n)
		}
		view := &catalog.Snapshot{Tables: []*catalog.Table{{TableSpec: catalog.TableSpec{Replicas: c.replicas}}}}
		if got := cannotSpare(view, nodes, "n1"); got != c.want {
			t.Errorf("%d replicas and %v: got %q, want %q", c.replicas, c.others, got, c.want)
		}
	}
}
