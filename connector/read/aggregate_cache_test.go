package read_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/offsets/assert"
	"nyala/store/vfs"
)

// withReadings runs a test on a table that has a file for each tablet.
func withReadings(t *testing.T, l readingsLayout, test func(*readings)) {
	if !assert.Invariants {
		t.Skip("only assert.Invariants makes pieces small")
	}
	synctest.Test(t, func(t *testing.T) {
		r := newReadings(t, l)
		defer r.StopAll()
		v := 0
		r.put(everyMinutes(4, 0, readingsEnd), func() int { v++; return 1 + v%97 })
		r.onAwakeTablets("flush")
		test(r)
	})
}

func (r *readings) sumOfNodes(metric string) (sum int) {
	for node := range r.Nodes {
		sum += int(r.Metric(node, metric))
	}
	return sum
}

// wantScanned checks a panel on n1, and expects all nodes together to read a number of rows in [least, most].
func (r *readings) wantScanned(what string, p panel, least, most int) {
	r.T.Helper()
	before := r.sumOfNodes("nyala_scan_rows_total")
	r.check("n1", p, r.values)
	if got := r.sumOfNodes("nyala_scan_rows_total") - before; got < least || got > most {
		r.T.Errorf("%s: got %d rows read, want %d to %d", what, got, least, most)
	}
}

const pieceRows = 128

func TestRefreshReadsOnlyWhatHasChanged(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 2, key: byTime}, func(r *readings) {
		for _, p := range r.panels() {
			r.wantScanned("the first run of "+p.query, p, 100, len(r.values))
			r.wantScanned("a refresh of "+p.query, p, 0, 0)
		}
		if hits, misses := r.sumOfNodes("nyala_group_cache_hits_total"), r.sumOfNodes("nyala_group_cache_misses_total"); hits != misses {
			r.T.Errorf("got %d hits and %d misses, want as many of each", hits, misses)
		}

		r.put(everyMinutes(1, readingsEnd-3, readingsEnd), func() int { return 5 })
		r.wantScanned("a few new rows", byName(), 9, 9)
		r.put(everyMinutes(1, readingsEnd, readingsEnd+50), func() int { return 6 })
		r.wantScanned("more new rows", byName(), 159, 159)
		r.wantScanned("a refresh of rows in memory", byName(), 0, 9)

		// The piece of a deleted row is remembered again only once it has stayed the same.
		r.delete(readingKey{minute: 8})
		r.wantScanned("a delete", byName(), pieceRows-1, pieceRows+9)
		r.wantScanned("the refresh after a delete", byName(), pieceRows-1, pieceRows+9)
		r.wantScanned("the second refresh after a delete", byName(), 0, 9)

		r.wantScanned("a window", r.between(byName(), "at", 700, 4000), 1, 4*pieceRows)
		r.wantScanned("the same window", r.between(byName(), "at", 700, 4000), 0, 0)
		r.wantScanned("a later window", r.between(byName(), "at", 705, 4005), 1, 4*pieceRows)

		// Bounds that cut every piece neither displace each other's entries, nor keep a window from sliding.
		from := func(device int) panel {
			return byName().and(fmt.Sprint("device > ", device), func(k readingKey, _ int) bool { return k.device > device })
		}
		r.check("n1", from(0), r.values)
		r.check("n1", from(1), r.values)
		r.wantScanned("a window with another bound", r.between(from(0), "at", 705, 4005), 1, 4*pieceRows)
	})
}

// With a key of device and time, the statistics of a file show that a window does not cut it.
func TestWindowSlidesOverAKeyOfDeviceAndTime(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byDevice}, func(r *readings) {
		const dayRows = 3 * dayMinutes / 4
		r.wantScanned("all rows", byName(), len(r.values), len(r.values))
		for _, column := range []string{"at", "seen"} {
			for _, first := range []int{1000, 1010} {
				r.wantScanned("a window of "+column, r.between(byName(), column, first, readingsEnd+first), 1, dayRows/3)
			}
		}
	})
}

// Neither a file nor a sleeping tablet has the same rows at all times.
func TestEarlierReadDoesNotFindLaterGroups(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byTime, sleepAfter: 10 * time.Second}, func(r *readings) {
		r.put(everyMinutes(4, 1, 400), func() int { return 1 })
		time.Sleep(time.Second)
		earlier, before := byName(), maps.Clone(r.values)
		earlier.query += fmt.Sprint("&at=", time.Now().UnixMicro())
		time.Sleep(time.Second)
		r.put(everyMinutes(4, 2, 400), func() int { return 2 })
		r.onAwakeTablets("flush")
		r.check("n1", byName(), r.values)
		r.check("n1", earlier, before)

		r.AwaitThat("the oldest range sleeps", func() bool {
			oldest, _ := r.Nodes["n1"].Catalog.Snapshot().Tablet(r.EventsTable().Partitions[0].Tablets[0])
			return oldest.Asleep != nil
		})
		r.check("n1", byName(), r.values)
		r.check("n1", earlier, before)
	})
}

func TestMergeOfManyGroupsFollowsChanges(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byTime}, func(r *readings) {
		byMinute := panel{query: "group_by=at,device", group: func(k readingKey, _ int) string {
			return fmt.Sprint(r.timeOf(k.minute), ",", k.device)
		}}
		r.check("n1", byMinute, r.values)
		ofFiles := r.sumOfNodes("nyala_group_cache_bytes")
		r.wantScanned("a refresh", byMinute, 0, 0)
		if got := r.sumOfNodes("nyala_group_cache_bytes"); got <= ofFiles {
			r.T.Errorf("got %d bytes in the cache, want a merge beside the %d of the files", got, ofFiles)
		}

		r.wantScanned("a refresh from the merge", byMinute, 0, 0)
		r.delete(readingKey{minute: 8})
		r.check("n1", byMinute, r.values)
	})
}

func TestAggregatesThatCannotRepeatAreNotRemembered(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 2, key: byTime}, func(r *readings) {
		for _, query := range []string{
			"since=1", "where=seen != '1h ago'", "where=seen > '1h ago' or v > 0", "where=seen < '2d ago' and seen > '50h ago'",
		} {
			status, body := getRows(r.Cluster, "n1", "aggregate=sum(v)&"+query)
			if bytes := r.sumOfNodes("nyala_group_cache_bytes"); status != http.StatusOK || bytes != 0 {
				r.T.Errorf("%s: got %d %s, and %d bytes in the caches", query, status, body, bytes)
			}
		}
		r.wantScanned("all rows", byName(), len(r.values), len(r.values))
		lastDays := byName().and("at >= '60h ago'", func(k readingKey, _ int) bool { return k.minute > dayMinutes/2 })
		r.wantScanned("a relative window", lastDays, 1, 2*pieceRows)
	})
}

func TestChangedColumnIsNotAnsweredFromTheCache(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byTime}, func(r *readings) {
		r.check("n1", byName(), r.values)
		table := "tables: [{name: events, " + fmt.Sprintf(readingsTable, byTime, 1, "") + "}]"
		const name = "{name: name, type: string, nullable: true}"
		r.Apply(clustertest.Adding(strings.Replace(table, name, "{name: old, type: string, nullable: true, renamed_from: name}", 1)))
		table = strings.Replace(table, name, "{name: old, type: string, nullable: true}", 1)
		r.Apply(clustertest.Adding(strings.Replace(table, "}],", "}, "+name+"],", 1)))
		r.check("n1", panel{query: "group_by=name", group: func(readingKey, int) string { return "" }}, r.values)
	})
}

func TestPurgeEmptiesTheGroupCacheOfEveryNode(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 2, key: byTime}, func(r *readings) {
		r.check("n1", byName(), r.values)
		for node := range r.Nodes {
			if r.Metric(node, "nyala_group_cache_bytes") == 0 {
				r.T.Fatalf("node %s has cached nothing", node)
			}
		}
		r.DeleteEvents("v = 7", true)
		if bytes := r.sumOfNodes("nyala_group_cache_bytes"); bytes != 0 {
			r.T.Errorf("got %d bytes in the caches after a purge", bytes)
		}
	})
}

// A read that began before a purge may have rows that the purge has erased since.
func TestReadInFlightDoesNotRefillAClearedCache(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byTime}, func(r *readings) {
		disk, hang := r.Disks["n1"], make(chan struct{})
		disk.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Hang: hang})
		done := make(chan int)
		go func() {
			done <- r.Request("n1", http.MethodGet, "/api/v1/tables/events/rows?group_by=name").Code
		}()
		time.Sleep(time.Second)
		r.Must(r.Nodes["n1"].Reader.Groups.Clear())
		close(hang)
		if status, bytes := <-done, r.sumOfNodes("nyala_group_cache_bytes"); status != http.StatusOK || bytes != 0 {
			r.T.Errorf("got status %d, and %d bytes in the cache", status, bytes)
		}
	})
}

func TestGroupCacheGivesWayToOtherMemory(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 1, key: byTime}, func(r *readings) {
		all := len(r.values)
		r.wantScanned("the first run", byName(), all, all)
		budget := r.Nodes["n1"].Reader.Budget
		budget.Lend(budget.Limit())
		if bytes := r.sumOfNodes("nyala_group_cache_bytes"); bytes != 0 {
			r.T.Errorf("got %d bytes in the cache, although no memory is free", bytes)
		}
		r.wantScanned("a refresh without memory", byName(), all, all)

		budget.Lend(-budget.Limit())
		r.wantScanned("the next refresh", byName(), all, all)
		r.wantScanned("a refresh with memory", byName(), 0, 0)
	})
}

// The pieces that the local cache has must not count beside the groups of the other replica.
func TestAggregateLeavesAHungDisk(t *testing.T) {
	withReadings(t, readingsLayout{nodes: 3, key: byTime, isReplicated: true}, func(r *readings) {
		time.Sleep(5 * time.Second) // the followers have their files
		r.check("n1", r.between(byName(), "at", 700, 4000), r.values)
		disk := r.Disks["n1"]
		disk.Hang = make(chan struct{})
		disk.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Hang: disk.Hang})
		defer disk.Heal()

		before := r.Metric("n2", "nyala_scan_rows_total") + r.Metric("n3", "nyala_scan_rows_total")
		r.check("n1", byName(), r.values)
		if r.Metric("n2", "nyala_scan_rows_total")+r.Metric("n3", "nyala_scan_rows_total") == before {
			r.T.Error("no other replica was read")
		}
	})
}
