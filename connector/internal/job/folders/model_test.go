package folders

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/internal/folderstest"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/store/where"
	"nyala/tools/exported"
)

const (
	minute = int64(time.Minute / time.Microsecond)
	hour   = 60 * minute
	day    = 24 * hour
)

// midnight is the start of the day on which each test begins, at 10:30.
var midnight = time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC).UnixMicro()

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type rowKey struct{ id, at int64 }

type storedRow struct {
	text    string
	written int64
}

// world is a table with daily ranges, and a disk with its export. The table has the columns id, at and
// text, and no history. Its ranges before today sleep, unless they were written in the last minute.
type world struct {
	t       *testing.T
	disk    *vfs.Mem
	export  configs.Export
	noted   State
	tableID string

	now         int64
	paused      int64 // the time through which the table stays complete, or 0
	schema      *schema.Schema
	firstSchema uint32
	rows        map[rowKey]storedRow
	lastWrite   map[int64]int64 // by range
	keptFrom    int64
	dueBelow    int64

	isCompletenessUnknown bool

	readRanges map[int64]bool // the ranges whose tablets were read
}

func newWorld(t *testing.T) *world {
	columns, _ := schema.Numbered([]schema.Column{
		{Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{Name: "at", Type: schema.Type{Kind: schema.Timestamp}},
		{Name: "text", Type: schema.Type{Kind: schema.String}},
	}, 0)
	return &world{
		t: t, disk: vfs.NewMem(), tableID: "c/1", now: midnight + 10*hour + 30*minute,
		export: configs.Export{Table: "events", Format: configs.FormatParquet, Every: time.Hour, FileBytes: 1 << 20, Keep: 48 * time.Hour,
			Folders: configs.Folders{By: "at", Path: "dt={yyyy}-{MM}-{dd}/hr={HH}", Wait: 10 * time.Minute}},
		schema: &schema.Schema{Version: 1, Columns: columns, Key: []int{0, 1}, Hash: []int{0}, Buckets: 3,
			Range: &schema.Range{Column: 1, Every: day}},
		rows: map[rowKey]storedRow{}, lastWrite: map[int64]int64{}, readRanges: map[int64]bool{},
		keptFrom: math.MinInt64, dueBelow: math.MinInt64,
	}
}

// write upserts the ids [from, to) at a time. Their text differs for each write, and compresses badly.
func (w *world) write(at, from, to int64) {
	w.now++
	for id := from; id < to; id++ {
		w.rows[rowKey{id, at}] = storedRow{fmt.Sprintf("%016x", schema.Mix(uint64(id), uint64(w.now))), w.now}
	}
	w.lastWrite[w.schema.Range.RangeOf(at)] = w.now
}

// delete deletes the ids [from, to) at all times.
func (w *world) delete(from, to int64) {
	w.now++
	for key := range w.rows {
		if from <= key.id && key.id < to {
			delete(w.rows, key)
			w.lastWrite[w.schema.Range.RangeOf(key.at)] = w.now
		}
	}
}

// drop drops the ranges below a time, and returns their rows.
func (w *world) drop(below int64) (dropped []string) {
	dropped = w.texts(math.MinInt64, below)
	w.keptFrom = below
	maps.DeleteFunc(w.rows, func(key rowKey, _ storedRow) bool { return key.at < below })
	maps.DeleteFunc(w.lastWrite, func(low, _ int64) bool { return low < below })
	return dropped
}

// alter gives the table a new schema version.
func (w *world) alter(change func(*schema.Schema)) {
	w.schema = new(*w.schema)
	w.schema.Columns = schema.Clone(w.schema.Columns)
	w.schema.Version++
	change(w.schema)
}

// rebuild replaces all tablets and column ids, and writes all rows again.
func (w *world) rebuild(change func(*schema.Schema)) {
	w.now++
	w.alter(func(s *schema.Schema) {
		s.Columns, _ = schema.Numbered(s.Columns, s.LastID())
		change(s)
	})
	w.firstSchema = w.schema.Version
	for key, row := range w.rows {
		w.rows[key] = storedRow{row.text, w.now}
	}
}

func (w *world) tabletID(low int64, bucket int) uint64 {
	return uint64(w.firstSchema)<<40 | uint64(low/day+1<<20)<<8 | uint64(bucket)
}

func (w *world) tabletOf(key rowKey) uint64 {
	var hash uint64
	for _, position := range w.schema.Hash {
		hash = schema.Mix(hash, uint64([]int64{key.id, key.at}[position]))
	}
	return w.tabletID(w.schema.Range.RangeOf(key.at), schema.BucketOf(hash, w.schema.Buckets))
}

// Snapshot implements Source.
func (w *world) Snapshot(context.Context, string, int64) (*export.Snapshot, error) {
	w.now++
	s := &export.Snapshot{Cluster: "c", Table: "events", TableID: w.tableID, FirstSchema: w.firstSchema, Schema: w.schema,
		Timestamp: w.now, CompleteThrough: cmp.Or(w.paused, w.now)}
	if w.isCompletenessUnknown {
		s.CompleteThrough = 0
	}
	if w.keptFrom != math.MinInt64 {
		s.KeptFrom = timeText(w.keptFrom)
	}

	for _, low := range slices.Sorted(maps.Keys(w.lastWrite)) {
		for bucket := range w.schema.Buckets {
			t := export.Tablet{ID: w.tabletID(low, bucket), Low: low}
			if low+day <= w.now && w.lastWrite[low]+minute < w.now {
				t.Last = w.lastWrite[low]
			}
			s.Tablets = append(s.Tablets, t)
		}
	}
	return s, nil
}

// source is the table as one writer sees it: as of its own snapshot, however long it stalls.
type source struct {
	live *world
	seen *world
}

// Snapshot implements Source.
func (s *source) Snapshot(ctx context.Context, table string, at int64) (*export.Snapshot, error) {
	snapshot, err := s.live.Snapshot(ctx, table, at)
	s.seen = new(*s.live)
	s.seen.rows = maps.Clone(s.live.rows)
	return snapshot, err
}

// Rows implements Source.
func (s *source) Rows(_ context.Context, table string, q query.Request) (query.Stream, error) {
	w := s.seen
	plan, err := query.Bind(table, w.schema, q)
	if err != nil {
		return nil, err
	}
	if q.At != w.now {
		return nil, fmt.Errorf("model: got a read as of %d, want %d", q.At, w.now)
	}
	w.readRanges[(int64(q.Tablet>>8&(1<<32-1))-1<<20)*day] = true

	low, high, _ := plan.RangeBounds()
	return w.read(plan.Columns, func(key rowKey, row storedRow) bool {
		return low <= key.at && key.at <= high && row.written > q.Since && w.tabletOf(key) == q.Tablet
	}), nil
}

func (w *world) read(columns []schema.Column, wanted func(rowKey, storedRow) bool) query.Stream {
	var keys []rowKey
	for key, row := range w.rows {
		if wanted(key, row) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b rowKey) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.at, b.at)) })

	var out batches
	for some := range slices.Chunk(keys, 70) {
		b := batch.NewBuilder(columns, len(some))
		for i, c := range columns {
			for _, key := range some {
				values := []schema.Value{{Int: key.id}, {Int: key.at}, {Bytes: []byte(w.rows[key].text)}, *cmp.Or(c.Default, &schema.Null)}
				b.Columns[i].AppendValue(values[min(3, w.schema.PositionOf(c.ID))])
			}
		}
		view := b.View()
		view.Rows = len(some) // a count has no columns
		out = append(out, &view)
	}
	return &out
}

type batches []*batch.Batch

func (b *batches) Close() error { return nil }

func (b *batches) Next() (next *batch.Batch, _ error) {
	if len(*b) == 0 {
		return nil, io.EOF
	}
	next, *b = (*b)[0], (*b)[1:]
	return next, nil
}

// texts returns the table's rows from a time until before another, as folderstest does.
func (w *world) texts(from, until int64) []string {
	in := w.read(w.schema.Columns, func(key rowKey, _ storedRow) bool { return from <= key.at && key.at < until })
	return slices.Sorted(slices.Values(must(exported.Texts(in, w.schema.Columns...))))
}

func on(fsys vfs.FS) place.Place { return must(place.Open("/lake/events", place.Options{FS: fsys})) }

func (w *world) options(fsys vfs.FS) Options {
	return Options{
		Source: &source{live: w}, Export: w.export, Place: on(fsys), DueBelow: w.dueBelow, Progress: func() {},
		CreateTemp: func() (vfs.File, error) { return vfs.NewMem().Create("temp") },
		Probe:      func(context.Context) error { return nil },
		Check:      func(string, int64) error { return nil },
		Note: func(_ context.Context, _ *export.Snapshot, s State) error {
			w.noted = s
			return nil
		},
	}
}

// try runs the export as its schedule would.
func (w *world) try() (*Result, error) { return Export(w.t.Context(), w.options(w.disk)) }

func (w *world) run() *Result {
	w.t.Helper()
	done, err := w.try()
	if err != nil {
		w.t.Fatal(err)
	}
	return done
}

// runEagerly runs the export as a request would.
func (w *world) runEagerly(fsys vfs.FS) (*Result, error) {
	o := w.options(fsys)
	o.Eager = true
	return Export(w.t.Context(), o)
}

// selection selects the rows that match a condition.
func (w *world) selection(condition string, byValue bool) *Selection {
	plan := must(query.Bind("events", w.schema, query.Request{Where: []string{condition}}))
	filter := must(where.NewFilter(plan.Condition(), w.schema))
	s := &Selection{ByValue: byValue, Rows: func(b *batch.Batch) []uint64 {
		rows := batch.SelectAll(nil, b.Rows)
		filter.Apply(b, rows)
		return rows
	}}
	for _, id := range plan.Condition().Columns() {
		s.Columns = append(s.Columns, *w.schema.ByID(id))
	}
	return s
}

// purge purges the ids [from, to), and returns what is out of reach.
func (w *world) purge(from, to int64) string {
	w.t.Helper()
	w.delete(from, to)
	_, outOfReach, err := Purge(w.t.Context(), w.options(w.disk), w.selection(fmt.Sprintf("id >= %d and id < %d", from, to), false))
	if err != nil {
		w.t.Fatal(err)
	}
	return strings.Join(outOfReach, "\n")
}

func (w *world) folders() folderstest.Folders {
	return must(folderstest.Read(w.t.Context(), on(w.disk), w.schema.Columns))
}

// wantTable checks that the folders are intact, and have the table's rows of all complete periods, and
// those that it has dropped.
func (w *world) wantTable(dropped ...string) folderstest.Folders {
	w.t.Helper()
	all := w.folders()
	if err := all.Check(); err != nil {
		w.t.Fatal(err)
	}

	until := must(newCalendar(w.export.Path, w.export.TimeZone)).periodOf(w.now - w.export.Wait.Microseconds()).Start
	want := slices.Sorted(slices.Values(append(w.texts(math.MinInt64, until), dropped...)))
	if got := all.Rows(); !slices.Equal(got, want) {
		w.t.Fatalf("the folders have %d rows that are not the table's %d", len(got), len(want))
	}

	for name, f := range all {
		for _, row := range f.Rows {
			at := must(time.Parse(time.RFC3339, strings.Split(row, "|")[1]))
			if at.Before(f.Marker.PeriodStart) || !at.Before(f.Marker.PeriodEnd) {
				w.t.Fatalf("%s has the row %s", name, row)
			}
		}
	}
	return all
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}
