package read

// Reads that stop waiting for a hung disk.

import (
	"context"
	"runtime"
	"time"

	"nyala/connector/read/query"
	"nyala/store"
	"nyala/store/batch"
)

// diskTimeout is how long a read waits for the local disk before it tries another replica.
const diskTimeout = 3 * time.Second

// codeDiskHangs is the error code of a node whose scan has made no progress for diskTimeout.
const codeDiskHangs = "disk_hangs"

// localStream is a read of this node's replica, which its caller may leave for another replica before Next.
type localStream interface {
	query.Stream
	// answers waits for the first response of the disk. It fails if the read makes no progress for limit.
	answers(limit time.Duration) bool
	// readyError returns the error of that response, or nil.
	readyError() error
}

// diskStream reads a stream from the local disk. Its caller can stop waiting, and the read then
// continues in a goroutine until the disk responds. It is not safe for concurrent use.
type diskStream struct {
	r    *Reader
	ctx  context.Context
	from *store.Scanner
	next chan diskBatch // receives the batch being read; nil if there is none
	// unpaid, if not nil, has yet to count the scan's cold bytes. The first read resets it.
	unpaid *coldLimit

	ready   diskBatch // the next batch, if isReady
	isReady bool
}

type diskBatch struct {
	b   *batch.Batch
	err error
}

// read starts reading the next batch, unless a read is already running. It reports whether the batch
// is in ready. A batch that comes from memory needs neither a goroutine nor a timer.
func (d *diskStream) read() bool {
	if d.next != nil || d.isReady {
		return d.isReady
	}
	unpaid := d.unpaid
	d.unpaid = nil
	if unpaid == nil {
		d.ready.b, d.isReady, d.ready.err = d.from.TryNext()
	}
	if d.isReady {
		return true
	}
	next := make(chan diskBatch, 1)
	d.next = next
	d.r.Go(func(context.Context) {
		growStack()
		b, err := d.payAndRead(unpaid)
		next <- diskBatch{b, err}
	})
	return false
}

// payAndRead reads a batch, unless the scan would exceed a limit, which may be nil.
func (d *diskStream) payAndRead(limit *coldLimit) (*batch.Batch, error) {
	if limit != nil {
		bytes, err := d.from.ColdBytes()
		if err == nil {
			err = limit.spend(bytes)
		}
		if err != nil {
			return nil, err
		}
	}
	return d.from.Next()
}

// growStack gives a new goroutine the stack that a scan needs. Growing it several times from deep within the
// scan, for each batch, took a fifth of the CPU time of a count.
//
//go:noinline
func growStack() {
	var frame [10 * kib]byte
	runtime.KeepAlive(&frame)
}

// answers waits for the first batch, which Next then returns. It fails if the scan makes no
// progress for limit. A search for a rare value may take far longer, but keeps making progress.
func (d *diskStream) answers(limit time.Duration) bool {
	if d.read() {
		return true
	}
	r, ok := awaitProgress(d.ctx, d.next, d.from.Steps, limit)
	if ok {
		d.next, d.ready, d.isReady = nil, r, true
	}
	return ok
}

// awaitProgress receives from a channel. It fails once ctx ends, or steps has stayed the same for limit.
func awaitProgress[T any](ctx context.Context, from <-chan T, steps func() int64, limit time.Duration) (received T, ok bool) {
	tick := time.NewTicker(limit / 16)
	defer tick.Stop()
	for last, moved := int64(0), time.Now(); time.Since(moved) < limit; {
		select {
		case received = <-from:
			return received, true
		case <-tick.C:
			if now := steps(); now != last {
				last, moved = now, time.Now()
			}
		case <-ctx.Done():
			return received, false
		}
	}
	return received, false
}

// readyError returns the error of the batch that answers has waited for, or nil.
func (d *diskStream) readyError() error {
	if !d.isReady {
		return nil
	}
	return d.ready.err
}

// Next implements query.Stream. It returns when the context ends.
func (d *diskStream) Next() (*batch.Batch, error) {
	if d.ctx.Err() != nil {
		return nil, context.Cause(d.ctx)
	}
	if d.read() {
		d.isReady = false
		return d.ready.b, d.ready.err
	}
	select {
	case r := <-d.next:
		d.next = nil
		return r.b, r.err
	case <-d.ctx.Done():
		return nil, context.Cause(d.ctx)
	}
}

// Close implements query.Stream. If a disk read is still pending, the underlying stream is closed
// when it completes.
func (d *diskStream) Close() error {
	if d.next == nil {
		return d.from.Close()
	}
	next := d.next
	d.r.Go(func(context.Context) {
		<-next
		if err := d.from.Close(); err != nil {
			d.r.Logger.Warn("an abandoned read failed", "err", err)
		}
	})
	return nil
}
