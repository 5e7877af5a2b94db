package control_test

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
	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/store/schema"
)

// TestBacklogOlderThanRetain reads a year of records into a table that keeps 90 days. The older
// ones create neither ranges nor rows: they are counted or, if the range is so configured, become
// dead letters.
func TestBacklogOlderThanRetain(t *testing.T) {
	for late, letters := range map[configs.Late]bool{configs.LateSkip: false, configs.LateDeadLetter: true} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewOf(t, 1, 1, 1, clustertest.RetainConfig("every: 1d, ahead: 1, retain: 90d, late: "+string(late)),
				kfake.NumBrokers(1),
				kfake.Ports(9092), kfake.SeedTopics(2, "app"))
			const days, kept = 365, 91 // the day that began 90 days ago is kept
			var times []int64
			for d := range days {
				at := time.Now().Add(12*time.Hour).AddDate(0, 0, -d).UnixMilli()
				times = append(times, at, at, at)
			}
			c.ProduceAt(times...)
			c.StartAll()
			got := c.AwaitDecided("n1", 3*days)
			c.WantExact("n1", "events", 3*kept)
			table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
			if n := len(table.Partitions); n > kept+2 {
				t.Errorf("late: %s: %d ranges, want one for each day that is kept, and few others", late, n)
			}
			from := time.Now().AddDate(0, 0, -kept+1).Format(time.DateOnly) + "T00:00:00Z"
			if s, err := c.Nodes["n1"].Routes.Snapshots.Snapshot(context.Background(), "events", 0); err != nil || s.KeptFrom != from {
				t.Errorf("an export says that rows are kept from %q on, %v, want %s", s.KeptFrom, err, from)
			}
			rows, err := c.Table("n1", schema.DeadLettersTable, "reason")
			if err != nil {
				t.Fatal(err)
			}
			want := map[bool][2]int{false: {3 * (days - kept), 0}, true: {0, 3 * (days - kept)}}[letters]
			if got.Late != int64(want[0]) || len(rows) != want[1] {
				t.Errorf("late: %s: got %d records left out and %d dead letters, want %v: %.300q", late, got.Late, len(rows), want, rows)
			}
			c.StopAll()
		})
	}
}

// TestOldRangesAreDropped lets time pass on three nodes. Some records are on time, some are late,
// and one producer has a wrong clock. A node loses power meanwhile. Old ranges are dropped, none
// returns, and every record is accounted for.
func TestOldRangesAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RetainConfig("every: 20s, ahead: 1, retain: 100s"), kfake.NumBrokers(1),
			kfake.Ports(9092),
			kfake.SeedTopics(2, "app"))
		c.Timings.Heartbeat, c.Timings.Commit = 2*time.Second, time.Second
		c.StartAll()
		c.AwaitTables("n1")
		records, late := 0, 0
		floor := int64(0)
		for step := range 15 {
			now := time.Now()
			c.ProduceAt(now.UnixMilli(), now.Add(-time.Minute).UnixMilli(), now.Add(-time.Hour).UnixMilli(),
				now.AddDate(0, 0, -40).UnixMilli())
			records, late = records+4, late+2
			switch step {
			case 6:
				c.Kill("n2", 0.5)
			case 8:
				c.Start("n2")
			}
			time.Sleep(20 * time.Second)
			table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
			if table.Floor < floor {
				t.Fatalf("the floor went from %d to %d", floor, table.Floor)
			}
			floor = table.Floor
		}
		got := c.AwaitDecided("n1", int64(records))
		if got.Late > int64(late) || got.Late < int64(late)/2 { // n2's count was lost when it died
			t.Errorf("%d records were left out, want %d, less those that the killed node counted", got.Late, late)
		}
		table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
		if n := len(table.Partitions); n < 5 || n > 9 {
			t.Errorf("%d ranges, want one for each that is kept, and few others", n)
		}
		v, err := c.Verify("n3", "events")
		if err != nil || !v.Result.Exact || !v.Result.Complete || v.Result.Dropped < int64(late) {
			t.Errorf("verify: %s, %s, %v", clustertest.JSON(v.Result), clustertest.JSON(v.Differences), err)
		}
		c.AwaitHealthy("n1")
		c.StopAll()
	})
}

// TestRetainChanged changes how long rows are kept, node by node, without a new table.
func TestRetainChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RetainConfig("every: 1d, ahead: 1"), kfake.NumBrokers(1), kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.StartAll()
		for d := range 30 {
			c.ProduceAt(time.Now().AddDate(0, 0, -d).UnixMilli())
		}
		c.Await("n1", 30)
		week := *c.Config
		week.Tables = append([]configs.Table(nil), c.Config.Tables...)
		r := *week.Tables[0].Range
		r.Retain = 7 * 24 * time.Hour.Microseconds()
		week.Tables[0].Range = &r
		restart := func(id string, file *configs.Config) {
			c.Configs[id] = file
			c.Kill(id, 1)
			c.Start(id)
			c.AwaitHealthy("n1")
		}
		restart("n2", &week)
		time.Sleep(5 * time.Second)
		c.WantWarning("n1", "the definition in the file of n2 takes effect once all nodes have it: waiting for n1, n3")
		c.Await("n1", 30)
		restart("n3", &week)
		restart("n1", &week)
		for range 30 { // ranges are dropped once their tablets sleep
			if rows, err := c.Rows("n2"); err == nil && len(rows) == 8 {
				break
			}
			time.Sleep(10 * time.Second)
		}
		c.Await("n2", 8)
		c.WantExact("n2", "events", 8)
		for _, id := range []string{"n1", "n2", "n3"} {
			restart(id, c.Config)
		}
		time.Sleep(5 * time.Second)
		table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
		if table.Retain != 0 {
			t.Errorf("got retain %d, want none", table.Retain)
		}
		c.ProduceAt(time.Now().AddDate(0, 0, -20).UnixMilli())
		if got := c.AwaitDecided("n1", 31); got.Late != 1 {
			t.Errorf("a dropped range came back: %s", clustertest.JSON(got))
		}
		c.Await("n1", 8)
		c.StopAll()
	})
}

// TestVerifyAfterADrop verifies at a timestamp at which a dropped range was still readable, because
// the clock that dropped it was ahead. A late record for that range has no row, which is not a
// difference.
func TestVerifyAfterADrop(t *testing.T) {
	for _, late := range []configs.Late{configs.LateSkip, configs.LateDeadLetter} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewOf(t, 1, 1, 1, clustertest.RetainConfig("every: 20s, ahead: 1, retain: 100s, late: "+string(late)),
				kfake.NumBrokers(1),
				kfake.Ports(9092), kfake.SeedTopics(1, "app"))
			c.StartAll()
			old := time.Now().UnixMilli()
			c.ProduceAt(old)
			c.Await("n1", 1)
			c.Clocks["n1"].Set(5*time.Minute, 0)
			for range 3000 {
				if table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events"); table.Floor > old*1000 {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			c.Clocks["n1"].Set(0, 0)
			c.ProduceValues(fmt.Sprintf(`{"id":7,"at":%d}`, old))
			c.AwaitDecided("n1", 2)
			v, err := c.Verify("n1", "events")
			if err != nil || !v.Result.Exact || v.Result.Rows != 1 || v.Result.Dropped != 2 {
				t.Errorf("late: %s: got %s, %s, %v", late, clustertest.JSON(v.Result), clustertest.JSON(v.Differences), err)
			}
			c.StopAll()
		})
	}
}

// TestWrongClockDropsNothing sets the clock of the node that drops old ranges a month ahead.
// Today's rows stay, and the status names the node. They are dropped once all clocks agree that
// they have expired, and an operator confirms it.
func TestWrongClockDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RetainConfig("every: 1d, ahead: 1, retain: 2d"), kfake.NumBrokers(1),
			kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.SleepAfter, c.Timings.Heartbeat, c.Timings.Commit = 5*time.Second, 2*time.Second, time.Second
		c.StartAll()
		c.ProduceAt(time.Now().Add(time.Hour).UnixMilli())
		c.Await("n1", 1)
		ahead := ""
		for id, n := range c.Nodes {
			if n.System.Member().IsLeader() {
				ahead = id
			}
		}
		c.Clocks[ahead].Set(30*24*time.Hour, 0)
		time.Sleep(3 * time.Minute)
		c.Await("n1", 1)
		if s := c.Nodes["n2"].Cluster.Status(context.Background()); !strings.Contains(clustertest.JSON(s.Warnings),
			"the clock of "+ahead+" is 720h") {
			t.Errorf("warnings: %q", s.Warnings)
		}
		for _, clock := range c.Clocks {
			clock.Set(30*24*time.Hour, 0)
		}
		time.Sleep(time.Minute)
		c.Await("n1", 1)
		if w := confirmTime(c, c.Clocks["n1"].Now()); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		c.Await("n1", 0)
		c.StopAll()
	})
}

// TestReadOfDeletedRange: a range is dropped, and deleted after the table's history. A read at an
// earlier timestamp has all rows or is rejected. The other tablets are idle, so their own history
// still reaches back.
func TestReadOfDeletedRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.RetainConfig("every: 1m, ahead: 1, retain: 2m"), "connectors:",
			"    history: 1m\nconnectors:", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().Add(-90 * time.Second).UnixMilli())
		c.Await("n1", 1)
		_, at := c.Count("n1", 0)
		for range 30 {
			time.Sleep(10 * time.Second)
			_, err := c.Nodes["n1"].Reader.Settle(t.Context(), "events", at, read.AllTablets)
			if err != nil && strings.Contains(err.Error(), "the oldest possible time") {
				return
			}
			if rows, _ := c.Count("n1", at); rows != 1 {
				t.Fatalf("got %d rows as of a time when there was one", rows)
			}
		}
		t.Error("the range was never deleted")
	})
}
