package ingest

// TableWriter writes rows that do not come from Kafka.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/offsets"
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
		c.rows = rows
		c.op = op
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

// Advance applies segments without rows to some tablets of a table, whose ledgers then discard the
// records that the segments cover. It skips a tablet that was dropped.
func (w *TableWriter) Advance(ctx context.Context, table string, segments map[uint64][]offsets.Segment) error {
	var slots []slot
	for tablet := range segments {
		slots = append(slots, slot{tablet: tablet})
	}
	if len(slots) == 0 {
		return nil
	}
	return w.withFreshLayout(ctx, table, func(l *Layout) error {
		return eachSlot(ctx, slots, func(ctx context.Context, s *slot) error {
			entry := batch.Write{
				Header:  batch.Header{Kind: batch.KindWrite, SchemaVersion: l.Schema.Version},
				Batches: []batch.Batch{SystemRows(l.Schema).View()}, Segments: segments[s.tablet],
			}
			if _, err := w.send(ctx, s.tablet, batch.AppendWrite(nil, &entry)); !errors.Is(err, ErrTabletGone) {
				return err
			}
			return nil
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
	return eachSlot(ctx, c.slots, do)
}

func eachSlot(ctx context.Context, slots []slot, do func(ctx context.Context, s *slot) error) error {
	if len(slots) == 1 {
		return do(ctx, &slots[0])
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tokens := make(chan struct{}, min(max(len(slots)/replayTablets, replayTablets), scatteredTablets))
	var wg sync.WaitGroup
	for i := range slots {
		tokens <- struct{}{}
		wg.Go(func() {
			if err := do(ctx, &slots[i]); err != nil {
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
	origin func(*batch.Write, uint32)) (Answer, error) {
	return w.send(ctx, tablet, c.entry(rows, origin))
}

// send writes an entry until it is applied or rejected.
func (w *TableWriter) send(ctx context.Context, tablet uint64, entry []byte) (answer Answer, err error) {
	var last error
	err = retry(ctx, func() (err error) {
		// A log may still hold the bytes of an earlier attempt.
		answer, err = w.Write(ctx, tablet, append([]byte(nil), entry...))
		if last == nil || ctx.Err() == nil {
			last = err
		}
		return err
	}, ErrTabletGone)
	switch {
	case err != nil && !errors.Is(last, err):
		err = fmt.Errorf("%w: %v", err, last)
	case err != nil:
	case answer.Status == Stale:
		err = errStale
	case answer.Status == Refused:
		err = fmt.Errorf(
			"ingest: tablet %d rejected segment %d of an entry as a hole, although the segments of its source are contiguous",
			tablet, answer.Segment)
	}
	return answer, err
}

// entry builds an entry from some rows of c, in key order. Equal keys keep their order in rows.
func (c *chunk) entry(rows []uint32, origin func(*batch.Write, uint32)) []byte {
	refs := make([]batch.Ref, len(rows))
	for i, r := range rows {
		refs[i].Row = r
	}
	e := &batch.Write{Batches: []batch.Batch{c.view}, Op: c.op}
	sortRefs(e, c.schema, refs)
	for _, ref := range e.Refs {
		if origin != nil {
			origin(e, ref.Row)
		}
		c.addTimes(e, ref.Row)
		if c.mixed {
			e.Ops = append(e.Ops, c.ops[ref.Row])
		}
	}
	return c.encode(e)
}

// sortRefs sets the header of e, and its rows to refs in key order. It returns each row's index in
// refs.
func sortRefs(e *batch.Write, s *schema.Schema, refs []batch.Ref) []uint32 {
	e.Header = batch.Header{Kind: batch.KindWrite, SchemaVersion: s.Version}
	if len(refs) == 1 {
		e.Refs = refs
		return []uint32{0}
	}
	keys := batch.NewKeys(s)
	for _, ref := range refs {
		keys.Append(&e.Batches[ref.Batch], int(ref.Row), int(ref.Row)+1)
	}
	var sorter batch.Sorter
	order := sorter.Sort(keys, nil)
	for _, i := range order {
		e.Refs = append(e.Refs, refs[i])
	}
	return order
}

// SystemRows returns a builder for rows of a system table.
func SystemRows(s *schema.Schema) *batch.Builder { return batch.NewBuilder(s.Columns, 64) }
