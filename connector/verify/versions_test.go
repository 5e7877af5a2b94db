package verify

import (
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
)

// keyState is a key in a tablet. value is that of one part.
type keyState struct {
	alive           bool
	value           uint64
	version, marker batch.Version
}

// outcomes visits the key's state after every interleaving of the sources.
func outcomes(s keyState, sources [][]digest, expiry bool, visit func(keyState)) {
	if !slices.ContainsFunc(sources, func(left []digest) bool { return len(left) > 0 && !left[0].open }) {
		visit(s)
	}
	if expiry && s.marker != 0 {
		outcomes(keyState{s.alive, s.value, s.version, 0}, sources, expiry, visit)
	}
	for i, left := range sources {
		if len(left) == 0 {
			continue
		}
		next := s
		switch d := left[0]; {
		case d.version != 0 && d.version < max(s.version, s.marker):
		case d.op == batch.Delete:
			next = keyState{marker: max(s.marker, d.version)}
			if d.version == 0 && s.alive { // since data format 9, unless it is a truncation
				sources[i] = left[1:]
				outcomes(keyState{marker: max(s.marker, s.version)}, sources, expiry, visit)
			}
		case d.op == batch.Insert && s.alive: // it keeps the column
			next.version = d.version
		default:
			next = keyState{true, d.row, d.version, s.marker}
		}
		sources[i] = left[1:]
		outcomes(next, sources, expiry, visit)
		sources[i] = left
	}
}

// TestVersionsAgainstAllOrders checks that no possible row is reported. Where the table does not
// depend on the order, except between equal versions, every other row must be reported.
func TestVersionsAgainstAllOrders(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for range 60_000 {
		kept, tombstones, expiry := rng.IntN(2) == 0, rng.IntN(2) == 0, rng.IntN(4) == 0
		sources, applied := make([][]digest, 1+rng.IntN(3)), 1+rng.IntN(9)
		n := 1 + rng.IntN(6)
		for i := range n {
			d := digest{row: uint64(i + 1), offset: int64(i), source: uint32(rng.IntN(len(sources))), open: i >= applied,
				version: batch.Version(1 + rng.IntN(4))}
			if kept {
				d.part = 1
			}
			switch k := rng.IntN(6); {
			case k == 0:
				d.op = batch.Delete
			case k == 1 && tombstones:
				d.op, d.version = batch.Delete, batch.NoVersion
			case k >= 4 && kept:
				d.op, d.row = batch.Insert, 100
			}
			sources[d.source] = append(sources[d.source], d)
		}
		u, records := rules{make([]evidence, len(sources)), true, expiry}, fold(slices.Concat(sources...))
		possible := map[uint64]bool{}
		outcomes(keyState{}, sources, expiry, func(s keyState) { possible[s.value] = true })
		for _, d := range append(slices.Concat(sources...), digest{}) {
			var rows []digest
			if d.row != 0 {
				rows = []digest{{row: d.row, version: d.version}}
			} else if kept {
				continue
			}
			v, _ := u.judge(records, rows, kept)
			if u.tombstoneExplains(records, rows, kept, highestVersion(records)) {
				v = fine
			}
			exact := !tombstones && !expiry && applied >= n && (!kept || len(sources) == 1)
			if possible[d.row] && v != fine && (v != unchecked || !expiry) || !possible[d.row] && exact && v == fine {
				t.Fatalf("row %d: got verdict %d, but the possible rows are %v (expiry %t) of %+v", d.row, v, possible, expiry, sources)
			}
		}
	}
}

func TestVersionsOfLostRecords(t *testing.T) {
	u := rules{sources: []evidence{{upserts: true, lost: true}, {upserts: true, lost: true}}, versioned: true}
	for _, sources := range []int{2, 1} {
		u.sources = u.sources[:sources]
		for version, want := range map[batch.Version]verdict{4: differs, 6: unchecked} {
			if got, _ := u.judge([]digest{{row: 1, version: 5}}, []digest{{row: 2, version: version}}, false); got != want {
				t.Errorf("%d sources: a row of version %d: got verdict %d, want %d", sources, version, got, want)
			}
		}
	}
}
