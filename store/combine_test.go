package store

import (
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

func counterSchema() *schema.Schema {
	integer := schema.Type{Kind: schema.Int64}
	return &schema.Schema{Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: integer},
		{ID: 2, Name: "events", Type: integer, Merge: schema.MergeSum},
		{ID: 3, Name: "revenue", Type: schema.Type{Kind: schema.Decimal, Precision: 18, Scale: 2}, Merge: schema.MergeSum},
		{ID: 4, Name: "low", Type: integer, Merge: schema.MergeMin},
		{ID: 5, Name: "high", Type: integer, Merge: schema.MergeMax},
	}}
}

// counterWrite merges a value into all counters of some keys, as the records of a partition from an offset on.
func counterWrite(first, value int64, keys ...int64) *batch.Write {
	b := batch.NewBuilder(counterSchema().Columns, len(keys))
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Op: batch.Merge, Segment: make([]uint16, len(keys))}
	w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: offsets.Range{First: first, Next: first}}}
	for row, key := range keys {
		b.Columns[0].AppendInt(key)
		for i := 1; i < len(b.Columns); i++ {
			b.Columns[i].AppendInt(value)
		}
		w.Refs, w.Delta = append(w.Refs, batch.Ref{Row: uint32(row)}), append(w.Delta, uint32(row))
		w.Segments[0].Next++
	}
	w.Batches = []batch.Batch{b.View()}
	return w
}

func applyNext(t *Tablet, entry []byte) Result {
	r, _ := ParseResult(t.Apply([]Entry{{Index: t.mu.applied + 1, Term: 1, Data: entry}})[0]) // an error has no outcome
	return r
}

func TestLedgerKeepsAnOverflowUntilTheNextSegment(t *testing.T) {
	tablet := benchTablet(t, counterSchema())
	const large, overflow = 6e17, `{"rejected":{"0":[{"offset":1,"column":3}]}}`
	for i, step := range []struct {
		write  *batch.Write
		report string
	}{
		{counterWrite(0, large, 7, 7), overflow},
		{counterWrite(0, large, 7), ""}, // a new owner cuts its entries elsewhere
		{counterWrite(1, large, 7, 8), overflow},
		{counterWrite(3, 1, 7), ""},
		{counterWrite(0, large, 7, 7), ""},
	} {
		if r := applyNext(tablet, batch.AppendWrite(nil, step.write)); r.Outcome != Applied || r.Report != step.report {
			t.Errorf("step %d: got %+v, want the report %q", i, r, step.report)
		}
	}
}

func TestEntriesThatCannotBeExactAreMalformed(t *testing.T) {
	withoutOrigin, secondOfKey, unsorted := counterWrite(0, 1, 7), counterWrite(0, 1, 7, 7), counterWrite(0, 1, 7, 8, 7)
	withoutOrigin.Segments = nil
	secondOfKey.Clauses, unsorted.Clauses = []batch.Clause{{Row: 1, If: "id is null"}}, []batch.Clause{{Row: 2, If: "id is null"}}
	for i, w := range []*batch.Write{withoutOrigin, secondOfKey, unsorted} {
		if r := applyNext(benchTablet(t, counterSchema()), batch.AppendWrite(nil, w)); r.Outcome != Malformed {
			t.Errorf("entry %d: got %s, want malformed", i, r.Outcome)
		}
	}
}

// Counting both the entry and its completed rows would double the number of flushes.
func TestMergedEntryIsCountedOnce(t *testing.T) {
	keys := make([]int64, 4096)
	for i := range keys {
		keys[i] = int64(i)
	}
	memory := map[batch.Op]int64{}
	for _, op := range []batch.Op{batch.Upsert, batch.Merge} {
		tablet, w := benchTablet(t, counterSchema()), counterWrite(0, 1, keys...)
		w.Op = op
		applyNext(tablet, batch.AppendWrite(nil, w))
		memory[op] = tablet.mu.mem.bytes.Load()
	}
	if upsert, merge := memory[batch.Upsert], memory[batch.Merge]; merge < upsert || merge > upsert+upsert/4 {
		t.Errorf("got %d bytes for a merge, want about the %d of an upsert", merge, upsert)
	}
}

func TestOnlyScatteredMergesKeepTheirPages(t *testing.T) {
	const cachedRowsMax, scatteredShare = 32, 256 // as in package disk
	const rows = 4 * cachedRowsMax * scatteredShare
	every := func(step, from int64) (keys []int64) {
		for key := from; key < rows; key += step {
			keys = append(keys, key)
		}
		return keys
	}
	for step, want := range map[int64]bool{2 * scatteredShare: true, scatteredShare / 2: false} {
		tablet := benchTablet(t, counterSchema())
		applyNext(tablet, batch.AppendWrite(nil, counterWrite(0, 1, every(1, 0)...)))
		flushNow(t, tablet)
		applyNext(tablet, batch.AppendWrite(nil, counterWrite(rows, 1, every(step, 1)...)))
		bytes := tablet.manager.budget.Cache().PageBytes
		if hasAll := bytes > rows; hasAll != want {
			t.Errorf("one row in %d: got %d bytes of cached pages, want those of all rows: %v", step, bytes, want)
		}
	}
}

// BenchmarkCounters compares merges with upserts of the same rows, in memory.
func BenchmarkCounters(b *testing.B) {
	const rows, per = 1 << 19, 4096
	for name, op := range map[string]batch.Op{"upsert": batch.Upsert, "merge": batch.Merge} {
		b.Run(name, func(b *testing.B) {
			rng, keys := rand.New(rand.NewPCG(1, 2)), make([]int64, per)
			var entries [][]byte
			for first := int64(0); first < rows; first += per {
				for i := range keys {
					keys[i] = rng.Int64N(25_000)
				}
				slices.Sort(keys)
				w := counterWrite(first, 1, keys...)
				w.Op = op
				entries = append(entries, batch.AppendWrite(nil, w))
			}
			for b.Loop() {
				tablet := benchTablet(b, counterSchema())
				for _, entry := range entries {
					if r := applyNext(tablet, entry); r.Rows != per {
						b.Fatalf("got %+v", r)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
		})
	}
}
