package export

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

var november20 = time.Date(2026, 11, 20, 0, 0, 0, 0, time.UTC).UnixMicro()

func eventSchema(every int64) *schema.Schema {
	return &schema.Schema{
		Version: 1,
		Columns: []schema.Column{
			{ID: 1, Name: "event_time", Type: schema.Type{Kind: schema.Timestamp}},
			{ID: 2, Name: "event_id", Type: schema.Type{Kind: schema.Int64}},
			{ID: 3, Name: "url", Type: schema.Type{Kind: schema.String}, Nullable: true},
		},
		Key: []int{0, 1}, Hash: []int{1}, Buckets: 1, Range: &schema.Range{Column: 0, Every: every},
	}
}

// canned is a stream of a tablet's batches. If failure is set, it is returned instead of io.EOF.
type canned struct {
	batches []*batch.Batch
	failure error
	closed  *int
}

func (c *canned) Next() (*batch.Batch, error) {
	if len(c.batches) == 0 {
		if c.failure != nil {
			return nil, c.failure
		}
		return nil, io.EOF
	}
	b := c.batches[0]
	c.batches = c.batches[1:]
	return b, nil
}

func (c *canned) Close() error { *c.closed++; return nil }

// tabletRows creates batches of n rows each, starting at a range's lower bound.
func tabletRows(s *schema.Schema, low int64, batches, n int) (out []*batch.Batch) {
	id := int64(0)
	for range batches {
		b := batch.NewBuilder(s.Columns, n)
		for range n {
			b.Columns[0].AppendInt(low + id)
			b.Columns[1].AppendInt(id)
			if id%3 == 0 {
				b.Columns[2].AppendNull()
			} else {
				b.Columns[2].AppendBytes(fmt.Appendf(nil, "/p/%d", id))
			}
			id++
		}
		view := b.View()
		out = append(out, &view)
	}
	return out
}

// world is a snapshot of tablets 7 (a day earlier), 8 and 9 (empty).
type world struct {
	snapshot *Snapshot
	options  Options
	opened   int
	closed   int
	failure  error // of tablet 8
	progress []int64
}

func newWorld(fsys vfs.FS) *world {
	s := eventSchema(day)
	w := &world{snapshot: &Snapshot{
		Cluster: "tracking", Table: "events", Schema: s, Timestamp: november20 + 5,
		Tablets: []Tablet{{ID: 7, Low: november20 - day}, {ID: 8, Low: november20}, {ID: 9, Low: november20 + day}},
		Sources: []api.ExportSource{{Connector: "app", Topic: "app", TopicID: "0", Partition: 1, CompleteBelow: 10, NothingFrom: 12}},
	}}
	w.options = Options{FS: fsys, Dir: "out", FileBytes: 2000, Progress: func(n int64) { w.progress = append(w.progress, n) },
		Open: func(_ context.Context, tablet uint64) (query.Stream, error) {
			w.opened++
			switch tablet {
			case 7:
				return &canned{tabletRows(s, november20-day, 1, 10), nil, &w.closed}, nil
			case 8:
				return &canned{tabletRows(s, november20, 5, 60), w.failure, &w.closed}, nil
			}
			return &canned{nil, nil, &w.closed}, nil
		}}
	return w
}

func TestExport(t *testing.T) {
	fsys := vfs.NewMem()
	w := newWorld(fsys)
	m, err := Run(context.Background(), w.snapshot, w.options)
	if err != nil {
		t.Fatal(err)
	}
	if w.opened != 3 || w.closed != 3 || !slices.Equal(w.progress, []int64{10, 70, 130, 190, 250, 310}) {
		t.Errorf("opened %d, closed %d, progress %v", w.opened, w.closed, w.progress)
	}
	text, err := vfs.ReadFile(fsys, "out/events/_manifest.json")
	if err != nil {
		t.Fatal(err)
	}
	var onDisk api.ExportManifest
	if err := json.Unmarshal(text, &onDisk); err != nil || !reflect.DeepEqual(&onDisk, m) {
		t.Fatalf("got %+v, %v, want %+v", onDisk, err, m)
	}
	if m.Format != api.ExportFormat || m.Cluster != "tracking" || m.Table != "events" || m.Timestamp != november20+5 || m.Rows != 310 ||
		!slices.Equal(m.Sources, w.snapshot.Sources) || !slices.Equal(m.Schema.PrimaryKey, []string{"event_time", "event_id"}) {
		t.Errorf("got %+v", m)
	}
	if got := m.Schema.Columns[2]; got != (api.ExportColumn{ID: 3, Name: "url", Type: "string", Nullable: true}) {
		t.Errorf("got %+v", got)
	}
	if len(m.Files) < 3 {
		t.Fatalf("got %d files, want several of tablet 8", len(m.Files))
	}
	rows := map[string]int64{} // by directory
	last := ""
	for _, f := range m.Files {
		checkFile(t, fsys, m, f)
		rows[path.Dir(f.Path)] += f.Rows
		if f.MinKey > f.MaxKey || f.MinKey <= last {
			t.Errorf("%s: bounds %s to %s, after %s", f.Path, f.MinKey, f.MaxKey, last)
		}
		last = f.MaxKey
	}
	if want := map[string]int64{"event_time_day=2026-11-19": 10, "event_time_day=2026-11-20": 300}; !reflect.DeepEqual(rows, want) {
		t.Errorf("got %v, want %v", rows, want)
	}
}

// checkFile compares a file with its manifest entry, and its rows with the input.
func checkFile(t *testing.T, fsys vfs.FS, m *api.ExportManifest, f api.ExportFile) {
	t.Helper()
	name := path.Join("out/events", f.Path)
	content, err := vfs.ReadFile(fsys, name)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(content)
	if hash := hex.EncodeToString(sum[:]); int64(len(content)) != f.Bytes || hash != f.SHA256 ||
		!strings.HasSuffix(name, "-"+hash[:16]+".parquet") {
		t.Errorf("%s: %d bytes of sha256 %s, manifest %+v", name, len(content), hash, f)
	}
	if err := rowset.VerifyFile(fsys, name); err != nil {
		t.Error(err)
	}
	file, err := rowset.OpenFile(fsys, name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	footer := map[string]string{}
	for _, p := range file.Footer() {
		footer[p.Key] = p.Value
	}
	for key, want := range map[string]string{
		"nyala.cluster": m.Cluster, "nyala.table": m.Table, "nyala.timestamp": fmt.Sprint(m.Timestamp), "nyala.rows": fmt.Sprint(f.Rows),
		"nyala.min_key": f.MinKey, "nyala.max_key": f.MaxKey,
		"nyala.sources": `[{"connector":"app","topic":"app","topic_id":"0","partition":1,"complete_below":10,"nothing_from":12}]`,
	} {
		if footer[key] != want {
			t.Errorf("%s: footer %s: got %q, want %q", name, key, footer[key], want)
		}
	}
	scan, err := file.Scan(rowset.ScanOptions{Columns: file.Schema().Columns})
	if err != nil {
		t.Fatal(err)
	}
	defer scan.Close()
	rows := int64(0)
	for {
		c, err := scan.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		for r := range c.Rows {
			id := c.Columns[1].Int(r)
			low := november20
			if strings.Contains(f.Path, "2026-11-19") {
				low -= day
			}
			url := c.Columns[2].Value(r)
			if c.Columns[0].Int(r) != low+id || url.Null != (id%3 == 0) || !url.Null && string(url.Bytes) != fmt.Sprintf("/p/%d", id) {
				t.Fatalf("%s: row %d: %d, %d, %q", name, r, c.Columns[0].Int(r), id, url.Bytes)
			}
		}
		rows += int64(c.Rows)
	}
	if rows != f.Rows || int64(file.Rows()) != rows {
		t.Errorf("%s: %d rows, want %d", name, rows, f.Rows)
	}
}

// An export that exists is complete, whenever the power fails: each file is synced before it is
// renamed, and all renames are synced before the manifest is renamed.
func TestManifestComesLast(t *testing.T) {
	recorder := vfs.NewRecorder(vfs.NewMem())
	w := newWorld(recorder)
	m, err := Run(context.Background(), w.snapshot, w.options)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(recorder.Take()), "\n")
	at := func(prefix string) int {
		return slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, prefix) })
	}
	manifest := at("create out/events/_manifest.json")
	if manifest < 0 {
		t.Fatalf("no manifest in\n%s", strings.Join(lines, "\n"))
	}
	for i, f := range m.Files {
		dir := path.Join("out/events", path.Dir(f.Path))
		temp := fmt.Sprintf("%s/%04d.tmp", dir, i+1)
		sync, rename := at("sync "+temp), at("rename "+temp+" out/events/"+f.Path)
		if sync < 0 || rename < sync || lines[rename+1] != "syncdir "+dir || rename > manifest {
			t.Errorf("%s: synced at %d, renamed at %d, then %q; manifest at %d", f.Path, sync, rename, lines[rename+1], manifest)
		}
	}
	var end []string
	for _, l := range lines[manifest:] {
		verb, _, _ := strings.Cut(l, " ")
		end = append(end, verb)
	}
	if want := []string{"create", "write", "sync", "rename", "syncdir"}; !slices.Equal(end, want) {
		t.Errorf("the manifest: got %q, want %q", end, want)
	}
}

func TestExportIsNeverMixed(t *testing.T) {
	fsys := vfs.NewMem()
	w := newWorld(fsys)
	broken := errors.New("the stream of rows was cut")
	w.failure = broken
	if _, err := Run(context.Background(), w.snapshot, w.options); !errors.Is(err, broken) {
		t.Fatalf("got %v", err)
	}
	if _, err := fsys.Stat("out/events/_manifest.json"); err == nil {
		t.Fatal("a failed export has a manifest")
	}
	w.failure = nil
	if _, err := Run(context.Background(), w.snapshot, w.options); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Fatalf("over a failed export: got %v", err)
	}
	w.options.Dir = "other"
	if _, err := Run(context.Background(), w.snapshot, w.options); err != nil {
		t.Fatal(err)
	}
	if _, err := Run(context.Background(), w.snapshot, w.options); err == nil ||
		!strings.Contains(err.Error(), "already contains an export") {
		t.Fatalf("over an export: got %v", err)
	}
	if w.opened != w.closed {
		t.Errorf("opened %d streams, closed %d", w.opened, w.closed)
	}
}

// The paths in a manifest outside the table's directory are relative to the manifest.
func TestManifestOutsideTheTableDirectory(t *testing.T) {
	for manifest, way := range map[string]string{"out/events.json": "events/", "out/all/of/it.json": "../../events/",
		"./events.json": "out/events/"} {
		fsys := vfs.NewMem()
		w := newWorld(fsys)
		w.options.Manifest = manifest
		m, err := Run(context.Background(), w.snapshot, w.options)
		if err != nil {
			t.Fatal(err)
		}
		text, err := vfs.ReadFile(fsys, manifest)
		if err != nil {
			t.Fatal(err)
		}
		var onDisk api.ExportManifest
		if err := json.Unmarshal(text, &onDisk); err != nil || !reflect.DeepEqual(&onDisk, m) || len(m.Files) < 3 {
			t.Errorf("%s: got %+v, %v, want %+v", manifest, onDisk, err, m)
		}
		for _, f := range m.Files {
			if _, err := fsys.Stat(path.Join(path.Dir(manifest), f.Path)); err != nil || !strings.HasPrefix(f.Path, way+"event_time_day=") {
				t.Errorf("%s: path %q: %v", manifest, f.Path, err)
			}
		}
		names, err := fsys.List("out/events")
		if want := []string{"event_time_day=2026-11-19", "event_time_day=2026-11-20"}; err != nil || !slices.Equal(names, want) {
			t.Errorf("%s: the table's folder has %q, %v, want %q", manifest, names, err, want)
		}
	}
}

// An export neither overwrites another export's manifest nor puts its own among the table's files.
func TestConflictingManifestPathIsRejected(t *testing.T) {
	w := newWorld(vfs.NewMem())
	for _, try := range []struct{ dir, manifest, want string }{
		{"out", "out/events/sub/manifest.json", "choose a path outside it"},
		{"out", "out/events.json", ""},
		{"out", "out/second.json", "out/events is not empty"},
		{"other", "out/events.json", "already exists"},
		{"other", "other/events.json", ""},
	} {
		w.options.Dir, w.options.Manifest = try.dir, try.manifest
		_, err := Run(context.Background(), w.snapshot, w.options)
		if (err == nil) != (try.want == "") || err != nil && !strings.Contains(err.Error(), try.want) {
			t.Errorf("%s into %s: got %v, want %q", try.manifest, try.dir, err, try.want)
		}
	}
}

// The same snapshot produces the same bytes, so two exports of it can be compared by their hashes.
func TestExportIsDeterministic(t *testing.T) {
	var texts []string
	for range 2 {
		fsys := vfs.NewMem()
		w := newWorld(fsys)
		if _, err := Run(context.Background(), w.snapshot, w.options); err != nil {
			t.Fatal(err)
		}
		text, err := vfs.ReadFile(fsys, "out/events/_manifest.json")
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	if texts[0] != texts[1] {
		t.Errorf("got\n%s\nand\n%s", texts[0], texts[1])
	}
}

// An empty export still has a file, so that readers of the directory find the columns.
func TestExportOfNoRows(t *testing.T) {
	fsys := vfs.NewMem()
	w := newWorld(fsys)
	w.snapshot.Tablets = w.snapshot.Tablets[2:]
	m, err := Run(context.Background(), w.snapshot, w.options)
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Files) != 1 || m.Rows != 0 || m.Files[0].Rows != 0 {
		t.Fatalf("got %+v, want one file without rows", m)
	}
	file, err := rowset.OpenFile(fsys, path.Join("out/events", m.Files[0].Path))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if file.Rows() != 0 || !reflect.DeepEqual(file.Schema(), w.snapshot.Schema) {
		t.Errorf("%d rows of %+v", file.Rows(), file.Schema())
	}
}

func TestTextUUID(t *testing.T) {
	s := eventSchema(day)
	s.Columns[1].Type.Kind, s.Columns[2].Type.Kind = schema.UUID, schema.UUID
	s.Columns[2].Default = &schema.Value{Bytes: []byte("0123456789abcdef")}
	b := batch.NewBuilder(s.Columns, 3)
	for i := range 3 {
		b.Columns[0].AppendInt(november20 + int64(i))
		b.Columns[1].AppendBytes(fmt.Appendf(nil, "%016d", i))
		if i == 1 {
			b.Columns[2].AppendNull()
		} else {
			b.Columns[2].AppendBytes([]byte("\x00\x11\x22\x33\x44\x55\x66\x77\x88\x99\xaa\xbb\xcc\xdd\xee\xff"))
		}
	}
	view, closed, fsys := b.View(), 0, vfs.NewMem()
	m, err := Run(context.Background(), &Snapshot{Table: "t", Schema: s, Tablets: []Tablet{{ID: 1, Low: november20}}},
		Options{FS: fsys, Dir: "out", TextUUID: true,
			Open: func(context.Context, uint64) (query.Stream, error) {
				return &canned{[]*batch.Batch{&view}, nil, &closed}, nil
			}})
	if err != nil {
		t.Fatal(err)
	}
	if got := m.Schema.Columns; got[1].Type != "string" || got[2].Type != "string" || !got[2].Nullable {
		t.Errorf("the manifest has %+v", got)
	}
	name := path.Join("out/t", m.Files[0].Path)
	if err := rowset.VerifyFile(fsys, name); err != nil {
		t.Error(err)
	}
	file, err := rowset.OpenFile(fsys, name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if got := string(file.Schema().Columns[2].Default.Bytes); got != "30313233-3435-3637-3839-616263646566" {
		t.Errorf("the default is %q", got)
	}
	scan, err := file.Scan(rowset.ScanOptions{Columns: file.Schema().Columns})
	if err != nil {
		t.Fatal(err)
	}
	defer scan.Close()
	c, err := scan.Next()
	if err != nil || c.Rows != 3 {
		t.Fatalf("got %+v, %v", c, err)
	}
	if got := string(c.Columns[1].Bytes(2)); got != "30303030-3030-3030-3030-303030303032" {
		t.Errorf("got %q", got)
	}
	if got := string(c.Columns[2].Bytes(2)); got != "00112233-4455-6677-8899-aabbccddeeff" || !c.Columns[2].IsNull(1) ||
		c.Columns[2].IsNull(0) {
		t.Errorf("got %q", got)
	}
}

func TestExportChecksSpaceFirst(t *testing.T) {
	fsys := vfs.NewMem()
	fsys.SetTotal(1 << 20)
	w := newWorld(fsys)
	w.options.Rows = 10_000_000
	_, err := Run(t.Context(), w.snapshot, w.options)
	if err == nil || !strings.Contains(err.Error(), "the export needs about") || w.progress != nil || w.opened != w.closed {
		t.Errorf("got %v after the rows %v", err, w.progress)
	}
}
