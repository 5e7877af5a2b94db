package definition_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestRenameTable(t *testing.T) {
	clustertest.WithRevisionOne(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Reload(c.EditedFile("name: events", clustertest.Renaming("events", "clicks"), "table: events", "table: clicks"), "n1", "n2", "n3")
		c.AwaitStatusText(false, "cannot be renamed by editing")
		c.Reload(c.Config, "n1", "n2", "n3")
		c.Apply(clustertest.Adding(clustertest.SecondTable))
		rename := c.EditedTable("name: events", clustertest.Renaming("events", "clicks"))
		c.WantRejection(clustertest.Adding(c.EditedTable("name: events", clustertest.Renaming("evnets", "clicks"))), "no table evnets")
		c.WantRejection(clustertest.Adding(c.EditedTable("name: events", clustertest.Renaming("events", "second"))), "table second exists")
		c.WantRejection(clustertest.Adding(rename+c.EditedTable("tables:", "")), "another table of the definition")
		c.WantRejection(clustertest.Adding(strings.Replace(rename, "buckets: 2", "buckets: 3", 1)), "buckets 3")

		c.Produce(0, 100)
		c.Await("n1", 100)
		c.Kill("n3", 0.5)
		c.Produce(100, 200)
		if plan := c.Apply(clustertest.Adding(rename)); len(plan.Changes) != 2 ||
			!strings.Contains(fmt.Sprint(plan), "~ name events -> clicks") {
			t.Errorf("got %+v", plan)
		}
		c.Apply(clustertest.Adding(c.EditedTable())) // reuses the name
		c.Start("n3")
		c.Produce(200, 300)
		time.Sleep(20 * time.Second)
		c.AwaitHealthy("n3")
		c.WantExact("n3", "clicks", 300)
		c.Await("n3", 0)
	})
}

func TestLaterRangesGetOtherBuckets(t *testing.T) {
	const definition = `
tables:
  - name: ranged
    columns: [{name: id, type: int64}, {name: tenant, type: int32}%s]
    primary_key: [tenant, id]
    hash: [{columns: [id], buckets: %d}, {columns: [%s], buckets: %d}]
    range: {column: id, every: 100}
connectors: [{name: ranged, topics: [app], table: ranged}]`
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.WantRejection(clustertest.Adding(fmt.Sprintf(definition, "", 2, "id", 2)), "column id is in two rules")
		c.WantRejection(clustertest.Adding(fmt.Sprintf(definition, "", 64, "tenant", 64)), "4096 buckets in total")
		c.Apply(clustertest.Adding(fmt.Sprintf(definition, "", 1, "tenant", 2)))
		c.Produce(0, 50)
		time.Sleep(10 * time.Second)
		c.WantRejection(clustertest.Adding(fmt.Sprintf(definition, "", 1, "tenant", 3)), "further hash rules [tenant] in 3 buckets")
		c.Apply(clustertest.Adding(fmt.Sprintf(definition, ", {name: text, type: string, nullable: true}", 3, "tenant", 2)))
		c.Kill("n1", 1)
		c.Start("n1")
		c.Produce(0, 200)
		time.Sleep(20 * time.Second)
		c.WantExact("n1", "ranged", 200)
		table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("ranged")
		if p := table.Partitions; len(p) != 2 || len(p[0].Tablets) != 2 || len(p[1].Tablets) != 6 {
			t.Errorf("got the ranges %+v, want 2 and 6 tablets", p)
		}
	})
}
