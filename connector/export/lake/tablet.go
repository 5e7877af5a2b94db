package lake

// The choice of which of a tablet's exported files to keep and which rows to write.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
)

// errDiffers means that the exported files do not match the tablet's history, for example after
// quorum loss.
var errDiffers = errors.New("the exported rows are inconsistent with the tablet's")

// isRepairable reports whether an error is a fault of exported files, which the table's rows can replace.
func isRepairable(err error) bool {
	return errors.Is(err, errDiffers) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, rowset.ErrCorrupt) || place.NeedsRestore(err)
}

// counted is a generation and the number of its rows that are live in the snapshot.
type counted struct {
	generation
	alive int64
}

// tablet brings the generations of a tablet up to the snapshot.
func (a *attempt) tablet(ctx context.Context, t export.Tablet) ([]generation, error) {
	rows, err := a.count(ctx, t, 0)
	if err != nil || rows == 0 {
		return nil, err
	}
	kept, since, err := a.keep(ctx, t, rows)
	if isRepairable(err) {
		a.done.RepairedTablets++
		kept, since, err = nil, 0, nil
	}
	if err != nil || sum(kept...).alive() == rows {
		return kept, err
	}
	files, err := a.writeRows(ctx, t.ID, since)
	kept = append(kept, generation{After: since, Files: files})
	if got := sum(kept...).alive(); err == nil && got != rows {
		err = fmt.Errorf("got %d rows, want %d: %w", got, rows, errDiffers)
	}
	return kept, err
}

// keep returns the generations to keep, with updated delete files, and the timestamp after which
// rows must be written.
func (a *attempt) keep(ctx context.Context, t export.Tablet, rows int64) (kept []generation, since int64, _ error) {
	old, since := a.last.Tablets[t.ID], a.last.Timestamp
	if len(old) == 0 || a.rewritesAll() || a.purged[t.ID] {
		return nil, 0, nil
	}
	fresh, err := a.count(ctx, t, since)
	if err != nil || fresh == 0 && sum(old...).alive() == rows {
		return old, since, err
	}
	if a.Purge.dropsDeleted(t.ID) && sum(old...).alive()+fresh != rows { // rows were deleted since the last export
		return nil, 0, nil
	}
	all, err := a.survivors(ctx, t, old, rows, fresh)
	if err != nil {
		return nil, 0, err
	}
	if i := rewriteFrom(all, a.cheapBytes()); i < len(all) {
		all, since = all[:i], all[i].After
	}
	if err := a.updateDeletes(ctx, t.ID, all); err != nil {
		return nil, 0, err
	}
	for _, g := range all {
		kept = append(kept, g.generation)
	}
	return kept, since, nil
}

// survivors returns copies of the generations that still have live rows. It counts backward from
// the newest until all dead rows are accounted for.
func (a *attempt) survivors(ctx context.Context, t export.Tablet, old []generation, rows, fresh int64) ([]counted, error) {
	out := make([]counted, len(old))
	newlyDead, younger := sum(old...).alive()+fresh-rows, fresh
	for i, g := range slices.Backward(old) {
		out[i] = counted{generation{g.After, slices.Clone(g.Files)}, sum(g).alive()}
		if newlyDead == 0 {
			continue
		}
		n, err := a.count(ctx, t, g.After)
		if err != nil {
			return nil, err
		}
		newlyDead -= out[i].alive - (n - younger)
		out[i].alive, younger = n-younger, n
	}
	if newlyDead != 0 {
		return nil, errDiffers
	}
	return slices.DeleteFunc(out, func(g counted) bool { return g.alive == 0 }), nil
}

// rewriteFrom returns the index from which the newest generations are read from the table again, as one, or
// len(all) for none. That is worth it if most of their rows are dead. It is also cheaper than a search for
// the dead rows, if the generations have any and are small together.
func rewriteFrom(all []counted, cheapBytes int64) int {
	from := len(all)
	var suffix totals
	var alive int64
	for i, g := range slices.Backward(all) {
		suffix = suffix.with(g.generation)
		alive += g.alive
		isMostlyDead := 2*alive < suffix.rows
		isCheap := g.alive < sum(g.generation).rows && suffix.bytes <= cheapBytes
		if isMostlyDead || isCheap {
			from = i
		}
	}
	return from
}

// exportedUntil returns the timestamp up to which the last export has a tablet's rows. A tablet without
// files may be a copy whose rows are older than that export.
func (a *attempt) exportedUntil(t export.Tablet) int64 {
	if len(a.last.Tablets[t.ID]) == 0 {
		return 0
	}
	return a.last.Timestamp
}

// changesOf returns how many rows a tablet has that the last export lacks, and the reverse.
func (a *attempt) changesOf(ctx context.Context, t export.Tablet) (fresh, dead int64, _ error) {
	rows, err := a.count(ctx, t, 0)
	if err == nil {
		fresh, err = a.count(ctx, t, a.exportedUntil(t))
	}
	return fresh, sum(a.last.Tablets[t.ID]...).alive() + fresh - rows, err
}

type countKey struct {
	tablet uint64
	since  int64
}

// count returns how many rows of a tablet were written after since.
func (a *attempt) count(ctx context.Context, t export.Tablet, since int64) (n int64, _ error) {
	// Avoid opening a sleeping tablet's files.
	if t.Last != 0 && t.Last <= since {
		return 0, nil
	}
	if since == 0 && t.Last != 0 && t.Last <= a.exportedUntil(t) && t.Rows == sum(a.last.Tablets[t.ID]...).alive() {
		return t.Rows, nil
	}

	key := countKey{t.ID, since}
	if n, ok := a.counts[key]; ok {
		return n, nil
	}
	in, err := a.read(ctx, query.Request{Tablet: t.ID, At: a.snapshot.Timestamp, Since: since, Count: true})
	if err != nil {
		return 0, err
	}
	defer in.Close()
	if err = read.Each(in, func(b *batch.Batch) error { n += int64(b.Rows); return nil }); err == nil {
		a.counts[key] = n
	}
	return n, err
}

func (a *attempt) read(ctx context.Context, q query.Request) (query.Stream, error) {
	in, err := a.Source.Rows(ctx, a.Table, q)
	return watched{in, a}, err
}

// watched is a stream that resets the watchdog on each batch.
type watched struct {
	query.Stream
	a *attempt
}

// Next implements query.Stream.
func (w watched) Next() (*batch.Batch, error) {
	w.a.progress()
	return w.Stream.Next()
}
