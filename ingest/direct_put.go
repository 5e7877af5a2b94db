package ingest

// Puts: direct writes without a source, which share log entries.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
)

// PutLimit bounds the wait for an entry of puts, and the wait for the entries before it.
const PutLimit = 15 * time.Second

// Errors of Putter.Put.
var (
	ErrFenced     = errors.New("a rebuild of the table has begun")
	ErrMayBePut   = errors.New("some or all rows may have been written")
	errAnswerLost = errors.New("a tablet applied the rows, but its count of the ignored ones was lost with its leader")
)

// Putter writes a node's puts. Each tablet and operation has a lane with one entry in flight, and
// the puts that arrive meanwhile share the next. The callers take turns to send, so a lone put waits
// for nothing, and there is no goroutine.
//
// A lane is a source in the tablet's ledger, which deduplicates an entry that is sent again. An
// entry that is given up is not a hole: it is applied before the lane's next entry, or never.
// Offsets cannot follow the clock, which may be set back between two processes of a node, so a new
// lane reads its position from the tablet (offsets.PutEpoch).
type Putter struct {
	Context context.Context // ends the entries in flight; a caller's context does not, because they are shared
	Sender  offsets.TopicID // identifies the node and its data directory

	lanes sync.Map // *putLane by laneKey
}

type laneKey struct {
	tablet uint64
	op     batch.Op
}

type putLane struct {
	tablet uint64
	source offsets.Source
	turn   chan struct{} // holds an element while a caller sends
	next   int64         // the next unused offset, or 0 before the claim; guarded by turn
	mu     struct {
		sync.Mutex
		queue []*putPart
	}
}

// putPart is the rows of one put that are applied atomically.
type putPart struct {
	*Direct
	rows  []uint32
	epoch uint32
	done  chan struct{} // closed when the sender has set the following fields

	timestamp int64
	ignored   int
	first     int64         // the offset of its first row
	report    *batch.Report // of the entire entry
	sent      bool          // the rows were or may be applied
	err       error
}

// Put writes the rows, and sums the answers. A tablet rejects them with ErrFenced if its floor of
// offsets.PutConnector is above epoch. Nothing was written unless the error wraps ErrMayBePut.
func (p *Putter) Put(ctx context.Context, w *TableWriter, d *Direct, epoch uint32) (sum Answer, err error) {
	return p.PutAcrossFences(ctx, w, d, epoch, func(bool) (uint32, error) { return 0, ErrFenced })
}

// PutAcrossFences is Put, but resends the rows that were fenced if readmit returns a higher epoch for
// them. accepted says whether a tablet has applied any of the other rows.
func (p *Putter) PutAcrossFences(ctx context.Context, w *TableWriter, d *Direct, epoch uint32,
	readmit func(accepted bool) (uint32, error)) (_ Answer, err error) {
	var total putTotal
	for slots := d.chunk.slots; err == nil; slots, total.fenced = total.fenced, nil {
		err = eachSlot(ctx, slots, func(ctx context.Context, s *slot) error { return p.putSlot(ctx, w, d, *s, epoch, &total) })
		if err != nil || total.fenced == nil {
			break
		}
		fenced := epoch
		if epoch, err = readmit(total.sent); err == nil && epoch <= fenced {
			err = ErrFenced
		}
		if err != nil {
			d.Fenced = rowsIn(total.fenced)
		}
	}
	if err != nil && total.sent {
		err = fmt.Errorf("%w: %w", ErrMayBePut, err)
	}
	return total.sum, err
}

// rowsIn returns the rows of some slots in ascending order.
func rowsIn(slots []slot) (rows []uint32) {
	for _, s := range slots {
		rows = append(rows, s.rows...)
	}
	slices.Sort(rows)
	return rows
}

// putTotal is the outcome of a put's parts so far.
type putTotal struct {
	sync.Mutex
	sum    Answer
	sent   bool   // some rows were or may be applied
	fenced []slot // the rows that remain for the tablets that rejected the epoch
}

// putSlot writes the rows of one tablet, up to the first part that fails or is fenced.
func (p *Putter) putSlot(ctx context.Context, w *TableWriter, d *Direct, s slot, epoch uint32, total *putTotal) error {
	lane := p.lane(s.tablet, d.chunk.op)
	for len(s.rows) > 0 {
		n := w.entryRows(d, s.rows)
		part := &putPart{Direct: d, rows: s.rows[:n], epoch: epoch, done: make(chan struct{})}
		p.await(ctx, w, lane, part)
		fenced := errors.Is(part.err, ErrFenced)
		total.Lock()
		total.sent = total.sent || part.sent
		if fenced {
			total.fenced = append(total.fenced, s)
		} else if part.err == nil {
			total.sum.Timestamp = max(total.sum.Timestamp, part.timestamp)
			total.sum.Rows += n - part.ignored
			for i := 0; i < n && part.report != nil; i++ {
				d.note(part.report, part.rows[i], part.first+int64(i))
			}
		}
		total.Unlock()
		if fenced {
			return nil
		}
		if part.err != nil {
			return part.err
		}
		s.rows = s.rows[n:]
	}
	return nil
}

func (p *Putter) lane(tablet uint64, op batch.Op) *putLane {
	l, ok := p.lanes.Load(laneKey{tablet, op})
	if !ok {
		source := offsets.Source{Connector: offsets.PutConnector, Topic: p.Sender, Partition: int32(op)}
		l, _ = p.lanes.LoadOrStore(laneKey{tablet, op}, &putLane{tablet: tablet, source: source, turn: make(chan struct{}, 1)})
	}
	return l.(*putLane)
}

// await queues a part, and returns when it is done.
func (p *Putter) await(ctx context.Context, w *TableWriter, l *putLane, part *putPart) {
	l.mu.Lock()
	l.mu.queue = append(l.mu.queue, part)
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, PutLimit)
	defer cancel()
	for ctx.Err() == nil {
		select {
		case <-part.done:
			return
		case <-ctx.Done():
		case l.turn <- struct{}{}:
			runtime.Gosched() // puts that are ready to run join this entry
			if parts := l.take(w, part); parts != nil {
				p.send(w, l, parts)
			}
			<-l.turn
		}
	}
	l.mu.Lock()
	if i := slices.Index(l.mu.queue, part); i >= 0 {
		l.mu.queue = slices.Delete(l.mu.queue, i, i+1)
		part.err = fmt.Errorf("tablet %d has not applied the earlier puts: %w", l.tablet, context.Cause(ctx))
		close(part.done)
	}
	l.mu.Unlock()
	<-part.done
}

// take removes the parts of the next entry from the queue, unless the caller's own has left it.
// Those with conditions come first, and have different keys (batch.Clause).
func (l *putLane) take(w *TableWriter, own *putPart) []*putPart {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue := l.mu.queue
	if !slices.Contains(queue, own) {
		return nil
	}

	// The entry ends at the first part that cannot join it, so that later parts cannot starve that one.
	first := queue[0]
	var n, rows, size int
	var conditional, plain []*putPart
	for _, part := range queue {
		rows += len(part.rows)
		size += part.chunk.rows.Bytes()
		fits := rows <= w.rowsMax(first.chunk.op) && size <= replayEntryBytes
		sameTable := part.chunk.schema.Version == first.chunk.schema.Version && part.chunk.expiryColumn == first.chunk.expiryColumn
		if n > 0 && (!fits || part.epoch != first.epoch || !sameTable) {
			break
		}
		if part.key == "" {
			plain = append(plain, part)
		} else if slices.ContainsFunc(conditional, func(o *putPart) bool { return o.key == part.key }) {
			break
		} else {
			conditional = append(conditional, part)
		}
		n++
	}

	l.mu.queue = slices.Delete(queue, 0, n)
	return append(conditional, plain...)
}

// send writes the parts as one entry, and tells each its share of the outcome.
func (p *Putter) send(w *TableWriter, l *putLane, parts []*putPart) {
	// The entry is shared, so it must not end with the context of the caller that happens to send it.
	ctx, cancel := context.WithTimeout(p.Context, PutLimit)
	defer cancel()

	// The entry takes its offsets from the lane, which has none before its claim. If that fails, the
	// rows have certainly not been written.
	var answer Answer
	err := l.claim(ctx, w)
	sent := err == nil
	if sent {
		answer, err = w.send(ctx, l.tablet, l.entry(parts))
	}

	// If the tablet has seen the rows before, an earlier attempt was applied and its answer was lost.
	// That matters only if the tablet may have ignored some of them, because the callers get that count.
	switch c := parts[0].chunk; {
	case errors.Is(err, errStale): // the ledger accepts a duplicate whatever its epoch, so no attempt was applied
		sent, err = false, ErrFenced
	case err != nil:
		err = fmt.Errorf("tablet %d: %w", l.tablet, err)
	case answer.Seen > 0 && c.mayIgnoreRows():
		err = errAnswerLost
	}

	// Ignored has a bit for each offset, and the parts got their offsets in this order. A caller reads
	// its part as soon as done is closed, so that comes last.
	row := 0
	for _, part := range parts {
		for end := row + len(part.rows); row < end; row++ {
			if row/8 < len(answer.Ignored) {
				part.ignored += int(answer.Ignored[row/8] >> (row % 8) & 1)
			}
		}
		part.timestamp = answer.Timestamp
		part.report = answer.Report
		part.sent = sent
		part.err = err
		if _, rejected := answer.Report.Rejection(0, part.first); rejected && part.key != "" {
			part.err = nil // the ledger has kept that answer
		}
		close(part.done)
	}
}

// mayIgnoreRows reports whether a row of a put may have no effect, because of its operation or of the
// stored row's version.
func (c *chunk) mayIgnoreRows() bool {
	return (c.op != batch.Upsert && c.op != batch.Merge) || c.schema.VersionColumn() >= 0
}

// claim starts the lane's epoch, if it has none. It learns the position from the rejection of a hole.
func (l *putLane) claim(ctx context.Context, w *TableWriter) error {
	if l.next != 0 {
		return nil
	}
	note := func(start, next int64) (Answer, error) {
		g := offsets.Segment{Source: l.source, Settings: math.MaxUint32, Start: start, Range: offsets.Range{First: next, Next: next}}
		e := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Segments: []offsets.Segment{g}, Noted: true}
		return w.send(ctx, l.tablet, batch.AppendWrite(nil, e))
	}
	a, err := note(0, math.MaxInt64)
	if a.Status != Refused {
		return err
	}
	next := a.Position + offsets.PutEpoch
	if _, err = note(next, next); err == nil {
		l.next = next
	}
	return err
}

// entry builds an entry from parts, and assigns the lane's next offsets to their rows.
func (l *putLane) entry(parts []*putPart) []byte {
	g := offsets.Segment{Source: l.source, Start: l.next, Settings: parts[0].epoch, Range: offsets.Range{First: l.next}}
	var views []batch.Batch
	var refs []batch.Ref
	for i, part := range parts {
		part.first = l.next + int64(len(refs))
		views = append(views, part.chunk.view)
		for _, r := range part.rows {
			refs = append(refs, batch.Ref{Batch: uint32(i), Row: r})
		}
	}
	l.next += int64(len(refs))
	g.Next = l.next
	c := parts[0].chunk
	e := &batch.Write{Batches: views, Op: c.op, Segments: []offsets.Segment{g}, Segment: make([]uint16, len(refs))}
	e.Delta = sortRefs(e, c.schema, refs)
	for position, ref := range e.Refs {
		parts[ref.Batch].addClause(e, position)
		parts[ref.Batch].chunk.addTimes(e, ref.Row)
	}
	return c.encode(e)
}
