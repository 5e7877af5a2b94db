package read

// Reads several tablets at once, on the cores that are idle.

import (
	"cmp"
	"context"
	"io"
	"runtime"
	"runtime/metrics"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/offsets/assert"
	"nyala/store/batch"
)

// idleCores returns the number of cores that have nothing to run at this moment.
func idleCores() int {
	samples := []metrics.Sample{
		{Name: "/sched/gomaxprocs:threads"},
		{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"},
	}
	metrics.Read(samples)
	idle := max(0, int(samples[0].Value.Uint64())-int(samples[1].Value.Uint64()+samples[2].Value.Uint64()))
	if assert.Invariants { // tests run on one core
		idle += 2
	}
	return idle
}

// coresMax returns the number of cores that the node may use.
func coresMax() int {
	if assert.Invariants { // as in idleCores
		return runtime.GOMAXPROCS(0) + 2
	}
	return runtime.GOMAXPROCS(0)
}

// parallelShare bounds the memory of a parallel read to a part of its lane, so that others still fit.
const parallelShare = 4

// parallelism returns how many tablets a read scans at a time, or how many workers an aggregation has. A
// limit and the node's own reads take them in turn, so that they return the same rows in the same order when
// they are repeated.
func (r *Reader) parallelism(q query.Request, scan tabletScan, tablets []catalog.TabletID, to response) int {
	least, most := 1, len(tablets)
	if scan.aggregation != nil {
		least = min(aggregateTabletsMin, max(1, len(tablets)))
	} else if scan.ordered || (q.Limit > 0 && !q.Count) {
		return 1
	}

	// Workers share the pieces of a tablet, and start whenever a core becomes idle.
	hasWorkers := scan.aggregation != nil && scan.hasPieces()
	isShort := to.format == "" || scan.get || scan.plan.KeysAtMost() <= smallLimit
	switch {
	case hasWorkers:
		most = max(1+idleCores(), min(coresMax(), aggregateWorkersMax))
	case most <= least || isShort:
		return least
	default:
		most = min(most, 1+idleCores())
	}

	scan.memory = 0 // the tablets share it
	lane, bytes := r.cost(q, scan, tablets, to)
	return max(least, min(most, int(lane.bytes/parallelShare/bytes)))
}

// interleaved returns the batches of several tablets as they become ready.
type interleaved struct {
	cancel  context.CancelFunc
	ready   chan lentBatch // closed when all workers have ended
	err     error          // set before that
	release chan struct{}  // of the batch that the caller has; nil if there is none
}

// lentBatch is a batch whose worker waits for release, because streams reuse their batches.
type lentBatch struct {
	*batch.Batch
	release chan struct{}
}

// inParallel reads scan.parallel tablets at a time.
func (r *Reader) inParallel(ctx context.Context, tablets []catalog.TabletID, scan tabletScan) query.Stream {
	s := &interleaved{ready: make(chan lentBatch)}
	ctx, s.cancel = context.WithCancel(ctx)
	go func() { // Close waits for it
		defer close(s.ready)
		s.err = eachTablet(ctx, tablets, scan.parallel, func(ctx context.Context, id catalog.TabletID) error {
			in, release := r.inTurn(ctx, []catalog.TabletID{id}, scan), make(chan struct{}, 1)
			defer in.Close()
			return Each(in, func(b *batch.Batch) error {
				s.ready <- lentBatch{b, release}
				<-release
				return context.Cause(ctx)
			})
		})
	}()
	return s
}

// eachTablet calls read for n tablets at a time, and returns the first error.
func eachTablet(ctx context.Context, tablets []catalog.TabletID, n int, read func(context.Context, catalog.TabletID) error) error {
	workers, running := errgroup.WithContext(ctx)
	workers.SetLimit(n)
	for _, id := range tablets {
		workers.Go(func() error {
			if running.Err() != nil {
				return context.Cause(running)
			}
			return read(running, id)
		})
	}
	return workers.Wait()
}

// Next implements query.Stream.
func (s *interleaved) Next() (*batch.Batch, error) {
	if s.release != nil {
		s.release <- struct{}{}
	}
	b, ok := <-s.ready
	s.release = b.release
	if !ok {
		return nil, cmp.Or(s.err, io.EOF)
	}
	return b.Batch, nil
}

// Close implements query.Stream.
func (s *interleaved) Close() error {
	s.cancel()
	for {
		if _, err := s.Next(); err != nil {
			return nil
		}
	}
}
