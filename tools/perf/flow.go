package perf

// Events at a steady rate, for as long as something else takes.

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/wait"
	"nyala/tools/broker"
)

// produceWhile produces at the rate of the options while something is done that takes about so long.
func (m *run) produceWhile(about time.Duration, do func() error) error {
	if m.options.rate == 0 {
		return do()
	}
	if _, err := m.broker.ask(request{Flow: true, Rate: m.options.rate, Millis: about.Milliseconds()}, nil); err != nil {
		return err
	}
	failed := do()
	a, err := m.broker.ask(request{Stop: true}, nil)
	m.produced += a.Done
	return cmp.Or(failed, err)
}

// flow sends events until s.stop is called. None is made while the first ones, as many as expected, are sent.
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
			err = s.giveBack()
		}
		return err
	})
	s.stop = func() (answer, error) {
		cancel()
		err := work.Wait()
		p.Close()
		s.produced, s.stop = s.produced+p.Acked(), nil
		return answer{Done: p.Acked()}, err
	}
	return nil
}
