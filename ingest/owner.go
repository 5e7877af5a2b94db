package ingest

// Owners: the state of one partition from its assignment to its revocation.

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
	"nyala/offsets"
)

// owner is one ownership of a source. It begins when the group assigns the partition to this node,
// or when an earlier owner was refused, and ends when the partition is revoked. A source may have
// several owners one after the other and, by mistake, at once on two nodes. Each begins at the
// checkpoint that it found, and none needs to know of the others.
//
// It stops in two steps. A draining owner takes no more records, but what it has sent may be
// answered. A dead owner sends nothing more, and late answers do not count.
type owner struct {
	session *session
	source  offsets.Source
	topic   string
	start   int64
	began   time.Time
	// when this cluster began to read the source, if this owner is the first; else zero
	readingSince time.Time
	ctx          context.Context // ends with stop
	cancel       context.CancelFunc
	dead         atomic.Bool
	workerDone   chan struct{} // closed when the worker has returned
	wake         chan struct{} // tells the worker that the queue has something; room for one
	idle         chan struct{} // closed when the owner drains and no chunk is undecided

	// Only the worker uses these.
	position int64 // next offset to decode
	lanes    map[uint64]*lane

	counters *counters

	mu struct {
		sync.Mutex
		queue  []workItem
		queued int64 // bytes of records that are not decided
		paused bool  // the partition is paused in the client, because of queued
		// of a paused partition: it is resumed when queued has fallen to this
		resumeAt int64
		speed    queueSpeed
		// when a chunk was decided last, or the queue got its first records
		progressAt      time.Time
		memoryWaitSince time.Time // since when the worker waits for memory; zero: it does not wait
		rangeWait       string    // why the worker waits for a range; empty: it does not wait
		rangeWaitSince  time.Time
		outstanding     int // chunks that are not decided
		draining        bool
		idleClosed      bool
		tracker         *offsets.Tracker
		epochs          []epochRun
		nextFromKafka   int64 // next offset to come from Kafka
		committed       int64 // last committed to Kafka
		offsetLookup    bool  // somebody looks into an offset out of range
		// the pauses after a valid offset was reported as out of range; a record resets it to nil
		refusals   wait.Backoff
		position   int64         // copy of owner.position for Status
		high       int64         // end of the log, as the last fetch said; -1: unknown
		newest     int64         // milliseconds: latest timestamp of the decided records
		checkpoint int64         // as last raised in the system group
		late       []lateRecords // decided, and not counted yet
		state      State
		reason     string
	}
}

// epochRun is a run of records with the same leader epoch: its first and last offset.
type epochRun struct {
	first, last int64
	epoch       int32
}

// workItem is one step of a worker's work: records to decode, or a gap.
type workItem struct {
	records []*kgo.Record
	from    int64 // where the item before it ended; push sets it
	bytes   int64
	gap     offsets.Range // not empty: these offsets are lost
	why     string
}

func newOwner(s *session, source offsets.Source, topic string, start, committed int64) *owner {
	o := &owner{
		session: s, source: source, topic: topic, start: start, began: time.Now(), position: start,
		workerDone: make(chan struct{}), wake: make(chan struct{}, 1), idle: make(chan struct{}),
		lanes: map[uint64]*lane{}, counters: &s.connector.counters,
	}
	o.ctx, o.cancel = context.WithCancel(s.ctx)
	o.mu.tracker = offsets.NewTracker(start)
	o.mu.position, o.mu.nextFromKafka, o.mu.checkpoint = start, start, start
	o.mu.committed, o.mu.high = committed, -1
	o.mu.state = Running
	return o
}

// push queues work. pause says that the partition should now be paused.
func (o *owner) push(it workItem, high int64) (pause bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if high >= 0 {
		o.mu.high = high
	}
	if o.mu.draining {
		recycle(it.records)
		return false
	}
	if len(it.records) == 0 && it.gap.Empty() {
		return false
	}
	now := time.Now()
	if o.mu.queued == 0 {
		o.mu.progressAt = now
		o.mu.speed.begin(now)
	}
	it.from = o.mu.nextFromKafka
	o.mu.queue = append(o.mu.queue, it)
	o.mu.queued += it.bytes
	o.session.heldBytes.Add(it.bytes)
	o.mu.nextFromKafka = max(o.mu.nextFromKafka, it.gap.Next)
	if n := len(it.records); n > 0 {
		if o.mu.reason != "" {
			o.attempted(WorkFetch, nil)
		}
		o.mu.reason, o.mu.refusals = "", nil // the partition works again
		if o.mu.newest == 0 {
			// until something is decided, the lag in seconds counts from here
			o.mu.newest = it.records[0].Timestamp.UnixMilli()
		}
		o.mu.nextFromKafka = it.records[n-1].Offset + 1
	}
	select {
	case o.wake <- struct{}{}:
	default:
	}
	limit := o.session.options.PartitionBytes
	if o.mu.queued > limit && !o.mu.paused && !o.mu.speed.within(now, o.session.connector.fetchWait()) {
		o.mu.paused, o.mu.resumeAt = true, limit/2
		return true
	}
	return false
}

// bytesMoving is what the owner holds, or 0 if it is paused or stands still. pause says that it
// stands still and is to be paused now.
func (o *owner) bytesMoving(now time.Time) (held int64, pause bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.mu.draining || o.mu.paused || o.mu.queued == 0:
		return 0, false
	case now.Sub(o.mu.progressAt) < standstill:
		return o.mu.queued, false
	}
	o.mu.paused, o.mu.resumeAt = true, o.mu.queued/2
	return 0, true
}

// next waits for the next item. ok is false when the owner takes no more.
func (o *owner) next() (it workItem, ok bool) {
	for {
		o.mu.Lock()
		if len(o.mu.queue) > 0 && !o.mu.draining {
			// the array must not keep an item that is done
			it, o.mu.queue[0] = o.mu.queue[0], workItem{}
			o.mu.queue = o.mu.queue[1:]
			o.mu.Unlock()
			return it, true
		}
		o.mu.Unlock()
		select {
		case <-o.wake:
		case <-o.ctx.Done():
			return workItem{}, false
		}
	}
}

// begin counts a chunk that is about to be decoded. It returns false if the owner takes no more.
func (o *owner) begin() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.draining {
		return false
	}
	o.mu.outstanding++
	return true
}

// finish is called once for each chunk, with its last piece.
func (o *owner) finish(c *chunk, decided bool) {
	o.session.options.Release(c.bytes)
	o.mu.Lock()
	o.mu.outstanding--
	if !o.mu.draining {
		o.mu.queued -= c.bytes
		o.mu.progressAt = time.Now()
		o.mu.speed.decided(o.mu.progressAt, c.bytes, o.session.options.PartitionBytes/2)
		o.session.heldBytes.Add(-c.bytes)
	}
	resume := o.mu.paused && !o.mu.draining && o.mu.queued <= o.mu.resumeAt
	if resume {
		o.mu.paused = false
	}
	if decided && !o.dead.Load() {
		o.mu.tracker.Done(c.span)
		o.mu.newest = max(o.mu.newest, c.newest)
		if c.late > 0 {
			o.mu.late = append(o.mu.late, lateRecords{c.span.Next, c.late})
		}
	}
	o.closeIdleLocked()
	o.mu.Unlock()
	o.session.options.reached(Tracked)
	o.session.madeRoom()
	if resume {
		o.session.resume(o)
	}
	if rows := c.count - c.late; decided && rows > 0 {
		age := time.Since(time.UnixMilli(c.oldest)).Seconds()
		o.session.options.Freshness(max(age, 0), rows)
	}
}

func (o *owner) closeIdleLocked() {
	if o.mu.draining && o.mu.outstanding == 0 && !o.mu.idleClosed {
		o.mu.idleClosed = true
		close(o.idle)
	}
}

// stop makes the owner take no more and drops its queue. It returns at once.
func (o *owner) stop() {
	o.mu.Lock()
	if !o.mu.draining { // from now on session.heldBytes does not count it
		o.session.heldBytes.Add(-o.mu.queued)
	}
	o.mu.draining = true
	for _, it := range o.mu.queue {
		recycle(it.records)
	}
	o.mu.queue = nil
	o.closeIdleLocked()
	o.mu.Unlock()
	o.cancel()
	o.session.madeRoom()
}

// kill makes late answers not count, and waits for the worker to return.
func (o *owner) kill() {
	o.dead.Store(true)
	o.stop()
	<-o.workerDone
}

// drain stops the owner, waits until all that it has sent is decided or ctx is done, and kills it.
func (o *owner) drain(ctx context.Context) {
	o.stop()
	select {
	case <-o.idle:
	case <-ctx.Done():
	}
	o.kill()
}

// refused is called when a tablet does not take the owner's rows. The owner dies, and another one
// begins at the checkpoint. It may be called several times and from any goroutine.
func (o *owner) refused(why string) {
	if o.beginAgain() {
		o.session.options.Logger.Warn("owner refused", "topic", o.topic, "partition", o.source.Partition, "start", o.start, "why", why)
	}
}

// beginAgain does what refused does, without a line in the log. It returns false if the owner was
// dead already.
func (o *owner) beginAgain() bool {
	if o.dead.Swap(true) {
		return false
	}
	o.stop()
	o.session.command(command{kind: restartOwner, owner: o})
	return true
}

// fail stops the partition until the connector is restarted or the partition moves. What was sent
// may still be answered.
func (o *owner) fail(state State, reason string) {
	o.mu.Lock()
	first := o.mu.state == Running
	if first {
		o.mu.state, o.mu.reason = state, reason
	}
	o.mu.Unlock()
	o.stop()
	if first {
		o.logStopped(state, reason)
		o.session.command(command{kind: pausePartition, owner: o})
	}
}

// replaceFailure corrects the state and reason of a partition that has failed.
func (o *owner) replaceFailure(state State, reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.state == Failed {
		o.mu.state, o.mu.reason = state, reason
		o.logStopped(state, reason)
	}
}

func (o *owner) logStopped(state State, reason string) {
	o.session.options.Logger.Error("partition stopped", "topic", o.topic, "partition", o.source.Partition, "state", string(state), "reason", reason)
}

// watermark is the offset below which all is decided, and the leader epoch of the record before it.
// The epoch is -1 if that record was not seen, as behind a gap. The epoch of an earlier record
// would not do: if the leader changed in between, the broker would answer as if records were lost.
func (o *owner) watermark() (int64, int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	low := o.mu.tracker.Low()
	n := 0
	for n+1 < len(o.mu.epochs) && o.mu.epochs[n+1].first < low {
		n++
	}
	o.mu.epochs = o.mu.epochs[n:]
	if len(o.mu.epochs) == 0 || o.mu.epochs[0].first >= low || o.mu.epochs[0].last < low-1 {
		return low, -1
	}
	return low, o.mu.epochs[0].epoch
}

// nextFromKafka is the next offset to come from Kafka.
func (o *owner) nextFromKafka() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.nextFromKafka
}

// beginOffsetLookup returns true if the caller is to look into an offset out of range, and nobody
// else does. endOffsetLookup ends that.
func (o *owner) beginOffsetLookup() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	first := !o.mu.offsetLookup && !o.mu.draining
	o.mu.offsetLookup = true
	return first
}

// refusedFetchPause is how long to wait until a refused offset is asked for again.
func (o *owner) refusedFetchPause() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.refusals == nil {
		o.mu.refusals = wait.Doubling(refusedPauseMin, refusedPauseMax)
	}
	return o.mu.refusals.NextBackOff()
}

func (o *owner) endOffsetLookup() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.offsetLookup = false
}

// toCommit is the checkpoint. ok says that Kafka does not know it yet. It is not the watermark,
// because a commit must never be ahead of what the system group knows.
func (o *owner) toCommit() (next int64, epoch int32, ok bool) {
	o.mu.Lock()
	next = o.mu.checkpoint
	ok = next != o.mu.committed
	o.mu.Unlock()
	if low, e := o.watermark(); low == next {
		return next, e, ok
	}
	return next, -1, ok
}

func (o *owner) committed(next int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.committed = next
}

// committedOffset is the group's commit as far as this node knows, or -1.
func (o *owner) committedOffset() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.committed
}

// mayFetch tells whether the partition can be resumed.
func (o *owner) mayFetch() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.state == Running && !o.mu.paused && !o.mu.draining
}

// trouble notes an error that may pass.
func (o *owner) trouble(reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.state == Running {
		o.mu.reason = reason
	}
}

// checkpointed notes a raised checkpoint.
func (o *owner) checkpointed(next int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.checkpoint = max(o.mu.checkpoint, next)
	o.countLateLocked()
}
