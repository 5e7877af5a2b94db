package aggregate

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

// rowsOf copies the rows of a result.
func rowsOf(t *testing.T, out *Output) (rows []row) {
	err := each(out, func(b *batch.Batch) error {
		for r := range b.Rows {
			var values row
			for i := range b.Columns {
				v := b.Columns[i].Value(r)
				v.Bytes = bytes.Clone(v.Bytes)
				values = append(values, v)
			}
			rows = append(rows, values)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

func textsOf(columns []schema.Column, rows []row) (texts []string) {
	for _, r := range rows {
		for i, c := range columns {
			texts = append(texts, string(schema.AppendText(nil, c.Type, r[i])))
		}
	}
	return texts
}

// compareInSQL orders two rows of a result.
func compareInSQL(columns []schema.Column, by []Order, a, b row) int {
	for _, o := range by {
		x, y := a[o.Column], b[o.Column]
		order := schema.Compare(columns[o.Column].Type, x, y) // null is the least
		if hasNull := x.Null || y.Null; (hasNull && !o.NullsFirst) || (!hasNull && o.Descending) {
			order = -order
		}
		if order != 0 {
			return order
		}
	}
	return 0
}

func TestTopIsTheStartOfTheSortedResult(t *testing.T) {
	for seed := range uint64(400) {
		rng := rand.New(rand.NewPCG(seed, 1))
		keys, aggregates := randomTerms(rng)
		p := mustBind(t, joined(keys), joined(aggregates))
		g := p.NewGroups(p.Bytes())
		if err := g.Adder()(batchOf(p.Inputs, randomRows(rng, pick(rng, []int{0, 5, 200})))); err != nil {
			t.Fatal(err)
		}

		var by []Order
		for range rng.IntN(3) {
			if column := rng.IntN(len(p.Columns)); p.Columns[column].Type.Kind != schema.JSON {
				by = append(by, Order{Column: column, Descending: rng.IntN(2) == 0, NullsFirst: rng.IntN(2) == 0})
			}
		}
		n := pick(rng, []int{0, 1, 3, 10, 1000})
		top, err := g.Top(n, by)
		all, wantErr := g.Result()
		if errors.Is(err, ErrOverflow) != errors.Is(wantErr, ErrOverflow) {
			t.Fatalf("seed %d: got %v, want %v", seed, err, wantErr)
		}
		if wantErr != nil {
			continue
		}

		sorted := rowsOf(t, all)
		slices.SortStableFunc(sorted, func(a, b row) int { return compareInSQL(p.Columns, by, a, b) })
		got, want := textsOf(p.Columns, rowsOf(t, top)), textsOf(p.Columns, sorted[:min(n, len(sorted))])
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d, %q by %v:\ngot  %q\nwant %q", seed, schema.Names(p.Columns), by, got, want)
		}
	}
}
