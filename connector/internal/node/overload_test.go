package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/store/vfs"
)

// TestOverload: producers are far more than ten times as fast as the disk, which writes 5 MB a
// second and takes 50 ms per fsync, and the backlog far exceeds memory. Memory stays within its
// limit, every partition advances in every interval, backpressure is reported and ends, and all
// rows eventually arrive exactly once.
func TestOverload(t *testing.T) {
	if testing.Short() {
		t.Skip("ingests a backlog that exceeds memory")
	}
	t.Parallel()
	for nodes := 1; nodes <= 3; nodes += 2 {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { overload(t, nodes) })
		})
	}
}

func overload(t *testing.T, nodes int) {
	const partitions, records, size = 16, 48_000, 500
	config := strings.ReplaceAll(clustertest.Config, "buckets: 2", "buckets: 8")
	c := clustertest.NewOf(t, nodes, nodes, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(partitions, "app"))
	c.Broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		// Within a fetch session, kfake first serves the partitions that it served last, whereas
		// Kafka rotates them. Without a session, the client rotates them.
		q := r.(*kmsg.FetchRequest)
		q.SessionID, q.SessionEpoch = 0, -1
		c.Broker.KeepControl()
		return nil, nil, false
	})
	c.Config.Node.MemoryBytes = 6 << 20 // below the allowed minimum, because a bubble can hold little
	c.Flush, c.Segment = node.FlushOptions{}, 1<<20
	for id := range c.Disks {
		c.Disks[id].Faulty = vfs.NewFaulty(vfs.NewSlow(c.Disks[id].Mem, 5_000_000, 50*time.Millisecond))
	}
	for p := range int32(partitions) {
		values := make([]string, records/partitions)
		for i := range values {
			values[i] = fmt.Sprintf(`{"tenant":%d,"id":%d,"text":"%0*d"}`, p, i, size, i*i)
		}
		c.Send(p, values...)
	}
	c.StartAll()
	defer c.StopAll()
	begin := time.Now()
	w := overloaded{t: t, c: c, began: begin, low: map[int32]int64{}}
	for w.read() < records {
		if time.Since(begin) > 10*time.Minute {
			t.Fatalf("after %s: %d of %d records are through: %v", time.Since(begin), w.read(), records, w.status.Reasons)
		}
		w.watch(10 * time.Second)
	}
	if !w.paused {
		t.Error("nothing ever waited for memory")
	}
	c.Await("n1", records)
	t.Logf("%d records through after %s; at most %d%% of the memory for rows in use", records, time.Since(begin).Round(time.Second), w.most)
}

// overloaded monitors an overloaded cluster.
type overloaded struct {
	t      *testing.T
	c      *clustertest.Cluster
	began  time.Time
	status api.Status
	low    map[int32]int64 // watermarks at the end of the last interval
	ready  bool            // all tablets had leaders then
	paused bool            // backpressure was applied
	most   int64           // peak memory use, in percent
}

// read returns the number of processed records.
func (w *overloaded) read() (n int64) {
	w.status = w.c.Nodes["n1"].Cluster.Status(w.t.Context())
	for _, p := range w.status.Connectors[0].Partitions {
		n += p.Watermark
	}
	return n
}

// watch lets an interval pass. Every lagging partition that was being read before it must have
// advanced, provided that all tablets had leaders by then. With three nodes on such disks, the
// first interval ends while tablets are still being created.
func (w *overloaded) watch(interval time.Duration) {
	for end := time.Now().Add(interval); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for id, n := range w.c.Nodes {
			b := n.Tablets.Budget()
			// Records that other nodes read also become rows here, and data in flight briefly
			// counts twice.
			others := int64(len(w.c.Nodes)) * node.RecordsMemory(w.c.Config.Node.MemoryBytes)
			u := b.Usage()
			used := u.Rows + u.Resident + u.Acquired + u.Lent
			w.most = max(w.most, 100*used/b.Limit())
			// The buffers of a compaction do not shrink with a node this far below the minimum.
			if used > b.Limit()+b.Limit()/10+others || u.Compacting > 48<<20 {
				w.t.Fatalf("%s: of %d bytes, %+v are in use", id, b.Limit(), u)
			}
			for _, f := range n.Local.ConnectorStatus() {
				if strings.HasPrefix(f.Reason, api.PausedMemory) {
					w.paused = true
				} else if f.Reason != "" {
					w.t.Errorf("%s: %s", id, f.Reason)
				}
			}
		}
	}
	w.read()
	for _, p := range w.status.Connectors[0].Partitions {
		before, known := w.low[p.Partition]
		if known && w.ready && p.Watermark == before && p.LagRecords > 0 {
			w.t.Errorf("after %s: partition %d stands at %d for %s: %s", time.Since(w.began), p.Partition, before, interval, p.Reason)
		}
		if p.State == api.ConnectorRunning {
			w.low[p.Partition] = p.Watermark
		}
	}
	w.ready = !slices.ContainsFunc(w.status.Tablets, func(t api.Tablet) bool { return t.Leader == "" })
}
