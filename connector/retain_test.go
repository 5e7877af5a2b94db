package connector

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/read"
	"nyala/store/schema"
)

// retainConfig is rangedConfig with another range.
func retainConfig(keys string) string {
	return strings.Replace(rangedConfig, "every: 1d, ahead: 1", keys, 1)
}

// awaitDecided waits until the checkpoints of topic app have passed the given number of records,
// and returns the connector's status.
func (c *cluster) awaitDecided(id string, records int64) api.Connector {
	c.t.Helper()
	var s api.Status
	for range 1200 {
		s = c.nodes[id].status(context.Background())
		passed := int64(0)
		for _, p := range s.Connectors[0].Partitions {
			passed += p.Checkpoint
		}
		if passed == records && s.Connectors[0].LagRecords == 0 {
			time.Sleep(time.Second) // for the counters to catch up
			return c.nodes[id].status(context.Background()).Connectors[0]
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("not decided: %s", text(s.Connectors))
	return api.Connector{}
}

// TestBacklogOlderThanRetain reads a year of records into a table that keeps 90 days. The older
// ones create neither ranges nor rows: they are counted or, if the range is so configured, become
// dead letters.
func TestBacklogOlderThanRetain(t *testing.T) {
	for late, letters := range map[configs.Late]bool{configs.LateSkip: false, configs.LateDeadLetter: true} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterOf(t, 1, 1, 1, retainConfig("every: 1d, ahead: 1, retain: 90d, late: "+string(late)), kfake.NumBrokers(1),
				kfake.Ports(9092), kfake.SeedTopics(2, "app"))
			const days, kept = 365, 91 // the day that began 90 days ago is kept
			var times []int64
			for d := range days {
				at := time.Now().Add(12*time.Hour).AddDate(0, 0, -d).UnixMilli()
				times = append(times, at, at, at)
			}
			c.produceAt(times...)
			c.startAll()
			got := c.awaitDecided("n1", 3*days)
			c.wantExact("n1", "events", 3*kept)
			table, _ := c.nodes["n1"].catalog.Snapshot().Table("events")
			if n := len(table.Partitions); n > kept+2 {
				t.Errorf("late: %s: %d ranges, want one for each day that is kept, and few others", late, n)
			}
			from := time.Now().AddDate(0, 0, -kept+1).Format(time.DateOnly) + "T00:00:00Z"
			if s, err := c.nodes["n1"].routes.Snapshots.Snapshot(context.Background(), "events", 0); err != nil || s.KeptFrom != from {
				t.Errorf("an export says that rows are kept from %q on, %v, want %s", s.KeptFrom, err, from)
			}
			rows, err := c.table("n1", schema.DeadLettersTable, "reason")
			if err != nil {
				t.Fatal(err)
			}
			want := map[bool][2]int{false: {3 * (days - kept), 0}, true: {0, 3 * (days - kept)}}[letters]
			if got.Late != int64(want[0]) || len(rows) != want[1] {
				t.Errorf("late: %s: got %d records left out and %d dead letters, want %v: %.300q", late, got.Late, len(rows), want, rows)
			}
			c.stopAll()
		})
	}
}

// TestOldRangesAreDropped lets time pass on three nodes. Some records are on time, some are late,
// and one producer has a wrong clock. A node loses power meanwhile. Old ranges are dropped, none
// returns, and every record is accounted for.
func TestOldRangesAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, retainConfig("every: 20s, ahead: 1, retain: 100s"), kfake.NumBrokers(1), kfake.Ports(9092),
			kfake.SeedTopics(2, "app"))
		c.timings.Heartbeat, c.timings.Commit = 2*time.Second, time.Second
		c.startAll()
		c.awaitTables("n1")
		records, late := 0, 0
		floor := int64(0)
		for step := range 15 {
			now := time.Now()
			c.produceAt(now.UnixMilli(), now.Add(-time.Minute).UnixMilli(), now.Add(-time.Hour).UnixMilli(),
				now.AddDate(0, 0, -40).UnixMilli())
			records, late = records+4, late+2
			switch step {
			case 6:
				c.kill("n2", 0.5)
			case 8:
				c.start("n2")
			}
			time.Sleep(20 * time.Second)
			table, _ := c.nodes["n1"].catalog.Snapshot().Table("events")
			if table.Floor < floor {
				t.Fatalf("the floor went from %d to %d", floor, table.Floor)
			}
			floor = table.Floor
		}
		got := c.awaitDecided("n1", int64(records))
		if got.Late > int64(late) || got.Late < int64(late)/2 { // n2's count was lost when it died
			t.Errorf("%d records were left out, want %d, less those that the killed node counted", got.Late, late)
		}
		table, _ := c.nodes["n1"].catalog.Snapshot().Table("events")
		if n := len(table.Partitions); n < 5 || n > 9 {
			t.Errorf("%d ranges, want one for each that is kept, and few others", n)
		}
		v, err := c.verify("n3", "events")
		if err != nil || !v.result.Exact || !v.result.Complete || v.result.Dropped < int64(late) {
			t.Errorf("verify: %s, %s, %v", text(v.result), text(v.differences), err)
		}
		c.awaitHealthy("n1")
		c.stopAll()
	})
}

// TestRetainChanged changes how long rows are kept, node by node, without a new table.
func TestRetainChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, retainConfig("every: 1d, ahead: 1"), kfake.NumBrokers(1), kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.startAll()
		for d := range 30 {
			c.produceAt(time.Now().AddDate(0, 0, -d).UnixMilli())
		}
		c.await("n1", 30)
		week := *c.config
		week.Tables = append([]configs.Table(nil), c.config.Tables...)
		r := *week.Tables[0].Range
		r.Retain = 7 * 24 * time.Hour.Microseconds()
		week.Tables[0].Range = &r
		restart := func(id string, file *configs.Config) {
			c.given[id] = file
			c.kill(id, 1)
			c.start(id)
			c.awaitHealthy("n1")
		}
		restart("n2", &week)
		time.Sleep(5 * time.Second)
		c.wantWarning("n1",
			"table events: `retain` differs between the nodes (forever on n1, n3; for 7 days on n2): its rows are kept forever")
		c.await("n1", 30)
		restart("n3", &week)
		restart("n1", &week)
		for range 30 { // ranges are dropped once their tablets sleep
			if rows, err := c.rows("n2"); err == nil && len(rows) == 8 {
				break
			}
			time.Sleep(10 * time.Second)
		}
		c.await("n2", 8)
		c.wantExact("n2", "events", 8)
		for _, id := range []string{"n1", "n2", "n3"} {
			restart(id, c.config)
		}
		time.Sleep(5 * time.Second)
		table, _ := c.nodes["n1"].catalog.Snapshot().Table("events")
		if table.Retain != 0 {
			t.Errorf("got retain %d, want none", table.Retain)
		}
		c.produceAt(time.Now().AddDate(0, 0, -20).UnixMilli())
		if got := c.awaitDecided("n1", 31); got.Late != 1 {
			t.Errorf("a dropped range came back: %s", text(got))
		}
		c.await("n1", 8)
		c.stopAll()
	})
}

// TestVerifyAfterADrop verifies at a timestamp at which a dropped range was still readable, because
// the clock that dropped it was ahead. A late record for that range has no row, which is not a
// difference.
func TestVerifyAfterADrop(t *testing.T) {
	for _, late := range []configs.Late{configs.LateSkip, configs.LateDeadLetter} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterOf(t, 1, 1, 1, retainConfig("every: 20s, ahead: 1, retain: 100s, late: "+string(late)), kfake.NumBrokers(1),
				kfake.Ports(9092), kfake.SeedTopics(1, "app"))
			c.startAll()
			old := time.Now().UnixMilli()
			c.produceAt(old)
			c.await("n1", 1)
			c.clocks["n1"].set(5*time.Minute, 0)
			for range 3000 {
				if table, _ := c.nodes["n1"].catalog.Snapshot().Table("events"); table.Floor > old*1000 {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			c.clocks["n1"].set(0, 0)
			c.produceValues(fmt.Sprintf(`{"id":7,"at":%d}`, old))
			c.awaitDecided("n1", 2)
			v, err := c.verify("n1", "events")
			if err != nil || !v.result.Exact || v.result.Rows != 1 || v.result.Dropped != 2 {
				t.Errorf("late: %s: got %s, %s, %v", late, text(v.result), text(v.differences), err)
			}
			c.stopAll()
		})
	}
}

// TestWrongClockDropsNothing sets the clock of the node that drops old ranges a month ahead.
// Today's rows stay, and the status names the node. They are dropped once all clocks agree that
// they have expired, and an operator confirms it.
func TestWrongClockDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, retainConfig("every: 1d, ahead: 1, retain: 2d"), kfake.NumBrokers(1), kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.sleep, c.timings.Heartbeat, c.timings.Commit = 5*time.Second, 2*time.Second, time.Second
		c.startAll()
		c.produceAt(time.Now().Add(time.Hour).UnixMilli())
		c.await("n1", 1)
		ahead := ""
		for id, n := range c.nodes {
			if n.system.Member().IsLeader() {
				ahead = id
			}
		}
		c.clocks[ahead].set(30*24*time.Hour, 0)
		time.Sleep(3 * time.Minute)
		c.await("n1", 1)
		if s := c.nodes["n2"].status(context.Background()); !strings.Contains(text(s.Warnings), "the clock of "+ahead+" is 720h") {
			t.Errorf("warnings: %q", s.Warnings)
		}
		for _, clock := range c.clocks {
			clock.set(30*24*time.Hour, 0)
		}
		time.Sleep(time.Minute)
		c.await("n1", 1)
		if w := c.confirmTime(c.clocks["n1"].now()); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		c.await("n1", 0)
		c.stopAll()
	})
}

// TestReadOfDeletedRange: a range is dropped, and deleted after the table's history. A read at an
// earlier timestamp has all rows or is rejected. The other tablets are idle, so their own history
// still reaches back.
func TestReadOfDeletedRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(retainConfig("every: 1m, ahead: 1, retain: 2m"), "connectors:", "    history: 1m\nconnectors:", 1)
		c := newClusterOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		defer c.stopAll()
		c.produceAt(time.Now().Add(-90 * time.Second).UnixMilli())
		c.await("n1", 1)
		_, at := c.count("n1", 0)
		for range 30 {
			time.Sleep(10 * time.Second)
			_, err := c.nodes["n1"].reader.Settle(t.Context(), "events", at, read.AllTablets)
			if err != nil && strings.Contains(err.Error(), "the oldest possible time") {
				return
			}
			if rows, _ := c.count("n1", at); rows != 1 {
				t.Fatalf("got %d rows as of a time when there was one", rows)
			}
		}
		t.Error("the range was never deleted")
	})
}
