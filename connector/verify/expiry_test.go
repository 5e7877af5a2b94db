package verify

import (
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
)

// agingRecord is a record's digests for one column and for the time.
type agingRecord struct{ value, time digest }

// agingRow is a key in a tablet. A value of 0 means that it has no row.
type agingRow struct {
	value           uint64
	old             bool
	version, marker batch.Version
}

func (s agingRow) after(r agingRecord) agingRow {
	switch {
	case loses(r.value, max(s.version, s.marker)):
		return s
	case isDelete(r.value):
		return agingRow{marker: r.value.version}
	}
	if s.value == 0 || r.time.op == batch.Upsert {
		s.old = r.time.row == oldTime
	}
	if s.value == 0 || r.value.op == batch.Upsert {
		s.value = r.value.row
	}
	s.version = r.value.version
	return s
}

// addOutcomes adds the value after every interleaving of the sources and of passes.
func (s agingRow) addOutcomes(to map[uint64]bool, sources [][]agingRecord) {
	if !slices.ContainsFunc(sources, func(left []agingRecord) bool { return len(left) > 0 && !left[0].value.open }) {
		to[s.value] = true
	}
	if s.old {
		agingRow{marker: s.marker}.addOutcomes(to, sources)
	}
	for i, left := range sources {
		if len(left) > 0 {
			sources[i] = left[1:]
			s.after(left[0]).addOutcomes(to, sources)
			sources[i] = left
		}
	}
}

// agingCase is the records of one key.
type agingCase struct {
	kept, inserts, versioned bool
	applied, records         int
	sources                  [][]agingRecord
}

func drawAgingCase(rng *rand.Rand) agingCase {
	c := agingCase{kept: rng.IntN(2) == 0, versioned: rng.IntN(3) == 0, applied: 1 + rng.IntN(15), records: 1 + rng.IntN(6)}
	c.inserts, c.sources = !c.kept && !c.versioned && rng.IntN(2) == 0, make([][]agingRecord, 1+rng.IntN(2))
	op := func() batch.Op {
		if c.inserts || c.kept && rng.IntN(2) == 0 {
			return batch.Insert
		}
		return batch.Upsert
	}
	for i := range c.records {
		d := digest{row: uint64(i + 1), offset: int64(i), source: uint32(rng.IntN(len(c.sources))), open: i >= c.applied, op: op()}
		if c.versioned {
			d.version = batch.Version(1 + rng.IntN(4))
		}
		r := agingRecord{d, d}
		r.time.kind, r.time.row, r.time.op = timeKind, uint64(rng.IntN(2)), op()
		if !c.inserts && rng.IntN(8) == 0 {
			r.value.op, r.time.op = batch.Delete, batch.Delete
		}
		c.sources[d.source] = append(c.sources[d.source], r)
	}
	return c
}

// No possible row is reported. With one source and no versions, every other row is. Of a kept column,
// that holds only for its absence without a delete: part 0 decides whether a deleted row is back.
func TestExpiryAgainstAllOrders(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		c, possible := drawAgingCase(rng), map[uint64]bool{}
		agingRow{}.addOutcomes(possible, c.sources)
		var records, times []digest
		for _, r := range slices.Concat(c.sources...) {
			records, times = append(records, r.value), append(times, r.time)
		}
		u, h := rules{sources: make([]evidence, len(c.sources)), versioned: c.versioned}, timeline{times: fold(times)}
		exact := len(c.sources) == 1 && !c.versioned && c.applied >= c.records
		for value := range uint64(c.records + 2) {
			rows := []digest{{kind: rowKind, row: value}}[:min(value, 1)]
			v, _ := u.judge(records, rows, c.kept)
			got := v == fine || h.explains(u, records, rows, c.kept)
			if got != possible[value] && (!got || exact && (!c.kept || value == 0 && !slices.ContainsFunc(records, isDelete))) {
				t.Fatalf("value %d: got accepted %t, want the opposite: %+v", value, got, c)
			}
		}
	}
}
