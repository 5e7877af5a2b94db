package exporter_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/status"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// onceExported runs a test once the table events has been exported for the first time. edits are pairs of
// old and new text in clustertest.Config.
func onceExported(t *testing.T, nodes int, every time.Duration, test func(c *clustertest.Cluster), edits ...string) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer(edits...).Replace(clustertest.Config)
		config += fmt.Sprintf("exports: [{table: events, to: /lake, every: %s}]\n", every)
		c := clustertest.NewOf(t, nodes, nodes, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.Shared = vfs.NewFaulty(vfs.NewMem())
		c.Timings.Heartbeat, c.Timings.Commit = 2*time.Second, time.Second
		c.StartAll()
		defer c.StopAll()
		c.AwaitExport("n1", time.Now())
		test(c)
	})
}

// polledThrough returns the time that nyala wait compares with.
func polledThrough(c *clustertest.Cluster, node string) time.Time {
	var got api.Completeness
	c.Must(c.CallNode(node, "GET", "/api/v1/tables/events/completeness", nil, &got))
	return time.UnixMicro(int64(got.Exports[0].CompleteThrough))
}

func nextMultiple(every time.Duration) time.Time { return time.Now().Truncate(every).Add(every) }

func TestExportHasTheRecordsUpToItsScheduledTime(t *testing.T) {
	onceExported(t, 1, 20*time.Second, func(c *clustertest.Cluster) {
		due := nextMultiple(20 * time.Second)
		time.Sleep(time.Until(due) - time.Millisecond)
		c.Produce(0, 10)
		e := c.AwaitExport("n1", due)
		if e.Last.Rows != 10 || int64(e.CompleteThrough) < due.UnixMicro() || e.Last.Timestamp > due.Add(4*time.Second).UnixMicro() {
			c.T.Fatalf("got %s for the run of %s", clustertest.JSON(e), due)
		}

		p, _ := place.Open("/lake/events", place.Options{FS: c.Shared})
		snapshots, err := exported.Snapshots(c.T.Context(), p)
		c.Must(err)
		if got := snapshots[len(snapshots)-1].Summary[iceberg.CompleteThroughKey]; got != e.CompleteThrough.String() {
			c.T.Errorf("the summary has %q, want %s", got, e.CompleteThrough)
		}
		c.AwaitMetrics("n1", fmt.Sprint(`cluster_export_complete_through_timestamp_seconds{table="events",to="/lake/events"} `,
			e.CompleteThrough.Seconds()))
	})
}

func TestExportRunsAgainWhenItsTableHasCaughtUp(t *testing.T) {
	onceExported(t, 1, 2*time.Minute, func(c *clustertest.Cluster) {
		time.Sleep(10 * time.Second)
		c.SetDesired(catalog.Paused)
		c.Produce(0, 10)
		due := nextMultiple(2 * time.Minute)
		if e := c.AwaitExport("n1", due); e.Last.Rows != 0 || e.CompleteThrough == 0 || !polledThrough(c, "n1").Before(due) {
			c.T.Fatalf("got %s with a paused connector", clustertest.JSON(e))
		}

		c.SetDesired(catalog.Running)
		time.Sleep(20 * time.Second)
		if e := c.AwaitExport("n1", due); e.Last.Rows != 10 || polledThrough(c, "n1").Before(due) {
			c.T.Errorf("got %s after the connector was resumed", clustertest.JSON(e))
		}
	})
}

// wantUnhealthyAfterRestart expects each status from the restart of n1 on to have a text.
func wantUnhealthyAfterRestart(c *clustertest.Cluster, text string) {
	c.T.Helper()
	c.AwaitThat("the status has "+text, func() bool { return !c.Nodes["n1"].Cluster.Status(c.T.Context()).Healthy })
	c.AwaitStatusText(false, text)
	c.Kill("n1", 0)
	c.Start("n1")
	for i := range 100 {
		s := c.Nodes["n1"].Cluster.Status(c.T.Context())
		named := strings.Contains(fmt.Sprint(s.Reasons, clustertest.Effects(&s)), text)
		if s.Healthy || !named && c.Nodes["n1"].Local.NotReady() == "" {
			c.T.Fatalf("status %d after the restart has the reasons %q, want %q", i, s.Reasons, text)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func TestExportThatIsBehindIsUnhealthy(t *testing.T) {
	onceExported(t, 1, 10*time.Second, func(c *clustertest.Cluster) {
		time.Sleep(15 * time.Second)
		c.SetDesired(catalog.Paused)
		time.Sleep(time.Minute)
		c.AwaitStatusText(true, "")

		wantUnhealthyAfterRestart(c, "because connector app is paused")
		if e := c.AwaitExport("n1", time.Now()); e.OverdueSeconds == 0 {
			c.T.Errorf("got %s, want it overdue although it runs", clustertest.JSON(e))
		}
		c.SetDesired(catalog.Running)
		c.AwaitHealthy("n1")
	})
}

func TestExportWhoseTableWasNeverCompleteIsUnhealthy(t *testing.T) {
	onceExported(t, 1, 10*time.Second, func(c *clustertest.Cluster) {
		c.AwaitStatusText(false, "topic later cannot be read")
		time.Sleep(time.Minute)
		c.AwaitStatusText(false, "because connector app reads the topic later, which does not exist")
	}, "topics: [app]", "topics: [app, later]")
}

// The interval is so long that the export is not overdue.
func TestFailingExportStaysUnhealthyThroughARestart(t *testing.T) {
	for _, op := range []vfs.Op{vfs.OpCreate, vfs.OpList} { // with the former, a new writer finds the last export
		onceExported(t, 1, 2*time.Minute, func(c *clustertest.Cluster) {
			repair := c.Shared.Add(vfs.Rule{Op: op, Err: errors.New("the disk is broken")})
			wantUnhealthyAfterRestart(c, "the disk is broken")
			repair()
			c.AwaitHealthy("n1")
			c.AwaitThat("the catalog forgets the failure", func() bool {
				duty, _ := c.Nodes["n1"].Catalog.Snapshot().Duty(catalog.DutyID{Kind: catalog.DutyExport, Subject: "/lake/events"})
				return duty.Failure == catalog.Failure{}
			})
		})
	}
}

// A node restarts within a second, so the record must not be younger than what its writer has reported.
func TestExportBecomesUnhealthyByItsRecord(t *testing.T) {
	onceExported(t, 1, 2*time.Minute, func(c *clustertest.Cluster) {
		time.Sleep(700 * time.Millisecond)
		c.Must(c.CallNode("n1", "POST", "/api/v1/exports", nil, new([]api.Export)))
		c.Shared.Add(vfs.Rule{Op: vfs.OpList, Err: errors.New("the disk is broken")})

		time.Sleep(time.Until(nextMultiple(2 * time.Minute).Add(status.FailingLimit - 3*time.Second)))
		for i := 0; i < 60 && c.Nodes["n1"].Cluster.Status(c.T.Context()).Healthy; i++ {
			time.Sleep(100 * time.Millisecond)
		}

		duty, _ := c.Nodes["n1"].Catalog.Snapshot().Duty(catalog.DutyID{Kind: catalog.DutyExport, Subject: "/lake/events"})
		failing := time.Since(time.UnixMicro(int64(duty.Failure.Since)))
		if failing < status.FailingLimit || failing > status.FailingLimit+time.Second {
			c.T.Errorf("the cluster has become unhealthy %s after the recorded start of the failure", failing)
		}
	})
}

func TestTimeOfAnExportOutlastsItsWriter(t *testing.T) {
	onceExported(t, 3, 30*time.Second, func(c *clustertest.Cluster) {
		before := c.AwaitExport("n1", nextMultiple(30*time.Second))
		time.Sleep(3 * time.Second)
		c.Shared.Add(vfs.Rule{Op: vfs.OpList, Err: errors.New("the disk is broken")})
		c.Kill(before.Node, 0)
		time.Sleep(10 * time.Second)

		other := map[bool]string{false: "n1", true: "n2"}[before.Node == "n1"]
		after := c.Nodes[other].Cluster.Status(c.T.Context()).Exports[0]
		polled := api.Instant(polledThrough(c, other).UnixMicro())
		if after.Last != nil || polled == 0 || after.CompleteThrough != before.CompleteThrough || polled != before.CompleteThrough {
			c.T.Errorf("got %s and %s, want %s", clustertest.JSON(after), polled, before.CompleteThrough)
		}
	})
}
