package erase

// Deletes the selected rows of one tablet, and starts its purge.

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	entryKeys      = 2048 // bounds how long an entry's lookups block the tablet
	entryBytes     = 256 << 10
	stepTimeout    = time.Minute      // for a step that fails or gets no response
	checkpointWait = 20 * time.Second // for the checkpoints to pass what is deleted
	poll           = 250 * time.Millisecond
)

var errChanging = errors.New("matching rows keep being replaced: stop their producer, or pause the connector")

// tabletDelete is the work of a run on one tablet.
type tabletDelete struct {
	*run
	*selection
	id catalog.TabletID
	at int64 // the settled time of the current pass

	holds    bool  // it stores or stored selected rows
	hidden   bool  // it may store earlier versions of such rows within its history, which a purge shortens
	rewrites bool  // a purge has been sent to it
	last     int64 // timestamp of the last entry
	missed   bool  // the pass did not delete all that it found
	kept     int64 // dead letters of the pass that their checkpoints have not passed
	keys     [][]byte
	bytes    int
	others   int64                    // catalog.NoteDeletes.Others of keys
	letters  map[offsets.Source]int64 // an offset above the dead letters in keys
	exempt   *store.Exemption         // for the keys of all passes; nil before the first key
}

// do repeats the pass until it has deleted all that it found.
func (d *tabletDelete) do(ctx context.Context) (err error) {
	err = d.pass(ctx)
	for began := time.Now(); err != nil || d.kept > 0 && time.Since(began) < checkpointWait; {
		if _, exists := d.System.Catalog.Snapshot().Tablet(d.id); !exists || errors.Is(err, ingest.ErrTabletGone) {
			return nil // its range was dropped
		}
		if isFinal(err) || time.Since(began) > stepTimeout || !wait.Sleep(ctx, poll) {
			return cmp.Or(err, ctx.Err())
		}
		var s *read.Settled
		if s, err = d.settle(ctx, d.table, func(*catalog.Table) []catalog.TabletID { return []catalog.TabletID{d.id} }); err == nil {
			d.at = s.Timestamp
			err = d.pass(ctx)
		}
	}
	return nil
}

func (d *tabletDelete) pass(ctx context.Context) error {
	d.missed, d.kept, d.keys, d.bytes, d.others, d.letters = false, 0, nil, 0, 0, map[offsets.Source]int64{}
	found := int64(0)
	err := d.each(ctx, d.selection, d.id, d.at, false, func(b *batch.Batch, row int) error {
		found, d.holds = found+1, true
		d.noteKey(b, row)
		d.noteVersion(b, row)
		return d.add(ctx, b, row)
	})
	if err == nil {
		err = d.flush(ctx)
	}
	if err == nil && d.Purge && !d.holds {
		d.holds, err = d.storesDead(ctx, d.selection, d.id, d.at)
	}
	if err == nil && d.DryRun {
		err = d.noteKeysOfDead(ctx)
	}
	switch {
	case err != nil:
	case d.DryRun:
		d.count(d.table, found)
		_, err = d.findRemnants(ctx)
	case d.missed:
		err = errChanging
	case d.Purge && d.holds && (d.kept == 0 || found > d.kept):
		err = d.beginPurge(ctx)
	case d.Purge && !d.holds:
		err = d.purgeRemnants(ctx)
	}
	return err
}

func (d *tabletDelete) beginPurge(ctx context.Context) (err error) {
	if err := d.searchFilesOfDead(ctx); err != nil {
		return err
	}
	if err := d.searchFilesOfRemnants(ctx); err != nil {
		return err
	}
	at := max(d.at, d.last)
	if d.table.Schema.VersionColumn() >= 0 {
		if at, err = d.renewMarkers(ctx); err != nil {
			return err
		}
	}
	_, err = d.send(ctx, store.Erase{Purge: at, Exempt: *cmp.Or(d.exempt, &store.Exemption{})}.Entry())
	d.rewrites = true
	return err
}

// add queues a row for deletion. A dead letter at or above its checkpoint stays: its record may be
// read again, and would then return, or become a row out of order.
func (d *tabletDelete) add(ctx context.Context, b *batch.Batch, row int) error {
	if d.DryRun {
		return nil
	}
	if d.table.Name == schema.DeadLettersTable {
		source, offset := sourceOf(b, row), cell(letterSchema, b, "offset", row).Int
		if next, known := d.System.Catalog.Checkpoint(source); known && offset >= next {
			if d.willRead(ctx, source, offset+1) {
				d.kept++
				return nil
			}
		}
		d.letters[source] = max(d.letters[source], offset+1)
	}
	if d.table.Name == schema.ReplaysTable {
		if w, err := parseClaim(cell(replaySchema, b, "row", row).Bytes); err == nil {
			d.others += int64(max(0, w.Batch.Rows-1))
		}
	}
	key := keyOf(d.plan.Schema, b, row)
	d.keys, d.bytes = append(d.keys, key), d.bytes+len(key)
	if len(d.keys) < entryKeys && d.bytes < entryBytes {
		return nil
	}
	return d.flush(ctx)
}

// flush deletes the queued rows. It announces them first, so that a verification never finds a row
// missing without an explanation. A replayed delete is such an explanation, too.
func (d *tabletDelete) flush(ctx context.Context) error {
	if len(d.keys) == 0 {
		return nil
	}
	d.searchFiles(ctx, d.keys)
	note := catalog.NoteDeletes{Table: d.target().ID, Rows: int64(len(d.keys)), Others: d.others}
	for source, next := range d.letters {
		note.Rows, note.Letters = 0, append(note.Letters, catalog.Checkpoint{Source: source, Next: next})
	}
	if _, err := d.commit(ctx, note); err != nil {
		return err
	}
	a, err := d.send(ctx, store.Erase{Keys: d.keys, AsOf: min(d.at, cmp.Or(d.before, d.at))}.Entry())
	d.count(d.table, int64(a.Rows))
	d.missed = d.missed || a.Rows < len(d.keys) && d.before == 0
	d.keys, d.bytes, d.others, d.last = nil, 0, 0, max(d.last, a.Timestamp)
	return err
}

// send writes an entry until it is applied, which wakes the tablet.
func (d *tabletDelete) send(ctx context.Context, entry []byte) (a ingest.Answer, err error) {
	err = d.retry(ctx, func(ctx context.Context) (err error) {
		a, err = d.WriteRows(ctx, uint64(d.id), slices.Clone(entry)) // a log may still hold an earlier attempt
		return err
	})
	return a, err
}

// eraseAsOf deletes the rows of a tablet that are selected at a settled time, except those that were
// written since. If the selection has a cutoff, the tablet tests that instead. It holds the keys of one entry,
// and sends that only right after check has succeeded.
func (s *Server) eraseAsOf(ctx context.Context, of *selection, id catalog.TabletID, at int64,
	check func(context.Context) error) (deleted int, _ error) {
	defer s.Reader.Readers.Begin(ctx, "a delete", of.table.ID, at).End(0) // the tablet must keep the insert times after it
	erase, bytes := store.Erase{AsOf: at}, 0
	if of.expired != (store.Cutoff{}) {
		erase = store.Erase{AsOf: math.MaxInt64, Expired: of.expired}
	}
	send := func(ctx context.Context) error {
		if err := check(ctx); err != nil {
			return err
		}
		a, err := s.WriteRows(ctx, uint64(id), erase.Entry())
		if err == nil {
			deleted, erase.Keys, bytes = deleted+a.Rows, nil, 0
		}
		return err
	}
	err := s.each(ctx, of, id, at, false, func(b *batch.Batch, row int) error {
		key := keyOf(of.plan.Schema, b, row)
		erase.Keys, bytes = append(erase.Keys, key), bytes+len(key)
		if len(erase.Keys) < entryKeys && bytes < entryBytes {
			return nil
		}
		return s.retry(ctx, send)
	})
	if err == nil && len(erase.Keys) > 0 {
		err = s.retry(ctx, send)
	}
	return deleted, err
}

// each visits a tablet's selected rows: the live ones, or the dead ones that it still stores.
func (s *Server) each(ctx context.Context, of *selection, id catalog.TabletID, at int64, dead bool,
	visit func(*batch.Batch, int) error) error {
	var in query.Stream
	if of.recurring {
		in = s.Reader.Recurring(ctx, id, of.plan, at)
	} else {
		in = s.Reader.Matching(ctx, id, of.plan, at, dead)
	}
	defer in.Close()
	return read.Each(in, func(b *batch.Batch) (err error) {
		for row := 0; row < b.Rows && err == nil; row++ {
			if of.test == nil || of.test(b, row) {
				err = visit(b, row)
			}
		}
		return err
	})
}

// finds reports whether each would visit a row.
func (s *Server) finds(ctx context.Context, of *selection, id catalog.TabletID, at int64, dead bool) (found bool, _ error) {
	err := s.each(ctx, of, id, at, dead, func(*batch.Batch, int) error { found = true; return io.EOF })
	if found {
		return true, nil
	}
	return false, err
}

// storesDead reports whether a replica of a tablet may keep a selected row that is dead. One replica
// speaks for the others, because a Cleaner lets them catch up. It wakes only those that are known to
// lag. Others may have missed a compaction that began as the tablet fell asleep, which the number of
// dead rows reveals.
func (s *Server) storesDead(ctx context.Context, of *selection, id catalog.TabletID, at int64) (bool, error) {
	if t, ok := s.System.Catalog.Snapshot().Tablet(id); ok && t.Asleep != nil {
		if t.Asleep.Dead == 0 {
			return false, nil
		}
		all, dead := &selection{plan: &query.Plan{Schema: of.plan.Schema}}, int64(0)
		err := s.each(ctx, all, id, at, true, func(*batch.Batch, int) error { dead++; return nil })
		if err != nil || dead != t.Asleep.Dead {
			return err == nil, err
		}
	}
	return s.finds(ctx, of, id, at, true)
}

// retry repeats a proposal for up to stepTimeout, and returns its last error.
func (s *Server) retry(ctx context.Context, propose func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	_ = wait.Retry(ctx, 20*time.Millisecond, time.Second, func() error { // it would return only the timeout
		ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
		defer cancel()
		if err = propose(ctx); isFinal(err) {
			return backoff.Permanent(err)
		}
		return err
	})
	return err
}

func (s *Server) commit(ctx context.Context, c catalog.Command) (view *catalog.Snapshot, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		view, err = s.System.Commit(ctx, c)
		return err
	})
	return view, err
}

// isFinal reports whether a retry cannot help.
func isFinal(err error) bool {
	_, rejected := errors.AsType[*catalog.RefusedError](err)
	return rejected || errors.Is(err, ingest.ErrTabletGone) || errors.Is(err, errReplaced) || errors.Is(err, errExpiryChanged)
}
