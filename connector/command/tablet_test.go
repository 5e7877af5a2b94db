package command

import "testing"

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
