package store

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

func sessionSchema() *schema.Schema {
	integer, time, text := schema.Type{Kind: schema.Int64}, schema.Type{Kind: schema.Timestamp}, schema.Type{Kind: schema.String}
	return &schema.Schema{Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "session", Type: integer},
		{ID: 2, Name: "events", Type: integer, Merge: schema.MergeSum},
		{ID: 3, Name: "started", Type: time, Nullable: true, Merge: schema.MergeMin},
		{ID: 4, Name: "ended", Type: time, Nullable: true, Merge: schema.MergeMax},
		{ID: 5, Name: "entry_page", Type: text, Nullable: true, Merge: schema.MergeFirst, By: "started"},
		{ID: 6, Name: "exit_page", Type: text, Nullable: true, Merge: schema.MergeLast, By: "ended"},
	}}
}

// pageViewEntry returns an entry with page views from an offset on. A session has about ten, which arrive
// within an hour, except that one in a hundred is one to five days late.
func pageViewEntry(rng *rand.Rand, op batch.Op, first int64, rows int) []byte {
	const hour, day, sessionEvents = 15_000, 24 * 15_000, 10 // in events
	b := batch.NewBuilder(sessionSchema().Columns, rows)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Op: op, Segment: make([]uint16, rows)}
	covered := offsets.Range{First: first, Next: first + int64(rows)}
	w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: covered}}
	sessions := make([]int64, rows)
	for row := range rows {
		at := first + int64(row) - rng.Int64N(hour)
		if rng.IntN(100) == 0 {
			at -= day + rng.Int64N(4*day)
		}
		sessions[row] = (at + 6*day - rng.Int64N(hour/2)) / sessionEvents
		micros, page := (1_790_000_000+at*3600/hour)*1e6, strconv.AppendInt([]byte("/products/"), rng.Int64N(1000), 10)
		for i, v := range []int64{sessions[row], 1, micros, micros} {
			b.Columns[i].AppendInt(v)
		}
		b.Columns[4].AppendBytes(page)
		b.Columns[5].AppendBytes(page)
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(row)})
	}
	slices.SortStableFunc(w.Refs, func(a, b batch.Ref) int { return cmp.Compare(sessions[a.Row], sessions[b.Row]) })
	for _, r := range w.Refs {
		w.Delta = append(w.Delta, r.Row)
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// BenchmarkSessions compares merges with upserts of the same rows, including flushes, and the reads that
// late events cause.
func BenchmarkSessions(b *testing.B) {
	const rows, per, flushRows = 1 << 21, 1 << 14, 1 << 18
	for name, op := range map[string]batch.Op{"upsert": batch.Upsert, "merge": batch.Merge} {
		b.Run(name, func(b *testing.B) {
			rng := rand.New(rand.NewPCG(1, 2))
			var entries [][]byte
			for first := int64(0); first < rows; first += per {
				entries = append(entries, pageViewEntry(rng, op, first, per))
			}
			for b.Loop() {
				tablet := benchTablet(b, sessionSchema())
				for i, entry := range entries {
					if r := applyNext(tablet, entry); r.Rows != per {
						b.Fatalf("got %+v", r)
					}
					if (i+1)*per%flushRows == 0 {
						flushNow(b, tablet)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
		})
	}
}
