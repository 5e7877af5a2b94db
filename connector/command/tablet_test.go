package command

import (
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestTabletList(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	leader := &c.status.Tablets[1].Replicas[0]
	leader.DiskRowSets, leader.Height, leader.DeadRows = 12, 3, 4_500
	c.status.Tablets[1].Rows = 1_000_000
	golden(t, "tablets", c.run("tablet", "list", "events").stdout)
	if r := c.run("tablet", "list", "nyala.dead_letters"); r.status != 0 {
		t.Errorf("a table without tablets: %+v", r)
	}
	c.run("tablet", "list", "evnts").want(t, 2, "", "table evnts does not exist")
}

func TestTabletListShowsNoUnknownFigureAsZero(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	down := api.Replica{State: api.ReplicaUnknown}
	follower := api.Replica{State: api.ReplicaRunning, AppliedIndex: 9, DeadRows: 2, DiskRowSets: 4, Height: 3}
	for want, tablet := range map[string]api.Tablet{
		"(asleep) 7 2 90 B - -": {Asleep: true, Rows: 7, Bytes: 90, Replicas: []api.Replica{down, {State: api.ReplicaAsleep, DeadRows: 2}}},
		"(asleep) 7 - 90 B - -": {Asleep: true, Rows: 7, Bytes: 90, Replicas: []api.Replica{down}},
		"- 7 2 90 B 4 3":        {Rows: 7, Bytes: 90, Replicas: []api.Replica{follower, down}},
		"- - - - - -":           {Replicas: []api.Replica{down}},
	} {
		c.status.Tablets = []api.Tablet{tablet}
		if got := strings.Join(strings.Fields(c.run("tablet", "list").stdout), " "); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
