package simulation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// In the seeds with online changes, the table orders is rebuilt, gets other buckets and is renamed
// while the faults and its direct writes continue. Its model and oracles are the same.

// reshapeOrders begins a change in some steps, and sets a trap for the node that runs it.
func (s *simulation) reshapeOrders(step int) {
	if !s.online || s.orders == nil || step%4 != 1 {
		return
	}
	s.orders.layout++
	s.newest = cmp.Or(s.newest, s.Config)
	s.ArmTrap(&clustertest.Trap{Point: []string{"rebuild.write", "rebuild.advance"}[s.Rand.IntN(2)], After: s.Rand.IntN(6), Survive: 0.5,
		Hang: time.Duration(s.Rand.IntN(2)) * 20 * time.Second})
	s.orders.away = s.orders.layout > 2
	s.submitNewest(s.anyNode(), false)
	if s.orders.away {
		s.orders.away = false
		defer s.submitNewest(s.anyNode(), false)
	}
	for i := range 6 {
		s.changeOrders(1 + s.Rand.IntN(10))
		s.writeDuringRebuild(s.IDs()[(step+i)%len(s.IDs())])
		s.pause(300 * time.Millisecond)
	}
}

// writeDuringRebuild sends a direct write for two ranges through a node that knows of a rebuild.
func (s *simulation) writeDuringRebuild(id string) {
	isRebuilding := func() bool { return s.Nodes[id] != nil && s.Nodes[id].Catalog.Snapshot().Rebuilding(ordersTable) }
	if !isRebuilding() {
		return
	}
	if w := s.writeOrdersThrough(func() string { return id }, 0, orderDays-1); w != nil && w.before >= 0 {
		s.Happened("write during a rebuild")
	}
}

// withOrdersLayout returns the request for a definition with the newest layout of the orders.
func (s *simulation) withOrdersLayout(id string, next configs.Config) api.ApplyRequest {
	if s.orders == nil || s.orders.layout == 0 {
		return clustertest.Replacing(next.ShownDefinition())
	}
	next.Tables = slices.Clone(next.Tables)
	t := &next.Tables[slices.IndexFunc(next.Tables, func(t configs.Table) bool { return t.Name == ordersTable })]
	t.PrimaryKey, t.RenamedFrom = []string{"id", "at"}, s.orders.formerName
	next.Exports = slices.Clone(next.Exports)
	for i, e := range next.Exports {
		if e.Format == configs.FormatParquet { // its folders cannot follow another key
			next.Exports[i].To = rekeyedFolders
		}
	}
	if s.orders.layout > 1 {
		t.Hash.More = []configs.Hash{{Columns: []string{"at"}, Buckets: 2}}
	}
	if s.orders.layout > 2 {
		t.Hash.Buckets = 2
	}
	view := s.Nodes[id].Catalog.Snapshot()
	if view.RebuildError != "" && !strings.Contains(view.RebuildError, "is unfinished: send it again") { // finishApplies does that
		s.T.Fatal(view.RebuildError)
	}
	is, exists := view.Table(ordersTable)
	if exists && is.Rebuilt.At != 0 {
		s.Happened("rebuild")
	}
	const away = "renamed_orders"
	text := next.ShownDefinition()
	if s.orders.away && exists && len(is.Schema.Rules) > 0 {
		t.Name, t.RenamedFrom = away, ordersTable
		text = strings.ReplaceAll(next.ShownDefinition(), "table: "+ordersTable, "table: "+away)
		s.orders.formerName = away
		s.Happened("rename")
	}
	req := clustertest.Replacing(text)
	req.Rebuild = !exists || len(is.Schema.Rules) == 0 // the buckets alone change in place
	return req
}
