package control

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// retaining returns three nodes whose files have the given retention in days. -1 means that the
// node is down.
func retaining(days ...int64) Nodes {
	n := nodesOf(make([]said, len(days))...)
	for i, name := range n.Names {
		l := n.Said[name]
		l.Format, l.Retain = catalog.NewestFormat, map[string]int64{"events": days[i]}
		if days[i] < 0 {
			l = api.Local{Node: api.Node{ID: name, State: api.StateDown}}
		}
		n.Said[name] = l
	}
	return n
}

// TestRetainAgreed: a table's retention changes only when all nodes' files agree, because dropped
// rows cannot be restored.
func TestRetainAgreed(t *testing.T) {
	s := columns(1)
	s.Columns[0].Type.Kind, s.Range = schema.Date, &schema.Range{Every: 1}
	table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Schema: s, Retain: 90}}
	for _, c := range []struct {
		nodes     Nodes
		wantAgree bool
		want      string
	}{
		{retaining(30, 30, 30), true, "its rows are kept for 90 days, and will soon be kept for 30 days"},
		{retaining(30, 30, -1), true, "its rows are kept for 90 days, and will soon be kept for 30 days"},
		{retaining(30, 90, 0), false, "`retain` differs between the nodes (for 30 days on n1; for 90 days on n2; forever on n3): its " +
			"rows are kept for 90 days until all have the same configuration"},
		{retaining(90, 90, 90), false, ""},
	} {
		got, _ := c.nodes.agreed([]catalog.Command{catalog.SetRetain{Table: "events", Retain: 30}})
		if (len(got) == 1) != c.wantAgree {
			t.Errorf("%s: got %v", c.want, got)
		}
		if got := c.nodes.RetainWait(table); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
