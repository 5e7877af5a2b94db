package live_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/iceberg"
	"nyala/connector/internal/clustertest"
	"nyala/store"
	"nyala/tools/exported"
)

// liveFiles reads the Parquet files below a manifest list.
func liveFiles(c *clustertest.Cluster, id, uri string, files map[string][]byte) map[string][]byte {
	c.T.Helper()
	body, err := c.FetchLive(id, uri)
	if err != nil {
		c.T.Fatalf("node %s, %s: %v", id, uri, err)
	}
	if strings.HasSuffix(uri, ".parquet") {
		files[uri] = body
		return files
	}
	for _, below := range clustertest.ObjectURI.FindAll(body, -1) {
		liveFiles(c, id, string(below), files)
	}
	return files
}

// listForDuckDB returns the manifest list that DuckDB gets for an instant.
func listForDuckDB(c *clustertest.Cluster, id string, at int64) string {
	metadata, _, err := c.LoadForDuckDB(c.T.Context(), id, fmt.Sprint("events@", at))
	c.Must(err)
	return metadata.Snapshots[0].List
}

func wantLiveFiles(c *clustertest.Cluster, files map[string][]byte) {
	c.T.Helper()
	for id := range c.Nodes {
		for uri, want := range files {
			if got, err := c.FetchLive(id, uri); !bytes.Equal(got, want) {
				c.T.Fatalf("node %s, %s: got %d bytes that are not the %d of before: %v", id, uri, len(got), len(want), err)
			}
		}
	}
}

// TestLiveFilesOutliveTheirNode loads a table on a node that then dies. The rows are flushed and
// compacted, and their tablets go to sleep. All nodes still serve the same files, including the one
// without a replica.
func TestLiveFilesOutliveTheirNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 4, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 30 * time.Second
		c.StartAll()
		defer c.StopAll()
		var times []int64
		for i := range 90 {
			times = append(times, time.Now().AddDate(0, 0, -3-i%3).UnixMilli())
		}
		c.ProduceAt(times[:60]...)
		c.AwaitDecided("n1", 60)
		time.Sleep(12 * time.Second) // they are flushed
		c.ProduceAt(times[:30]...)
		time.Sleep(time.Second)
		c.ProduceAt(times[:10]...)
		before := c.LoadLive("n1", "events@app:0:100", 60)
		files := liveFiles(c, "n1", before.List, map[string][]byte{})
		if len(files) != 3*4 {
			t.Fatalf("got %d files, want of each tablet a DiskRowSet and a run, and deletes for both", len(files))
		}
		liveFiles(c, "n1", listForDuckDB(c, "n1", before.ID), files)
		if len(files) != 3*4+1 {
			t.Fatalf("got %d files, want also a combined delete file", len(files))
		}
		time.Sleep(time.Second)
		c.Kill("n1", 0)
		c.Start("n1")
		for asleep, i := 0, 0; asleep < 3; asleep, _ = c.Asleep("n2") {
			time.Sleep(time.Second)
			if i > 300 {
				t.Fatal("the tablets do not fall asleep")
			}
			i++
		}
		time.Sleep(5 * time.Second)
		wantLiveFiles(c, files)
		merged := liveFiles(c, "n3", c.LoadLive("n4", "events", 60).List, map[string][]byte{})
		if len(merged) != 3*2 {
			t.Fatalf("got %d files, want of each tablet a DiskRowSet and its deletes", len(merged))
		}
		wantLiveFiles(c, merged)
		c.ProduceAt(times...) // wakes them
		if got := c.LoadLive("n4", "events@app:0:190", 90).Summary[iceberg.OffsetsKey]; !strings.Contains(got,
			`"complete_below":190,"nothing_from":190`) {
			t.Errorf("got the offsets %s", got)
		}
		c.LoadLive("n4", fmt.Sprint("events@", before.ID), 60)
	})
}

// TestLiveRangesThatWereDropped finds a range in the snapshots up to its drop, and in none after it.
func TestLiveRangesThatWereDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RetainConfig("every: 20s, ahead: 1, retain: 40s"), kfake.NumBrokers(1),
			kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.SleepAfter = 5 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.ProduceAt(time.Now().UnixMilli(), time.Now().UnixMilli())
		c.AwaitDecided("n1", 2)
		before := c.LoadLive("n1", "events", 2)
		time.Sleep(2 * time.Minute)
		c.Await("n1", 0)
		time.Sleep(2 * time.Second)
		c.LoadLive("n1", "events", 0)
		if files := liveFiles(c, "n1", c.LoadLive("n1", fmt.Sprint("events@", before.ID), 2).List, map[string][]byte{}); len(files) != 1 {
			t.Errorf("got %d files of the dropped range, want 1", len(files))
		}
	})
}

func TestLiveTableListsOnlyReadableSnapshots(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "purged")+clustertest.DirectRow(2, "kept"))
		time.Sleep(10 * time.Second)
		c.DeleteEvents("id = 1", true)
		var answer struct{ Metadata iceberg.Table }
		c.Must(c.CallNode("n1", http.MethodGet, "/iceberg/v1/namespaces/main/tables/events", nil, &answer))
		if n := len(answer.Metadata.Snapshots); n < 2 {
			t.Errorf("got %d snapshots, want those since the delete", n)
		}
		for _, s := range answer.Metadata.Snapshots {
			liveFiles(c, "n1", s.List, map[string][]byte{})
		}
	})
}

// TestLiveListingsOfSleepingTablets follows a node's saved listings through a restart, a new column and
// a purge. The other nodes serve its manifests.
func TestLiveListingsOfSleepingTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 3 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.ProduceOldDays(3)
		c.ProduceValues(fmt.Sprintf(`{"id":7,"at":%d,"text":"secret"}`, time.Now().AddDate(0, 0, -2).UnixMilli()))
		c.AwaitDecided("n1", 4)
		c.AwaitThat("the old ranges sleep", func() bool { asleep, _ := c.Asleep("n1"); return asleep >= 3 })
		time.Sleep(5 * time.Second)
		liveFiles(c, "n2", c.LoadLive("n1", "events", 4).List, map[string][]byte{})
		c.Stop("n1")
		c.Start("n1")
		c.AwaitHealthy("n1")
		time.Sleep(5 * time.Second) // a replica runs once more if the log still has its entries
		c.LoadLive("n1", "events", 4)
		for _, tablet := range c.Nodes["n1"].Catalog.Snapshot().Tablets {
			if tablet.Asleep != nil && c.Nodes["n1"].Tablets.Tablet(store.ID(tablet.ID)) != nil {
				t.Errorf("the sleeping tablet %d was opened", tablet.ID)
			}
		}
		const last = "{name: kafka_offset, type: int64}"
		c.Apply(clustertest.Adding(c.EditedTable(last, last+"\n      - {name: tier, type: int32, default: 1}")))
		c.AwaitThat("the column is added", func() bool { return c.EventsSchema("n1").Version == 2 })
		for uri, file := range liveFiles(c, "n3", c.LoadLive("n1", "events", 4).List, map[string][]byte{}) {
			if !bytes.Contains(file, []byte("tier")) {
				t.Errorf("%s lacks the new column", uri)
			}
		}
		saved := func() bool {
			names, err := exported.Holding(c.Disks["n1"].Mem, "data/n1/engines", "secret")
			c.Must(err)
			return len(names) > 0
		}
		before := saved()
		c.DeleteEvents("id = 7", true)
		if !before || saved() {
			t.Errorf("the listings have the value before the purge: %v; after it: %v", before, saved())
		}
		time.Sleep(2 * time.Second)
		liveFiles(c, "n2", c.LoadLive("n1", "events", 3).List, map[string][]byte{})
	})
}
