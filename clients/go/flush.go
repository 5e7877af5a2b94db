package nyala

// How a writer sends its batch, and recovers from each response. All of it holds the batcher's lock.

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"
)

// temporaryAgeMin is when the nodes may delete a temporary source. A resend could then apply twice.
const temporaryAgeMin = time.Hour

// source is the name under which a writer numbers its batches.
type source struct {
	name      string
	nonce     string // of a named one: distinguishes this writer's increments from equal ones of another
	temporary bool
	stored    bool // this writer has stored a batch with it
	uncertain bool // an attempt may still arrive, so it must not be deleted
}

func temporarySource() source {
	var id [16]byte
	rand.Read(id[:])
	return source{name: fmt.Sprintf("~%x", id), temporary: true}
}

func (b *batcher) flush(ctx context.Context) error {
	if b.batch.count() < b.redo {
		return fmt.Errorf("nyala: source %s, %d of %d rows replayed: %w", b.source.name, b.batch.count(), b.redo, ErrInterrupted)
	}
	for changes := 0; b.batch.count() > 0; {
		err := b.sendPart(ctx)
		if codeOf(err) == "schema_changed" && changes <= b.client.attempts() {
			changes++
			err = b.reencode(ctx)
		}
		if err != nil {
			return fmt.Errorf("%w; in the batch of %d rows from position %d", b.outcome(err), b.batch.count(), b.position.Load())
		}
		b.changed()
	}
	return nil
}

// outcome adds to an error what earlier attempts of the batch may have done.
func (b *batcher) outcome(err error) error { return unknownIf(!b.unknown.IsZero(), err) }

// sendPart sends the first rows of the batch. It returns nil if flush can continue.
func (b *batcher) sendPart(ctx context.Context) error {
	b.part = cmp.Or(b.part, b.batch.count())
	n, now := min(b.part, b.batch.count()), time.Now().Round(0) // the monotonic clock stops while a machine is suspended
	o := WriteOptions{Op: b.options.Op, Source: b.source.name, Sequence: b.position.Load()}
	var out struct {
		Written // unused, but a response with invalid numbers must fail
		Warning string
	}
	r := b.writeRequest(o, b.schema, b.batch.first(n), &out)
	if b.options.Replay {
		r.query.Set("contiguous", "true")
	} else if !b.source.temporary && b.schema.addsWith(o.Op) {
		r.query.Set("nonce", b.source.nonce)
	}
	if b.source.temporary {
		r.expires = cmp.Or(b.unknown, now).Add(temporaryAgeMin)
		if now.After(r.expires) {
			b.abandon(errors.New("nyala: the batch was not confirmed within an hour"))
			return nil
		}
	}
	err := b.client.do(ctx, r)
	if out.Warning != "" {
		b.reports = append(b.reports, func() { b.logWarning("rows", out.Warning) })
	}
	if r.uncertain {
		b.source.uncertain, b.unknown = true, cmp.Or(b.unknown, now)
	}
	if codeOf(err) == "overflow" {
		b.reportOverflow(err, n, r.details)
	} else if err != nil {
		return b.recover(err, n, r.details)
	}
	b.position.Add(int64(n))
	b.batch.drop(n)
	b.source.stored, b.redo, b.unknown = true, 0, time.Time{}
	return nil
}

// reportOverflow reports the rows that an applied request of n rows has rejected. If its list is
// incomplete, any later row may be one of them.
func (b *batcher) reportOverflow(err error, n int, d details) {
	bad, listEnd := d.errors(errorIn(err), n), 0
	for i := range bad {
		listEnd = max(listEnd, i+1)
	}
	unlisted := d.Rejected - len(bad)
	ofLater := unknownIf(unlisted != n-listEnd, err)
	for i, line := range b.batch.all() {
		if bad[i] != nil {
			b.reject(line, bad[i])
		} else if i >= listEnd && i < n && unlisted > 0 {
			b.reject(line, ofLater)
		}
	}
}

// errors returns an error for each listed row of a request of n rows, by its index.
func (d details) errors(e Error, n int) map[int]error {
	bad := map[int]error{}
	for _, row := range d.Rows {
		if row.Position >= 1 && row.Position <= n {
			bad[row.Position-1] = &Error{e.Node, e.Status, e.Code, row.Message}
		}
	}
	return bad
}

// recover changes the batch or the source after a request of n rows has failed, or returns the error.
func (b *batcher) recover(err error, n int, d details) error {
	e := errorIn(err)
	bad := d.errors(e, n)
	switch {
	case isTooLarge(err) && n > 1 && b.redo == 0:
		b.part = n / 2
	case b.options.Replay:
		return err
	case e.Code == "bad_row" && len(bad) > 0:
		b.skip(bad)
	case e.Code == "bad_row" && n > 1: // it lists no row, so halving finds it
		b.part = n / 2
	case e.Code == "bad_row", isTooLarge(err):
		b.skip(map[int]error{0: err})
		b.part = b.batch.count()
	case strings.HasPrefix(e.Code, "sequence_") && b.source.temporary:
		b.abandon(err)
	case isOneOf(e.Code, "sequence_reused", "sequence_out_of_order", "sequence_unfinished") && b.source.stored && b.unknown.IsZero():
		log := b.log().With("source", b.source.name)
		b.reports = append(b.reports, func() { log.Warn("nyala: another writer has taken the source; continuing with a temporary one") })
		b.source = temporarySource()
	default:
		return err
	}
	return nil
}

// skip reports and removes rows by their index.
func (b *batcher) skip(bad map[int]error) {
	var kept lines
	for i, line := range b.batch.all() {
		if err := bad[i]; err != nil {
			b.reject(line, b.outcome(err))
		} else {
			kept.add(line)
		}
	}
	b.batch = kept
}

// abandon reports the batch with an unknown outcome, and takes a new source.
func (b *batcher) abandon(err error) {
	err = unknownIf(true, err)
	for _, line := range b.batch.all() {
		b.reject(line, err)
	}
	b.batch, b.source = lines{}, temporarySource()
}

// reencode converts the batch to the table's current schema.
func (b *batcher) reencode(ctx context.Context) error {
	s, err := b.fetchSchema(ctx)
	if err != nil {
		return err
	}
	var kept lines
	for i, line := range b.batch.all() {
		var t transcoder
		err := t.raw(line, b.schema.row, s.row)
		if err == nil {
			kept.add(append(t.out, '\n'))
			continue
		}
		err = invalid("bad_row", fmt.Sprint("row ", i+1), err)
		if b.options.Replay {
			return err
		}
		b.reject(line, b.outcome(err))
	}
	b.batch, b.schema = kept, s
	return nil
}
