package store

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// widening is a tablet whose columns 3 and 4 are widened to 64 bits in version 3, with its expected
// rows by key.
type widening struct {
	*single
	wide *schema.Schema
	rng  *rand.Rand
	want [][]schema.Value
}

// write adds rows under a schema version. Few distinct values cause dictionary encoding.
func (w *widening) write(version uint32, different int64) {
	b := batch.NewBuilder(w.wide.At(version).Columns, 1)
	entry := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: version}}
	for i := range 700 {
		n := w.rng.Int64N(different) - different/2
		row := []schema.Value{{Int: int64(len(w.want))}, {}, {Int: n}, {Float: float64(float32(n) / 10)}}
		if version == 3 {
			row[2].Int, row[3].Float = n<<32, float64(n)/10
		}
		if w.rng.IntN(5) == 0 {
			row[2], row[3] = schema.Null, schema.Null
		}
		for c, v := range row {
			b.Columns[c].AppendValue(v)
		}
		w.want, entry.Refs = append(w.want, row), append(entry.Refs, batch.Ref{Row: uint32(i)})
	}
	entry.Batches = []batch.Batch{b.View()}
	if r := w.apply(batch.AppendWrite(nil, entry), 0); r.Outcome != Applied {
		w.tb.Fatalf("rows of version %d: %+v", version, r)
	}
}

// check reads the first rows as a reader of that schema version, with predicates on both columns.
func (w *widening) check(step string, version uint32, at Timestamp, rows int) {
	known := w.wide.At(version)
	for round := range 16 {
		c := 2 + round%2
		bound := []schema.Value{{Int: -1 << 62, Float: -1e300}, {}, {Int: 1 << 32, Float: 0.1}, {Int: -2, Float: -0.25}}[round/4]
		var want []string
		for _, row := range w.want[:rows] {
			if !row[c].Null && schema.Compare(w.wide.Columns[c].Type, row[c], bound) > 0 {
				want = append(want, fmt.Sprint(row[0], row[2], row[3]))
			}
		}
		where := []rowset.Predicate{{Column: known.Columns[c].ID, Op: rowset.Greater, Values: []schema.Value{bound}}}
		got := w.read(ScanOptions{At: at, Columns: []schema.ColumnID{1, 3, 4}, Where: where, Ordered: round&2 == 0, Schema: known})
		slices.Sort(want)
		if !slices.Equal(got, want) {
			w.tb.Fatalf("%s, where %v: got %d rows, want %d, or they differ", step, where, len(got), len(want))
		}
	}
}

func (w *widening) read(o ScanOptions) (rows []string) {
	s, err := w.Scan(o)
	if err != nil {
		w.tb.Fatal(err)
	}
	defer s.Close()
	for b, err := s.Next(); err != io.EOF; b, err = s.Next() {
		if err != nil || b.Columns[1].Type != o.Schema.Columns[2].Type || b.Columns[2].Type != o.Schema.Columns[3].Type {
			w.tb.Fatalf("got other types than those of version %d, or %v", o.Schema.Version, err)
		}
		for i := range b.Rows {
			rows = append(rows, fmt.Sprint(b.Columns[0].Value(i), b.Columns[1].Value(i), b.Columns[2].Value(i)))
		}
	}
	slices.Sort(rows)
	return rows
}

func TestColumnsWidened(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mem, wide := vfs.NewMem(), pairSchema()
	wide.Version = 3
	wide.Columns = append(wide.Columns,
		schema.Column{ID: 3, Name: "n", Type: schema.Type{Kind: schema.Int64}, Nullable: true, Since: 2, Widened: 3},
		schema.Column{ID: 4, Name: "f", Type: schema.Type{Kind: schema.Float64}, Nullable: true, Since: 2, Widened: 3})
	w := &widening{single: newSingle(t, mem), wide: wide, rng: rand.New(rand.NewPCG(1, 2))}
	w.apply(SchemaEntry(wide.At(2)), 100)
	for _, different := range []int64{7, 1 << 30} {
		w.write(2, different)
		w.flush(0)
	}
	w.write(2, 100)
	before, narrow := w.LastTimestamp(), len(w.want)
	w.check("a tablet that sleeps or lags", 3, 0, narrow)
	w.apply(SchemaEntry(wide), before+100)
	w.write(3, 100)
	w.write(2, 100)
	w.check("both in memory", 3, 0, len(w.want))
	w.flush(0)
	w.check("both in one file", 3, 0, len(w.want))
	c, err := w.compact(t.Context(), slices.Clone(w.mu.disks), &compactor{})
	if err != nil {
		t.Fatal(err)
	}
	w.apply(c.entry(), 0)
	if err := w.work(); err != nil || len(w.mu.disks) != 1 {
		t.Fatalf("merged into %d files, %v", len(w.mu.disks), err)
	}
	w.check("a read that began before", 2, before, narrow)
	if got := w.Schema(); !got.Equal(wide) {
		t.Fatalf("got schema %s", got.Text())
	}
	w.single = newSingle(t, mem)
	w.check("merged, after a restart", 3, 0, len(w.want))
	s, err := w.Scan(ScanOptions{Columns: []schema.ColumnID{3}, Schema: wide.At(2)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for err == nil {
		_, err = s.Next()
	}
	if !strings.Contains(err.Error(), "column n was widened to int64") {
		t.Errorf("wide values for a reader of int32: got %v", err)
	}
}
