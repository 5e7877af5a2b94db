package aggregate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/schema"
)

// fileRows returns rows without nulls. Some columns have long runs, as in a sorted file.
func fileRows(rng *rand.Rand, n int) []row {
	rows := make([]row, n)
	for _, values := range sampleValues {
		runRows, value := pick(rng, []int{1, 1, 40, 500}), schema.Null
		for i := range rows {
			if i == 0 || rng.IntN(runRows) == 0 {
				value = pick(rng, values[1:])
			}
			rows[i] = append(rows[i], value)
		}
	}
	return rows
}

// checkModel adds rows in large batches to two states, merges them, and compares the result with the model's.
func checkModel(t *testing.T, rng *rand.Rand, rows []row, keys, aggregates []modelTerm, mayCode bool) {
	t.Helper()
	p := mustBind(t, joined(keys), joined(aggregates))
	states := []*Groups{p.NewGroups(p.Bytes()), p.NewGroups(p.Bytes())}
	var err error
	for part := range slices.Chunk(rows, 1025+rng.IntN(500)) {
		g := pick(rng, states)
		add := g.Adder()
		if mayCode {
			add = codedStream(rng, g)
		}
		err = errors.Join(err, add(batchOf(p.Inputs, part)))
	}
	if err := errors.Join(err, mergeOverWire(states[0], states[1])); err != nil {
		t.Fatal(err)
	}

	got, err := lines(states[0])
	want, wantErr := model(rows, keys, aggregates)
	if !errors.Is(err, wantErr) || !slices.Equal(got, want) {
		t.Fatalf("%q:\ngot  %.500q, %v\nwant %.500q, %v", schema.Names(p.Columns), fmt.Sprint(got), err, fmt.Sprint(want), wantErr)
	}
}

var (
	textKey   = modelTerm{text: "text", x: 9}
	countRows = modelTerm{text: "count", function: "rows"}
)

func TestLargeBatchesWithoutNullsAgainstModel(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		keys, aggregates := randomTerms(rng)
		if seed%10 == 0 {
			keys, aggregates = []modelTerm{textKey}, []modelTerm{countRows}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { checkModel(t, rng, fileRows(rng, 2000), keys, aggregates, true) })
	}
}

// The integers are on both sides of smallCodes, and the texts exceed textsCachedMax and a chunk of memory.
func TestManyDistinctKeysAgainstModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 3))
	rows := randomRows(rng, 30_000)
	for i, r := range rows {
		n := rng.IntN(smallCodes + 2000)
		if i%5000 > 0 { // the others keep their edge cases
			r[4] = schema.Value{Int: int64(n - 1000)}
			r[9] = schema.Value{Bytes: fmt.Appendf(nil, "%*d", 3000*(n%1000/999), n)}
		}
	}
	for _, key := range []modelTerm{{text: "i64", x: 4}, textKey} {
		checkModel(t, rng, rows, []modelTerm{key}, []modelTerm{countRows}, false)
	}
}
