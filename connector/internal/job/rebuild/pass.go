package rebuild

// One pass: copying the changes of an interval, and checking the result.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A batch ends at either limit. Each costs one catalog command.
const (
	batchRows  = 64 << 10
	batchBytes = 4 << 20
)

// entriesAtOnce bounds the tablets that writeAll writes concurrently. Direct writes wait for all of them.
const entriesAtOnce = 16

// source is the origin of copied rows in the ledgers. The name of a direct writer cannot be empty.
var source = offsets.Source{Connector: offsets.WriterPrefix}

// endOfCopy is noted in a ledger after the last copied row.
var endOfCopy = offsets.Segment{Source: offsets.Source{Connector: offsets.WriterPrefix, Partition: 1}, Start: 1,
	Range: offsets.Range{First: 1, Next: 1}}

// shareSource replaces source for a share, because the offsets of one source must arrive in order.
func shareSource(i int) offsets.Source {
	return offsets.Source{Connector: source.Connector, Partition: endOfCopy.Source.Partition + 1 + int32(i)}
}

// HasCopy reports whether a replica with this ledger has received all copied rows. Any other source
// follows them in the log.
func HasCopy(ledger map[offsets.Source]int64) bool {
	for s := range ledger {
		if s.Connector != source.Connector || s == endOfCopy.Source {
			return true
		}
	}
	return false
}

var errNotConverted = errors.New("a row does not convert")

// finishPass completes the deletes of the pass, or its inserts and the check.
func (s *step) finishPass(ctx context.Context) error {
	old, err := s.Reader.SettleAll(ctx, s.old, int64(s.Pass.At))
	if err != nil {
		return err
	}
	if err := s.copyPass(ctx, old); err != nil {
		return err
	}
	p := s.Pass
	if !p.Inserting {
		p.Inserting, p.Tablet, p.First = true, 0, p.Next
		return s.advance(ctx, p)
	}
	hidden, rows, _, err := s.count(ctx, s.hidden)
	if err != nil {
		return err
	}
	collided := rows < p.Rows && s.newConverter().collides
	if rows != p.Rows && !collided {
		return s.explainCount(ctx, old, hidden, rows)
	}

	// Direct writes may resume up to here, and more passes would then follow. But those must not find the
	// markers and the notes that come next.
	if p.Writes.Paused && !p.Writes.Closing {
		p.Writes.Closing = true
		if err := s.advance(ctx, p); err != nil {
			return err
		}
	}

	if collided && p.Final && p.Since != 0 { // a delete may have removed the row that another had lost to
		p.Since, p.Tablet, p.First = 0, 0, p.Next
		return s.advance(ctx, p)
	}
	// The count has advanced the new tablets to its timestamp, so later writes get higher write times.
	if p.Final && s.hidden.Schema.WriteTimeColumn() >= 0 && catalog.Micros(hidden.Timestamp) < p.At {
		return errors.New("this node's clock is behind the copied write times")
	}
	if p.Final {
		if err := s.copyMarkers(ctx, old); err != nil {
			return err
		}
		if err := s.copyLastDelete(ctx, old, hidden); err != nil {
			return err
		}
		if err := s.noteCut(ctx); err != nil {
			return err
		}
	}
	p.Checked = catalog.Micros(hidden.Timestamp)
	s.Logger.Info("rebuild pass done", "table", s.old.Name, "pass", p.Number, "rows", rows, "final", p.Final)
	return s.advance(ctx, p)
}

// noteCut advances the ledgers of the new table, the dead letters and the gaps to the connectors'
// cuts. A recovery from a lost quorum would otherwise read earlier records again, and apply them
// over later direct writes.
func (s *step) noteCut(ctx context.Context) error {
	var tablets []catalog.TabletID
	view := s.System.Catalog.Snapshot()
	for _, t := range view.Tablets {
		table, ok := view.TableByID(t.Table)
		if ok && (t.Table == s.New || t.Asleep == nil && (table.Name == schema.DeadLettersTable || table.Name == schema.GapsTable)) {
			tablets = append(tablets, t.ID)
		}
	}
	note := []offsets.Segment{endOfCopy}
	for _, k := range s.connectors {
		cut, _ := s.System.Catalog.Cut(k.Name) // the swap is rejected unless it is complete
		for _, at := range cut {
			note = append(note, control.NoteSegment(k, at.Source(k.Name), at.Next))
		}
	}
	return s.writeAll(ctx, tablets, func() []byte { return store.NoteEntry(note) })
}

// writeAll writes an entry without rows to each of the tablets.
func (s *step) writeAll(ctx context.Context, tablets []catalog.TabletID, entry func() []byte) error {
	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(entriesAtOnce)
	for _, id := range tablets {
		writes.Go(func() error { return s.writeEntry(ctx, id, entry) })
	}
	return writes.Wait()
}

func (s *step) writeEntry(ctx context.Context, tablet catalog.TabletID, entry func() []byte) error {
	for {
		answer, err := s.writer.Write(ctx, uint64(tablet), entry())
		switch {
		case err == nil && answer.Status != ingest.Applied:
			return fmt.Errorf("tablet %d rejected an entry of the rebuild", tablet)
		case err == nil:
			s.progress()
			return nil
		case !wait.Sleep(ctx, retryPause): // the tablet may be waking up
			return err
		}
	}
}

// copier is the state of the leader or a share while it copies tablets.
type copier struct {
	source offsets.Source
	at     catalog.CopyPosition // as in the catalog
	record func(to catalog.CopyPosition) error
}

// copyPass copies the deletes or the inserts of the pass.
func (s *step) copyPass(ctx context.Context, old *read.Settled) error {
	if s.Shares != nil {
		return s.awaitShares(ctx)
	}
	p := s.Pass
	c := &copier{source: source, at: catalog.CopyPosition{Tablet: p.Tablet, First: p.First, Next: p.Next}}
	c.record = func(to catalog.CopyPosition) error {
		p.Tablet, p.First, p.Next = to.Tablet, to.First, to.Next
		return s.advance(ctx, p)
	}
	return s.copyTablets(ctx, old, slices.Sorted(slices.Values(old.Tablets)), c)
}

func (s *step) copyTablets(ctx context.Context, old *read.Settled, ascending []catalog.TabletID, by *copier) error {
	for _, id := range ascending {
		if id < by.at.Tablet {
			continue
		}
		if err := s.copyTablet(ctx, old, id, by); errors.Is(err, errNotConverted) {
			return s.explainConversion(ctx, old)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// copyTablet sends the changes of one old tablet that are not applied yet.
func (s *step) copyTablet(ctx context.Context, old *read.Settled, id catalog.TabletID, by *copier) error {
	p := by.at
	if p.Tablet != id {
		p.Tablet, p.First = id, p.Next
	}
	changes, err := s.Reader.Changes(ctx, old, id, int64(s.Pass.Since), !s.Pass.Inserting)
	if err != nil {
		return err
	}
	c, applied := s.newConverter(), p.Next-p.First
	if version := s.hidden.Schema.VersionColumn(); version >= 0 {
		c.omitted[version] = !s.Pass.Inserting // the row that follows may have a lower one
	}
	flush := func() error {
		if c.rows.Rows() == 0 {
			return nil
		}
		if err := s.write(ctx, c.rows, by.source, p.Next); err != nil {
			return err
		}
		p.Next += int64(c.rows.Rows())
		if err := by.record(p); err != nil {
			return err
		}
		by.at = p
		s.meter.Add(int64(c.rows.Rows()))
		c.rows.Reset()
		return nil
	}
	err = s.each(changes, func(b *batch.Batch) error {
		first := min(applied, int64(b.Rows))
		applied -= first
		for row := int(first); row < b.Rows; row++ {
			if c.append(b, row) != nil {
				return errNotConverted
			}
			if c.rows.Rows() >= cmp.Or(s.EntryRows, batchRows) || c.rows.Bytes() >= batchBytes {
				if err := flush(); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// write applies rows to the hidden table, as the offsets of a source from first on.
func (s *step) write(ctx context.Context, rows *batch.Builder, from offsets.Source, first int64) error {
	held := int64(rows.Capacity())
	if err := s.Acquire(ctx, held); err != nil {
		return err
	}
	defer s.Release(held)
	layout, err := s.writer.Router.Layout(s.hidden.Name)
	if err != nil {
		return err
	}
	op := batch.Delete
	if s.Pass.Inserting {
		op = batch.Upsert
	}
	placed, err := s.writer.Place(ctx, s.hidden.Name, layout, rows, op)
	if err != nil {
		return err
	}
	if len(placed.Unplaced) > 0 {
		return failure("the rows need more ranges than a table may have: choose wider ranges")
	}
	s.reached("rebuild.write")
	_, err = s.writer.Apply(ctx, placed, from, first)
	return err
}
