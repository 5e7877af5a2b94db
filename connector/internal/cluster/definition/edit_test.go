package definition_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func remove(c *clustertest.Cluster, target string) (plan api.Plan, err error) {
	err = c.CallNode("n1", http.MethodDelete, "/api/v1/connectors/"+target, nil, &plan)
	return plan, err
}

func TestRemovedConnectorContinuesAtItsCheckpoints(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 100)
		c.Await("n1", 100)
		_, err := remove(c, "ap")
		clustertest.WantRemote(t, err, "connector_not_found", "connector list")
		plan, err := remove(c, "app")
		if err != nil || !strings.Contains(fmt.Sprint(plan.Warnings), "checkpoints stay") {
			t.Fatalf("got %+v, %v", plan, err)
		}
		c.AwaitRevision(2)
		c.Produce(100, 200)
		c.AwaitStatusText(true, "table events gets no rows from Kafka")
		const lost = `nyala_cluster_table_lost_connector{table="events"} `
		if body := c.Request("n1", http.MethodGet, "/metrics").Body.String(); !strings.Contains(body, lost+"1") {
			t.Errorf("the metrics lack %s1", lost)
		}
		c.Apply(clustertest.Replacing(c.Config.ShownDefinition()))
		c.Await("n1", 200)
		c.WantExact("n1", "events", 200)
	})
}

// The restored connector is below its cut, and nobody will resume it.
func TestRemovedConnectorBlocksNoRebuild(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		c.BackUpAround("backup.listed", func() { c.Produce(100, 200); c.Await("n1", 200) })
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		plan, err := remove(c, "app")
		c.Must(err)
		c.AwaitRevision(plan.Revision)
		req := clustertest.Adding(c.EditedTable("buckets: 2", "buckets: 3"))
		req.Rebuild = true
		_, err = c.Submit("n1", req)
		c.Must(err)
		c.AwaitRebuild("n1")
		c.Apply(clustertest.Adding("connectors:" + strings.Split(c.Config.ShownDefinition(), "connectors:")[1]))
		c.ResumeConnector("app")
		c.Produce(200, 300)
		c.AwaitRestored("events", "id", 300)
	})
}

// The backup has a removed connector whose secret is gone, and the cluster one with another's name.
func TestRemovedConnectorBlocksNoRestore(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		c.Apply(clustertest.Adding("connectors: [{name: old, topics: [app], table: events, hash_columns: [text], hash_secret: " +
			strings.Repeat("s", 32) + ", add: {kafka_offset: offset, kafka_partition: partition}}]"))
		removal, err := remove(c, "old")
		c.Must(err)
		// The table's other connector has hashed with that secret too, and needs it until its next checkpoint.
		c.AwaitRevision(removal.Revision)
		c.AwaitThat("app no longer needs the secret", func() bool {
			catalog := c.Nodes["n1"].Catalog
			k, _ := catalog.Snapshot().Connector("app")
			return k.OldestNeeded(catalog.Checkpoint) == k.InForce().Version
		})
		c.BackUp(clustertest.Vault)
		c.ReplaceCluster(1)
		c.Apply(clustertest.Adding(strings.Replace(clustertest.SecondTable, "second, topics", "app, topics", 1)))
		plan, err := remove(c, "app")
		c.Must(err)
		c.AwaitRevision(plan.Revision)
		if warnings := c.Restore(api.RestoreRequest{}); !strings.Contains(warnings, "the removed connector old") {
			c.T.Errorf("got %s", warnings)
		}
		c.Produce(100, 200)
		c.ResumeConnector("app-events")
		c.AwaitRestored("events", "id", 200)
	})
}
