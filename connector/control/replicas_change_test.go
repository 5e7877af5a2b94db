package control_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

// TestReplicasChanged changes the tables' replication factor from 3 to 5, to 1 and back during
// ingestion. Finally one table gets its own factor.
func TestReplicasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		c.AwaitFormat("n1")
		rows := 300
		for _, step := range []struct{ cluster, events int }{{5, 5}, {1, 1}, {3, 3}, {3, 1}} {
			file := *c.Config
			file.Cluster.Replicas = step.cluster
			file.Tables = append([]configs.Table(nil), c.Config.Tables...)
			file.Tables[0].Replicas = step.events
			for _, n := range c.Config.Cluster.Nodes {
				c.Configs[n.ID] = &file
				c.Kill(n.ID, 1)
				c.Start(n.ID)
				c.Produce(rows, rows+20)
				rows += 20
				c.AwaitHealthy("n1")
			}
			want := map[string]int{"events": step.events, "nyala.gaps": step.cluster}
			for range 1200 {
				if haveReplicas(c, want) {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if !haveReplicas(c, want) {
				t.Fatalf("%+v: %s", step, clustertest.JSON(c.Nodes["n1"].Cluster.Status(t.Context())))
			}
			c.AwaitThat("the catalog follows", func() bool { return len(c.CatalogVoters()) == max(3, step.cluster) })
			c.Await("n2", rows)
			c.AwaitHealthy("n3")
		}
		c.WantExact("n1", "events", int64(rows))
	})
}

// haveReplicas reports whether each tablet of these tables has the given number of replicas, all of
// them voters.
func haveReplicas(c *clustertest.Cluster, want map[string]int) bool {
	view := c.Nodes["n1"].Catalog.Snapshot()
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
