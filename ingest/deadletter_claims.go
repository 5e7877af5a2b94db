package ingest

// ClaimWriter writes the rows of replayed dead letters.

import (
	"context"
	"slices"
	"sync"

	"nyala/offsets"
	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/schema"
)

// ClaimWriter writes the claims of one replay. Across all calls, it must receive every claim of a
// source in sequence order, including those that are already applied.
//
// A segment starts at the ledger position that this writer read from the tablet, or where its last
// acknowledged segment ended. A tablet that lost rows in a recovery therefore either receives them
// again or rejects the hole. Starting every segment at 0 would hide the loss.
type ClaimWriter struct {
	TableWriter
	// Ledger reads a tablet's ledger, so that claims that are already applied are not sent. It may
	// be nil or fail: the tablet then deduplicates them.
	Ledger func(ctx context.Context, tablet uint64) (map[offsets.Source]int64, error)

	lanes sync.Map // tablet -> map[offsets.Source]int64: where the next segment starts
}

// ClaimOutcome is the result of sending a claim.
type ClaimOutcome uint8

// The outcomes.
const (
	ClaimUnplaced ClaimOutcome = iota // the table rejects its range, or has dropped it
	ClaimSeen                         // the tablet had already applied it
	ClaimSent
	ClaimOverflowed // its tablet has rejected it, now or earlier
	ClaimDeleted    // the same, because of Claim.UnlessDeleted or UnlessWritten
)

// Send writes claims to their table, and returns the outcome of each.
func (w *ClaimWriter) Send(ctx context.Context, table string, claims []Claim) (outcomes []ClaimOutcome, err error) {
	outcomes = make([]ClaimOutcome, len(claims))
	err = w.withFreshLayout(ctx, table, func(l *Layout) error {
		c, err := chunkOfClaims(l, claims)
		if err != nil {
			return err
		}
		left, err := c.route(ctx, w.Router, table, l)
		if err != nil {
			return err
		}
		left = c.formers.without(left)
		for _, r := range append(left.rejected, left.late...) {
			outcomes[c.records[r]] = ClaimUnplaced
		}
		var mu sync.Mutex // the rows of a batch are in several tablets
		note := func(row uint32, o ClaimOutcome) {
			mu.Lock()
			defer mu.Unlock()
			if !c.formers.has(row) {
				outcomes[c.records[row]] = max(outcomes[c.records[row]], o)
			}
		}
		return w.each(ctx, c, func(ctx context.Context, s *slot) error {
			next := w.lane(ctx, s.tablet, c.schema)
			var rows []uint32
			for _, r := range s.rows {
				i := c.records[r]
				note(r, ClaimSeen)
				if k := &claims[i]; k.UnlessDeleted != 0 || k.UnlessWritten != 0 { // only the response says whether it was rejected
					next[k.Source] = min(next[k.Source], k.Sequence)
				}
				if claims[i].Sequence >= next[claims[i].Source] {
					rows = append(rows, r)
				}
			}
			return w.sendRows(ctx, s.tablet, c, rows, claims, note)
		})
	})
	return outcomes, err
}

// ClaimedKey is the primary key of a row that a claim writes.
type ClaimedKey struct {
	Claim   int // its position in the list
	Key     []byte
	Version batch.Version
	Op      batch.Op
}

// AllKeysByTablet returns the keys that claims write or delete. It creates no range, and omits the keys that
// have none.
func (w *ClaimWriter) AllKeysByTablet(ctx context.Context, table string, claims []Claim) (map[uint64][]ClaimedKey, error) {
	l, err := w.Router.Layout(table)
	if err != nil {
		return nil, err
	}
	c := &chunk{decoded: newDecoded(l.Schema, len(claims)), schema: l.Schema}
	var ops []batch.Op // per row
	for i := range claims {
		p, err := batch.ParseWrite(alignedCopy(claims[i].Row))
		if err != nil {
			return nil, err
		}
		for row, op := range ClaimOps(p, claims[i].Op) {
			appendKey(c.rows, l.Schema, &p.Batch, row)
			c.records = append(c.records, int32(i))
			ops = append(ops, op)
		}
	}
	c.seal()
	if _, err := c.route(ctx, noNewRanges{w.Router}, table, l); err != nil {
		return nil, err
	}
	keys, byTablet := batch.NewKeys(l.Schema), map[uint64][]ClaimedKey{}
	keys.Append(&c.view, 0, c.view.Rows)
	for _, s := range c.slots {
		for _, row := range s.rows {
			key := ClaimedKey{Claim: int(c.records[row]), Key: keys.At(int(row)), Op: ops[row]}
			if position := l.Schema.VersionColumn(); position >= 0 {
				key.Version = c.view.Columns[position].Version(int(row))
			}
			byTablet[s.tablet] = append(byTablet[s.tablet], key)
		}
	}
	return byTablet, nil
}

// appendKey appends a row with only its key and version. In a dry run, its other columns may not be the
// table's yet.
func appendKey(rows *batch.Builder, s *schema.Schema, from *batch.Batch, row int) {
	for i := range s.Columns {
		if k := from.Find(i, s.Columns[i].ID); k != nil && (slices.Contains(s.Key, i) || s.Columns[i].IsVersion) {
			rows.Columns[i].AppendValue(k.Value(row))
		} else {
			rows.Columns[i].AppendValue(s.Columns[i].Empty())
		}
	}
}

// lane returns where the next segment of each source starts in a tablet. With a sum, all claims are sent
// again, because only the response says which have overflowed.
func (w *ClaimWriter) lane(ctx context.Context, tablet uint64, s *schema.Schema) map[offsets.Source]int64 {
	if next, ok := w.lanes.Load(tablet); ok {
		return next.(map[offsets.Source]int64)
	}
	next := map[offsets.Source]int64{}
	if w.Ledger != nil && s.SumColumn() == nil {
		if ledger, err := w.Ledger(ctx, tablet); err == nil {
			next = ledger
		}
	}
	w.lanes.Store(tablet, next)
	return next
}

// sendRows writes one tablet's claims, one entry at a time, and records the outcome of the new
// ones.
func (w *ClaimWriter) sendRows(ctx context.Context, tablet uint64, c *chunk, rows []uint32, claims []Claim,
	note func(row uint32, o ClaimOutcome)) error {
	next, most := w.lane(ctx, tablet, c.schema), w.EntryRows
	setDefault(&most, replayEntryRows)
	claimOf := func(row uint32) *Claim { return &claims[c.records[row]] }
	for len(rows) > 0 {
		n, size := 0, 0
		for ; n < len(rows); n++ {
			if n == 0 || claimOf(rows[n]) != claimOf(rows[n-1]) {
				size += len(claimOf(rows[n]).Row)
			}
			if n > 0 && (n >= most || size > replayEntryBytes) && claimOf(rows[n]) != claimOf(rows[n-1]) { // a claim is never split
				break
			}
		}
		segments := []offsets.Segment{}
		of := map[offsets.Source]int{}
		for k, r := range rows[:n] {
			if k > 0 && claimOf(r) == claimOf(rows[k-1]) {
				continue
			}
			source, after := claimOf(r).Source, claimOf(r).Sequence+1
			i, ok := of[source]
			if !ok {
				i, of[source] = len(segments), len(segments)
				segments = append(segments, offsets.Segment{Source: source, Range: offsets.Range{First: next[source]}})
			}
			assert.That(after > segments[i].Next, "ingest: claims of %s are not in order: %d after %d", source, after-1, segments[i].Next-1)
			segments[i].Next = after
		}
		guarded := slices.ContainsFunc(rows[:n], func(r uint32) bool { return claimOf(r).UnlessWritten != 0 })
		answer, err := w.answerOf(ctx, tablet, c, rows[:n], func(e *batch.Write, r uint32) {
			i := of[claimOf(r).Source]
			e.Segments, e.Segment = segments, append(e.Segment, uint16(i))
			e.Delta = append(e.Delta, uint32(claimOf(r).Sequence-segments[i].First))
			if guarded {
				e.UnlessWritten = append(e.UnlessWritten, claimOf(r).unlessWrittenByOthers())
			}
		})
		if err != nil {
			return err
		}
		for _, r := range rows[min(answer.Seen, n):n] {
			note(r, ClaimSent)
		}
		for _, r := range rows[:n] {
			k := claimOf(r)
			switch why, rejected := answer.Report.Rejection(of[k.Source], k.Sequence); {
			case rejected && why.Column == 0:
				note(r, ClaimDeleted)
			case rejected:
				note(r, ClaimOverflowed)
			case k.Replayed != nil && answer.Seen == 0: // a duplicate was written at an unknown time
				*k.Replayed = answer.Timestamp
			}
		}
		for _, g := range segments {
			next[g.Source] = g.Next
		}
		rows = rows[n:]
	}
	return nil
}

// unlessWrittenByOthers returns Claim.UnlessWritten, raised above the writer's own last write of the key. That
// write has passed the same check, so its row has nothing newer.
func (k *Claim) unlessWrittenByOthers() int64 {
	if k.UnlessWritten == 0 || k.Replayed == nil {
		return k.UnlessWritten
	}
	return max(k.UnlessWritten, *k.Replayed+1)
}

// Put writes claims to their table, and returns the positions of those whose range the table
// rejects or has dropped.
//
// Deprecated: its segments start at 0, which hides rows that a tablet lost. Use a ClaimWriter.
func (w *TableWriter) Put(ctx context.Context, table string, claims []Claim) (rejected []uint32, err error) {
	outcomes, err := (&ClaimWriter{TableWriter: *w}).Send(ctx, table, claims)
	for i, o := range outcomes {
		if o == ClaimUnplaced && err == nil {
			rejected = append(rejected, uint32(i))
		}
	}
	return rejected, err
}
