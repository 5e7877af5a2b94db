package erase_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

const day = 24 * time.Hour

// withDeadRow runs a test in which Ann's deleted row is one of many in a file. In a table with ranges,
// its tablet sleeps.
func withDeadRow(t *testing.T, test func(c *clustertest.Cluster), edits ...string) {
	synctest.Test(t, func(t *testing.T) {
		edits = append(edits, ", retain: 30d", "", "exports: [{table: events, to: /lake, keep_dropped: true}]", "")
		c := newPeople(t, 1, edits...)
		defer c.StopAll()
		produceAndFlush(c, withNeighbours(5, person(5, 1, ann, street))...)
		deleteFirst(c)
		if c.EventsTable().Schema.Range != nil {
			awaitOldestAsleep(c)
		}
		test(c)
	})
}

var withoutRanges = []string{"    range: {column: at, every: 1d, ahead: 0, retain: 30d}\n", ""}

func restartAfter(c *clustertest.Cluster, downtime time.Duration) {
	c.Stop("n1")
	time.Sleep(downtime)
	c.Start("n1")
	c.AwaitThat("the node is ready", c.Nodes["n1"].Ready)
}

func tableStatus(c *clustertest.Cluster, name string) api.Table {
	for _, t := range c.Nodes["n1"].Cluster.Status(c.T.Context()).Tables {
		if t.Name == name {
			return t
		}
	}
	c.T.Fatalf("the status lacks table %s", name)
	return api.Table{}
}

func awaitNoDeadRow(c *clustertest.Cluster, table string) {
	c.T.Helper()
	c.AwaitThat("the dead row has left", func() bool {
		time.Sleep(5 * time.Second)
		s := tableStatus(c, table)
		return s.OldestDeadRowSeconds == 0 && !s.DeadRowsAgeUnknown && len(parquetWith(c, "n1", street)) == 0
	})
}

func TestFewDeadRowsLeaveByTheirDeadline(t *testing.T) {
	for name, edits := range map[string][]string{"asleep": nil, "idle": withoutRanges} {
		t.Run(name, func(t *testing.T) {
			withDeadRow(t, func(c *clustertest.Cluster) {
				restartAfter(c, 4*day)
				time.Sleep(time.Minute)
				s := tableStatus(c, "events")
				if age := time.Duration(s.OldestDeadRowSeconds) * time.Second; age.Truncate(day) != 4*day || s.DeadRowsOverdueSeconds != 0 {
					c.T.Errorf("after 4 days, got %+v", s)
				}
				restartAfter(c, day+2*time.Hour)
				awaitNoDeadRow(c, "events")
				c.AwaitRowCount("n1", "events", 20)
			}, edits...)
		})
	}
}

func TestDeadRowsLeaveTheOldTableOfARebuild(t *testing.T) {
	withDeadRow(t, func(c *clustertest.Cluster) {
		c.BeginRebuild("buckets: 1", "buckets: 2")
		c.AwaitRebuild("n1")
		time.Sleep(time.Minute)
		restartAfter(c, 6*day)
		awaitNoDeadRow(c, "events_before_2")
	})
}

func TestTabletThatSleptInAnEarlierReleaseIsWokenForItsDeadRows(t *testing.T) {
	withDeadRow(t, func(c *clustertest.Cluster) {
		c.Stop("n1")
		c.EditCatalog("n1", func(s *catalog.Snapshot) {
			for _, tablet := range s.Tablets {
				if tablet.Asleep != nil {
					tablet.Asleep.OldestDead = 0
				}
			}
		})
		c.Start("n1")
		c.AwaitHealthy("n1")
		if s := tableStatus(c, "events"); !s.DeadRowsAgeUnknown {
			t.Errorf("got %+v, want an unknown age", s)
		}
		restartAfter(c, time.Hour)
		c.AwaitThat("the age is known", func() bool { return tableStatus(c, "events").OldestDeadRowSeconds > 3600 })
	})
}

func TestOverdueDeadRowsAreUnhealthy(t *testing.T) {
	t.Run("a failing compaction", func(t *testing.T) {
		withDeadRow(t, func(c *clustertest.Cluster) {
			restartAfter(c, 8*day)
			repair := c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpCreate, Path: "compacted-*", Err: errors.New("denied")})
			c.AwaitStatusText(false, "is still in a file, because the compaction of tablet")
			metrics := c.Request("n1", http.MethodGet, "/metrics").Body.String()
			if !strings.Contains(metrics, `nyala_cluster_table_dead_rows_overdue_seconds{table="events"} 82`) {
				c.T.Error("the metrics lack an overdue time of 23 hours")
			}
			repair()
			awaitNoDeadRow(c, "events")
			c.AwaitHealthy("n1")
		}, withoutRanges...)
	})
	t.Run("held history", func(t *testing.T) {
		withDeadRow(t, func(c *clustertest.Cluster) {
			c.SetDesired(catalog.Paused)
			c.ProduceValues(person(0, 2, "bob", ""))
			restartAfter(c, 8*day)
			time.Sleep(time.Minute)
			c.AwaitStatusText(false, "history is held for the unread records of connector app")
			c.SetDesired(catalog.Running)
			awaitNoDeadRow(c, "events")
		}, append(withoutRanges, "{name: email,", "{name: v, type: int64, default: 0}\n      - {name: email,",
			"    history: 1h", "    history: 1h\n    version_column: v")...)
	})
}

// The address is the least key of its file, so the manifest has it too.
func TestDeadRowsLeaveTheLogAndTheManifest(t *testing.T) {
	withDeadRow(t, func(c *clustertest.Cluster) {
		restartAfter(c, 6*day)
		awaitNoDeadRow(c, "events")
		if found := filesWith(c, "n1", ann); len(found) == 0 {
			t.Fatal("the log has lost the row by itself")
		}
		time.Sleep(time.Hour + time.Minute)
		wantErased(c, "n1")
	}, append(withoutRanges, "[at, id]", "[email, at, id]")...)
}

func TestDeadlineOfOlderDeadRowsStartsWithTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := peopleCluster(t, 1, append(withoutRanges, "exports: [{table: events, to: /lake, keep_dropped: true}]", "")...)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		produceAndFlush(c, withNeighbours(0, person(0, 1, ann, street))...)
		deleteFirst(c)
		c.Stop("n1")
		c.SetFormat8("n1")
		for _, phase := range []struct {
			downtime time.Duration
			overdue  bool
		}{{20 * day, false}, {8 * day, true}} {
			time.Sleep(phase.downtime)
			c.Start("n1")
			c.AwaitThat("the node is ready", c.Nodes["n1"].Ready)
			c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpCreate, Path: "compacted-*", Err: errors.New("denied")})
			time.Sleep(30 * time.Second)
			if s := tableStatus(c, "events"); s.OldestDeadRowSeconds < 20*86400 || (s.DeadRowsOverdueSeconds > 0) != phase.overdue {
				t.Errorf("%+v: got %+v", phase, s)
			}
			c.Stop("n1")
		}
	})
}
