package verify

// A verification of only the records and rows since some time: what it reads.

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
)

const (
	searchFirst  = 1024 // offsets of a partition in the first round of a search, at least
	searchGrowth = 4
)

// window limits a run to the keys of the records since a time, and of the rows written since then.
//
// Those two sets differ: a record may have been ignored, and a row may come from an earlier record.
// So a key that does not match is pending at first. Its row is looked up, and then the earlier records
// are searched backwards, in growing rounds. A difference is reported only once none are left, so a
// full run would report it too.
//
// Treating the earlier records as deleted by Kafka would be simpler. But any partition might then
// explain any row, so that a damaged row would never be a difference.
type window struct {
	api.VerifiedWindow
	starts    map[offsets.Source]int64 // each partition's first offset in the window
	passes    []pass
	pending   pending // of the last comparison
	searching bool    // earlier records are being read
}

// pass is what one run of a connector has read.
type pass struct {
	options ingest.Options
	spans   []span
}

// span is what Kafka has of one source in a pass.
type span struct {
	of      *source
	inside  offsets.Range
	earlier offsets.Range // not searched yet
	step    int64         // offsets of the next round
}

// findStarts queries where the window starts in each partition of a connector.
func (w *window) findStarts(ctx context.Context, logs *ingest.Logs) (err error) {
	for _, l := range logs.Partitions {
		if w.starts[l.Source], err = logs.At(ctx, l, ingest.Start{Time: time.UnixMicro(w.Since)}); err != nil {
			return err
		}
	}
	return nil
}

// inside returns the part of a source's offsets that is in the window. A nil window has all of them,
// and a deleted topic has none.
func (w *window) inside(s offsets.Source, all offsets.Range) offsets.Range {
	if w == nil {
		return all
	}
	start, exists := w.starts[s]
	if !exists {
		start = all.Next
	}
	return offsets.Range{First: min(max(all.First, start), all.Next), Next: all.Next}
}

// narrow makes a reader skip the earlier records, and remembers them for a search.
func (w *window) narrow(reader *ingest.Rereader, options ingest.Options, of func(offsets.Source) *source) {
	if w == nil {
		return
	}
	p := pass{options: options}
	for i, f := range reader.Sources() {
		s := span{of: of(f.Source), inside: w.inside(f.Source, f.Found)}
		s.earlier = offsets.Range{First: f.Found.First, Next: s.inside.First}
		s.step = max(searchFirst, length(s.inside)/16)
		w.Earlier += length(s.earlier)
		p.spans = append(p.spans, s)
		reader.StartAt(i, s.inside.First)
	}
	w.passes = append(w.passes, p)
}

func length(r offsets.Range) int64 { return r.Next - r.First }

// nextRound returns how many offsets the next round of the search reads.
func (w *window) nextRound() (n int64) {
	for _, p := range w.passes {
		for _, s := range p.spans {
			n += min(s.step, length(s.earlier))
		}
	}
	return n
}

// searchEarlier adds one more round of earlier records for the pending keys. They count nowhere.
func (r *Run) searchEarlier(ctx context.Context) error {
	w, result := r.window, r.result
	w.searching = true
	defer func() { w.searching, r.result = false, result }()
	for _, p := range w.passes {
		var wanted []ingest.RereadSource
		copies := map[offsets.Source]*source{}
		for i := range p.spans {
			s := &p.spans[i]
			round := offsets.Range{First: max(s.earlier.First, s.earlier.Next-s.step), Next: s.earlier.Next}
			if round.Empty() {
				continue
			}
			s.earlier.Next, s.step = round.First, s.step*searchGrowth
			wanted = append(wanted, ingest.RereadSource{Source: s.of.Source.Source, Wanted: round})
			copies[s.of.Source.Source] = &source{Source: s.of.Source, base: s.of.base, compact: s.of.compact}
		}
		if err := r.readRound(ctx, p.options, wanted, copies); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) readRound(ctx context.Context, c ingest.Options, wanted []ingest.RereadSource, of map[offsets.Source]*source) error {
	if len(wanted) == 0 {
		return nil
	}
	reader, err := ingest.OpenReread(ctx, ingest.RereadOptions{Connector: c, Schema: r.o.Table.Schema, Sources: wanted,
		FetchBytes: int(r.o.MemoryBytes / 5)})
	if err != nil {
		return err
	}
	defer reader.Close()
	err = r.readRecords(ctx, reader, func(id offsets.Source) *source { return of[id] })
	for _, f := range reader.Sources() {
		of[f.Source].gone += length(f.Wanted) - length(f.Found) // deleted since the run began
		r.noteGone(of[f.Source])
	}
	return err
}

// lookUpOlder adds the rows of the pending keys that were written before the window. It reads the
// window again, because a digest has only a hash of its key.
func (r *Run) lookUpOlder(ctx context.Context) error {
	var done int64
	for _, p := range r.window.passes {
		var wanted []ingest.RereadSource
		for _, s := range p.spans {
			wanted = append(wanted, ingest.RereadSource{Source: s.of.Source.Source, Wanted: s.inside})
		}
		err := r.reread(ctx, p.options, wanted, func(in *ingest.Reread) error {
			done += length(in.Span)
			r.o.Progress(api.VerifyProgress{Step: api.VerifyLookup, Done: done, Total: r.total})
			return r.lookUpBatch(ctx, &in.Rows)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) lookUpBatch(ctx context.Context, records *batch.Batch) error {
	if records.Rows == 0 {
		return nil
	}
	var rows []int
	r.hash.encode(records)
	for i := range records.Rows {
		if key := r.hash.keyOf(r.hash.keys.At(i)); r.window.pending.mayHave(key) {
			rows = append(rows, i)
			if err := r.buckets.add(&digest{key: key, kind: lookedUpKind}); err != nil {
				return err
			}
		}
	}
	return r.lookUp(ctx, records, rows, func(b *batch.Batch) error { return r.addStored(b, olderKind) })
}

// lookUp visits the stored rows that have the keys of some rows of b.
func (r *Run) lookUp(ctx context.Context, b *batch.Batch, rows []int, visit func(*batch.Batch) error) error {
	r.hash.encode(b)
	r.place(b)
	keysOf, longest := map[catalog.TabletID][][]byte{}, 1
	for _, row := range rows {
		if p, _ := r.rangeOf(b, row); p != nil {
			id, key := p.Tablets[r.bucketOf(row, p)], r.hash.keys.At(row)
			keysOf[id], longest = append(keysOf[id], bytes.Clone(key)), max(longest, len(key))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(keysOf)) {
		slices.SortFunc(keysOf[id], bytes.Compare)
		atOnce := min(max(query.KeyBytesMax/longest, 1), query.KeysMax)
		for keys := range slices.Chunk(slices.CompactFunc(keysOf[id], bytes.Equal), atOnce) {
			in, err := r.o.get(ctx, id, keys)
			if err := each(in, err, visit); err != nil {
				return fmt.Errorf("verify: table %s: tablet %d: %w", r.o.Table.Name, id, err)
			}
		}
	}
	return nil
}

// parseSince parses a time, or a duration that ends now, into microseconds since 1970.
func parseSince(text string) (int64, error) {
	since, err := query.ParseTime(text)
	if err != nil {
		since, err = query.ParseTime(text + " ago")
	}
	switch at := time.UnixMicro(since); {
	case err != nil || at.UTC().Year() == 1970: // a small number lacks its unit
		return 0, web.BadRequest("since %.100q: want a duration such as 90m or 2d, or a time such as 2026-11-20T10:00:00Z", text)
	case at.After(time.Now()):
		return 0, web.BadRequest("since %.100q is in the future, so nothing would be compared: a time without a zone is UTC", text)
	}
	return since, nil
}

func (r *Run) searching() bool { return r.window != nil && r.window.searching }
