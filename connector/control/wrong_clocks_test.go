package control_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/iceberg"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/clustertest"
	"nyala/store"
	"nyala/store/vfs"
)

const aDay, aYear = 24 * time.Hour, 365 * 24 * time.Hour

func confirmTime(c *clustertest.Cluster, at time.Time) *httptest.ResponseRecorder {
	return c.Request("n1", http.MethodPost, "/api/v1/clock/confirm?time="+at.UTC().Format(time.RFC3339))
}

// wantTimestampsRight fails if a read, a tablet or the catalog has a timestamp that is not current.
func wantTimestampsRight(c *clustertest.Cluster) {
	c.T.Helper()
	for id, n := range c.Nodes {
		_, at := c.Count(id, 0)
		at = max(at, n.Clocks.LatestStored())
		if off := time.Until(time.UnixMicro(at)); off.Abs() > 5*time.Second {
			c.T.Fatalf("%s has a timestamp that is off by %s", id, off)
		}
	}
}

// wantEnginesFresh fails unless the live table and the export have the given number of rows.
func wantEnginesFresh(c *clustertest.Cluster, rows int) {
	c.T.Helper()
	var answer struct{ Metadata iceberg.Table }
	body, err := c.FetchLive("n1", "/iceberg/v1/namespaces/main/tables/events")
	if err != nil || json.Unmarshal(body, &answer) != nil {
		c.T.Fatal(err, string(body))
	}
	last := answer.Metadata.Snapshots[len(answer.Metadata.Snapshots)-1]
	if got := last.Summary["total-records"]; got != strconv.Itoa(rows) {
		c.T.Errorf("the live table has %s rows, want %d", got, rows)
	}
	if age := time.Since(time.UnixMilli(last.TimeMillis)); age < 0 || age > 5*time.Second {
		c.T.Errorf("the live snapshot is %s old: engines would not choose it", age)
	}
	if e := c.Nodes["n1"].Cluster.Status(c.T.Context()).Exports[0]; e.Last.Rows != int64(rows) {
		c.T.Errorf("the export has %d rows, want %d", e.Last.Rows, rows)
	}
}

const everyMinute = "exports: [{table: events, to: /lake, every: 1m}]\n"

// Each node has the wrong clock in turn, so the wrong one leads tablets and the catalog, and serves
// reads.
func TestOneWrongClockStampsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.Config+everyMinute)
		defer c.StopAll()
		c.AwaitHealthy("n1")
		rows := 0
		for i, off := range []time.Duration{aDay, 5 * time.Minute, -aYear, aYear, -time.Hour, aDay} {
			id := fmt.Sprintf("n%d", i%3+1)
			c.Clocks[id].Set(off, 0)
			if i >= 3 {
				c.Kill(id, 1)
				c.Start(id)
				c.AwaitHealthy(id)
			}
			future := strconv.FormatInt(time.Now().Add(off.Abs()).UnixMicro(), 10)
			if w := c.Request(id, http.MethodGet, "/api/v1/tables/events/rows?count=true&at="+future); w.Code != http.StatusBadRequest {
				t.Errorf("a read %s ahead: got %d %s", off.Abs(), w.Code, w.Body)
			}
			wantTimestampsRight(c)
			c.Produce(rows, rows+10)
			rows += 10
			c.Await(id, rows)
			wantTimestampsRight(c)
			c.Clocks[id].Set(0, 0)
			time.Sleep(2 * clocks.Interval)
		}
		time.Sleep(70 * time.Second)
		wantEnginesFresh(c, rows)
	})
}

// Two clocks have no single median. The one that continues the cluster's time wins.
func TestWrongClockWhileANodeIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.Config)
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Kill("n3", 1)
		time.Sleep(30 * time.Second)
		for i, off := range []time.Duration{10 * time.Minute, -aYear} {
			c.Clocks["n2"].Set(off, 0)
			time.Sleep(2 * clocks.Interval)
			c.Produce(i*10, i*10+10)
			c.Await("n2", i*10+10)
			wantTimestampsRight(c)
		}
	})
}

func TestClockAheadOnTheOnlyNodeDropsNothing(t *testing.T) {
	for _, k := range []struct {
		off     time.Duration
		restart bool
	}{{aYear, false}, {aYear, true}, {3 * aDay, true}, {-aYear, true}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.StartWithSlowHeartbeats(t, 1, clustertest.RetainConfig("every: 1d, ahead: 1, retain: 4d"))
			defer c.StopAll()
			c.ProduceAt(time.Now().UnixMilli(), time.Now().Add(-3*aDay).UnixMilli())
			c.Await("n1", 2)
			for _, off := range []time.Duration{k.off, 0} {
				c.SetClocks(off)
				if k.restart {
					c.Kill("n1", 1)
					c.Start("n1")
				}
				time.Sleep(time.Minute)
				c.Await("n1", 2)
				if off > 0 {
					c.WantWarning("n1", "nyala clock confirm")
				}
			}
			c.ProduceAt(time.Now().UnixMilli())
			c.Await("n1", 3)
			c.WantExact("n1", "events", 3)
			s := c.AwaitHealthy("n1")
			if k.off != 3*aDay { // that could be an outage, so timestamps have followed
				wantTimestampsRight(c)
				if len(s.Warnings) > 0 {
					t.Errorf("%+v: warnings: %q", k, s.Warnings)
				}
			}
		})
	}
}

// A catalog that was never saved has its time only in the log, which is applied once there is a leader.
func TestTimestampsResumeFromTheLogAfterASlowElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.Config)
		defer c.StopAll()
		for c.Nodes["n1"].Catalog.Snapshot().Cluster.ID == "" {
			time.Sleep(10 * time.Millisecond)
		}
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 1)
			c.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: 1500 * time.Millisecond})
		}
		c.SetClocks(aYear)
		c.StartAll()
		if c.Nodes["n1"].Catalog.Clock() != 0 {
			t.Fatal("the catalog was saved")
		}
		time.Sleep(time.Minute)
		for id, n := range c.Nodes {
			if off := time.Until(n.Clocks.Timestamp()); off.Abs() > time.Hour {
				t.Errorf("%s has a timestamp that is off by %s", id, off)
			}
		}
	})
}

// Two clocks that differ have no median, so the third node must be heard as soon as it is up.
func TestLateNodeDecidesTheTimeOfANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.Config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		defer c.StopAll()
		c.Start("n1")
		c.Clocks["n1"].Set(-aYear, 0)
		c.Start("n2")
		time.Sleep(150 * time.Millisecond)
		c.Start("n3")
		time.Sleep(time.Second)
		for id, n := range c.Nodes {
			if off := time.Until(n.Clocks.Now()); off.Abs() > time.Second {
				t.Errorf("the time of %s is off by %s", id, off)
			}
		}
	})
}

func TestRetentionAfterAnOutageWaitsForConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 1, clustertest.RetainConfig("every: 1d, ahead: 1, retain: 30d"))
		defer c.StopAll()
		c.ProduceAt(time.Now().UnixMilli())
		c.Await("n1", 1)
		c.Kill("n1", 1)
		c.SetClocks(60 * aDay)
		c.Start("n1")
		now := c.Clocks["n1"].Now
		c.ProduceAt(now().UnixMilli())
		time.Sleep(time.Minute)
		c.Await("n1", 2)
		c.WantWarning("n1", "table events: retention is ")
		if table := c.EventsTable(); table.Due(c.Nodes["n1"].Clocks.Times()) > table.Partitions[0].Low { // as without a connector
			t.Error("a range has expired before the confirmation")
		}
		var plan api.Clock
		if err := json.Unmarshal(c.Request("n1", http.MethodGet, "/api/v1/clock").Body.Bytes(), &plan); err != nil ||
			plan.Tables[0].DueRanges != 2 {
			t.Errorf("got %+v, %v, want two ranges that are due", plan, err)
		}
		if w := confirmTime(c, time.Now()); w.Code != http.StatusConflict {
			t.Errorf("another time than the cluster's was confirmed: %s", w.Body)
		}
		if w := confirmTime(c, now()); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		c.Await("n1", 1)
		if s := c.AwaitHealthy("n1"); len(s.Warnings) > 0 {
			t.Errorf("warnings: %q", s.Warnings)
		}
	})
}

func TestOneLateClockDoesNotStopRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.RetainConfig("every: 10s, ahead: 1, retain: 20s"))
		defer c.StopAll()
		c.Clocks["n1"].Set(-aYear, 0)
		c.ProduceAt(time.Now().Add(10 * time.Second).UnixMilli())
		c.Await("n1", 1)
		c.Await("n1", 0)
	})
}

// The tablets get the timestamps that a wrong clock left under a release without these guards.
func TestTimestampsThatAreAheadKeepRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.Config, "connectors:", "    history: 1m\nconnectors:", 1)
		c := clustertest.StartWithSlowHeartbeats(t, 3, config+everyMinute)
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		for _, id := range c.EventsTable().Partitions[0].Tablets {
			if _, err := c.Nodes["n1"].Replicas.ProposeEntry(t.Context(), id,
				store.AdvanceEntry(time.Now().Add(aYear).UnixMicro())); err != nil {
				t.Fatal(err)
			}
		}
		c.AwaitExport("n1", time.Now())
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 1)
		}
		c.StartAll()
		time.Sleep(30 * time.Second)
		c.WantWarning("n2", "the cluster's timestamps are 8759h")
		before := time.Now()
		time.Sleep(5 * time.Second)
		c.Produce(0, 100) // replaces all rows
		c.Produce(100, 110)
		time.Sleep(10 * time.Second)
		if _, err := c.FetchLive("n2", "/iceberg/v1/namespaces/main/tables/events@"+before.Format(time.RFC3339)); err != nil {
			t.Error(err)
		}
		for at, want := range map[string]string{
			before.Format(time.RFC3339Nano): "100\n", "now": "110\n", "1h ago": "history_too_old",
		} {
			if w := c.Request("n3", http.MethodGet,
				"/api/v1/tables/events/rows?count=true&at="+url.QueryEscape(at)); !strings.Contains(w.Body.String(), want) {
				t.Errorf("as of %s: got %q, want %q", at, w.Body, want)
			}
		}
		time.Sleep(3 * time.Minute)
		wantEnginesFresh(c, 110)
		for _, tablet := range c.AwaitHealthy("n1").Tablets {
			if r := tablet.Replicas[0]; r.DeadRows > 0 {
				t.Errorf("tablet %s still has %d dead rows", tablet.ID, r.DeadRows)
			}
		}
	})
}

// The table gets the floor that a wrong clock left under a release without these guards.
func TestFloorThatIsAheadIsLowered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RetainConfig("every: 1d, ahead: 0, retain: 30d"), kfake.NumBrokers(1),
			kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.SleepAfter = time.Second
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().Add(-3 * aDay).UnixMilli())
		c.Await("n1", 1)
		n := c.Nodes["n1"]
		for !n.Catalog.Snapshot().Sleeps(c.EventsTable().Partitions[0]) {
			time.Sleep(time.Second)
		}
		ahead := time.Now().Add(aYear).Truncate(aDay).UnixMicro()
		if _, err := n.System.ProposeAt(t.Context(), ahead, catalog.DropRanges{Table: "events", Below: ahead}); err != nil {
			t.Fatal(err)
		}
		c.ProduceAt(time.Now().UnixMilli(), time.Now().Add(-3*aDay+time.Second).UnixMilli())
		c.Await("n1", 3)
		time.Sleep(time.Minute)
		c.WantExact("n1", "events", 3)
	})
}

// A cluster that was created under a wrong clock cannot tell which of its two times is right.
func TestRecordsWaitWhileTheFloorIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RetainConfig("every: 1d, ahead: 1, retain: 30d"), kfake.NumBrokers(1),
			kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.SetClocks(aYear)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.SetClocks(0)
		c.ProduceAt(time.Now().UnixMilli())
		time.Sleep(30 * time.Second)
		s := c.Nodes["n1"].Cluster.Status(t.Context())
		if s.Connectors[0].Late > 0 || s.Healthy || !strings.Contains(clustertest.JSON(s.Reasons), "nyala clock confirm") {
			t.Fatalf("%d records were skipped; healthy: %v, %q", s.Connectors[0].Late, s.Healthy, s.Reasons)
		}
		if w := confirmTime(c, time.Now()); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		c.Await("n1", 1)
		c.AwaitHealthy("n1")
		c.WantExact("n1", "events", 1)
	})
}

// A device repeatedly sends the same time to all partitions and buckets.
func TestStuckProducerDoesNotStopRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.RetainConfig("every: 10s, ahead: 1, retain: 20s, late: dead_letter"))
		defer c.StopAll()
		c.AwaitHealthy("n1")
		stuck, records, behind := time.Now().UnixMilli(), 0, int64(math.MinInt64)
		for range 150 {
			var values []string
			for _, at := range []int64{stuck, stuck, stuck, time.Now().UnixMilli(), stuck} {
				values, records = append(values, fmt.Sprintf(`{"id":%d,"at":%d}`, records, at)), records+1
			}
			c.ProduceValues(values...)
			time.Sleep(500 * time.Millisecond)
			behind = max(behind, time.Now().UnixMicro()-c.EventsTable().Floor)
		}
		if behind := time.Duration(behind) * time.Microsecond; behind > 50*time.Second {
			t.Fatalf("the table has kept rows for %s, want 20s and a range", behind)
		}
		c.AwaitDecided("n1", int64(records))
		letters, err := c.Table("n1", "nyala.dead_letters", "reason")
		v, failed := c.Verify("n2", "events")
		if err != nil || failed != nil || len(letters) == 0 || !v.Result.Exact || !v.Result.Complete {
			t.Errorf("%d dead letters, %v; verify: %s, %s, %v", len(letters), err, clustertest.JSON(v.Result),
				clustertest.JSON(v.Differences), failed)
		}
	})
}

func TestDueRangeIsDroppedWhileANodeIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 3, clustertest.RetainConfig("every: 1m, ahead: 1, retain: 1m"))
		defer c.StopAll()
		c.AwaitHealthy("n1")
		stuck := time.Now()
		c.ProduceAt(stuck.UnixMilli())
		c.Await("n3", 1)
		id := c.EventsTable().Partitions[0].Tablets[0]
		c.Kill("n3", 1)
		for end := stuck.Truncate(time.Minute).Add(3 * time.Minute); time.Now().Before(end); time.Sleep(3 * time.Second) {
			c.ProduceAt(stuck.UnixMilli())
		}
		if rows, _ := c.Count("n1", 0); rows != 0 {
			t.Errorf("got %d rows a minute after their range expired", rows)
		}
		// A purge needs the log of n3, which has entries of that range.
		_, err := c.Nodes["n1"].System.Commit(t.Context(), catalog.RecordPurge{Table: c.EventsTable().ID})
		c.Must(err)
		c.Start("n3")
		c.AwaitThat("n3 finishes the purge", c.Nodes["n3"].Ready)
		c.AwaitHealthy("n1")
		c.Await("n3", 0)
		if names, _ := c.Disks["n3"].Mem.List(fmt.Sprintf("data/n3/tablets/%d", id)); len(names) > 0 {
			t.Errorf("n3 still has %q", names)
		}
	})
}
