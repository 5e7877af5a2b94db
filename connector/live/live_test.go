package live

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// node has real tablets of the events table, and a log that commits immediately.
type node struct {
	read.Node
	tb      testing.TB
	fs      *vfs.Mem
	view    *catalog.Snapshot
	tablets *store.Manager
	server  *Server
	clock   atomic.Int64
	index   chan uint64  // of the last entry; the goroutine that holds it applies
	opens   atomic.Int64 // counts the uses of tablets
	opening func()       // if not nil, runs before each use
	client  string       // the X-Client-Version of requests
	agent   string       // their User-Agent
}

func newNode(tb testing.TB, tablets int, edits ...func(*schema.Schema)) *node {
	columns := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	for i := range 10 {
		columns.Columns = append(columns.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i),
			Type: schema.Type{Kind: schema.Int64}})
	}
	for _, edit := range edits {
		edit(columns)
	}
	table := &catalog.Table{ID: 1, TableSpec: catalog.TableSpec{Name: "events", Schema: columns, History: time.Hour},
		Partitions: []catalog.Partition{{}}}
	n := &node{tb: tb, fs: vfs.NewMem(), view: &catalog.Snapshot{NextTable: 2, Tables: []*catalog.Table{table}},
		index: make(chan uint64, 1)}
	n.index <- 0
	n.clock.Store(time.Date(2026, 11, 20, 10, 0, 30, 5e8, time.UTC).UnixMicro())
	now := func() time.Time { return time.UnixMicro(n.clock.Load()) }
	var err error
	n.tablets, err = store.NewManager(store.ManagerOptions{
		FS: n.fs, Dir: "d", Now: now, IsLeader: func(store.ID) bool { return true }, ManualCompactions: true,
		Propose: func(ctx context.Context, id store.ID, entry []byte) ([]byte, error) {
			return n.Propose(ctx, catalog.TabletID(id), entry)
		},
	})
	n.check(err)
	tb.Cleanup(func() { n.tablets.Close() })
	for id := catalog.TabletID(1); int(id) <= tablets; id++ {
		_, err := n.tablets.Open(store.Spec{ID: store.ID(id), Table: "events", Schema: columns, History: time.Hour})
		n.check(err)
		table.Partitions[0].Tablets = append(table.Partitions[0].Tablets, id)
		n.view.Tablets = append(n.view.Tablets, &catalog.Tablet{ID: id, Table: 1, Replicas: []catalog.Replica{{}}})
	}
	n.server = New(read.New(read.Options{
		Node: n, Budget: n.tablets.Budget(), Now: now, Logger: slog.New(slog.DiscardHandler),
		Go: func(f func(context.Context)) { go f(tb.Context()) },
	}), n.tablets)
	return n
}

func (n *node) Catalog() *catalog.Snapshot                    { return n.view }
func (n *node) Clock() int64                                  { return 0 }
func (n *node) Checkpoints() []catalog.Checkpoint             { return nil }
func (n *node) Replica(catalog.TabletID) (read.Replica, bool) { return read.Replica{}, false } // they have no Raft group

func (n *node) Barrier(context.Context, int64) (*catalog.Snapshot, error) { return n.view, nil }

func (n *node) Asleep(id catalog.TabletID) (*store.Tablet, error) {
	n.opens.Add(1)
	if n.opening != nil {
		n.opening()
	}
	return n.tablets.Tablet(store.ID(id)), nil
}

func (n *node) Propose(_ context.Context, id catalog.TabletID, entry []byte) ([]byte, error) {
	index, t := <-n.index+1, n.tablets.Tablet(store.ID(id))
	defer func() { n.index <- index }()
	t.Stamp(entry)
	return t.Apply([]store.Entry{{Index: index, Term: 1, Data: entry}})[0], nil
}

func (n *node) check(err error) {
	n.tb.Helper()
	if err != nil {
		n.tb.Fatal(err)
	}
}

// write upserts the keys [first, next), and advances the clock by a second. Nullable columns get null.
func (n *node) write(tablet, first, next int) {
	b := batch.NewBuilder(n.view.Tables[0].Schema.Columns, next-first)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}, Op: batch.Upsert}
	for key := first; key < next; key++ {
		value := uint64(key)
		for i := range b.Columns {
			if n.view.Tables[0].Schema.Columns[i].Nullable {
				b.Columns[i].AppendNull()
				continue
			}
			b.Columns[i].AppendInt(int64(value))
			value = schema.Mix(0, value)
		}
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(key - first)})
	}
	w.Batches = []batch.Batch{b.View()}
	n.Propose(n.tb.Context(), catalog.TabletID(tablet), batch.AppendWrite(nil, w))
	n.clock.Add(1e6)
}

func (n *node) flush(tablet int) { n.check(n.tablets.Flush(n.tb.Context(), store.ID(tablet))) }

func (n *node) forgetAll() {
	fresh := New(n.server.reader, n.tablets)
	fresh.tickets, n.server = n.server.tickets, fresh
}

func (n *node) do(method, uri, part string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, strings.TrimPrefix(uri, "s3:/"), nil)
	r.Header.Set("Range", part)
	r.Header.Set("X-Client-Version", n.client)
	r.Header.Set("User-Agent", n.agent)
	if IsObject(r) {
		n.server.ServeObject(w, r)
	} else {
		n.server.Catalog().ServeHTTP(w, r)
	}
	return w
}

func (n *node) get(uri string) []byte {
	n.tb.Helper()
	w := n.do("GET", uri, "")
	if w.Code != http.StatusOK {
		n.tb.Fatalf("%s: %d %s", uri, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

const eventsPath = "/iceberg/v1/namespaces/main/tables/events"

// load returns the snapshots, the current one first.
func (n *node) load() []iceberg.Snapshot {
	var answer struct{ Metadata iceberg.Table }
	n.check(json.Unmarshal(n.get(eventsPath), &answer))
	slices.Reverse(answer.Metadata.Snapshots)
	return answer.Metadata.Snapshots
}

var objectURI = regexp.MustCompile(`s3://[-/\w]+\.(avro|parquet)`)

func (n *node) namedBy(uri string) []string { return objectURI.FindAllString(string(n.get(uri)), -1) }

func TestRangesOfAStoredFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, 1)
		n.write(1, 0, 12_000)
		n.flush(1)
		const path = "d/1/0000000000000002.parquet"
		file, err := vfs.ReadFile(n.fs, path)
		n.check(err)
		uri, size := n.namedBy(n.namedBy(n.load()[0].List)[0])[0], len(file)
		for part, want := range map[string][]byte{
			"": file, "bytes=0-": file, "bytes=2-2": file[2:3], "bytes=-8": file[size-8:], "bytes=-99999999": file, "bytes=0-1,5-6": file,
			"bytes=1000-600000": file[1000:600001], "bytes=700000-99999999999999999999": file[700000:],
		} {
			if w := n.do("GET", uri, part); !bytes.Equal(w.Body.Bytes(), want) ||
				w.Header().Get("Content-Length") != fmt.Sprint(len(want)) {
				t.Errorf("%q: got status %d and %d bytes that are not the file's %d", part, w.Code, w.Body.Len(), len(want))
			}
		}
		if w := n.do("GET", uri, fmt.Sprintf("bytes=%d-", size)); w.Code != http.StatusRequestedRangeNotSatisfiable {
			t.Errorf("past the end: got %d", w.Code)
		}
		f, err := n.fs.OpenFile(path)
		n.check(err)
		f.WriteAt([]byte{^file[5000]}, 5000)
		if w := n.do("GET", uri, "bytes=4990-5010"); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "crc") {
			t.Errorf("a damaged page: got %d %q", w.Code, w.Body)
		}
	})
}

// TestANameKeepsItsBytes empties the caches before and after a flush. Files are regenerated.
// Manifest lists are regenerated while they would list the same files, and rejected afterwards.
func TestANameKeepsItsBytes(t *testing.T) {
	n := newNode(t, 1)
	n.write(1, 0, 40_000)
	n.write(1, 50, 60)
	snapshots := n.load()
	objects := map[string][]byte{}
	for todo := []string{snapshots[0].List, snapshots[1].List}; len(todo) > 0; todo = todo[1:] {
		objects[todo[0]] = n.get(todo[0])
		if strings.HasSuffix(todo[0], ".avro") {
			todo = append(todo, n.namedBy(todo[0])...)
		}
	}
	if len(objects) != 8 {
		t.Fatalf("got %d objects, want two lists, three manifests, two runs and a delete file", len(objects))
	}
	for _, flushed := range []bool{false, true} {
		n.forgetAll()
		for uri, want := range objects {
			w, gone := n.do("GET", uri, ""), flushed && strings.HasSuffix(uri, ".avro")
			if gone != (w.Code == http.StatusNotFound) || !gone && !bytes.Equal(w.Body.Bytes(), want) {
				t.Errorf("flushed: %v: %s: got status %d and %d bytes, had %d", flushed, uri, w.Code, w.Body.Len(), len(want))
			}
		}
		n.write(1, 0, 100)
		n.flush(1)
	}
}

func TestSnapshotsHaveTrueTimesAndNeverGoBack(t *testing.T) {
	n := newNode(t, 1)
	all := n.load()
	for i, want := range map[int]string{0: "10:00:30", 1: "10:00:29", 60: "09:59:30", 61: "09:59:00", len(all) - 1: "09:01:00"} {
		if got := time.UnixMicro(all[i].ID).UTC().Format("15:04:05.999999"); got != want || all[i].TimeMillis*1000 != all[i].ID {
			t.Errorf("snapshot %d: got %s and %+v, want %s", i, got, all[i], want)
		}
	}
	n.clock.Add(-5e6) // as on another node
	n.forgetAll()
	if got := n.load()[0].ID; got < all[0].ID {
		t.Errorf("got the snapshot %d after %d", got, all[0].ID)
	}
}

func TestErrorResponses(t *testing.T) {
	n := newNode(t, 1)
	bucket := "/" + bucketOf(n.view.Cluster)
	for _, c := range []struct {
		method, uri string
		status      int
		text        string
	}{
		{"GET", "/iceberg/v1/namespaces/MAIN/tables/Events", 200, "metadata-location"},
		{"GET", eventsPath + "@2026-11-20%2009:30:00.5", 200, `"current-snapshot-id":1795167000500000`},
		{"GET", eventsPath + "s", 404, "NoSuchTableException"},
		{"GET", "/iceberg/v1/namespaces/main%1Fevents/tables/snapshots", 404, "NoSuchTableException"},
		{"GET", "/iceberg/v1/namespaces/default", 404, "tables are in main"},
		{"GET", "/iceberg/v1/v1/config", 404, "configure engines with the address"},
		{"GET", eventsPath + "@2026-11-20T08:00:00Z", 400, "its history is 1h"},
		{"GET", eventsPath + "@2026-11-20T11:00:00Z", 400, "want a time from"},
		{"GET", eventsPath + "@", 400, "TOPIC:PARTITION:OFFSET"},
		{"GET", eventsPath + "@app:0:5", 400, "does not read partition 0 of topic app"},
		{"POST", eventsPath, 405, "read-only"},
		{"PUT", bucket + "/1/x.parquet", 405, "read-only"},
		{"GET", bucket + "?list-type=2", 403, "cannot be listed"},
		{"GET", bucket + "/1/data/v1-1-rowset-2-ab-100-cd.parquet", 404, "reload the table"},
		{"GET", "/nyala-other/1/x", 404, "another cluster"},
	} {
		if w := n.do(c.method, c.uri, ""); w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%s %s: got %d %.300s, want %d and %q", c.method, c.uri, w.Code, w.Body, c.status, c.text)
		}
	}
}

func TestMemoryDoesNotGrowWithClients(t *testing.T) {
	n := newNode(t, 2)
	n.write(1, 0, 1000)
	budget := n.tablets.Budget()
	query := func() { n.get(n.namedBy(n.namedBy(n.load()[0].List)[0])[0]) }
	query()
	one := budget.Used()
	var wg sync.WaitGroup
	for range 50 {
		wg.Go(query)
	}
	wg.Wait()
	if budget.Used() != one {
		t.Errorf("got %d bytes after 50 more clients, and %d after one", budget.Used(), one)
	}
	n.server.metadata.limit = 200 << 10
	for range 20 {
		n.clock.Add(1e6)
		query()
	}
	if grown := budget.Used() - one; grown > n.server.metadata.limit {
		t.Errorf("20 snapshots take %d bytes, want at most the cache's %d", grown, n.server.metadata.limit)
	}
	n.forgetAll()
	n.server.metadata.limit, n.server.files.limit, n.server.facts.limit = 1, 1, 1
	query() // a table that is too large for the caches is still read
}

// BenchmarkLoad1000Files loads a new snapshot and reads its manifests. Half of the files have dead rows.
func BenchmarkLoad1000Files(b *testing.B) {
	n := newNode(b, 20)
	for i := range 1000 {
		first := i / 20 * 10
		n.write(1+i%20, first-i%2, first+10)
		n.flush(1 + i%20)
	}
	if got := n.load()[0].Summary["total-data-files"]; got != "1000" {
		b.Fatalf("got %s files", got)
	}
	for b.Loop() {
		n.clock.Add(1e6)
		for _, manifest := range n.namedBy(n.load()[0].List) {
			n.get(manifest)
		}
	}
}
