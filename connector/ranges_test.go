package connector

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/store/vfs"
)

const rangedConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: at, type: timestamp}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [at, id]
    range: {column: at, every: 1d, ahead: 1}
connectors:
  - name: app
    topics: [app]
    table: events
    add: {kafka_offset: offset, kafka_partition: partition}
`

// produceAt produces a record for each number, which is its time.
func (c *cluster) produceAt(times ...int64) {
	c.t.Helper()
	var values []string
	for i, at := range times {
		values = append(values, fmt.Sprintf(`{"id":%d,"at":%d}`, i, at))
	}
	c.produceValues(values...)
}

// TestOutOfBoundsTimesCreateNoRanges has producers that use other time units than the connector
// expects, and one whose rows are late. The wrong units create neither ranges nor rows, and block
// nothing.
func TestOutOfBoundsTimesCreateNoRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.startAll()
		now := time.Now()
		var times []int64
		for i := range 100 {
			times = append(times, now.UnixMilli(), now.Unix()+int64(i)*86400, now.UnixMicro()+int64(i)*86400e6,
				now.AddDate(0, 0, -i%20).UnixMilli())
		}
		c.produceAt(times...)
		c.await("n1", 200)
		status := c.nodes["n1"].status(context.Background())
		for range 600 {
			if calm(&status) {
				break
			}
			time.Sleep(100 * time.Millisecond)
			status = c.nodes["n1"].status(context.Background())
		}
		if !calm(&status) {
			t.Errorf("got reasons other than rejected records: %q", status.Reasons)
		}
		if tablets := len(status.Tablets); tablets > 30 {
			t.Errorf("%d tablets, want one for each day with rows, and few others", tablets)
		}
		c.stopAll()
	})
}

// TestBackfillWaitsForNoSleep has one chunk with more days than a table usually keeps awake.
func TestBackfillWaitsForNoSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.produceBackfill()
		c.startAll()
		defer c.stopAll()
		c.wantRowsWithoutSleep(backfillDays)
	})
}

// TestBackfillOutlastsAnElection has the first attempt to create the ranges time out.
func TestBackfillOutlastsAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		defer c.stopAll()
		c.produceAt(time.Now().UnixMilli() - 1)
		c.await("n1", 1)
		reader := c.reader()
		c.isolate(reader, true)
		c.produceBackfill()
		time.Sleep(4 * time.Second)
		c.isolate(reader, false)
		c.wantRowsWithoutSleep(1 + backfillDays)
	})
}

// TestBackfillLimitsReplicatedTablets has memory for more tablets than one CPU can keep awake.
func TestBackfillLimitsReplicatedTablets(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		var values []int64
		for d := range backfillDays {
			values = append(values, time.Now().AddDate(0, 0, -d).UnixMicro())
		}
		c.nodes["n1"].router.EnsureRanges(t.Context(), "events", values)
		if got := len(c.eventsTable().Partitions); got != 300 {
			t.Errorf("got %d ranges, want the usual limit of 300", got)
		}
	})
}

const backfillDays = 320

func (c *cluster) produceBackfill() {
	var times []int64
	for d := range backfillDays {
		times = append(times, time.Now().AddDate(0, 0, -d).UnixMilli())
	}
	c.produceAt(times...)
}

func (c *cluster) wantRowsWithoutSleep(rows int) {
	c.t.Helper()
	c.await("n1", rows)
	for _, tablet := range c.nodes["n1"].catalog.Snapshot().Tablets {
		if tablet.Wakes > 0 {
			c.t.Fatalf("tablet %d slept before it got its row", tablet.ID)
		}
	}
}

// TestRangeWaits stops two of three nodes, so that no range can be created. The status says what
// the partition is waiting for.
func TestRangeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 1, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		c.produceAt(time.Now().UnixMilli())
		c.await("n1", 1)
		reader := c.reader()
		for _, node := range c.config.Cluster.Nodes {
			if node.ID != reader {
				c.kill(node.ID, 1)
			}
		}
		c.produceAt(time.Now().AddDate(0, 0, -5).UnixMilli())
		const want = "connector app: partition 0 of app waits for a range of table events: the catalog cannot be changed"
		said := false
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			s := c.nodes[reader].status(context.Background())
			for _, reason := range s.Reasons {
				said = said || strings.HasPrefix(reason, want)
			}
			if said {
				break
			}
		}
		if !said {
			t.Errorf("got %q, want %q among them", c.nodes[reader].status(context.Background()).Reasons, want)
		}
		for _, node := range c.config.Cluster.Nodes {
			if node.ID != reader {
				c.start(node.ID)
			}
		}
		c.await(reader, 2)
		c.stopAll()
	})
}

// TestVerifyWhileRangeIsCreated: the catalog has a new range, and no node has created its replicas
// yet.
func TestVerifyWhileRangeIsCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		defer c.stopAll()
		c.produceAt(time.Now().UnixMilli())
		c.await("n1", 1)
		for _, d := range c.disks {
			d.add(vfs.Rule{Op: vfs.OpSync, Path: "manifest*", Delay: time.Second})
		}
		n := c.nodes["n1"]
		made, err := n.system.Propose(t.Context(), catalog.EnsureRange{Table: "events", Value: time.Now().AddDate(0, 0, -5).UnixMicro()})
		if err == nil {
			_, err = n.catalog.Await(t.Context(), made.Generation)
		}
		if err != nil {
			t.Fatal(err)
		}
		if v, err := c.verify("n1", "events"); err != nil || !v.result.Exact {
			t.Fatalf("got %s, %v, want an exact table", text(v), err)
		}
	})
}
