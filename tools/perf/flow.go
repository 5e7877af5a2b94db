package perf

// Producing events at a steady rate for the duration of another operation.

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/internal/wait"
	"nyala/tools/broker"
)

// produceWhile produces at the configured rate while do runs. about is its expected duration.
func (m *run) produceWhile(about time.Duration, do func() error) error {
	if m.options.rate == 0 {
		return do()
	}
	if _, err := m.broker.call(request{Flow: true, Rate: m.options.rate, Millis: about.Milliseconds()}, nil); err != nil {
		return err
	}
	failed := do()
	a, err := m.broker.call(request{Stop: true}, nil)
	m.produced += a.Done
	return cmp.Or(failed, err)
}

// flow sends events until s.stop is called. No events are generated while the first expected ones
// are being sent.
func (s *brokerServer) flow(ctx context.Context, expected, rate int64) error {
	p, err := broker.Prepare(s.to(broker.ProducerOptions{}), math.MaxInt64, rate, min(2*expected, preparedAhead()))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var work errgroup.Group
	work.Go(func() error { return p.Send(ctx) })
	work.Go(func() (err error) {
		for ; ctx.Err() == nil && err == nil; wait.Sleep(ctx, progressEvery) {
			err = s.deleteConsumed()
		}
		return err
	})
	s.stop = func() (response, error) {
		cancel()
		err := work.Wait()
		p.Close()
		s.produced, s.stop = s.produced+p.Acked(), nil
		return response{Done: p.Acked()}, err
	}
	return nil
}
