package read_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/offsets/assert"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

const costTable = `columns: [{name: id, type: int64}, {name: v, type: int64}], primary_key: [id], hash: {buckets: 4}`

// writeSpread writes and flushes every step-th id.
func writeSpread(c *clustertest.Cluster, first, step int) {
	var body strings.Builder
	for id := first; id < 1200; id += step {
		fmt.Fprintf(&body, "{\"id\":%d,\"v\":%d}\n", id, id%7)
	}
	c.PostUntilAnswered("n1", "", body.String())
	onEachTablet(c, "flush")
}

func onEachTablet(c *clustertest.Cluster, action string) {
	for _, id := range read.AllTablets(c.EventsTable()) {
		c.Must(c.CallNode("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/%s", id, action), nil, new(any)))
	}
}

func TestShortScanReadsOnlyItsRows(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := keyedCluster(t, nodes, costTable)
			defer c.StopAll()
			for first := range 3 {
				writeSpread(c, first, 3)
			}
			for _, q := range []struct {
				order, where string
				first, step  int
				exact        bool // otherwise the estimated bound leaves too few rows
			}{{"key", "id >= 500", 500, 1, true}, {"key_desc", "id < 500", 499, -1, true},
				{"key", "id >= 500 and id != 500", 501, 1, false}, {"key_desc", "id <= 500 and id != 500", 499, -1, false}} {
				for _, limit := range []int{1, 40} {
					before := c.Metric("n1", "nyala_scan_rows_total")
					got, _ := readPage(c, "n1", url.Values{"order": {q.order}, "where": {q.where}, "limit": {fmt.Sprint(limit)}})
					var want []string
					for id := q.first; len(want) < limit; id += q.step {
						want = append(want, fmt.Sprintf("{\"id\":%d,\"v\":%d}\n", id, id%7))
					}
					scanned := int(c.Metric("n1", "nyala_scan_rows_total") - before)
					if !slices.Equal(got, want) || nodes == 1 && q.exact && scanned != limit {
						t.Errorf("%d nodes, %+v: got %v from %d scanned rows, want %v", nodes, q, got, scanned, want)
					}
				}
			}
		})
	}
}

func TestScanReadsTabletsInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, costTable)
		defer c.StopAll()
		writeSpread(c, 0, 1)
		scan := func(limit string) ([]string, time.Duration) {
			begin := time.Now()
			rows, _ := readPage(c, "n1", url.Values{"where": {"v = 1 or id < 9"}, "limit": {limit}})
			slices.Sort(rows)
			return rows, time.Since(begin)
		}
		scan("0") // loads the footers
		c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Delay: 100 * time.Millisecond})
		want, inTurn := scan("9999")
		if got, took := scan("0"); !slices.Equal(got, want) || len(got) != 179 || assert.Invariants && took > inTurn*3/5 {
			t.Errorf("got %d rows in %s, want %d in about half of %s", len(got), took, len(want), inTurn)
		}
		c.Disks["n1"].Heal()
		c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", After: 2, Err: syscall.EIO})
		if w := c.Request("n1", http.MethodGet, "/api/v1/tables/events/rows?count=true&where=v%3D1"); w.Code == http.StatusOK {
			t.Errorf("got the count %s, although a tablet is unreadable", w.Body)
		}
		c.Disks["n1"].Heal()
	})
}

func TestPageSizeAppliesToNewAndCompactedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, costTable)
		defer c.StopAll()
		writeSpread(c, 0, 1)
		for i, step := range [][3]string{
			{"", "small", "small pages"},
			{", page_size: large", "large", "large dictionaries"},
			{", page_size: small", "small", "small pages"},
		} {
			if i > 0 {
				c.Apply(clustertest.Adding("tables: [{name: events, " + costTable + step[0] + "}]"))
				c.AwaitThat("the catalog has it", func() bool { return string(c.EventsTable().PageSize) == step[1] })
				onEachTablet(c, "compact")
			}
			files, dir := c.Files("n1"), fmt.Sprint(c.Config.Cluster.Nodes[0].Data, "/tablets/", read.AllTablets(c.EventsTable())[0])
			names, err := files.List(dir)
			c.Must(err)
			names = slices.DeleteFunc(names, func(name string) bool { return path.Ext(name) != rowset.KeysSuffix })
			newest, err := rowset.Open(files, path.Join(dir, strings.TrimSuffix(names[len(names)-1], rowset.KeysSuffix)))
			c.Must(err)
			var dump strings.Builder
			c.Must(errors.Join(newest.Dump(&dump), newest.Close()))
			if !strings.Contains(dump.String(), "format: "+step[2]) {
				t.Errorf("got %s, want %s", &dump, step[2])
			}
		}
	})
}
