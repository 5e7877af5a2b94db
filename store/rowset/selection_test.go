package rowset

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/schema"
)

// randomSelection returns a selection that is empty, sparse, dense or full in each word.
func randomSelection(rng *rand.Rand, words int) []uint64 {
	selection := make([]uint64, words)
	for i := range selection {
		selection[i] = []uint64{0, rng.Uint64() & rng.Uint64() & rng.Uint64(), rng.Uint64(), math.MaxUint64}[rng.IntN(4)]
	}
	return selection
}

func TestWordLoopsEqualTheLoopOverRows(t *testing.T) {
	edges := []int64{math.MinInt64, -1, 0, 1, 2, math.MaxInt64}
	operators := []Op{Equal, NotEqual, Less, LessEqual, Greater, GreaterEqual}
	for seed := range uint64(500) {
		rng := seeded(seed)
		at, n := rng.IntN(130), rng.IntN(300)
		operand := schema.Value{Int: edges[rng.IntN(len(edges))]}
		m := must(newMatcher(&Predicate{Op: operators[rng.IntN(len(operators))], Values: []schema.Value{operand}}, int64Type))

		const from = 3
		ids, values, hit := make([]int32, from+n), make([]int64, n), make([]byte, len(edges))
		for i := range values {
			ids[from+i] = rng.Int32N(int32(len(edges)))
			values[i] = edges[ids[from+i]]
		}
		for id, v := range edges {
			hit[id] = oneIf(m.matches(v))
		}

		want := randomSelection(rng, 8)
		byValues, byIDs := slices.Clone(want), slices.Clone(want)
		keepWhere(n, want, at, func(i int) bool { return m.matches(values[i]) })
		keepInts(&m, values, byValues, at)
		keepIDs(&page{ids: ids}, hit, from, n, byIDs, at)
		if !slices.Equal(byValues, want) || !slices.Equal(byIDs, want) {
			t.Fatalf("seed %d: got %x by values and %x by ids, want %x", seed, byValues, byIDs, want)
		}
	}
}

func TestAllBelowFindsEachWrongID(t *testing.T) {
	const limit = 20
	for n := 1; n < 20; n++ {
		for at := range n {
			for id, want := range map[int32]bool{0: true, limit: false, -1: false, math.MinInt32: false, math.MaxInt32: false} {
				ids := slices.Repeat([]int32{limit - 1}, n)
				ids[at] = id
				if allBelow(ids, limit) != want {
					t.Fatalf("%v: got %t", ids, !want)
				}
			}
		}
	}
}
