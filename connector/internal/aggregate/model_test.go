package aggregate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// samples has a column of each type, with its edge cases. Floats are multiples of a quarter, so that
// their sums are exact in any order.
var samples = []struct{ name, typ, values string }{
	{"flag", "bool", "true false"},
	{"i8", "int8", "-128 -1 0 7 127"},
	{"i16", "int16", "-32768 -5 0 32767"},
	{"i32", "int32", "-2147483648 0 3 2147483647"},
	{"i64", "int64", "-9223372036854775808 -9223372036854775807 -1 0 9007199254740993 9223372036854775807"},
	{"f32", "float32", "-0 0 0.25 -1.5 1000 1000 NaN"},
	{"f64", "float64", "-0 0 0.25 -7.75 1e9 1 2 3 NaN Inf -Inf"},
	{"d64", "decimal(18,3)", "-999999999999999.999 -0.001 0 0.1 999999999999999.999"},
	{"d128", "decimal(38,10)", "-9999999999999999999999999999.9999999999 -1 0 0.0000000001 1844674407.3709551616 5e27"},
	{"text", "string", " a ab b é"},
	{"bin", "binary", " AA== AAA= /w=="},
	{"uuid", "uuid", "00000000000000000000000000000001 80000000000000000000000000000000 7f000000000000000000000000000000"},
	{"date", "date", "1969-12-31 1970-01-01 2026-11-20 2026-11-21"},
	{"time", "timestamp", "-60000001 -60000000 -1 0 59999999 60000000 1795168807000000"},
	{"doc", "json", `[] [1] ["a"]`},
}

var table, sampleValues = func() (s *schema.Schema, values [][]schema.Value) {
	s = &schema.Schema{}
	for _, c := range samples {
		t, err := schema.ParseType(c.typ)
		list := []schema.Value{schema.Null}
		for text := range strings.SplitSeq(c.values, " ") {
			v, bad := schema.ParseValue(t, text)
			list, err = append(list, v), errors.Join(err, bad)
		}
		if err != nil {
			panic(err)
		}
		s.Columns, values = appendColumn(s.Columns, c.name, t, true), append(values, list)
	}
	return s, values
}()

type row []schema.Value

func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

func randomRows(rng *rand.Rand, n int) []row {
	rows := make([]row, n)
	for i := range rows {
		for _, values := range sampleValues {
			rows[i] = append(rows[i], pick(rng, values))
		}
	}
	return rows
}

func batchOf(columns []schema.Column, rows []row) *batch.Batch {
	builder := batch.NewBuilder(columns, len(rows))
	for _, r := range rows {
		for i, c := range columns {
			builder.Columns[i].AppendValue(r[c.ID-1])
		}
	}
	b := builder.View()
	b.Rows = len(rows)
	return &b
}

// codedStream adds batches as a tablet's files would: mostly coded, by a dictionary that sometimes changes.
func codedStream(rng *rand.Rand, g *Groups) func(*batch.Batch) error {
	add, dictionaries := g.Adder(), map[schema.ColumnID]*batch.Column{}
	return func(b *batch.Batch) error {
		for _, id := range g.plan.Coded() {
			if dictionaries[id] == nil || rng.IntN(4) == 0 {
				values, out := sampleValues[id-1][1:], &batch.NewBuilder(table.Columns[id-1:id], 0).Columns[0]
				for _, i := range rng.Perm(len(values)) {
					out.AppendValue(values[i])
				}
				dictionaries[id] = new(out.View())
			}
			c, coded := b.Column(id), &batch.Coded{Dictionary: dictionaries[id], IDs: make([]int32, b.Rows)}
			for r := range coded.IDs {
				for !c.IsNull(r) && !bytes.Equal(coded.Dictionary.Bytes(int(coded.IDs[r])), c.Bytes(r)) {
					coded.IDs[r]++
				}
			}
			if rng.IntN(4) > 0 {
				c.Values, c.Offsets, c.Coded = nil, nil, coded
			}
		}
		return errors.Join(add(b), g.Check())
	}
}

// formRuns repeats most values in the next row, so that batches have runs, and often no nulls.
func formRuns(rng *rand.Rand, rows []row) {
	for i := 1; i < len(rows); i++ {
		for c := range rows[i] {
			if rng.IntN(12) > 0 {
				rows[i][c] = rows[i-1][c]
			}
		}
	}
}

func each(s interface{ Next() (*batch.Batch, error) }, visit func(*batch.Batch) error) error {
	for {
		b, err := s.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return err
		}
	}
}

// lines returns a result as text.
func lines(g *Groups) (out []string, err error) {
	result, err := g.Result()
	if err != nil {
		return nil, err
	}
	err = each(result, func(b *batch.Batch) error {
		for r := range b.Rows {
			var line []byte
			for i := range b.Columns {
				line = append(schema.AppendText(line, b.Columns[i].Type, b.Columns[i].Value(r)), '|')
			}
			out = append(out, string(line))
		}
		return nil
	})
	return out, err
}

// modelTerm is a term, and the naive way to evaluate it.
type modelTerm struct {
	text, function string
	x, by          int   // positions in table
	every          int64 // of a bucket
}

var modelBuckets = []modelTerm{
	{text: "bucket(time,1m)", x: 13, every: 60e6}, {text: "bucket(time,2d)", x: 13, every: 2 * dayMicros},
	{text: "bucket(date,7d)", x: 12, every: 7}, {text: "bucket(i8,100)", x: 1, every: 100}, {text: "bucket(i64,10)", x: 4, every: 10},
	{text: "bucket(i64,9223372036854775807)", x: 4, every: math.MaxInt64},
}

func randomTerms(rng *rand.Rand) (keys, aggregates []modelTerm) {
	add := func(list *[]modelTerm, t modelTerm) {
		if !slices.Contains(*list, t) {
			*list = append(*list, t)
		}
	}
	const ordered = 14 // all columns but doc
	for range rng.IntN(4) {
		x := rng.IntN(ordered)
		add(&keys, pick(rng, []modelTerm{{text: samples[x].name, x: x}, pick(rng, modelBuckets)}))
	}
	for n := rng.IntN(5); n > 0 || len(keys)+len(aggregates) == 0; n-- {
		t := modelTerm{function: pick(rng, []string{"rows", "count", "sum", "avg", "min", "max", "last"}), x: rng.IntN(ordered)}
		if t.function == "sum" || t.function == "avg" {
			t.x = 1 + rng.IntN(8)
		}
		t.text = fmt.Sprintf("%s(%s)", t.function, samples[t.x].name)
		switch t.function {
		case "rows":
			t.text, t.x = "count", 0
		case "last":
			t.x, t.by = rng.IntN(len(samples)), rng.IntN(ordered)
			t.text = fmt.Sprintf("last(%s,%s)", samples[t.x].name, samples[t.by].name)
		}
		add(&aggregates, t)
	}
	return keys, aggregates
}

func (t modelTerm) key(r row) schema.Value {
	v := r[t.x]
	if v.Float == 0 {
		v.Float = 0 // not -0
	}
	if t.every > 0 && !v.Null {
		every := big.NewInt(t.every)
		low := new(big.Int).Div(big.NewInt(v.Int), every)
		v.Int = math.MinInt64
		if low.Mul(low, every).IsInt64() {
			v.Int = low.Int64()
		}
	}
	return v
}

// compareRows orders two rows by a column, with -0 below 0.
func compareRows(a, b row, column int) int {
	x, y := a[column], b[column]
	order := schema.Compare(table.Columns[column].Type, x, y)
	if order == 0 && x.Float == 0 {
		return cmp.Compare(math.Copysign(1, x.Float), math.Copysign(1, y.Float))
	}
	return order
}

// of returns the aggregate of a group, as text.
func (t modelTerm) of(rows []row) (string, error) {
	typ := table.Columns[t.x].Type
	if t.function != "rows" {
		rows = slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r[t.x].Null || t.function == "last" && r[t.by].Null })
	}
	switch {
	case t.function == "rows" || t.function == "count":
		return fmt.Sprint(len(rows)), nil
	case len(rows) == 0:
		return "NULL", nil
	case t.function == "sum" || t.function == "avg":
		return t.sum(rows, typ)
	}
	best := slices.MaxFunc(rows, func(a, b row) int {
		switch t.function {
		case "min":
			return compareRows(b, a, t.x)
		case "last":
			return cmp.Or(schema.Compare(table.Columns[t.by].Type, a[t.by], b[t.by]), compareRows(a, b, t.x))
		}
		return compareRows(a, b, t.x)
	})
	return string(schema.AppendText(nil, typ, best[t.x])), nil
}

func (t modelTerm) sum(rows []row, typ schema.Type) (string, error) {
	exact, float, count := new(big.Rat), 0.0, int64(1)
	if t.function == "avg" {
		count = int64(len(rows))
	}
	for _, r := range rows {
		float += r[t.x].Float
		if !isFloat(typ) {
			v, _ := new(big.Rat).SetString(string(schema.AppendText(nil, typ, r[t.x])))
			exact.Add(exact, v)
		}
	}
	switch {
	case isFloat(typ):
		float /= float64(count)
	case t.function == "avg":
		float, _ = exact.Quo(exact, big.NewRat(count, 1)).Float64()
	default:
		text := exact.FloatString(int(typ.Scale))
		if len(strings.Replace(strings.TrimPrefix(text, "-"), ".", "", 1)) > 38 {
			return "", ErrOverflow
		}
		return text, nil
	}
	return string(schema.AppendText(nil, float64Type, schema.Value{Float: float})), nil
}

// model sorts the rows, and evaluates each run of equal keys.
func model(rows []row, keys, aggregates []modelTerm) (out []string, err error) {
	compare := func(a, b row) (order int) {
		for _, k := range keys {
			order = cmp.Or(order, schema.Compare(table.Columns[k.x].Type, k.key(a), k.key(b)))
		}
		return order
	}
	rows = slices.SortedFunc(slices.Values(rows), compare)
	for len(rows) > 0 || len(keys) == 0 && out == nil {
		n, line := 0, ""
		for n < len(rows) && compare(rows[0], rows[n]) == 0 {
			n++
		}
		for _, k := range keys {
			line += string(schema.AppendText(nil, table.Columns[k.x].Type, k.key(rows[0]))) + "|"
		}
		for _, a := range aggregates {
			text, err := a.of(rows[:n])
			if err != nil {
				return nil, err
			}
			line += text + "|"
		}
		out, rows = append(out, line), rows[n:]
	}
	return out, nil
}

func joined(terms []modelTerm) (list string) {
	for _, t := range terms {
		list += t.text + ","
	}
	return list
}

// mergeOverWire merges one state into another as nodes do.
func mergeOverWire(into, from *Groups) error {
	var wire bytes.Buffer
	out := query.NewStreamWriter(&wire)
	return errors.Join(each(from.Partial(), out.Write), out.End(), each(query.NewStreamReader(&wire), into.Merge))
}

// The result equals the model's, however the rows are divided into batches and partial states.
func TestAgainstModel(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	overflows := 0
	for seed := range uint64(1500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		rows := randomRows(rng, pick(rng, []int{0, 1, 5, 40, 300}))
		if seed >= 1000 {
			formRuns(rng, rows)
		}
		keys, aggregates := randomTerms(rng)
		p := mustBind(t, joined(keys), joined(aggregates))
		states := []*Groups{p.NewGroups(p.Bytes()), p.NewGroups(p.Bytes()), p.NewGroups(p.Bytes())}
		var streams []func(*batch.Batch) error
		for _, g := range states {
			streams = append(streams, codedStream(rng, g), codedStream(rng, g))
		}
		var err error
		for part := range slices.Chunk(rows, 1+rng.IntN(70)) {
			err = errors.Join(err, pick(rng, streams)(batchOf(p.Inputs, part)))
		}
		if err := errors.Join(err, mergeOverWire(states[0], states[1]), mergeOverWire(states[0], states[2])); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		got, err := lines(states[0])
		want, wantErr := model(rows, keys, aggregates)
		if !errors.Is(err, wantErr) || !slices.Equal(got, want) {
			t.Fatalf("seed %d, %q:\ngot  %q, %v\nwant %q, %v", seed, schema.Names(p.Columns), got, err, want, wantErr)
		}
		if err != nil {
			overflows++
		}
	}
	if overflows == 0 {
		t.Error("no seed overflows")
	}
}
