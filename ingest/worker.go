package ingest

// Workers: they turn records into chunks, in offset order.

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets"
	"nyala/store/schema"
)

// worker turns an owner's records into chunks, in offset order.
type worker struct {
	*owner
	layout        *Layout
	versions      *SettingsVersions // that the owner began with
	version       int               // position in versions of the converter's one
	versionEnd    int64             // offset where the next version begins
	converter     *converter
	schema        *schema.Schema // of the rows that converter makes
	pool          *decodedPool
	letters       *letterWriter
	router        *waitReportingRouter
	epoch         int32  // leader epoch of the record before, plus one; 0: it had none
	last          int64  // offset of the last record with that epoch
	mayTruncate   int64  // offset of the last truncation that was checked, plus one
	truncateBelow uint64 // that truncation empties the tablets with a lower id
	handed        int64  // all rows below this offset were queued for their tablets
	// records that earlier owners refused for an unknown schema; nil: not read yet
	unknown offsetSet
}

// run is the owner's goroutine. session.close waits for it.
func (o *owner) run() {
	defer close(o.workerDone)
	w := &worker{owner: o, handed: o.start, letters: &letterWriter{owner: o}}
	w.router = &waitReportingRouter{o.session.options.Router, w}
	for {
		it, ok := o.next()
		if !ok {
			return
		}
		if !w.follows(it.from, w.position) {
			recycle(it.records)
			continue
		}
		if !it.gap.Empty() {
			w.writeGap(it)
			continue
		}
		w.process(it.records)
	}
}

// follows checks that work starts where the work before it ended. If not, the next segment would
// cover the offsets in between, so another owner starts at the checkpoint.
func (o *owner) follows(first, previous int64) bool {
	if first != previous {
		o.refused(fmt.Sprintf("the records from offset %d to %d were left out", previous, first))
	}
	return first == previous
}

// process turns the records of one poll into chunks and recycles them.
//
// An owner that leaves records out stops. Its context may have ended with the session's, and then
// nobody has stopped it yet.
func (w *worker) process(records []*kgo.Record) {
	for len(records) > 0 {
		if w.prepareFor(records[0].Offset) != nil || w.recallUnknown(records[0].Offset) != nil {
			break
		}
		n, bytes := w.nextChunkSize(records)
		if !w.begin() {
			break
		}
		if w.acquire(bytes) != nil {
			w.abandon()
			break
		}
		n, waits := w.processChunk(records[:n], bytes)
		recycle(records[:n])
		records = records[n:]
		if waits != nil && w.await(waits, records[0].Offset) != nil {
			break
		}
	}
	if len(records) > 0 {
		w.stop()
	}
	if w.converter != nil {
		w.converter.schemas.forget()
	}
	recycle(records)
}

// acquire waits for the memory of a chunk.
func (w *worker) acquire(bytes int64) error {
	w.setMemoryWait(time.Now())
	defer w.setMemoryWait(time.Time{})
	return w.session.options.Acquire(w.ctx, bytes)
}

func (o *owner) setMemoryWait(since time.Time) {
	o.mu.Lock()
	o.mu.memoryWaitSince = since
	o.mu.Unlock()
}

// abandon undoes begin.
func (o *owner) abandon() {
	o.mu.Lock()
	o.mu.outstanding--
	o.closeIdleLocked()
	o.mu.Unlock()
}

// spanMax bounds the offsets of a chunk, so that a row's distance in its segment fits 32 bits.
// Offsets of a compacted topic may jump far.
const spanMax = 1 << 30

// nextChunkSize is how many records the next chunk takes, at least one, and their bytes. All of
// them have one settings version.
func (w *worker) nextChunkSize(records []*kgo.Record) (n int, bytes int64) {
	for n < len(records) && n < w.session.options.ChunkRows {
		size := recordBytes(records[n])
		if n > 0 && (bytes+size > w.session.options.ChunkBytes || records[n].Offset-records[0].Offset > spanMax || records[n].Offset >= w.versionEnd) {
			break
		}
		bytes += size
		n++
	}
	return n, bytes
}

// recordStructBytes is what the client's record costs besides its bytes, including what the pool
// rounds up.
const recordStructBytes = 256

// recordBytes is the memory that a record counts for until it is decided. At first that is its
// bytes and the client's record, later its values in a chunk and in an entry.
func recordBytes(r *kgo.Record) int64 {
	n := int64(kafkaBytes(r) + len(r.Headers)*headerBytes)
	return n + max(n+rowBytes, recordStructBytes)
}

// headerBytes is what a header costs besides its bytes.
const headerBytes = 40

// rowBytes is what a row costs besides its values: key, offset, numbers.
const rowBytes = 64

// prepareFor gets the table's layout and the converter for the record at an offset. It fails if the
// context is done or the owner must begin again.
func (w *worker) prepareFor(offset int64) error {
	troubled := false
	return retry(w.ctx, func() error {
		o := w.session.options
		l, err := o.Router.Layout(o.Table)
		if err != nil {
			troubled = true
			w.session.connector.setReason(fmt.Sprintf("table %s: %v", o.Table, err))
			return err
		}
		if err := w.useSettingsAt(l, offset); errors.Is(err, errBeginAgain) {
			w.session.connector.setReason("")
			return err
		} else if err != nil {
			troubled = true
			w.session.connector.setReason(err.Error())
			return err
		}
		w.layout = l
		if troubled {
			w.session.connector.setReason("")
		}
		return nil
	}, errBeginAgain)
}

// processChunk decodes and sends one run of records. The records must live until it returns,
// because a row whose range is refused becomes a dead letter with its record's bytes.
//
// It returns how many records are done with. If the next one cannot be decided yet, waits says why.
func (w *worker) processChunk(records []*kgo.Record, bytes int64) (done int, waits *refusal) {
	done, w.converter.expanded = len(records), 0
	c := &chunk{decoded: w.pool.get(len(records)), owner: w.owner, schema: w.schema, settingsVersion: w.versions.Version, bytes: bytes}
	c.span = offsets.Range{First: w.position, Next: records[len(records)-1].Offset + 1}
	c.first = records[0].Offset
	c.pending.Store(1)
	w.counters.recentCounts.countRecords(len(records)) // before any of them is refused
	var failure string
	for i, r := range records {
		full := w.converter.outgrew(bytes) || c.endsAfter(i)
		if failure = w.check(r); failure == "" && !full && !r.Attrs.IsControl() {
			failure, waits = w.row(c, r, int32(i))
		}
		if waits != nil || full {
			done = i
			w.giveBack(c, records[i:])
		}
		if failure != "" || waits != nil || full {
			c.span.Next = max(r.Offset, c.span.First)
			records = records[:i] // those before it are good
			break
		}
	}
	if w.converter.outgrew(bytes) {
		c.released = make(chan struct{})
		defer w.awaitChunk(c)
	}
	c.seal()
	w.counters.emptyColumns.count(c.schema, &c.view)
	w.session.options.reached(Decoded)
	left, err := c.route(w.ctx, w.router, w.session.options.Table, w.layout)
	left = c.formers.without(left)
	if err != nil {
		c.abandoned.Store(true)
		w.stop() // the next segment would cover this chunk
	} else if failure = w.refuseRows(c, records, left.refused, failure); !c.abandoned.Load() {
		w.decideLate(c, records, left.late)
		w.session.options.reached(Routed)
		if w.sendLetters(c) {
			w.send(c)
		}
	}
	w.letters.reset()
	w.advance(c, records)
	c.release(true)
	if failure != "" {
		w.fail(Failed, failure)
	}
	return done, waits
}

// check verifies that offsets and leader epochs rise, as Kafka promises. If they do not, the log
// was rewritten by an unclean leader election. Its offsets then name other records, and exactly
// once is lost.
func (w *worker) check(r *kgo.Record) string {
	if r.Offset < w.position {
		return fmt.Sprintf("offset went back from %d to %d: the partition's log was rewritten", w.position, r.Offset)
	}
	if r.LeaderEpoch >= 0 && r.LeaderEpoch == w.epoch-1 {
		w.last = r.Offset
		return "" // most records end here, without the lock; advance tells the owner
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(w.mu.epochs)
	if n > 0 && r.LeaderEpoch >= 0 && r.LeaderEpoch < w.mu.epochs[n-1].epoch {
		return fmt.Sprintf("leader epoch went back from %d to %d at offset %d: the partition's log was rewritten", w.mu.epochs[n-1].epoch, r.LeaderEpoch, r.Offset)
	}
	if r.LeaderEpoch >= 0 {
		w.seenLocked()
		if n == 0 || w.mu.epochs[n-1].epoch != r.LeaderEpoch {
			w.mu.epochs = append(w.mu.epochs, epochRun{r.Offset, r.Offset, r.LeaderEpoch})
		}
		w.epoch, w.last = r.LeaderEpoch+1, r.Offset
	}
	return ""
}

// seenLocked tells the owner how far the newest run of an epoch goes.
func (w *worker) seenLocked() {
	if n := len(w.mu.epochs); n > 0 && w.epoch > 0 {
		w.mu.epochs[n-1].last = max(w.mu.epochs[n-1].last, w.last)
	}
}

// row decodes one record into c, or makes it a dead letter. failure says why the partition must
// stop, and waits why the record cannot be decided yet.
func (w *worker) row(c *chunk, r *kgo.Record, i int32) (failure string, waits *refusal) {
	at := r.Timestamp.UnixMilli()
	if c.newest = max(c.newest, at); c.oldest == 0 || at < c.oldest {
		c.oldest = at
	}
	op, why := w.converter.convert(r, c.rows)
	switch {
	case why == nil:
		c.offsets = append(c.offsets, r.Offset)
		c.records = append(c.records, i)
		c.addOp(op)
	case why == &truncation:
		waits = w.truncate(c, r)
	case why.await != nil:
		waits = why
	case why.needs != nil && w.version == len(w.versions.Each)-1:
		waits = w.session.options.tableChange(w.versions.Version, why.needs)
	case why.skip:
		w.counters.skipped.Add(1)
		w.letters.skip(r)
	default:
		failure = w.refuseRecord(c, r, why)
	}
	if w.converter.convertFormer(r, why, c.rows) {
		c.addFormer(r.Offset, i)
	}
	return failure, waits
}

// refuseRecord does with a bad record what the policy says.
func (w *worker) refuseRecord(c *chunk, r *kgo.Record, why *refusal) string {
	w.counters.letter(why)
	if w.session.options.BadRecords == BadRecordFail {
		return fmt.Sprintf("bad record at offset %d: %s", r.Offset, why.message)
	}
	c.deadLetters++
	w.letters.add(r, why)
	return ""
}

// refuseRows makes dead letters of rows whose range the table refuses.
func (w *worker) refuseRows(c *chunk, records []*kgo.Record, refused []uint32, failure string) string {
	for _, row := range refused {
		r := records[c.records[row]]
		if f := w.refuseRecord(c, r, &rangeRefused); f != "" {
			// Rows behind this one may be in the chunk and must not be sent. They are read again
			// after a restart.
			c.abandoned.Store(true)
			return f
		}
	}
	return failure
}

// send queues the rows of c for their tablets.
func (w *worker) send(c *chunk) {
	if c.truncates {
		c.span.Next = w.mayTruncate // offsets without a record may follow, and a tablet goes by the last one
	}
	if !w.hand(c) {
		return
	}
	if c.truncates {
		w.sendTruncation(c)
		return
	}
	c.pending.Add(int32(len(c.slots)))
	size := c.rows.Bytes()
	c.cut()
	for i := range c.slots {
		s := &c.slots[i]
		w.queue(s.tablet, piece{chunk: c, block: i, rows: len(s.rows), bytes: size * len(s.rows) / max(c.count, 1)})
	}
	c.free()
}

// hand checks that the rows of all chunks before c were queued, and counts those of c.
func (w *worker) hand(c *chunk) bool {
	if !w.follows(c.span.First, w.handed) {
		c.abandoned.Store(true)
		return false
	}
	w.handed = c.span.Next
	return true
}

// queue appends a piece to the owner's lane to a tablet.
func (w *worker) queue(tablet uint64, p piece) {
	l := w.lanes[tablet]
	if l == nil {
		l = &lane{owner: w.owner, next: w.start, queued: w.start}
		w.lanes[tablet] = l
	}
	p.lane, p.after, l.queued = l, l.queued, p.chunk.span.Next
	w.session.options.Sender.send(tablet, p)
}

// advance moves the position behind c.
func (w *worker) advance(c *chunk, records []*kgo.Record) {
	w.position = c.span.Next
	w.counters.records.Add(int64(len(records)))
	w.counters.bytes.Add(c.bytes)
	w.mu.Lock()
	w.mu.position = w.position
	w.seenLocked()
	w.mu.Unlock()
}

// writeGap writes a row of nyala.gaps for offsets that are gone from the log, and goes on behind
// them.
func (w *worker) writeGap(it workItem) {
	lost := offsets.Range{First: w.position, Next: it.gap.Next}
	if lost.Empty() || !w.begin() {
		return
	}
	c := &chunk{owner: w.owner, span: lost}
	c.pending.Store(1)
	if w.hand(c) {
		w.letters.gap(c, lost, it.why)
	}
	w.counters.lostOffsets.Add(lost.Next - lost.First)
	w.advance(c, nil)
	c.release(true)
}
