package recovery_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// createLate creates a table with a tablet of one replica on each node that is up.
func createLate(c *clustertest.Cluster, via string) {
	like := c.EventsTable()
	spec := catalog.TableSpec{Name: "late", Schema: new(*like.Schema), Replicas: 1}
	spec.Schema.Buckets = 5
	_, err := c.Nodes[via].System.Commit(c.T.Context(), catalog.CreateTable{Spec: spec.WithDefaults()})
	c.Must(err)
}

func wantStaleReport(c *clustertest.Cluster, err error, text string) {
	c.T.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.T.Fatalf("got %v, want the rejection %q", err, text)
	}
}

func TestRecoveryIsRejectedIfANewerCatalogHasLostMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithThreeVoters(t)
		defer c.StopAll()
		c.AwaitFormat("n5")
		c.Isolate("n5", true)
		time.Sleep(5 * time.Second)
		createLate(c, "n1")
		time.Sleep(2 * time.Second)
		lost := []string{"n1", "n2", "n3"}
		for _, id := range lost {
			c.Kill(id, 0)
		}
		c.Isolate("n5", false)
		time.Sleep(5 * time.Second)

		_, err := c.Recovery("n5", http.MethodPost, lost...)
		wantStaleReport(c, err, "nothing was changed: run the command on n4")
		report, err := c.Recovery("n4", http.MethodPost, lost...)
		isReplaced := func(t api.LostTablet) bool { return t.Table == "late" && t.Replaced }
		if !slices.ContainsFunc(report.Tablets, isReplaced) || report.Catalog == "" {
			t.Errorf("got %+v, %v, want the catalog to be recovered, and tablets of the late table to be replaced", report, err)
		}
	})
}

// TestRecoveryStopsIfTheRecoveredCatalogHasLostMore: after a power cut, the remaining node has entries in
// its log that it cannot know to be committed.
func TestRecoveryStopsIfTheRecoveredCatalogHasLostMore(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitFormat("n1")
		time.Sleep(5 * time.Second)
		createLate(c, "n1")
		time.Sleep(100 * time.Millisecond)
		for _, id := range c.IDs() {
			c.Kill(id, 1)
		}
		c.Start("n1")
		time.Sleep(15 * time.Second)

		_, err := c.Recovery("n1", http.MethodPost, "n2", "n3")
		wantStaleReport(c, err, "No tablet was changed")
		wantStaleReport(c, err, "the catalog may lack what happened after")

		// Neither does the report of another set of tablets pass.
		w := c.Request("n1", http.MethodPost, "/api/v1/recovery?lost=n2,n3&report=00")
		if !strings.Contains(w.Body.String(), "stale_report") {
			t.Errorf("got %s, want stale_report", w.Body)
		}

		_, err = c.Recovery("n1", http.MethodPost, "n2", "n3")
		c.Must(err)
		time.Sleep(5 * time.Second)
		_, err = c.Table("n1", "late", "id")
		c.Must(err)
	})
}
