package recovery_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/raftlog"
	"nyala/store/vfs"
)

// The only voter of a tablet is lost during a move. The node of the copy was down, so no write has waited for it.
func TestCopyOfAMoveLosesNoRowWithoutAGap(t *testing.T) {
	for _, point := range []fmt.Stringer{raftlog.ManifestReceived, raftlog.ManifestInstalled} {
		t.Run(point.String(), func(t *testing.T) {
			withFragile(t, clustertest.RangedConfig, func(c *fragile) {
				at := time.Now().AddDate(0, 0, -5).UnixMilli()
				put := func(node string, from, to int) {
					for id := from; id < to; id++ {
						c.PostUntilAnswered(node, "", fmt.Sprintf(`{"at":%d,"id":%d,"kafka_partition":0,"kafka_offset":0}`, at, id))
					}
				}
				put("n1", 0, 5)
				view := func() *catalog.Snapshot { return c.Nodes["n1"].Catalog.Snapshot() }
				c.AwaitThat("the old range sleeps", func() bool { return view().Sleeps(c.EventsTable().Partitions[0]) })
				time.Sleep(20 * time.Second)
				old, _ := view().Tablet(c.EventsTable().Partitions[0].Tablets[0])
				c.lost = old.Leader

				trap := c.Arm(point.String(), "", 0, 1)
				_, err := c.NodeRequest(http.MethodPost, c.lost+"/drain")
				c.Must(err)
				if !trap.Await(time.Minute) {
					c.T.Fatal("no tablet was copied")
				}
				c.Kill(trap.FiredOn(), 1)
				put(c.lost, 5, 10)
				c.Kill(c.lost, 0)
				c.Disks[c.lost] = clustertest.NewDisk(vfs.NewMem())
				c.Start(trap.FiredOn())
				time.Sleep(15 * time.Second)

				c.wantText(remedytest.Nyala(c.Cluster, "unsafe", "recover", c.lost), "table events may lose rows of")
				c.Start(c.lost)
				c.awaitRefill()
				c.wantText(remedytest.Nyala(c.Cluster, "gaps"), "bucket 0 of range [1999-12-27", api.GapTabletLost)

				// The way out is to repeat the direct writes.
				put("n1", 0, 10)
				c.AwaitRowCount("n1", "events", 10)
			}, "buckets: 3", "buckets: 1")
		})
	}
}
