package wal

// The writer goroutine: gathers requests, writes and syncs a drain.

import (
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"nyala/internal/wait"
	"nyala/offsets/assert"
	"nyala/store/vfs"
)

type requestKind uint8

const (
	appendRequest requestKind = iota
	truncateRequest
	resetRequest
	setRequest
	dropRequest
	retireRequest
)

// request is one write operation. The caller waits on done, which receives one result.
type request struct {
	group    *GroupLog
	kind     requestKind
	records  []Record
	sums     []uint32 // payload checksums of records
	index    uint64
	key      string
	value    []byte
	taken    int // number of records already in a drain; owned by the writer
	answered bool
	done     chan error
}

// answer is called with WAL.mu held. It cannot block, because done buffers the only result.
func (r *request) answer(err error) {
	if !r.answered {
		r.answered = true
		r.done <- err
	}
}

// do passes a request to the writer and waits for the result.
func (w *WAL) do(r *request) error {
	r.done = make(chan error, 1)
	w.mu.Lock()
	err := w.mu.err
	if err == nil && w.mu.closed {
		err = ErrClosed
	}
	if err == nil {
		w.mu.queue = append(w.mu.queue, r)
	}
	w.mu.Unlock()
	if err != nil {
		return err
	}
	wait.Signal(w.wake)
	return <-r.done
}

// writer is the state owned by the writer goroutine. Open initializes it before the goroutine
// starts.
type writer struct {
	segment    *segment // the current segment; a new one is started if it is nil or full
	switchNow  bool     // nothing more may be appended to segment
	number     uint64   // the highest segment number ever used
	sequence   uint64   // sequence of the last drain
	proved     bool     // the last drain has flagClose
	wrote      bool     // a drain was written since Open
	starved    bool     // the disk was full when the drain was appended to segment
	header     []byte   // segment's header, until it is synced; then nil
	created    bool     // the directory entry of segment's file is not synced
	quarantine []*slot  // free once the header of the next segment is synced; changed with WAL.mu held
	drain      drain    // reused for each write
	gather     []byte   // also reused, see slot.write; allocated lazily
}

// write is the writer goroutine. After Close, it completes the queued requests and exits.
func (w *WAL) write() {
	defer close(w.written)
	for {
		for w.takeDrain() {
			w.writeDrain()
		}
		select {
		case <-w.wake:
		case <-w.closing:
			// No more requests can arrive: do rejects them since before closing was closed.
			for w.takeDrain() {
				w.writeDrain()
			}
			w.writeLast()
			return
		}
	}
}

// step is one record of a drain, and its effect once it is durable.
type step struct {
	group  *GroupLog
	typ    recordType
	record Record
	sum    uint32
	offset int64 // in the file
	state  groupState
	reset  bool
}

// drain is the data of one write and one sync.
type drain struct {
	steps    []step
	requests []*request // acknowledged once the drain is durable
	size     int64      // total size of its records
	durable  uint64     // the last drain known to be synced when this one was started
	flags    uint32
	scratch  []byte
	iov      [][]byte
}

// takeDrain moves requests from the queue into the drain, up to DrainBytes and at least one record,
// and reports whether there is anything to write.
func (w *WAL) takeDrain() bool {
	d := &w.writer.drain
	clear(d.steps) // do not keep the previous drain's entries alive once the cache evicts them
	clear(d.iov)
	*d = drain{steps: d.steps[:0], scratch: d.scratch[:0], iov: d.iov[:0]}

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.err != nil {
		w.failLocked(w.mu.err)
		return false
	}

	// A request that fits only in part stays at the head of the queue, and continues in the next
	// drain.
	w.mu.inflight = w.mu.inflight[:0]
	for len(w.mu.queue) > 0 && d.size < w.opts.DrainBytes {
		request := w.mu.queue[0]
		if !d.take(request, w.opts.DrainBytes) {
			break
		}
		w.mu.queue = slices.Delete(w.mu.queue, 0, 1)
		if request.kind == retireRequest && w.leavesRetiredLocked() {
			w.writer.switchNow = true
		}

		// If the write hangs, another goroutine fails the waiting requests, and must find those
		// that have left the queue. One that take has rejected already has its answer.
		if len(d.requests) > 0 && d.requests[len(d.requests)-1] == request {
			w.mu.inflight = append(w.mu.inflight, request)
		}
	}

	// Truncations by CutBelow usually ride along with other writes. They get a drain of their own
	// only once they have freed enough of the log.
	if len(d.steps) == 0 && len(d.requests) == 0 && w.mu.unrecorded < w.opts.indexBytes {
		return false
	}
	w.takeDirtyLocked()
	d.durable = w.mu.durable
	return true
}

// take adds a request's records, and reports whether all of them fit.
func (d *drain) take(r *request, limit int64) bool {
	// Requests are checked against the planned state, which includes the earlier requests of this
	// drain. Readers see none of them until finish.
	g := r.group
	switch r.kind {
	case appendRequest:
		for ; r.taken < len(r.records); r.taken++ {
			record := &r.records[r.taken]

			// An empty drain takes a record of any size, or a large one would never be written.
			if d.size > 0 && d.size+recordSize(record) > limit {
				return false
			}
			if err := g.plan(record); err != nil {
				r.answer(err)
				return true
			}
			d.add(step{group: g, typ: entryRecord, record: *record, sum: r.sums[r.taken]})
		}
	case truncateRequest:
		if next := r.index + 1; next < g.planned.next {
			g.planned.next = next
			d.addState(g, false)
		}
	case resetRequest:
		g.planned = groupState{first: r.index, next: r.index, values: g.planned.values}
		d.addState(g, true)
	case setRequest:
		g.planned.values = withValue(g.planned.values, r.key, r.value)
		g.planned.dropped = false
		d.addState(g, false)
	case retireRequest:
		// The state changes nothing, but the writer starts a new segment only with a record.
		d.addState(g, false)
	case dropRequest:
		if g.planned.next != 0 || g.planned.values != nil {
			g.planned = groupState{dropped: true}
			d.addState(g, true)
		}
	}
	d.requests = append(d.requests, r)
	return true
}

// plan checks that a record is the next one.
func (g *GroupLog) plan(r *Record) error {
	if r.Index == 0 || (g.planned.next != 0 && r.Index != g.planned.next) {
		return fmt.Errorf("wal: group %d: append %d, want %d", g.id, r.Index, g.planned.next)
	}
	if g.planned.next == 0 {
		g.planned.first = r.Index
	}
	g.planned.next = r.Index + 1
	g.planned.dropped = false
	return nil
}

func (d *drain) add(s step) {
	d.steps = append(d.steps, s)
	d.size += recordSize(&s.record)
}

// addState adds a record with the group's planned state, including any pending CutBelow. A reset,
// or a TruncateAfter below its index, makes that obsolete.
func (d *drain) addState(g *GroupLog, reset bool) {
	if !reset {
		g.planned.first = min(max(g.planned.first, g.first), g.planned.next)
	}
	typ, record := g.planned.record()
	d.add(step{group: g, typ: typ, record: record, sum: payloadCRC(&record), state: g.planned, reset: reset})
	g.dirty = false
	g.statePlanned = true
}

// takeDirtyLocked adds the states of dirty groups to this drain. A group whose state is already in
// it waits for the next drain, because its planned log may differ from the one that was truncated.
func (w *WAL) takeDirtyLocked() {
	var later []*GroupLog
	for _, g := range w.mu.dirty {
		switch {
		case !g.dirty:
		case g.statePlanned:
			later = append(later, g)
		default:
			w.writer.drain.addState(g, false)
		}
	}
	w.mu.dirty = later
	w.mu.unrecorded = 0
}

// writeDrain writes and syncs the drain and acknowledges its requests, or poisons the log. It
// blocks while the disk is full.
func (w *WAL) writeDrain() {
	d := &w.writer.drain
	if len(d.steps) == 0 && d.flags == 0 {
		w.finish(0)
		return
	}
	n, err := w.storeInTime()
	for vfs.IsFull(err) && w.awaitSpace(err) {
		n, err = w.storeInTime()
	}
	if err != nil {
		w.poison(err)
		return
	}
	w.finish(n)
}

// storeInTime is store with a timeout.
func (w *WAL) storeInTime() (int64, error) {
	var limit *deadline
	if w.opts.WriteTimeout > 0 {
		// The timer fails the requests while this goroutine is blocked in the kernel.
		limit = newDeadline(w.opts.WriteTimeout, func() {
			w.poison(fmt.Errorf("wal: write in %s: longer than %v: %w", w.dir, w.opts.WriteTimeout, ErrDeadline))
		})
	}
	var slow *deadline
	if w.opts.SlowWrite > 0 && w.opts.OnSlow != nil {
		slow = newDeadline(w.opts.SlowWrite, w.opts.OnSlow)
	}
	start := time.Now()
	n, err := w.store()
	for _, d := range []*deadline{limit, slow} {
		if d != nil {
			d.stop()
		}
	}
	if err == nil && w.opts.OnSync != nil {
		w.opts.OnSync(time.Since(start), n)
	}
	return n, err
}

// store writes the drain to the current segment, or to a new one if it does not fit, and syncs it.
// It returns the number of bytes written.
func (w *WAL) store() (int64, error) {
	// A segment without a drain takes one of any size, because a new segment would be no larger.
	d := &w.writer.drain
	seg := w.writer.segment
	begin := w.writer.switchNow || seg == nil || (w.writer.starved && w.spareAllowed())
	if !begin {
		fits := seg.end+padded(drainHeaderSize+d.size) <= w.opts.SegmentBytes
		begin = !fits && seg.last >= seg.first
	}
	if begin {
		if err := w.begin(); err != nil {
			return 0, err
		}
		seg = w.writer.segment
		w.opts.reached(SegmentBegun)
	}

	// The header of a new segment is written with its first drain, so that one sync serves both.
	prefix := w.writer.header
	start := seg.end - int64(len(prefix))
	iov := d.encode(seg, &drainHeader{
		identity: seg.identity, sequence: w.writer.sequence + 1, durable: d.durable,
		flags: d.flags, written: time.Now().UnixMicro(),
	})
	if prefix != nil {
		iov = slices.Insert(iov, 0, prefix)
	}

	// A new file survives a power failure only once its directory is synced too.
	want := int64(len(prefix)) + padded(drainHeaderSize+d.size)
	w.openDirect(seg.slot)
	n, err := seg.slot.write(iov, start, &w.writer.gather)
	if err == nil && int64(n) != want {
		err = io.ErrShortWrite
	}
	if err == nil {
		w.opts.reached(Written)
	}
	if err == nil && !w.opts.PageCache {
		err = seg.slot.direct.Sync()
	}
	if err == nil && w.writer.created {
		err = w.fs.SyncDir(w.dir)
	}
	if err != nil {
		return 0, fmt.Errorf("wal: write %s at %d: %w", seg.slot.name, start, err)
	}

	// The writer's state advances only after success, because a drain that met a full disk is
	// retried.
	seg.slot.size = max(seg.slot.size, start+want)
	w.opts.reached(Synced)
	w.writer.sequence++
	w.writer.wrote = true
	w.writer.starved = false
	w.writer.header = nil
	w.writer.created = false
	if prefix != nil {
		wait.Signal(w.recycleWanted) // not earlier: preallocation would compete with this write
	}
	return want, nil
}

// encode lays out the drain at the segment's end. Small payloads are copied next to their headers,
// and large ones are written without a copy.
func (d *drain) encode(seg *segment, h *drainHeader) [][]byte {
	const copyBelow = 4096
	var zeros [pageSize]byte

	// The buffer is sized first, and must never move. iov refers to parts of it, and the drain's
	// header is filled in last.
	scratchBytes := drainHeaderSize + pageSize
	for i := range d.steps {
		scratchBytes += recordHeaderSize + 16
		if record := &d.steps[i].record; len(record.Data)+len(record.Extensions) < copyBelow {
			scratchBytes += len(record.Data) + len(record.Extensions)
		}
	}

	scratch := slices.Grow(d.scratch[:0], scratchBytes)[:drainHeaderSize]
	iov := d.iov[:0]
	pending := 0
	put := func(p []byte) {
		if len(p) >= copyBelow {
			iov = append(iov, scratch[pending:len(scratch):len(scratch)], p)
			pending = len(scratch)
		} else {
			scratch = append(scratch, p...)
		}
		scratch = append(scratch, zeros[:aligned(len(p))-len(p)]...)
	}

	at := seg.end + drainHeaderSize
	for i := range d.steps {
		step := &d.steps[i]
		step.offset = at
		at += recordSize(&step.record)
		head := len(scratch)
		scratch = scratch[:head+recordHeaderSize]
		crc := encodeRecordHeader(scratch[head:], step.typ, step.group.id, &step.record, step.sum, seg.seed)
		h.records = crc32.Update(h.records, castagnoli, order.AppendUint32(nil, crc))
		put(step.record.Data)
		put(step.record.Extensions)
	}

	// The header covers the checksums of all records, so it is encoded after them.
	h.count = len(d.steps)
	h.length = at - seg.end
	h.encode(scratch, seg.seed)
	scratch = append(scratch, zeros[:padded(h.length)-h.length]...)
	assert.That(cap(scratch) >= scratchBytes, "wal: a drain outgrew its scratch buffer")
	d.scratch = scratch
	d.iov = append(iov, scratch[pending:])
	return d.iov
}

// finish makes a durable drain visible, and acknowledges its requests.
func (w *WAL) finish(bytes int64) {
	d := &w.writer.drain
	seg := w.writer.segment
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.err != nil {
		return // the deadline has already failed the requests
	}

	// A drain without records was not written, but its requests still need their answers.
	if bytes > 0 {
		w.mu.stats.Full = nil
		w.mu.stats.Syncs++
		w.mu.stats.Bytes += bytes
		w.mu.stats.Records += int64(len(d.steps))
		seg.lastOffset = seg.end
		seg.end += padded(drainHeaderSize + d.size)
		seg.last = w.writer.sequence
		if !w.opts.PageCache {
			w.mu.durable = seg.last
		}
		w.writer.proved = d.flags&flagClose != 0

		// The new header no longer lists these files. With PageCache it is not durable yet, so the
		// recycler must sync before it touches them.
		if len(w.writer.quarantine) > 0 {
			w.mu.freed = append(w.mu.freed, w.writer.quarantine...)
			w.writer.quarantine = nil
			w.mu.syncFirst = w.opts.PageCache
			defer wait.Signal(w.recycleWanted)
		}
	}

	// The records become visible before the answers, so that a caller can read what it has written.
	for i := range d.steps {
		w.applyLocked(&d.steps[i], seg)
	}
	if w.indexDueLocked() {
		wait.Signal(w.recycleWanted)
	}
	for _, request := range d.requests {
		request.answer(nil)
	}
	w.mu.inflight = w.mu.inflight[:0]
}

func (w *WAL) applyLocked(s *step, seg *segment) {
	g := s.group
	if s.typ != entryRecord {
		g.statePlanned = false
		g.setStateLocked(s.state, seg, s.reset)
		g.stateAt = extent{offset: uint32(s.offset), size: uint32(recordSize(&s.record))}
		return
	}
	g.appendLocked(s.record, position{segment: seg, offset: s.offset, size: int32(recordSize(&s.record)), kind: s.record.Kind})
	g.entries[len(g.entries)-1].cached = w.mu.cache.add(g, s.record)
}

// writeLast ends the log with a drain that proves that all earlier ones were durable, so that any
// later corruption can be distinguished from a torn write. With PageCache, it also syncs.
func (w *WAL) writeLast() {
	if w.Err() != nil || w.writer.segment == nil || w.writer.proved {
		return
	}
	if w.opts.PageCache {
		if err := w.syncAll(); err != nil {
			return // the error has poisoned the log
		}
	}
	d := &w.writer.drain
	d.flags = flagClose
	w.mu.Lock()
	w.takeDirtyLocked()
	d.durable = w.mu.durable
	w.mu.Unlock()
	w.writeDrain()
	if w.opts.PageCache && w.Err() == nil {
		w.syncAll() // poisons the log on failure, which Close reports
	}
}

// syncAll syncs everything written before the call, or poisons the log. It is only used with
// PageCache. Drains are not synced then, but a known durable position is needed to reuse files and
// to distinguish corruption from lost writes.
func (w *WAL) syncAll() error {
	w.mu.Lock()
	// The header of a newly started segment is not written yet. Until it is, the newest header may
	// be in a quarantined segment, which determines what is free and has drains up to last.
	slots := slices.Clone(w.writer.quarantine)
	w.mu.syncFirst = false
	last := uint64(0)
	for _, s := range w.mu.segments {
		slots = append(slots, s.slot)
		last = s.last
	}
	w.mu.Unlock()
	for _, s := range slots {
		if err := s.file.Sync(); err != nil {
			err = fmt.Errorf("wal: sync %s: %w", s.name, err)
			w.poison(err)
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.durable = max(w.mu.durable, last)
	return nil
}
