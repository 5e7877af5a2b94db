package live

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/avro/ocf"

	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/schema"
	"nyala/store/vfs"
)

const dayMicros = int(24 * time.Hour / time.Microsecond)

// withDays runs a test on daily ranges around 1970, of which all but the last sleep. Tablet i has the
// day i-10, with two live rows and a dead one.
func withDays(t *testing.T, days int, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, days, func(s *schema.Schema) {
			s.Columns[0].Type.Kind, s.Range = schema.Timestamp, &schema.Range{Every: int64(dayMicros)}
			s.Columns[9].Nullable = true
		})
		table := n.view.Tables[0]
		table.Partitions, table.Floor = nil, math.MinInt64
		for i, tablet := range n.view.Tablets {
			low := (i - 9) * dayMicros
			tablet.Low, tablet.High = int64(low), int64(low+dayMicros)
			r := catalog.Partition{Low: tablet.Low, High: tablet.High, Tablets: []catalog.TabletID{tablet.ID}}
			table.Partitions = append(table.Partitions, r)
			n.write(i+1, low, low+2)
			n.write(i+1, low, low+1)
			if i < days-1 {
				n.sleep(i + 1)
			}
		}
		n.restart("1")
		test(t, n)
	})
}

func (n *node) sleep(id int) {
	t, tablet := n.view.Tablets[id-1], n.tablets.Tablet(store.ID(id))
	n.flush(id)
	n.Propose(n.tb.Context(), t.ID, store.CloseEntry(t.Wakes))
	closed, _ := tablet.Closed()
	t.Asleep = &catalog.Content{Closed: closed, Last: catalog.Micros(tablet.LastTimestamp())}
}

func (n *node) wake(id int) {
	t := n.view.Tablets[id-1]
	t.Asleep, t.Wakes = nil, t.Wakes+1
	n.Propose(n.tb.Context(), t.ID, store.OpenEntry(t.Wakes, n.clock.Load()))
}

func (n *node) restart(release string) {
	n.forgetAll()
	n.server.SaveIn(n.fs, "engines", release)
}

func (n *node) records(uri string) (all []map[string]any) {
	r, err := ocf.NewReader(bytes.NewReader(n.get(uri)))
	for err == nil {
		var record map[string]any
		if err = r.Decode(&record); err == nil {
			all = append(all, record)
		}
	}
	if err != io.EOF {
		n.check(err)
	}
	return all
}

// rowsOf counts the live rows in the manifests of a list.
func (n *node) rowsOf(list string) (rows int64) {
	for _, manifest := range n.namedBy(list) {
		for _, entry := range n.records(manifest) {
			file := entry["data_file"].(map[string]any)
			rows += file["record_count"].(int64) * int64(1-2*file["content"].(int32))
		}
	}
	return rows
}

// query reads the manifests of a new snapshot, and returns the stable ones.
func (n *node) query(when string, wantRows, wantOpens int64) []string {
	n.tb.Helper()
	n.clock.Add(1e6)
	n.opens.Store(0)
	list := n.load()[0].List
	if rows := n.rowsOf(list); rows != wantRows || n.opens.Load() != wantOpens {
		n.tb.Fatalf("%s: got %d rows from %d tablets, want %d from %d", when, rows, n.opens.Load(), wantRows, wantOpens)
	}
	return slices.DeleteFunc(n.namedBy(list), func(uri string) bool { return !strings.Contains(uri, "/1-0-") })
}

func TestQueriesOpenOnlyAwakeTablets(t *testing.T) {
	withDays(t, 30, func(t *testing.T, n *node) {
		first := n.query("at first", 60, 30)
		n.query("again", 60, 1)
		n.restart("1")
		if got := n.query("after a restart", 60, 1); len(got) != 2 || !slices.Equal(got, first) {
			t.Errorf("got the manifests %v, had %v", got, first)
		}
		n.restart("1")
		n.get(first[0]) // as on a node that did not load the table

		n.wake(10)
		n.write(10, 0, 5)
		n.query("after late rows", 63, 2)
		n.server.metadata.clear()
		n.get(first[0]) // for a query that began earlier
		n.sleep(10)
		n.query("asleep again", 63, 2)
		n.wake(10)
		n.write(10, 5, 6)
		n.sleep(10)
		n.query("after a wake between two queries", 64, 2)
		if got := n.rowsOf(n.load()[2].List); got != 63 {
			t.Errorf("got %d rows as of before the wake, want 63", got)
		}
		n.restart("1")
		n.query("after another restart", 64, 1)
	})
}

func TestSavedListingsThatAreNotUsed(t *testing.T) {
	withDays(t, 4, func(t *testing.T, n *node) {
		n.query("at first", 8, 4)
		const path = "engines/1_1_-16.listings"
		file, err := vfs.ReadFile(n.fs, path)
		n.check(err)
		for _, damaged := range [][]byte{nil, file[:len(file)/2], bytes.Replace(file, []byte("rowset"), []byte("rowsat"), 1)} {
			n.check(vfs.ReplaceFile(n.fs, path, damaged))
			n.restart("1")
			n.query("damaged", 8, 4)
		}
		n.restart("2")
		n.query("of another release", 8, 4)

		n.check(n.server.Purge())
		n.opening = func() { n.check(n.server.Purge()) }
		n.load()
		if names, _ := n.fs.List("engines"); len(names) > 0 {
			t.Errorf("a load that began before a purge has saved %v", names)
		}
	})
}

func TestListingOfAMissingFileIsDiscarded(t *testing.T) {
	withDays(t, 4, func(t *testing.T, n *node) {
		uri := n.namedBy(n.query("at first", 8, 4)[0])[0]
		missing := strings.Replace(uri, "rowset-", "rowset-9", 1)
		n.restart("1")
		n.do("GET", missing, "")
		n.query("after a request for a name that was never listed", 8, 1)
		file := pageFile{1, 1, -16}
		saved := n.server.saved.read(n.view, file)
		saved[3].Listing.RowSets[0].Path = missing
		n.check(n.server.saved.write(n.view, file, saved, 0))
		n.restart("1")
		if w := n.do("GET", n.namedBy(n.query("wrong", 8, 1)[0])[0], ""); w.Code != http.StatusNotFound {
			t.Fatalf("got status %d", w.Code)
		}
		n.get(n.namedBy(n.query("after the failure", 8, 4)[0])[0])
	})
}

func TestListingsOfDroppedDataAreDeleted(t *testing.T) {
	for left, drop := range map[string]func(*catalog.Snapshot){
		"[1_1_0.listings] of a range": func(v *catalog.Snapshot) { v.Tables[0].Floor = int64(-8 * dayMicros) },
		"[] of a column":              func(v *catalog.Snapshot) { v.Tables[0].Schema = v.Tables[0].Schema.Next() },
		"[] of a table":               func(v *catalog.Snapshot) { v.Tables = nil },
	} {
		withDays(t, 11, func(t *testing.T, n *node) {
			n.load()
			drop(n.view)
			go n.server.Run(t.Context())
			time.Sleep(sweepEvery + time.Second)
			if names, _ := n.fs.List("engines"); !strings.HasPrefix(left, fmt.Sprint(names)) {
				t.Errorf("got %v, want %s", names, left)
			}
		})
	}
}

func TestManifestListBoundsTheDays(t *testing.T) {
	withDays(t, 30, func(t *testing.T, n *node) {
		for _, tablet := range n.view.Tablets[:29] {
			tablet.Asleep.Bytes = 10 * assumedFileBytes
		}
		if bytes.Contains(n.get(eventsPath), []byte(`"transform"`)) {
			t.Error("an unknown client got a partition spec")
		}
		n.client = "PyIceberg 0.12.0"
		before := n.query("at first", 60, 1)
		var spans []string
		manifests := n.records(n.load()[1].List)
		for _, m := range manifests[len(manifests)-6:] {
			summary := m["partitions"].([]any)[0].(map[string]any)
			day := func(key string) int32 { return int32(binary.LittleEndian.Uint32(summary[key].([]byte))) }
			spans = append(spans, fmt.Sprint(day("lower_bound"), day("upper_bound"), m["sequence_number"]))
			entries := n.records(m["manifest_path"].(string))
			if m["content"].(int32) == 0 { // the newest data file is first
				slices.Reverse(entries)
			}
			for i, entry := range entries {
				got := entry["data_file"].(map[string]any)["partition"].(map[string]any)["nyala_range_day"].(time.Time)
				if want := (int(day("lower_bound")) + i) * dayMicros; got.UnixMicro() != int64(want) {
					t.Errorf("%s, file %d: got the day %s", m["manifest_path"], i, got)
				}
			}
		}
		if want := []string{"16 19 1", "16 19 1", "0 15 1", "0 15 1", "-9 -1 1", "-9 -1 1"}; !slices.Equal(spans, want) {
			t.Errorf("got days and sequence numbers %q, want %q", spans, want)
		}
		n.wake(1)
		if after := n.query("after a wake", 60, 2); !slices.Equal(after[:4], before[:4]) {
			t.Errorf("the other groups have changed: got %v, had %v", after, before)
		}
	})
}
