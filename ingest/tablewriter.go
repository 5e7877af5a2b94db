package ingest

// TableWriter writes rows that do not come from Kafka.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	replayEntryRows  = 4096
	replayEntryBytes = 512 << 10 // but at least one row
	replayTablets    = 8         // tablets written concurrently
	scatteredTablets = 64        // the same for rows in hundreds of tablets, whose entries are small and may wait for a wake-up
)

// TableWriter writes claims of dead letters, rows of system tables, and direct writes.
type TableWriter struct {
	Router Router
	// as SenderOptions.Write
	Write func(ctx context.Context, tablet uint64, entry []byte) (Answer, error)
	// EntryRows is the maximum number of rows in an entry; 0 means 4096.
	EntryRows int
}

// WriteRows writes rows of a system table, without origin.
func (w *TableWriter) WriteRows(ctx context.Context, table string, rows *batch.Builder, op batch.Op) error {
	return w.withFreshLayout(ctx, table, func(l *Layout) error {
		c := newSystemChunk(l.Schema)
		c.rows, c.op = rows, op
		c.seal()
		if _, err := c.route(ctx, w.Router, table, l); err != nil {
			return err
		}
		return w.each(ctx, c, func(ctx context.Context, s *slot) error {
			_, err := w.answerOf(ctx, s.tablet, c, s.rows, nil)
			return err
		})
	})
}

// errStale means that the layout is older than its tablets.
var errStale = errors.New("stale layout")

// withFreshLayout calls do with the table's current layout, and retries while the layout is stale.
func (w *TableWriter) withFreshLayout(ctx context.Context, table string, do func(l *Layout) error) error {
	for {
		l, err := w.Router.Layout(table)
		if err != nil {
			return err
		}
		if err = do(l); !errors.Is(err, errStale) && !errors.Is(err, ErrTabletGone) {
			return err
		}
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// each calls do for the slots of c, a few at a time, and returns the first error.
func (w *TableWriter) each(ctx context.Context, c *chunk, do func(ctx context.Context, s *slot) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tokens := make(chan struct{}, min(max(len(c.slots)/replayTablets, replayTablets), scatteredTablets))
	var wg sync.WaitGroup
	for i := range c.slots {
		tokens <- struct{}{}
		wg.Go(func() {
			if err := do(ctx, &c.slots[i]); err != nil {
				cancel(err)
			}
			<-tokens
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// answerOf writes one entry until it is applied, and returns the response. It calls origin for
// every row in the entry's order. origin is nil for rows without origin.
func (w *TableWriter) answerOf(ctx context.Context, tablet uint64, c *chunk, rows []uint32,
	origin func(*batch.Write, uint32)) (answer Answer, err error) {
	entry := c.entry(rows, origin)
	err = retry(ctx, func() (err error) {
		// A log may still hold the bytes of an earlier attempt.
		answer, err = w.Write(ctx, tablet, append([]byte(nil), entry...))
		return err
	}, ErrTabletGone)
	switch {
	case err != nil:
	case answer.Status == Stale:
		err = errStale
	case answer.Status == Refused:
		err = fmt.Errorf(
			"ingest: tablet %d rejected segment %d of an entry of %d rows as a hole, although the segments of its source are contiguous",
			tablet, answer.Segment, len(rows))
	}
	return answer, err
}

// entry builds an entry from some rows of c, in key order. Equal keys keep their order in rows.
func (c *chunk) entry(rows []uint32, origin func(*batch.Write, uint32)) []byte {
	keys := batch.NewKeys(c.schema)
	for _, r := range rows {
		keys.Append(&c.view, int(r), int(r)+1)
	}
	e := &batch.Write{
		Header:  batch.Header{Kind: batch.KindWrite, SchemaVersion: c.schema.Version},
		Batches: []batch.Batch{c.view}, Op: c.op,
	}
	var sorter batch.Sorter
	for _, i := range sorter.Sort(keys, nil) {
		r := rows[i]
		e.Refs = append(e.Refs, batch.Ref{Row: r})
		if origin != nil {
			origin(e, r)
		}
		if c.mixed {
			e.Ops = append(e.Ops, c.ops[r])
		}
	}
	return batch.AppendWrite(nil, e)
}

// SystemRows returns a builder for rows of a system table.
func SystemRows(s *schema.Schema) *batch.Builder { return batch.NewBuilder(s.Columns, 64) }
