package status

import (
	"slices"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/internal/codes"
)

// The same sentences decide only if their sender has no codes.
func TestCausesOfAReleasedNode(t *testing.T) {
	partition := func(p api.Partition) api.Local {
		return api.Local{Connectors: map[string]api.NodeConnector{"app": {Partitions: []api.Partition{p}}}}
	}
	for _, c := range []struct {
		local         api.Local
		without, with string
	}{
		{api.Local{Failing: []string{"flushing tablet 7 has been failing for 10s"}}, causeOther, causeDisk},
		{api.Local{Failing: []string{"logging in to Kafka for connector app has been failing"}}, causeOther, causeKafkaLogin},
		{partition(api.Partition{Held: true, Reason: "waits for schema 7: schema registry r: EOF"}), causeConnector, causeRegistry},
		{partition(api.Partition{State: api.ConnectorFailed, Reason: "bad record at offset 7: bad_type"}), causeConnector, causeBadRecord},
	} {
		for _, want := range []string{c.without, c.with} {
			s := clusterStatus{view: &catalog.Snapshot{}, nodes: control.Nodes{Said: map[string]api.Local{"n1": c.local}}}
			s.reportNode(&api.Node{ID: "n1", State: api.StateUp})
			s.reportConnector(merged(c.local.Connectors["app"]), "")
			s.conclude()
			if len(s.Problems) != 1 || s.Problems[0].Cause != want || s.Problems[0].Subject.Name == "" {
				t.Errorf("got %#v, want the cause %s and a subject", s.Problems, want)
			}
			addCodes(&c.local)
		}
	}
}

func TestCodesOfAReleasedNode(t *testing.T) {
	l := api.Local{
		Node:       api.Node{Reason: "tablet 7 has no leader yet"},
		Healing:    &api.Healing{Waits: []string{"the replicas of n2, n3 are not being re-replicated: too many"}},
		Exports:    []api.Export{{Reason: "the export is written, but not registered: EOF"}},
		Connectors: map[string]api.NodeConnector{"app": {Absent: map[string]string{"a": "Kafka has no topic of this name", "b": "denied"}}},
	}
	addCodes(&l)
	if l.Node.Code != codes.NoLeader || !slices.Contains(l.Blocked[0].Nodes, "n2") || !l.Exports[0].Unregistered ||
		!slices.Equal(l.Connectors["app"].Missing, []string{"a"}) {
		t.Errorf("got %+v", l)
	}
}
