package ingest

// Workers convert records to chunks, in offset order.

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/internal/codes"
	"nyala/offsets"
	"nyala/store/schema"
)

// worker turns an owner's records into chunks, in offset order.
type worker struct {
	*owner
	layout        *Layout
	version       int   // index in versions of the converter's version
	versionEnd    int64 // offset where the next version or generation starts
	paused        bool  // SettingsVersions.Paused as of useSettingsAt
	converter     *converter
	schema        *schema.Schema // the schema of the converter's rows
	pool          *decodedPool
	letters       *deadLetterWriter
	router        *waitReportingRouter
	tail          offsets.Tail // of the records below position
	chunkEnd      int64        // the next chunk ends before this offset, at which the log must be checked again
	storedUntil   int64        // set by stopsAtLateCopy; math.MinInt64 unless the source lags
	mayTruncate   int64        // offset of the last truncation that was checked, plus one
	truncateBelow uint64       // that truncation empties the tablets with a lower id
	handed        int64        // all rows below this offset were queued for their tablets
	reserves      int64        // the expansion that the next chunk reserves memory for
	lingered      bool         // the pieces of the last chunk were allowed to linger
	partitioning  partitioning
	rescued       []decode.Rescued // from the current chunk; countChunk resets it
	// records that earlier owners rejected for an unknown schema; nil: not read yet
	unknown    offsetSet
	rewound    offsetSet // dead letters of earlier runs; nil: not read yet
	overflowed offsetSet // records that tablets rejected before; nil: not read yet
}

// run is the owner's goroutine. session.close waits for it.
func (o *owner) run() {
	defer close(o.workerDone)
	w := &worker{owner: o, handed: o.start, letters: &deadLetterWriter{owner: o}, tail: o.watermark().Mark.Tail}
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

// follows checks that work starts where the previous work ended. If not, the next segment would
// cover the offsets in between, so the owner restarts from the checkpoint.
func (o *owner) follows(first, previous int64) bool {
	if first != previous {
		o.rejected(fmt.Sprintf("the records from offset %d to %d were skipped", previous, first))
	}
	return first == previous
}

// process turns the records of one poll into chunks and recycles them.
//
// An owner that drops records must stop. Its context may have been cancelled with the session's, in
// which case nothing has stopped it yet.
func (w *worker) process(records []*kgo.Record) {
	for len(records) > 0 {
		at := records[0].Offset
		if err := w.prepareFor(at); err != nil {
			break
		}
		if w.stopsAtCut(at) {
			break
		}
		if w.stopsForCopy() || !w.admits(records[0]) || w.stopsAtLateCopy(records[0]) || w.stopsAsNewCopy() {
			break
		}
		if err := w.recallLetters(at); err != nil {
			break
		}
		n, bytes := w.nextChunkSize(records)
		if !w.begin() {
			break
		}
		if w.acquire(bytes+expandedCopies*w.reserves) != nil {
			w.abandon()
			break
		}
		n, waits := w.processChunk(records[:n], bytes)
		if !w.mayOverflow() { // otherwise the chunk holds them
			recycle(records[:n])
		}
		records = records[n:]
		if waits == nil {
			continue
		}
		if err := w.await(waits, records[0].Offset); err != nil {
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

// recallLetters reads the dead letters that decide the outcome of records from an offset on.
func (w *worker) recallLetters(offset int64) error {
	if err := w.recallUnknown(offset); err != nil {
		return err
	}
	if err := w.recallRewound(offset); err != nil {
		return err
	}
	return w.recallOverflows(offset)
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

// spanMax bounds a chunk's offset span, so that a row's distance in its segment fits in 32 bits.
// Offsets of a compacted topic may jump far.
const spanMax = 1 << 30

// nextChunkSize returns the number of records in the next chunk, at least one, and their size. They
// all have the same settings version and leader epoch.
func (w *worker) nextChunkSize(records []*kgo.Record) (n int, bytes int64) {
	for n < len(records) && n < w.session.options.ChunkRows {
		size := recordBytes(records[n])
		if n > 0 && (bytes+size > w.session.options.ChunkBytes || records[n].Offset-records[0].Offset > spanMax ||
			records[n].Offset >= min(w.versionEnd, w.chunkEnd)) {
			break
		}
		if records[n].LeaderEpoch != records[0].LeaderEpoch || w.mayBeStored(records[n]) {
			break
		}
		bytes += size
		n++
	}
	return n, bytes
}

// recordStructBytes is the overhead of the client's record, including the pool's rounding.
const recordStructBytes = 256

// recordBytes returns the memory charged for a record until it is decided: first its bytes and the
// client's record, later its values in a chunk and in an entry.
func recordBytes(r *kgo.Record) int64 {
	n := int64(kafkaBytes(r) + len(r.Headers)*headerBytes)
	return n + max(n+rowBytes, recordStructBytes)
}

// headerBytes is the overhead of a header.
const headerBytes = 40

// rowBytes is the overhead of a row: key, offset and indexes.
const rowBytes = 64

// prepareFor gets the table's layout and the converter for the record at an offset. It fails if the
// context is done or the owner must restart.
func (w *worker) prepareFor(offset int64) error {
	failed := false
	return retry(w.ctx, func() error {
		o := w.session.options
		l, err := o.Router.Layout(o.Table)
		if err != nil {
			failed = true
			w.session.connector.setReason(fmt.Sprintf("table %s: %v", o.Table, err))
			return err
		}
		if err = w.useSettingsAt(l, offset); err == nil {
			err = w.useGenerationAt(offset)
		}
		if errors.Is(err, errRestartOwner) {
			w.session.connector.setReason("")
			return err
		} else if err != nil {
			failed = true
			w.session.connector.setReason(err.Error())
			return err
		}
		w.layout = l
		if failed {
			w.session.connector.setReason("")
		}
		return nil
	}, errRestartOwner)
}

// processChunk decodes and sends one run of records. The records must stay valid until it returns,
// because a row whose range is rejected becomes a dead letter with its record's bytes.
//
// It returns how many records it consumed. If the next one cannot be decided yet, waits has the
// reason.
func (w *worker) processChunk(records []*kgo.Record, bytes int64) (done int, waits *rejection) {
	done, w.converter.expansion = len(records), expansion{allowed: bytes + freeExpansion + w.reserves}
	c := &chunk{decoded: w.pool.get(len(records)), owner: w.owner, schema: w.schema, settingsVersion: w.versions.Version, bytes: bytes}
	c.span = offsets.Range{First: w.position, Next: records[len(records)-1].Offset + 1}
	c.first = records[0].Offset
	c.pending.Store(1)
	w.counters.recentCounts.countRecords(len(records)) // before any of them is rejected
	var failed failure
	all := records
	for i, r := range records {
		full := w.converter.outgrew(bytes) || c.endsAfter(i) || w.converter.fullOfBatches(c.rows, w.session.options.ChunkRows)
		if !full && !r.Attrs.IsControl() {
			failed, waits = w.row(c, r, int32(i))
		}
		if waits == &outgrown {
			waits, full = nil, true
		}
		if waits != nil || full {
			done = i
			w.unaccount(c, records[i:])
		}
		if failed.Text != "" || waits != nil || full {
			c.span.Next = max(r.Offset, c.span.First)
			records = records[:i] // the earlier records are valid
			break
		}
	}
	if w.mayOverflow() {
		c.held = all[:done]
	}
	w.finalizeExpansion(c)
	c.packs = w.layout.Packs
	c.sealFor(w.layout)
	w.countChunk(c)
	w.session.options.reached(Decoded)
	left, err := c.route(w.ctx, w.router, w.session.options.Table, w.layout)
	if w.converter.outgrew(bytes) {
		c.released = make(chan struct{})
		defer w.awaitChunk(c)
	}
	left = c.formers.without(left)
	if w.converter.batches {
		left = c.finalizeBatches(left)
	}
	if err != nil {
		c.abandoned.Store(true)
		w.stop() // the next segment would cover this chunk
	} else {
		failed = w.rejectRows(c, records, left.rejected, failed)
		w.expireByRecords(c, records)
		if !c.abandoned.Load() {
			w.decideLate(c, records, left.late)
			w.session.options.reached(Routed)
			repaired := w.findRepaired(c, records, left)
			if w.sendDeadLetters(c) {
				w.markRepaired(c, repaired)
				w.send(c)
			}
		}
	}
	if row := w.converter.row; row.MixedKey != "" {
		w.counters.recentCounts.noteMixedKey(row.MixedKey)
		row.MixedKey = ""
	}
	w.letters.reset()
	w.advance(c, records)
	c.release(true)
	if failed.Text != "" {
		w.failWith(Failed, failed)
	}
	return done, waits
}

// row decodes one record into c, or turns it into a dead letter. failed is why the partition must
// stop, and waits is why the record cannot be decided yet.
func (w *worker) row(c *chunk, r *kgo.Record, i int32) (failed failure, waits *rejection) {
	at := r.Timestamp.UnixMilli()
	c.newest = max(c.newest, at)
	if c.oldest == 0 || at < c.oldest {
		c.oldest = at
	}
	if w.overflowed.has(r.Offset) {
		return w.rejectRecord(r, &overflowedBefore), nil
	}
	op, why := w.converter.convert(r, c.rows)
	if w.converter.rowless > 0 && (why == nil || why.skip) {
		w.counters.rowless.Add(int64(w.converter.rowless))
	}
	switch {
	case why == nil:
		for _, op := range w.converter.rowOps(op) {
			c.offsets = append(c.offsets, r.Offset)
			c.records = append(c.records, i)
			c.addOp(op)
		}
		if len(w.converter.rescued) > 0 {
			w.rescued = sumRescued(w.rescued, w.converter.rescued)
		}
	case why == &truncation:
		waits = w.truncate(c, r)
	case why.await != nil, why == &outgrown:
		waits = why
	case why.needs != nil && w.version == len(w.versions.Each)-1:
		waits = w.session.options.tableChange(w.versions.Version, why.needs)
	case why.skip:
		w.counters.skipped.Add(1)
		w.letters.skip(r)
	default:
		failed = w.rejectRecord(r, why)
	}
	if w.converter.convertFormer(r, why, c.rows) {
		c.addFormer(r.Offset, i)
	}
	return failed, waits
}

// rejectRecord applies the bad record policy.
func (w *worker) rejectRecord(r *kgo.Record, why *rejection) failure {
	if w.session.options.BadRecords == BadRecordFail {
		return failure{codes.Reasonf(codes.BadRecord, "bad record at offset %d: %s", r.Offset, why.message), r.Offset}
	}
	w.counters.letter(why)
	w.letters.add(r, why)
	return failure{}
}

// rejectRows turns rows whose range the table rejects into dead letters.
func (w *worker) rejectRows(c *chunk, records []*kgo.Record, rejected []uint32, failed failure) failure {
	for _, row := range rejected {
		r := records[c.records[row]]
		if f := w.rejectRecord(r, &rangeRejected); f.Text != "" {
			// The chunk may hold later rows, which must not be sent. They are read again after a
			// restart.
			c.abandoned.Store(true)
			return f
		}
	}
	return failed
}

// send queues the rows of c for their tablets.
func (w *worker) send(c *chunk) {
	if c.truncates {
		c.span.Next = w.mayTruncate // offsets without a record may follow, and a tablet uses the last offset
	}
	if !w.markQueued(c) {
		return
	}
	if c.truncates {
		w.sendTruncation(c)
		return
	}
	c.pending.Add(int32(len(c.slots)))
	size := c.entryBytes()
	lingers, hurry := w.lingers(c)
	c.fillBlocks()
	for i := range c.slots {
		s := &c.slots[i]
		w.queue(s.tablet, piece{chunk: c, block: i, rows: len(s.rows), bytes: size * len(s.rows) / max(c.count, 1), lingers: lingers,
			scattered: len(c.slots) > scatteredInFlight})
	}
	if hurry {
		w.session.options.Sender.endLinger()
	}
	c.free()
}

// markQueued checks that the rows of all chunks before c were queued, and marks those of c as
// queued.
func (w *worker) markQueued(c *chunk) bool {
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

// advance moves the position past c.
func (w *worker) advance(c *chunk, records []*kgo.Record) {
	w.position = c.span.Next
	w.counters.records.Add(int64(len(records)))
	w.counters.bytes.Add(c.bytes)
	extendTail(&w.tail, records)
	w.mu.Lock()
	w.mu.position = w.position
	w.mu.tails = append(w.mu.tails, chunkTail{w.position, w.tail})
	w.mu.Unlock()
}

// writeGap writes a row of nyala.gaps for offsets that the log no longer has, and continues after
// them.
func (w *worker) writeGap(it workItem) {
	lost := offsets.Range{First: w.position, Next: it.gap.Next}
	if lost.Empty() {
		return
	}
	if err := w.prepareFor(lost.First); err != nil {
		return
	}
	if w.stopsAtCut(lost.First) || w.stopsAtDivergence(lost.First, lost.Next-1) {
		return
	}
	if !w.begin() {
		return
	}
	c := &chunk{owner: w.owner, span: lost}
	c.pending.Store(1)
	if w.markQueued(c) {
		w.letters.gap(c, lost, it.why)
	}
	w.counters.lostOffsets.Add(lost.Next - lost.First)
	w.tail = offsets.Tail{Latest: w.tail.Latest} // the next record does not follow the last one
	w.advance(c, nil)
	c.release(true)
}
