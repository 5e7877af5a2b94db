package connector

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
)

// TestReplicasChanged changes the tables' replication factor from 3 to 5, to 1 and back during
// ingestion. Finally one table gets its own factor.
func TestReplicasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.produce(0, 300)
		c.await("n1", 300)
		c.awaitHealthy("n1")
		c.awaitFormat("n1")
		rows := 300
		for _, step := range []struct{ cluster, events int }{{5, 5}, {1, 1}, {3, 3}, {3, 1}} {
			file := *c.config
			file.Cluster.Replicas = step.cluster
			file.Tables = append([]configs.Table(nil), c.config.Tables...)
			file.Tables[0].Replicas = step.events
			for _, n := range c.config.Cluster.Nodes {
				c.given[n.ID] = &file
				c.kill(n.ID, 1)
				c.start(n.ID)
				c.produce(rows, rows+20)
				rows += 20
				c.awaitHealthy("n1")
			}
			want := map[string]int{"events": step.events, "nyala.gaps": step.cluster}
			for range 1200 {
				if c.haveReplicas(want) {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if !c.haveReplicas(want) {
				t.Fatalf("%+v: %s", step, text(c.nodes["n1"].status(t.Context())))
			}
			c.await("n2", rows)
			c.awaitHealthy("n3")
		}
		c.wantExact("n1", "events", int64(rows))
	})
}

// haveReplicas reports whether each tablet of these tables has the given number of replicas, all of
// them voters.
func (c *cluster) haveReplicas(want map[string]int) bool {
	view := c.nodes["n1"].catalog.Snapshot()
	for _, tablet := range view.Tablets {
		table, _ := view.TableByID(tablet.Table)
		if table == nil || want[table.Name] == 0 {
			continue
		}
		for _, r := range tablet.Replicas {
			if !r.Voter || r.Leaving {
				return false
			}
		}
		if len(tablet.Replicas) != want[table.Name] {
			return false
		}
	}
	return true
}
