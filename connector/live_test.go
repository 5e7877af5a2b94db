package connector

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/iceberg"
)

// askLive fetches an object by its URI, or a catalog resource by its path.
func (c *cluster) askLive(id, path string) ([]byte, error) {
	client := api.Client{Server: id + ":7481", HTTP: c.nodes[id].peers.Users}
	res, err := client.Do(c.t.Context(), http.MethodGet, strings.TrimPrefix(path, "s3:/"), nil, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

// loadLive returns a table's current snapshot, which must have the given number of rows.
func (c *cluster) loadLive(id, table string, want int) iceberg.Snapshot {
	c.t.Helper()
	var answer struct{ Metadata iceberg.Table }
	text, err := c.askLive(id, "/iceberg/v1/namespaces/main/tables/"+table)
	if err != nil || json.Unmarshal(text, &answer) != nil {
		c.t.Fatalf("node %s, table %s: %s %v", id, table, text, err)
	}
	s := answer.Metadata.Snapshots[len(answer.Metadata.Snapshots)-1]
	rows, _ := strconv.Atoi(s.Summary["total-records"])
	if dead, _ := strconv.Atoi(s.Summary["total-position-deletes"]); rows-dead != want {
		c.t.Fatalf("node %s, table %s: got %v, want %d rows", id, table, s.Summary, want)
	}
	return s
}

var objectURI = regexp.MustCompile(`s3://[-/\w]+\.(avro|parquet)`)

// liveFiles reads the Parquet files below a manifest list.
func (c *cluster) liveFiles(id, uri string, files map[string][]byte) map[string][]byte {
	c.t.Helper()
	body, err := c.askLive(id, uri)
	if err != nil {
		c.t.Fatalf("node %s, %s: %v", id, uri, err)
	}
	if strings.HasSuffix(uri, ".parquet") {
		files[uri] = body
		return files
	}
	for _, below := range objectURI.FindAll(body, -1) {
		c.liveFiles(id, string(below), files)
	}
	return files
}

func (c *cluster) wantLiveFiles(files map[string][]byte) {
	c.t.Helper()
	for id := range c.nodes {
		for uri, want := range files {
			if got, err := c.askLive(id, uri); !bytes.Equal(got, want) {
				c.t.Fatalf("node %s, %s: got %d bytes that are not the %d of before: %v", id, uri, len(got), len(want), err)
			}
		}
	}
}

// TestLiveFilesOutliveTheirNode loads a table on a node that then dies. The rows are flushed and
// compacted, and their tablets go to sleep. All nodes still serve the same files, including the one
// without a replica.
func TestLiveFilesOutliveTheirNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 4, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.sleep = 30 * time.Second
		c.startAll()
		defer c.stopAll()
		var times []int64
		for i := range 90 {
			times = append(times, time.Now().AddDate(0, 0, -3-i%3).UnixMilli())
		}
		c.produceAt(times[:60]...)
		c.awaitDecided("n1", 60)
		time.Sleep(12 * time.Second) // they are flushed
		c.produceAt(times[:30]...)
		time.Sleep(time.Second)
		c.produceAt(times[:10]...)
		before := c.loadLive("n1", "events@app:0:100", 60)
		files := c.liveFiles("n1", before.List, map[string][]byte{})
		if len(files) != 3*4 {
			t.Fatalf("got %d files, want of each tablet a DiskRowSet and a run, and deletes for both", len(files))
		}
		time.Sleep(time.Second)
		c.kill("n1", 0)
		c.start("n1")
		for asleep, i := 0, 0; asleep < 3; asleep, _ = c.asleep("n2") {
			if time.Sleep(time.Second); i > 300 {
				t.Fatal("the tablets do not fall asleep")
			}
			i++
		}
		time.Sleep(5 * time.Second)
		c.wantLiveFiles(files)
		merged := c.liveFiles("n3", c.loadLive("n4", "events", 60).List, map[string][]byte{})
		if len(merged) != 3*2 {
			t.Fatalf("got %d files, want of each tablet a DiskRowSet and its deletes", len(merged))
		}
		c.wantLiveFiles(merged)
		c.produceAt(times...) // wakes them
		if got := c.loadLive("n4", "events@app:0:190", 90).Summary[iceberg.OffsetsKey]; !strings.Contains(got,
			`"complete_below":190,"nothing_from":190`) {
			t.Errorf("got the offsets %s", got)
		}
		c.loadLive("n4", fmt.Sprint("events@", before.ID), 60)
	})
}

// TestLiveRangesThatWereDropped finds a range in the snapshots up to its drop, and in none after it.
func TestLiveRangesThatWereDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 1, 1, 1, retainConfig("every: 20s, ahead: 1, retain: 40s"), kfake.NumBrokers(1), kfake.Ports(9092),
			kfake.SeedTopics(1, "app"))
		c.sleep = 5 * time.Second
		c.startAll()
		defer c.stopAll()
		c.produceAt(time.Now().UnixMilli(), time.Now().UnixMilli())
		c.awaitDecided("n1", 2)
		before := c.loadLive("n1", "events", 2)
		time.Sleep(2 * time.Minute)
		c.await("n1", 0)
		time.Sleep(2 * time.Second)
		c.loadLive("n1", "events", 0)
		if files := c.liveFiles("n1", c.loadLive("n1", fmt.Sprint("events@", before.ID), 2).List, map[string][]byte{}); len(files) != 1 {
			t.Errorf("got %d files of the dropped range, want 1", len(files))
		}
	})
}
