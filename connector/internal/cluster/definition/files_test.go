package definition_test

import (
	"slices"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestOneFileAloneChangesNothing(t *testing.T) {
	clustertest.WithRevisionOne(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		ids := c.IDs()
		leader := ids[slices.IndexFunc(ids, func(id string) bool { return c.Nodes[id].System.Leads() })]
		c.Reload(c.EditedFile("events", "other", "name: app", "name: other", "[app]", "[idle]"), leader)
		c.Produce(0, 100)
		c.Await("n1", 100)
		for id, n := range c.Nodes {
			view, running := n.Catalog.Snapshot(), n.Connectors.All()
			if _, created := view.Table("other"); created || view.Definition.Newest().Number != 1 || running["app"] == nil {
				t.Errorf("%s: got revision %d with %d tables, and %v", id, view.Definition.Newest().Number, len(view.Tables), running)
			}
		}
		c.AwaitStatusText(true, "the definition in the file of "+leader+" takes effect once all nodes have it")
	})
}

func TestOlderFileKeepsAColumnThatWasAddedAgain(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		const column = "      - {name: text, type: string, nullable: true}\n"
		older := c.EditedFile(column, "", "    primary_key", "    dropped_columns: [text]\n    primary_key")
		c.Reload(older, "n1")
		c.AwaitRevision(2)
		c.Reload(c.EditedFile(column, "", "    primary_key", column+"    primary_key"), "n1")
		c.AwaitRevision(3)
		c.Kill("n1", 1)
		c.Configs["n1"] = older
		c.Start("n1")
		c.AwaitStatusText(false, "dropped_columns lists text, which was added again")
		time.Sleep(5 * time.Second)
		if c.EventsTable().Newest().Position("text") < 0 {
			t.Error("the column is gone")
		}
		c.Apply(clustertest.Replacing(older.ShownDefinition()))
		c.AwaitHealthy("n1")
	})
}
