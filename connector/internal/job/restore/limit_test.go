package restore_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// TestRestoreKeepsEarlySleep restores a backup in which tablets sleep ahead of the checkpoint. Until
// the connector has read their records again, snapshots must count them, and retention must wait.
func TestRestoreKeepsEarlySleep(t *testing.T) {
	for table, q := range map[string]api.RestoreRequest{"events": {}, "copy": {Table: "events", As: "copy"}} {
		t.Run(table, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const days = 8
				c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig,
					kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
				c.TabletLimit = 8
				c.AllowVault()
				c.StartAll()
				defer c.StopAll()
				c.ProduceOldDays(days)
				c.AwaitTables("n1")
				c.AwaitThat("a tablet sleeps ahead of the checkpoint", func() bool { return c.EventsTable().SleepLedger != nil })
				c.BackUp(clustertest.Vault)
				c.SleepAfter = time.Second
				c.ReplaceCluster(1)
				c.Restore(q)

				n := c.Nodes["n1"]
				restored := func() *catalog.Table { t, _ := n.Catalog.Snapshot().Table(table); return t }
				if restored().SleepLedger == nil {
					t.Fatal("the restored table has forgotten the tablets that slept early")
				}
				checkpoint := n.Catalog.Checkpoints()[0]
				settled, err := n.Reader.SettleTable(t.Context(), table, 0)
				c.Must(err)
				if checkpoint.Next != 0 || settled.Nothing[checkpoint.Source] != days {
					t.Errorf("at checkpoint %d, a snapshot claims no record from %d on, want 0 and %d",
						checkpoint.Next, settled.Nothing[checkpoint.Source], days)
				}
				first, _ := restored().Partition(restored().SleepLedger.Low)
				_, err = n.System.Commit(t.Context(), catalog.DropRanges{Table: table, Below: first.High})
				if no, ok := errors.AsType[*catalog.RefusedError](err); !ok || no.Code != catalog.TableInUse {
					t.Errorf("the drop of a range whose records will be read again: got %v", err)
				}
				c.ResumeConnector(checkpoint.Source.Connector)
				c.AwaitThat("the checkpoint passes", func() bool { return restored().SleepLedger == nil })
				c.AwaitRestored(table, "id", days)
			})
		})
	}
}
