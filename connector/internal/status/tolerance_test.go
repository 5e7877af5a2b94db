package status

import (
	"fmt"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/codes"
)

// rackedStatus has one tablet. Each node has a character in racks, - for none, and one in replicas:
// v for a voter, l if it is leaving, f if it has failed, d if its node is down, q if that is
// quarantined, and j for a joining one.
func rackedStatus(racks, replicas string) *Builder {
	table, tablet := &catalog.Table{ID: 1, TableSpec: catalog.TableSpec{Name: "events"}}, &catalog.Tablet{ID: 7, Table: 1}
	s := &Builder{View: &catalog.Snapshot{Tables: []*catalog.Table{table}, Tablets: []*catalog.Tablet{tablet}}}
	s.View.Cluster.ID, s.Reports.Said = "c0ffee", map[string]api.Local{}
	for i, kind := range replicas {
		n := &catalog.Node{Name: fmt.Sprint("n", i+1), Rack: strings.Trim(racks[i:i+1], "-")}
		report := api.Local{Node: api.Node{State: api.StateUp}, Replicas: map[string]api.Replica{"7": {State: api.ReplicaRunning}}}
		switch kind {
		case 'd':
			report.Node.State = api.StateDown
		case 'q':
			report.Node.Withdrawn = &api.Withdrawal{Quarantined: true}
		case 'f':
			report.Replicas["7"] = api.Replica{State: api.ReplicaFailed}
		}
		if kind != '-' {
			tablet.Replicas = append(tablet.Replicas, catalog.Replica{Member: n.Member(), Voter: kind != 'j', Leaving: kind == 'l'})
		}
		s.View.Nodes, s.Reports.Names, s.Reports.Said[n.Name] = append(s.View.Nodes, n), append(s.Reports.Names, n.Name), report
	}
	table.Replicas = len(tablet.Replicas) - strings.Count(replicas, "l")
	s.mergeTolerance()
	s.reportRacks()
	s.noteMissingRacks()
	s.conclude()
	return s
}

func TestTolerance(t *testing.T) {
	const noZone = ", but a lost zone may stop it"
	for _, c := range []struct{ racks, replicas, text, code string }{
		{"a", "v", "no node", ""},
		{"---", "vvv", "any one node", ""},
		{"abc", "vvv", "any one zone", ""},
		{"abc", "vvd", "no node", ""},
		{"abc", "vvf", "no node", ""},
		{"abc", "vvq", "no node", ""},
		{"abc", "vdd", "no node", ""},
		{"aabc", "vvv-", "any one node" + noZone, codes.RackQuorum},
		{"aabc", "vlvj", "any one node" + noZone, codes.RackQuorum},
		{"aabc", "vlvv", "any one node" + noZone, ""},
		{"aabb", "vvv-", "any one node" + noZone, codes.TooFewRacks},
		{"ab-", "vvv", "any one node" + noZone, codes.NoRack},
		{"aaabc", "vvvvv", "any 2 nodes" + noZone, codes.TooFewRacks},
		{"aabbc", "vvvvv", "any one zone or any 2 nodes", ""},
		{"aabbc", "vvvvd", "any one node" + noZone, ""},
		{"abcde", "vvvvv", "any 2 zones", ""},
	} {
		s, code := rackedStatus(c.racks, c.replicas), ""
		for _, p := range s.Problems {
			code += p.Code
		}
		if s.CanLose.Text != c.text || code != c.code || s.Healthy == (code == codes.RackQuorum) {
			t.Errorf("%+v: got %+v and %+v", c, s.CanLose, s.Problems)
		}
	}
	if s := rackedStatus("abc", "ddd"); s.CanLose != nil {
		t.Errorf("without a leader: got %+v", s.CanLose)
	}
}
