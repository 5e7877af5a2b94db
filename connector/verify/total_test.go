package verify

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// totalsRun is a run of one key, with a merge column and three sources.
type totalsRun struct {
	*Run
	t      *testing.T
	row    *batch.Builder
	offset int64
}

func newTotalsRun(t *testing.T, rule schema.MergeRule, of schema.Type, stored schema.Value) *totalsRun {
	s := &schema.Schema{Key: []int{0}, Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "n", Type: of, Nullable: true, Merge: rule}}}
	table := &catalog.Table{}
	table.Schema = s
	r, err := Prepare(t.Context(), Options{Table: table, FS: vfs.NewMem(), Dir: "verify", MemoryBytes: 1 << 10, Limit: 1,
		Sources: slices.Repeat([]Source{{CompleteBelow: math.MaxInt32}}, 3), Progress: func(api.VerifyProgress) {}})
	if err == nil {
		err = r.plan(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	clear(r.evidence)
	out := &totalsRun{Run: r, t: t, row: batch.NewBuilder(s.Columns, 1)}
	out.put(digest{kind: rowKind}, stored)
	return out
}

func (r *totalsRun) put(d digest, v schema.Value) {
	r.row.Reset()
	r.row.Columns[0].AppendValue(schema.Value{})
	r.row.Columns[1].AppendValue(v)
	r.offset++
	d.offset = r.offset
	if err := r.add(d, new(r.row.View()), 0); err != nil {
		r.t.Fatal(err)
	}
}

// verdict returns "exact", the expected total, or the reason why there is none.
func (r *totalsRun) verdict() string {
	if err := r.compare(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	for reason := range r.result.UncheckedTotals {
		return reason
	}
	if len(r.found) > 0 {
		return "want " + r.found[0].totals.want["n"]
	}
	return "exact"
}

func TestTotalsOfEachType(t *testing.T) {
	type list = []schema.Value
	text := func(end string) schema.Value {
		return schema.Value{Bytes: []byte(strings.Repeat("x", textMax-1) + end)}
	}
	kinds := map[string]schema.Type{"int": {Kind: schema.Int64}, "float": {Kind: schema.Float64}, "text": {Kind: schema.String},
		"decimal": {Kind: schema.Decimal, Precision: 38, Scale: 2}}
	most, wide := schema.Value{Int: math.MaxInt64}, schema.Value{High: 1 << 62, Int: -5}
	for i, c := range []struct {
		rule    schema.MergeRule
		kind    string
		records list
		stored  schema.Value
		want    string
	}{
		{"sum", "int", list{most, most, {Int: math.MinInt64}}, schema.Value{Int: math.MaxInt64 - 1}, "exact"},
		{"sum", "int", list{most}, schema.Value{Int: math.MaxInt64 - 1}, "want 9223372036854775807"},
		{"sum", "int", list{most, {Int: 1}}, schema.Value{Int: math.MinInt64}, "want 9223372036854775808"},
		{"sum", "decimal", list{wide, wide, {High: -wide.High, Int: 5}}, wide, "exact"},
		{"sum", "decimal", list{{Int: -150}, {Int: 25}}, schema.Value{Int: -125, High: 1}, "want -1.25"},
		{"sum", "float", list{{Float: 0.1}, {Float: 0.2}, {Float: 0.3}}, schema.Value{Float: 0.6}, "exact"},
		{"sum", "float", list{{Float: 0.5}, {Float: 0.25}}, schema.Value{Float: 0.75 + 1e-14}, "want 0.75"},
		{"sum", "float", list{{Float: 0.5}}, schema.Value{Float: math.NaN()}, "want 0.5"},
		{"sum", "float", list{{Float: 1e308}, {Float: 1e308}, {Float: -1e308}}, schema.Value{Float: 1e308}, api.TotalImprecise},
		{"max", "float", list{{Float: math.NaN()}, {Float: 1}}, schema.Value{Float: math.NaN()}, "exact"},
		{"min", "text", list{text("ba"), text("ab")}, text("ab"), "exact"},
		{"min", "text", list{text("aa"), text("ab")}, text("ab"), api.TotalImprecise},
		{"min", "text", list{text("aa"), text("ab"), {Bytes: []byte("a")}}, text("ab"), "want a"},
		{"first", "text", list{schema.Null, text("aa"), text("ab")}, text("ab"), "want " + string(text("a…").Bytes)},
	} {
		r := newTotalsRun(t, c.rule, kinds[c.kind], c.stored)
		for _, v := range c.records {
			r.put(digest{op: batch.Merge}, v)
		}
		if got := r.verdict(); got != c.want {
			t.Errorf("case %d, %s of %s: got %s, want %s", i, c.rule, c.kind, got, c.want)
		}
	}
}

// term is a record whose value 0 is null.
type term struct {
	digest
	value     int64
	truncates bool
}

const noRow = math.MinInt64

func (m term) applyTo(rule schema.MergeRule, stored int64) int64 {
	switch {
	case m.op == batch.Delete:
		return noRow
	case m.op == batch.Upsert, stored == noRow:
		return m.value
	case m.op == batch.Insert, m.value == 0:
		return stored
	case stored == 0:
		return m.value
	}
	return map[schema.MergeRule]int64{"sum": stored + m.value, "min": min(stored, m.value), "max": max(stored, m.value),
		"first": stored}[rule]
}

// addOutcomes adds the values that any order of the sources can leave.
func addOutcomes(to map[int64]bool, rule schema.MergeRule, stored int64, sources [2][]term) {
	complete := true
	for i, terms := range sources {
		if len(terms) > 0 {
			rest := sources
			rest[i], complete = terms[1:], complete && terms[0].open
			addOutcomes(to, rule, terms[0].applyTo(rule, stored), rest)
		}
	}
	if complete && stored != noRow {
		to[stored] = true
	}
}

// A total that some order leaves is never a difference, and no other is exact. Applied merges are always decided.
func TestTotalsAgainstEveryOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for round := range 1200 {
		rule, plain := []schema.MergeRule{"sum", "min", "max", "first"}[round%4], true
		var sources [2][]term
		for i := range sources {
			open := false
			for range rng.IntN(4) {
				open = open || rng.IntN(8) == 0
				m := term{digest: digest{source: uint32(i), op: batch.Merge, open: open}, value: rng.Int64N(5) - 1}
				if kind := rng.IntN(14); kind < 4 {
					m.op, m.truncates = []batch.Op{batch.Upsert, batch.Insert, batch.Delete, batch.Delete}[kind], kind == 3
				}
				sources[i], plain = append(sources[i], m), plain && !open && m.op == batch.Merge
			}
		}
		possible := map[int64]bool{}
		addOutcomes(possible, rule, noRow, sources)
		for stored := int64(-1); stored < 6 && len(possible) > 0; stored++ {
			got := verdictOfTerms(t, rule, stored, slices.Concat(sources[:]...))
			exact, wrong := got == "exact", strings.HasPrefix(got, "want")
			if exact && !possible[stored] || wrong && possible[stored] || plain && !exact && !wrong {
				t.Fatalf("%s of %+v is %d: got %s; possible are %v", rule, sources, stored, got, possible)
			}
		}
	}
}

func verdictOfTerms(t *testing.T, rule schema.MergeRule, stored int64, terms []term) string {
	r := newTotalsRun(t, rule, schema.Type{Kind: schema.Int64}, schema.Value{Int: stored, Null: stored == 0})
	for _, m := range terms {
		if m.truncates {
			r.offset++
			m.offset = r.offset
			r.truncations = append(r.truncations, m.digest)
		} else {
			r.put(m.digest, schema.Value{Int: m.value, Null: m.value == 0})
		}
	}
	return r.verdict()
}

// Every other record of the hot key keeps a column.
func TestHotKeyDoesNotFillTheMemory(t *testing.T) {
	const records = 100_000
	r := newTotalsRun(t, "sum", schema.Type{Kind: schema.Int64}, schema.Value{Int: records})
	for i := range records {
		r.put(digest{op: batch.Merge}, schema.Value{Int: 1})
		if err := r.buckets.add(&digest{part: 1, offset: r.offset, op: []batch.Op{batch.Merge, batch.Insert}[i%2]}); err != nil {
			t.Fatal(err)
		}
	}
	list, err := r.buckets.load(0, nil)
	if err != nil || cap(list) >= records {
		t.Fatalf("%d digests were loaded, %v", cap(list), err)
	}
	if wrong, reason := r.totals.compare(r.totals.tallies[[2]uint64{}]); wrong != nil || reason != "" {
		t.Errorf("got %+v, %q", wrong, reason)
	}
}

// A difference that a write or a delete explains must not use up the only write.
func TestDirectWritesExplainInAnyOrder(t *testing.T) {
	r := Run{written: 1, deleted: 1, versionColumn: -1}
	if !r.explainedByWrite(differs, true) || !r.explainedByWrite(extra, false) || r.explainedByWrite(missing, false) {
		t.Error("want the first two explained")
	}
}
