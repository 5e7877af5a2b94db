package aggregate

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

func TestSumsAtTheirLimits(t *testing.T) {
	const most = "9999999999999999999999999999.9999999999"
	for _, c := range []struct{ term, values, want string }{
		{"sum(i64)", "9223372036854775807 9223372036854775807", "18446744073709551614"},
		{"sum(d128)", most + " 0.0000000001", "overflow"},
		{"sum(d128)", strings.Repeat(most+" ", 3) + most, "overflow"}, // wraps to a valid decimal in 128 bits
		{"sum(d128)", strings.Repeat(most+" ", 4) + strings.Repeat("-"+most+" ", 4) + "1", "1.0000000000"},
		{"avg(d128)", strings.Repeat(most+" ", 3) + most, "1e+28"},
		{"sum(f64)", "1e16 1 1 -1e16", "2"},
		{"sum(f64)", "1e308 1e308", "overflow"},
		{"sum(f64)", "1e308 1e308 -Inf", "-Inf"},
		{"sum(f64)", "Inf -Inf", "NaN"},
	} {
		p := mustBind(t, "", c.term)
		all := p.NewGroups(p.Bytes())
		for text := range strings.FieldsSeq(c.values) {
			one, r := p.NewGroups(p.Bytes()), make(row, len(samples))
			var err error
			r[p.Inputs[0].ID-1], err = schema.ParseValue(p.Inputs[0].Type, text)
			if err := errors.Join(err, one.Adder()(batchOf(p.Inputs, []row{r})), mergeOverWire(all, one)); err != nil {
				t.Fatal(err)
			}
		}
		got, err := lines(all)
		if errors.Is(err, ErrOverflow) {
			got = []string{"overflow|"}
		}
		if !slices.Equal(got, []string{c.want + "|"}) {
			t.Errorf("%s of %s: got %q, %v, want %s", c.term, c.values, got, err, c.want)
		}
	}
}

// distinctRows returns rows whose integers and texts all differ.
func distinctRows(p *Plan, first, n, textBytes int) *batch.Batch {
	builder := batch.NewBuilder(p.Inputs, n)
	for i := first; i < first+n; i++ {
		for c := range p.Inputs {
			builder.Columns[c].AppendValue(schema.Value{Int: int64(i), Bytes: fmt.Appendf(nil, "%0*d", textBytes, i)})
		}
	}
	b := builder.View()
	return &b
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// GroupsMax groups fit the memory that their plan reserves, and the estimate covers the real heap.
func TestMemoryIsEstimatedFromAbove(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, terms := range [][2]string{{"i64", "count"}, {"text", ""}, {"time,text,i32", "sum(i64),min(i64),last(text,time)"}} {
		p, before := mustBind(t, terms[0], terms[1]), liveHeap()
		g := p.NewGroups(p.Bytes())
		for first := 0; first < GroupsMax; first += 1000 {
			if err := errors.Join(g.Adder()(distinctRows(p, first, 1000, 20)), g.Check()); err != nil {
				t.Fatal(err)
			}
			if first == 65_000 || first == GroupsMax-1000 { // the tables have just doubled; the end
				if used := liveHeap() - before; used > g.bytes() {
					t.Errorf("%q: %d groups use %d bytes, estimated %d", terms, g.count, used, g.bytes())
				}
			}
		}
		if err := errors.Join(g.Adder()(distinctRows(p, GroupsMax, 1, 20)), g.Check()); !errors.Is(err, ErrTooManyGroups) {
			t.Errorf("%q: one group too many: got %v", terms, err)
		}
	}
}

func TestForeignBatchesAreRejected(t *testing.T) {
	p := mustBind(t, "i64", "count")
	g := p.NewGroups(p.Bytes())
	if g.Merge(distinctRows(p, 0, 1, 0)) == nil || g.Adder()(distinctRows(mustBind(t, "time", ""), 0, 1, 0)) == nil {
		t.Error("rows were merged as a partial state, or another column was added")
	}
}
