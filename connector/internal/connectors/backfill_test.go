package connectors_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// TestBackfillBeyondTabletLimit has a chunk, and then a direct write, that need more tablets than may
// be awake. Rows of the current range do not wait for them.
func TestBackfillBeyondTabletLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, days = 16, 24
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.TabletLimit = limit
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		n, done := c.Nodes["n1"], make(chan int)
		go func() {
			for most := 0; ; {
				view := n.Catalog.Snapshot()
				nodes, _ := view.Awake(0)
				awake := nodes["n1"].All
				if awake > limit && most <= limit { // before any consequence fails the test
					t.Errorf("got %d tablets awake, want the limit of %d", awake, limit)
				}
				most = max(most, awake)
				select {
				case <-view.Superseded():
				case done <- most:
					return
				}
			}
		}()
		defer func() {
			if most := <-done; most != limit {
				t.Errorf("got up to %d tablets awake, want the limit of %d", most, limit)
			}
		}()
		const row = `{"id":%[1]d,"at":%[2]d,"kafka_partition":9,"kafka_offset":%[1]d}` + "\n"
		var body strings.Builder
		for d, at := range c.ProduceOldDays(days) {
			fmt.Fprintf(&body, row, 1000+d, at)
		}
		c.AwaitThat("a note on the limit", func() bool {
			return strings.Contains(fmt.Sprint(n.Cluster.Status(t.Context()).Warnings), "a limit of 16, so writes to old ranges wait")
		})
		c.AwaitThat("a tablet sleeps ahead of the checkpoint", func() bool { return c.EventsTable().SleepLedger != nil })
		began := time.Now()
		if p := c.Post("n2", "", fmt.Sprintf(row, 999, began.UnixMilli())); p.Rows != 1 || time.Since(began) > time.Second {
			t.Errorf("a current row: got %+v after %s", p, time.Since(began))
		}
		c.AwaitDecided("n1", days)
		if p := c.Post("n1", "source=load&sequence=1", body.String()); p.Rows != days {
			t.Errorf("a direct write: got %+v", p)
		}
		if rows, _ := c.Count("n3", 0); rows != 2*days+1 || c.EventsTable().SleepLedger != nil {
			t.Errorf("got %d rows and %+v, want %d rows below the checkpoint", rows, c.EventsTable().SleepLedger, 2*days+1)
		}
	})
}

// TestRebuildBeyondTabletLimit has a rebuild whose last step wakes each old tablet for an entry without
// rows. They must make way for the next ones before the step counts as stalled.
func TestRebuildBeyondTabletLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days = 24
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.TabletLimit = 12
		c.StartAll()
		defer c.StopAll()
		c.ProduceOldDays(days)
		c.AwaitDecided("n1", days)
		_, release := c.HoldRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Cut },
			func() { c.BeginRebuild("[at, id]", "[id, at]") })
		time.Sleep(20 * time.Second) // the new tablets go to sleep
		release()
		began := time.Now()
		c.AwaitRebuild("n1")
		if rows, _ := c.Count("n1", 0); rows != days || time.Since(began) > time.Minute {
			t.Errorf("got %d rows after %v, want %d within a minute", rows, time.Since(began), days)
		}
	})
}

// TestOffsetsCoverEarlySleep has a table whose only record beyond the checkpoint is in a sleeping tablet.
func TestOffsetsCoverEarlySleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = time.Second
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		c.Await("n1", 1)
		n := c.Nodes["n1"]
		c.AwaitThat("the range sleeps", func() bool { return n.Catalog.Snapshot().Sleeps(c.EventsTable().Partitions[0]) })
		tablet, _ := n.Catalog.Snapshot().Tablet(c.EventsTable().Partitions[0].Tablets[0])
		source := n.Catalog.Checkpoints()[0].Source
		for _, command := range []catalog.Command{catalog.Wake{Tablet: tablet.ID},
			catalog.Sleep{Tablet: tablet.ID, Wakes: 1, Content: *tablet.Asleep, Ahead: []catalog.Checkpoint{{Source: source, Next: 7}}}} {
			_, err := n.System.Commit(t.Context(), command)
			c.Must(err)
		}
		settled, err := n.Reader.SettleTable(t.Context(), "events", 0)
		c.Must(err)
		if settled.Nothing[source] != 7 {
			t.Errorf("a snapshot claims no record from %d on, want 7", settled.Nothing[source])
		}
		c.BackUp(clustertest.Vault)
		if files := fmt.Sprintf("%s", c.VaultFiles("backups")); !strings.Contains(strings.ReplaceAll(files, " ", ""), `"limit":7`) {
			t.Errorf("a backup does not cover the offsets up to 7: %.3000s", files)
		}
	})
}

// TestStartingBackfillIsHealthy has replicas of a backfill that take seconds to start. One that takes
// much longer is a fault.
func TestStartingBackfillIsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.TabletLimit = 8
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpMkdirAll, Delay: 40 * time.Second})
		c.ProduceAt(time.Now().AddDate(0, 0, -5).UnixMilli(), time.Now().AddDate(0, 0, -6).UnixMilli())
		time.Sleep(3 * time.Second)
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); !s.Healthy || len(c.EventsTable().Partitions) < 4 {
			t.Errorf("while %d ranges start: got %q", len(c.EventsTable().Partitions), s.Reasons)
		}
		time.Sleep(30 * time.Second)
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); !strings.Contains(fmt.Sprint(s.Reasons), "has 0 of 1 replicas") {
			t.Errorf("half a minute later: got %q", s.Reasons)
		}
	})
}
