package rowset

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// mergeCase holds the inputs of a merge and its expected output.
type mergeCase struct {
	schema *schema.Schema
	inputs []Input
	order  []Ref // an input and its row, for each row of the merged file
	rows   *Rows // the same rows, in memory
}

// newMergeCase writes one input per schema and size, and drops leftOut percent of the rows.
func newMergeCase(t testing.TB, r *rand.Rand, fsys vfs.FS, schemas []*schema.Schema, sizes []int, leftOut int) *mergeCase {
	c := &mergeCase{schema: schemas[len(schemas)-1], rows: &Rows{}}
	keys := batch.NewKeys(c.schema)
	var insertTimes []int64
	var memory []Ref
	for i, s := range schemas {
		rows := modelRows(t, r, s, sizes[i])
		base := fmt.Sprint("input", i)
		write(t, fsys, base, s, rows, Options{GroupRows: 1 + r.IntN(2*sizes[i]), Format: formats[(i+2)%len(formats)]})
		out := make([]bool, len(rows.Refs))
		for row, ref := range rows.Refs {
			out[row] = r.IntN(100) < leftOut
			if out[row] {
				continue
			}
			keys.Append(rows.Batches[ref.Batch], int(ref.Row), int(ref.Row)+1)
			insertTimes = append(insertTimes, rows.insertTime(ref))
			c.order = append(c.order, Ref{Batch: uint32(i), Row: uint32(row)})
			memory = append(memory, Ref{Batch: uint32(len(c.rows.Batches)) + ref.Batch, Row: ref.Row})
		}
		c.rows.Batches, c.rows.Births = append(c.rows.Batches, rows.Batches...), append(c.rows.Births, rows.Births...)
		input := Input{RowSet: open(t, fsys, base)}
		if leftOut > 0 {
			input.LeftOut = func(row uint32) bool { return out[row] }
		}
		c.inputs = append(c.inputs, input)
	}
	sorted := make([]int, len(memory))
	for i := range sorted {
		sorted[i] = i
	}
	slices.SortStableFunc(sorted, func(a, b int) int {
		if k := bytes.Compare(keys.At(a), keys.At(b)); k != 0 {
			return k
		}
		return int(insertTimes[a] - insertTimes[b])
	})
	order := slices.Clone(c.order)
	for i, from := range sorted {
		c.order[i] = order[from]
		c.rows.Refs = append(c.rows.Refs, memory[from])
	}
	return c
}

func (c *mergeCase) close() {
	for _, i := range c.inputs {
		i.Close()
	}
}

// check merges and compares order and bytes.
func (c *mergeCase) check(t testing.TB, fsys vfs.FS, o Options) {
	t.Helper()
	ctx := context.Background()
	var order []Ref
	if err := Order(ctx, c.inputs, func(input int, row uint32) error {
		order = append(order, Ref{Batch: uint32(input), Row: row})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(order, c.order) {
		t.Fatalf("got another order of %d rows, want one of %d", len(order), len(c.order))
	}
	w, err := NewWriter(c.schema, o)
	if err != nil {
		t.Fatal(err)
	}
	got, err := w.mergeOne(ctx, fsys, "merged", c.inputs)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.order) == 0 {
		if got != nil {
			t.Fatalf("a file of %d rows, want none", got.Rows)
		}
		return
	}
	if err := got.Sync(); err != nil {
		t.Fatal(err)
	}
	o.GroupRows = groupRowsOf(c.inputs, &w.options)
	want := write(t, fsys, "written", c.schema, c.rows, o)
	if got.Rows != want.Rows || got.Parquet != want.Parquet || got.Keys != want.Keys {
		t.Fatalf("merged %+v, want what is written of the same rows, %+v", got, want)
	}
}

// drawVersions draws a schema and up to two older ones, which lack its last columns.
func drawVersions(t *rapid.T, r *rand.Rand) []*schema.Schema {
	s := drawSchema(t)
	s.Version = 3
	versions := []*schema.Schema{s}
	for n := len(s.Columns) - 1; n > slices.Max(s.Key) && len(versions) < 3 && rapid.Bool().Draw(t, "added"); n-- {
		c := &s.Columns[n]
		c.Since = s.Version - uint32(len(versions)) + 1
		if !c.Nullable || rapid.Bool().Draw(t, "default") {
			v := randomValue(r, c.Type, 1000)
			c.Default = &v
		}
		old := *s
		old.Version, old.Columns = c.Since-1, s.Columns[:n]
		versions = append([]*schema.Schema{&old}, versions...)
	}
	return versions
}

// TestMerge merges inputs of random schemas, and compares the output with writing the same rows
// from memory.
func TestMerge(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rapid.Check(t, func(rt *rapid.T) {
		r := seeded(rapid.Uint64().Draw(rt, "seed"))
		versions := drawVersions(rt, r)
		var schemas []*schema.Schema
		var sizes []int
		for i := range rapid.IntRange(1, 5).Draw(rt, "inputs") {
			schemas = append(schemas, versions[min(i, len(versions)-1)])
			sizes = append(sizes, rapid.SampledFrom([]int{1, 2, 256, 700, 3000}).Draw(rt, "rows"))
		}
		schemas[len(schemas)-1] = versions[len(versions)-1]
		for _, s := range schemas {
			if err := s.Validate(); err != nil {
				rt.Fatal(err)
			}
		}
		fsys := vfs.NewMem()
		c := newMergeCase(t, r, vfs.NewPool(fsys, 2), schemas, sizes, rapid.SampledFrom([]int{0, 1, 50, 99, 100}).Draw(rt, "left out"))
		defer c.close()
		for _, i := range c.inputs {
			if r.IntN(2) == 0 {
				evictAll(i.RowSet)
			}
		}
		c.check(t, fsys, Options{GroupRows: rapid.SampledFrom([]int{0, 1, 1000}).Draw(rt, "group") << r.IntN(3),
			GroupBytes: int64(rapid.SampledFrom([]int{0, 100_000}).Draw(rt, "bytes")), Format: formats[r.IntN(len(formats))]})
	})
}

// TestMergePages merges columns of every type and of many pages.
func TestMergePages(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewMem()
	s := everyType()
	c := newMergeCase(t, seeded(2), fsys, []*schema.Schema{s, s, s}, []int{18_000, 1, 9000}, 20)
	defer c.close()
	options := []Options{{}, {GroupBytes: 3 << 20, Format: SmallPages}}
	for _, o := range options {
		c.check(t, fsys, o)
	}
}

// Merge rejects a schema that would drop a column or change the key.
func TestMergeRejectsIncompatibleSchema(t *testing.T) {
	s := everyType()
	fsys := vfs.NewMem()
	c := newMergeCase(t, seeded(1), fsys, []*schema.Schema{s}, []int{10}, 0)
	defer c.close()
	less, moved := *s, *s
	less.Columns = s.Columns[:len(s.Columns)-1]
	moved.Key = []int{s.Key[1], s.Key[0], s.Key[2], s.Key[3]}
	for want, other := range map[string]*schema.Schema{"want one that schema version ": &less,
		"primary key: got different columns, want those of schema version ": &moved} {
		w, err := NewWriter(other, Options{})
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.mergeOne(context.Background(), fsys, "merged", c.inputs)
		wantError(t, err, want)
	}
}

// Rows must not be lost silently if LeftOut returns inconsistent results.
func TestMergeDetectsInconsistentLeftOut(t *testing.T) {
	s := eventSchema()
	fsys := vfs.NewMem()
	c := newMergeCase(t, seeded(1), fsys, []*schema.Schema{s}, []int{10}, 0)
	defer c.close()
	asked := 0
	c.inputs[0].LeftOut = func(uint32) bool {
		asked++
		return asked == 5
	}
	w, err := NewWriter(s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.mergeOne(context.Background(), fsys, "merged", c.inputs)
	wantError(t, err, "rowset: merge: got 10 rows, want 9: LeftOut changed its result after the rows were counted")
}

// openFiles counts the files that are open.
type openFiles struct {
	vfs.FS
	n atomic.Int64
}

type countedFile struct {
	vfs.File
	of     *openFiles
	closed atomic.Bool
}

func (o *openFiles) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	o.n.Add(1)
	return &countedFile{File: f, of: o}, nil
}

func (o *openFiles) Open(name string) (vfs.File, error)     { return o.count(o.FS.Open(name)) }
func (o *openFiles) Create(name string) (vfs.File, error)   { return o.count(o.FS.Create(name)) }
func (o *openFiles) OpenFile(name string) (vfs.File, error) { return o.count(o.FS.OpenFile(name)) }

func (f *countedFile) Close() error {
	if !f.closed.Swap(true) {
		f.of.n.Add(-1)
	}
	return f.File.Close()
}

// TestMergeFaults fails each file system call in turn.
func TestMergeFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mem := vfs.NewMem()
	s := eventSchema()
	c := newMergeCase(t, seeded(5), mem, []*schema.Schema{s, s}, []int{300, 700}, 20)
	c.close()
	broken := errors.New("broken")
	w, err := NewWriter(s, Options{GroupRows: 400})
	if err != nil {
		t.Fatal(err)
	}
	w.spillAfter = 1
	for _, op := range []vfs.Op{vfs.OpCreate, vfs.OpOpenFile, vfs.OpWrite, vfs.OpOpen, vfs.OpRead} {
		calls := 0
		for ; ; calls++ {
			counted := &openFiles{FS: mem}
			faulty := vfs.NewFaulty(counted)
			pool := vfs.NewPool(faulty, 1)
			inputs := slices.Clone(c.inputs)
			for i := range inputs {
				inputs[i].RowSet = open(t, pool, fmt.Sprint("input", i))
				evictAll(inputs[i].RowSet)
			}
			faulty.Add(vfs.Rule{Op: op, After: calls, Count: 1, Err: broken})
			out, err := w.mergeOne(context.Background(), faulty, "merged", inputs)
			if out != nil {
				out.Close()
			}
			for _, i := range inputs {
				i.Close()
			}
			if n := counted.n.Load(); n != 0 {
				t.Fatalf("%s %d failed: %d files stay open", op, calls, n)
			}
			if err == nil {
				break
			}
			if !errors.Is(err, broken) || out != nil {
				t.Fatalf("%s %d failed: %v", op, calls, err)
			}
		}
		if calls == 0 {
			t.Errorf("no %s failed", op)
		}
	}
}

// TestMergeCancelled cancels a merge at each page.
func TestMergeCancelled(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewMem()
	s := everyType()
	c := newMergeCase(t, seeded(6), fsys, []*schema.Schema{s, s}, []int{500, 300}, 0)
	defer c.close()
	steps := 0
	for stop := 1; ; stop++ {
		ctx, cancel := context.WithCancel(context.Background())
		steps = 0
		w, err := NewWriter(s, Options{Step: func() {
			steps++
			if steps == stop {
				cancel()
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		out, err := w.mergeOne(ctx, fsys, "merged", c.inputs)
		cancel()
		if err == nil {
			out.Close()
			break
		}
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v, want %v", err, context.Canceled)
		}
	}
	if steps < len(c.inputs)*len(s.Columns) {
		t.Errorf("%d steps, want at least one for each input of %d columns", steps, len(s.Columns))
	}
}

// mergeOne is MergeInto for one output. It returns nil and no error if no rows remain.
func (w *Writer) mergeOne(ctx context.Context, fsys vfs.FS, base string, inputs []Input) (merged *Written, err error) {
	err = w.MergeInto(ctx, fsys, inputs, 0, func(int) string { return base }, func(_ int, out *Written) error {
		merged = out
		return nil
	})
	return merged, err
}
