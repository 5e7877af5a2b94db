package rebuild_test

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/rebuild"
	"nyala/offsets"
)

// One node stalls within its share, and is then lost. The others finish theirs meanwhile.
func TestAllNodesCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Config.Tables[0].Hash.Buckets, c.EntryRows = 6, 16
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		trap := &clustertest.Trap{Point: "rebuild.write", Node: "n3", After: 2, Hold: make(chan struct{})}
		c.ArmTrap(trap)
		release := sync.OnceFunc(func() { close(trap.Hold) })
		defer release()                                                    // otherwise n3 could not stop after a failure
		c.BeginRebuild("[tenant, id]", "[id]", "buckets: 6", "buckets: 1") // so that all shares write to one tablet
		if !trap.Await(time.Minute) {
			t.Fatal("n3 copies nothing")
		}
		time.Sleep(5 * time.Second)
		shares := c.Nodes["n1"].Catalog.Snapshot().Rebuild.Shares
		if len(shares) != 3 || shares.Unfinished() != 1 || shares[2].Next == 0 {
			t.Errorf("got the shares %+v", shares)
		}
		var status api.Status
		c.Must(c.CallNode("n1", http.MethodGet, "/api/v1/status", nil, &status))
		if r := c.Progress("n1").Rebuild; r.Copied < 150 || r.Rows != 300 || r.RemainingSeconds == 0 || len(status.Jobs) != 2 {
			t.Errorf("got the progress %+v, and the jobs %s", r, clustertest.JSON(status.Jobs))
		}
		c.Isolate("n3", true)
		c.Produce(0, 320)
		c.AwaitRebuild("n1")
		c.Isolate("n3", false)
		release()
		c.Await("n3", 320)
	})
}

func TestRebuildHoldsOnlyItsOwnHistory(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 100)
		c.Await("n1", 100)
		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { beginNewLayout(c) })
		defer release()
		rebuild := c.Nodes["n1"].Catalog.Snapshot().Rebuild
		c.Nodes["n1"].Reader.Readers.Begin(t.Context(), "a read", rebuild.Old, int64(rebuild.Pass.At)) // as the scan of a large tablet does
		time.Sleep(time.Minute)
		view, now := c.Nodes["n1"].Catalog.Snapshot(), catalog.Micros(time.Now().UnixMicro())
		for _, table := range view.Tables {
			if held := view.HeldIn(table.ID, now); held != 0 != (table.Name == "events") {
				t.Errorf("table %s is held from %d on", table.Name, held)
			}
		}
	})
}

func TestLedgerOfSharesIsNoCompleteCopy(t *testing.T) {
	ledger := map[offsets.Source]int64{}
	for _, partition := range []int32{2, 3, 0, 1} {
		ledger[offsets.Source{Connector: offsets.WriterPrefix, Partition: partition}] = 1
		if got := rebuild.HasCopy(ledger); got != (partition == 1) {
			t.Errorf("got %t for %v", got, ledger)
		}
	}
}
