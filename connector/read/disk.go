package read

// Reads that stop waiting for a disk that hangs.

import (
	"context"
	"time"

	"nyala/store"
	"nyala/store/batch"
)

// diskPatience is how long a read waits for this node's disk before it asks another replica.
const diskPatience = 3 * time.Second

// codeDiskHangs is the error code of a node whose scan has made no progress for diskPatience.
const codeDiskHangs = "disk_hangs"

// diskStream reads a stream from this node's disk. Its reader can stop waiting: the read itself
// then goes on in a goroutine until the disk answers. It belongs to one goroutine.
type diskStream struct {
	r    *Reader
	ctx  context.Context
	from *store.Scanner
	next chan diskBatch // gets the batch that is being read; nil: none is
	done func()         // is called when nobody reads it any more
}

type diskBatch struct {
	b   *batch.Batch
	err error
}

// read begins to read the next batch, unless that is under way.
func (d *diskStream) read() {
	if d.next != nil {
		return
	}
	next := make(chan diskBatch, 1)
	d.next = next
	d.r.Go(func(context.Context) {
		b, err := d.from.Next()
		next <- diskBatch{b, err}
	})
}

// answers waits for the first batch, which Next returns then. It gives up when the scan has stood
// still for limit. A search for a rare value may take far longer than that, and gets on all the time.
func (d *diskStream) answers(limit time.Duration) bool {
	d.read()
	tick := time.NewTicker(limit / 16)
	defer tick.Stop()
	for steps, moved := int64(0), time.Now(); time.Since(moved) < limit; {
		select {
		case r := <-d.next:
			d.next <- r
			return true
		case <-tick.C:
			if now := d.from.Steps(); now != steps {
				steps, moved = now, time.Now()
			}
		case <-d.ctx.Done():
			return false
		}
	}
	return false
}

// Next implements query.Stream. It returns when the context ends.
func (d *diskStream) Next() (*batch.Batch, error) {
	d.read()
	select {
	case r := <-d.next:
		d.next = nil
		return r.b, r.err
	case <-d.ctx.Done():
		return nil, context.Cause(d.ctx)
	}
}

// Close implements query.Stream. If the disk has not answered yet, the stream below is closed once
// it does.
func (d *diskStream) Close() error {
	d.done()
	if d.next == nil {
		return d.from.Close()
	}
	next := d.next
	d.r.Go(func(context.Context) {
		<-next
		if err := d.from.Close(); err != nil {
			d.r.Logger.Warn("a read that was given up ended with an error", "err", err)
		}
	})
	return nil
}
