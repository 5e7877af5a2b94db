package status_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store"
	"nyala/store/schema"
)

// inflate makes the node report 60 GB for some tablets.
func inflate(c *clustertest.Cluster, tablets ...catalog.TabletID) {
	synctest.Wait()
	n := c.Nodes["n1"]
	own := n.Cluster.Own
	n.Cluster.Own = func(describe func(*store.Tablet) store.Status) api.Local {
		l := own(describe)
		for _, id := range tablets {
			if replica, ok := l.Replicas[fmt.Sprint(id)]; ok {
				replica.Bytes = 60e9
				l.Replicas[fmt.Sprint(id)] = replica
			}
		}
		return l
	}
}

func TestLargeTabletsShrinkAsTheNotesSay(t *testing.T) {
	const definition = `
tables:
  - name: events
    columns: [{name: tenant, type: int32}, {name: id, type: int64}, {name: text, type: string}]
    primary_key: [tenant, id]
    hash: {columns: [tenant], buckets: 1}
connectors: [{name: app, topics: [app], table: events}]`
	clustertest.OnOneNode(t, definition, func(t *testing.T, node clustertest.OneNode) {
		c := node.Cluster
		c.Produce(0, 20)
		c.ProduceValues("not json")
		c.AwaitDeadLetters("n1", 1)

		inflate(c, c.EventsTable().Partitions[0].Tablets...)
		r := remedytest.FollowStatus(c, "raise hash.buckets or add a range, with nyala apply --rebuild")
		r.Run("nyala apply", r.Edited("buckets: 1", "buckets: 3"))
		r.WantRows("events", "id,text", clustertest.EventRows(0, 20)...)

		inflate(c, c.EventsTable().Partitions[0].Tablets[0])
		r = remedytest.FollowStatus(c, "so add key columns to hash.columns, with nyala apply --rebuild")
		r.Run("nyala apply", r.Edited("columns: [tenant]", "columns: [tenant, id]"))
		r.WantRows("events", "id,text", clustertest.EventRows(0, 20)...)

		letters, _ := c.Nodes["n1"].Catalog.Snapshot().Table(schema.DeadLettersTable)
		inflate(c, letters.Partitions[0].Tablets...)
		r = remedytest.FollowStatus(c, "delete old dead letters with nyala dead-letters delete")
		r.Run("nyala dead-letters delete", "--where", "time < 2000-01-02")
		r.WantRows(schema.DeadLettersTable, "offset")
		r.WantRows("events", "id,text", clustertest.EventRows(0, 20)...)
	})
}
