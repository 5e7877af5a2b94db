package verify

// A second run, which compares the change of each total in an interval with the records in between.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/internal/wait"
	"nyala/store"
	"nyala/store/batch"
)

// secondTimeout bounds the wait for the next full second, if a tablet's clock is ahead.
const secondTimeout = 2 * time.Second

// needsChanges reports whether a finished run lacked the records to check some totals. If it found a
// wrong total, it had all records, and a second run would only report that total again.
func (r *Run) needsChanges() bool {
	lacksRecords := r.window != nil || r.result.NotCheckable > 0 || r.missingRecords() != ""
	return r.combines && lacksRecords && r.result.Kinds[api.OtherTotal] == 0
}

// compareChanges adds the second run to the result of the first. If it fails, the result says why, so
// that the work of the first is not lost.
func (s *Server) compareChanges(ctx context.Context, first *Run, o Options, difference func(*api.Difference) error) error {
	v, began := &first.result, time.Now()
	o.ofInterval, o.Limit = true, int(max(0, int64(o.Limit)-v.Differences))
	o.since, o.audits, o.Kept, o.scoped = 0, false, nil, nil // only the first run needs them
	second, err := s.runInterval(ctx, first, o, difference)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	v.TotalChanges = &api.TotalChanges{}
	if second != nil {
		found := &second.result
		*v.TotalChanges = second.summarizeChanges()
		v.Differences, v.ByHand = v.Differences+found.Differences, max(v.ByHand, found.ByHand) // both may count the same rows
		v.OlderRelease = max(v.OlderRelease, found.OlderRelease)
		for kind, n := range found.Kinds {
			v.Kinds[kind] += n
		}
	}
	if err != nil {
		v.TotalChanges.Error = strings.TrimPrefix(err.Error(), "verify: ")
	}
	v.Exact = v.Differences == 0
	v.Complete = v.Complete && v.Exact && v.ByHand == 0 && v.OlderRelease == 0
	v.Seconds += time.Since(began).Seconds()
	first.conclude()
	return nil
}

// runInterval takes a new snapshot, because the first may be hours old. It returns a nil run if it
// fails before the comparison is complete.
func (s *Server) runInterval(ctx context.Context, first *Run, o Options, difference func(*api.Difference) error) (_ *Run, err error) {
	if o.Connectors, err = s.connectorsOf(first.o.Table.Name); err != nil {
		return nil, err
	}
	r, err := s.prepare(ctx, first.o.Table.Name, o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if r.totals == nil {
		return nil, errors.New("the table no longer has a column with merge")
	}
	if r.interval, err = s.newInterval(r.o.settled, first); err != nil {
		return nil, err
	}
	defer s.Reader.Readers.Begin(ctx, "a verification", r.o.Table.ID, r.interval.oldest).End(0)
	for _, step := range []func(context.Context) error{
		r.chooseInstants, r.narrowToInterval, r.planChanges, r.readChangedRows, r.readLetters, r.readErased, r.readChanges,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.eachKey(ctx, r.buckets, func(list []digest) error { r.judgeChange(r.expiry.split(list)); return nil }); err != nil {
		return nil, err
	}
	if err := checkRuns(s.Reader.Node.Catalog(), o.Connectors); err != nil { // a later run replaces dead letters
		return nil, err
	}
	r.judgeUnattributed()
	return r, r.locate(ctx, difference)
}

// settleTable settles a table now, or at the next full second. For such an instant, the tablets know
// their positions exactly although the connectors keep writing.
func (s *Server) settleTable(ctx context.Context, table string, atSecond bool) (*read.SettledTable, error) {
	now, err := s.Reader.SettleTable(ctx, table, 0)
	if err != nil || !atSecond {
		return now, err
	}
	at := roundUp(now.Timestamp, time.Second)
	left := time.UnixMicro(at).Sub(s.Reader.Now())
	if left > secondTimeout {
		return now, nil
	}
	wait.Sleep(ctx, left)
	t, err := s.Reader.SettleTable(ctx, table, at)
	if err != nil {
		return nil, err
	}
	t.Complete = now.Complete // later checkpoints may cover records that were applied after at
	return t, nil
}

func (s *Server) newInterval(t *read.Settled, first *Run) (*interval, error) {
	if s.Positions == nil {
		return nil, errors.New("this node cannot query the positions of tablets")
	}
	all, none, err := bindPlans(t.Table)
	if err != nil {
		return nil, err
	}
	v := &interval{oldest: oldestInstant(t.Table, t.Timestamp), until: t.Timestamp, window: first.window, view: t.View,
		tablets: map[catalog.TabletID]*tabletInterval{}}
	v.wanted = min(max(v.oldest, first.o.since), v.until)
	v.positions = func(ctx context.Context, id catalog.TabletID, at int64) ([]store.Position, int64, error) {
		return s.Positions(ctx, t, id, at)
	}
	v.rows = func(ctx context.Context, id catalog.TabletID, since int64, earlier, count bool, visit func(*batch.Batch) error) error {
		scan, plan := s.Reader.WrittenSince, all
		if earlier {
			scan = s.Reader.ReplacedSince
		}
		if count {
			plan = none
		}
		in, err := scan(ctx, t, id, plan, since)
		return each(in, err, visit)
	}
	return v, nil
}

// bindPlans returns the plans that read all columns of a table, and none.
func bindPlans(t *catalog.Table) (all, none *query.Plan, err error) {
	if all, err = query.Bind(t.Name, t.Schema, query.Request{}); err != nil {
		return nil, nil, err
	}
	none, err = query.Bind(t.Name, t.Schema, query.Request{Count: true})
	return all, none, err
}

// eachChangedRow visits the rows that were written in the interval, or with earlier those that they
// replaced and those that were deleted.
func (r *Run) eachChangedRow(ctx context.Context, earlier, count bool, visit func(*batch.Batch) error) error {
	for _, id := range r.changedTablets() {
		if err := r.interval.rows(ctx, id, r.interval.tablets[id].since, earlier, count, visit); err != nil {
			return fmt.Errorf("verify: table %s: tablet %d: %w", r.o.Table.Name, id, err)
		}
	}
	return nil
}

// planChanges creates the buckets. A key needs a tally even if it has only records.
func (r *Run) planChanges(ctx context.Context) error {
	count := func(b *batch.Batch) error { r.rows += int64(b.Rows); return nil }
	for _, earlier := range []bool{false, true} {
		if err := r.eachChangedRow(ctx, earlier, true, count); err != nil {
			return err
		}
	}
	ofTally, _ := r.totals.sizes()
	r.buckets = newBuckets(&r.o, (r.rows+r.total*r.rowsPerRecord())*(r.digestsPerRecord()+ofTally/loadedDigest), true)
	r.buckets.totals = r.totals
	return nil
}

// readChangedRows adds the rows in the order that totals.take needs.
func (r *Run) readChangedRows(ctx context.Context) error {
	for _, k := range []kind{rowKind, earlierKind} {
		err := r.eachChangedRow(ctx, k == earlierKind, false, func(b *batch.Batch) error {
			r.hash.encode(b)
			for i := range b.Rows {
				d := digest{key: r.hash.keyOf(r.hash.keys.At(i)), kind: k, op: batch.Upsert, source: uint32(len(r.sources))}
				if err := r.addChange(d, b, i); err != nil {
					return err
				}
			}
			r.result.Rows += int64(b.Rows)
			r.o.Progress(api.VerifyProgress{Step: api.VerifyTable, Done: r.result.Rows, Total: r.rows})
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) readChanges(ctx context.Context) error {
	for _, c := range r.o.Connectors {
		if err := r.readRecords(ctx, r.readers[c.Name], r.sourceOf); err != nil {
			return err
		}
	}
	return nil
}

// addChange replaces add in an interval. An earlier row may expire like the row of a record.
func (r *Run) addChange(d digest, b *batch.Batch, row int) error {
	if d.kind == recordKind {
		if !r.placeInInterval(&d, b, row) {
			return nil
		}
		r.result.Records++
	}
	if d.kind != rowKind {
		if err := r.addTimes(d, b, row); err != nil {
			return err
		}
	}
	return r.buckets.addWith(&d, r.totals.encode(b, row))
}

// judgeChange judges the digests of one key.
func (r *Run) judgeChange(list []digest) {
	f := found{kind: api.OtherTotal, key: list[0].key, source: -1}
	k := r.totals.tallies[f.key]
	if !k.stored && !(k.exists && k.written) {
		return // the row was deleted, or its records may have been ignored
	}
	var reason string
	f.totals, reason = r.totals.compare(k)
	wrong := f.totals != nil
	if !k.stored {
		f.kind, f.totals, wrong = api.MissingTotal, nil, reason == ""
		if i := slices.IndexFunc(list, func(d digest) bool { return d.kind == recordKind }); i >= 0 {
			f.source, f.offset = int(list[i].source), list[i].offset
		}
	}
	if wrong {
		reason = r.doubtOfChange(f.key)
	}
	r.countTotals(f, wrong, reason)
}

// doubtOfChange is doubt for an interval.
func (r *Run) doubtOfChange(key [2]uint64) string {
	switch k := r.totals.tallies[key]; {
	case len(r.truncations)+len(r.scoped) > 0: // each tablet applies them at another time
		return api.TotalUnordered
	case !k.stored && k.doubtful: // the unchanged row was not read, and may be near its limit
		return api.TotalOverflow
	}
	return r.doubt(key)
}

func (r *Run) summarizeChanges() api.TotalChanges {
	v := r.interval
	out := api.TotalChanges{Since: v.until, AllSince: v.wanted, Until: v.until, Records: r.result.Records, Rows: r.checkedTotals,
		Unchecked: r.result.UncheckedTotals}
	for _, t := range v.tablets {
		out.Since, out.AllSince = min(out.Since, t.since), max(out.AllSince, t.since)
	}
	out.Since = min(out.Since, out.AllSince)
	return out
}
