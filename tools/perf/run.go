package perf

// The parts common to all benchmarks: the memory limit, filling the table and counting its rows.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"nyala/connector"
	"nyala/store/vfs"
)

// run is one benchmark run, with its own directory, broker and cluster.
type run struct {
	options  options
	progress *progress
	broker   *brokerProcess
	cluster  *cluster
	dir      string
	produced int64 // events produced in all phases so far
	again    int64 // those that reused an earlier key
}

// measure creates a cluster, calls do, and cleans up. Each node is a process of program, or
// runs in this process if program is empty.
func measure(ctx context.Context, o options, p *progress, program string, do func(*run, context.Context) error) (err error) {
	defer p.end()
	m := &run{options: o, progress: p}
	remove, err := m.makeDir()
	if err != nil {
		return err
	}
	space, _ := vfs.SpaceOf(vfs.OS(), m.dir)
	defer func() { err = errors.Join(err, o.left.add(m.dir, space.Free, remove)) }()
	if err := m.checkFreeSpace(); err != nil {
		return err
	}
	if program == "" {
		limitMemory(o)
	}
	return m.withCluster(ctx, program, do)
}

// withCluster starts a cluster on the directory's content, calls do, and closes the cluster.
// Without partitions, there is no broker and the nodes have no connectors. With options.sections,
// the caller provides the broker, and do is called immediately, so that it measures the startup.
func (m *run) withCluster(ctx context.Context, program string, do func(*run, context.Context) error) (err error) {
	o, kafka := m.options, ""
	m.progress.begin("starting nodes", 0, "")
	if o.partitions > 0 && o.sections == "" {
		if m.broker, err = startBroker(o); err != nil {
			return err
		}
		defer m.broker.close()
		// Killing the broker also unblocks anything that waits for it.
		defer context.AfterFunc(ctx, m.broker.kill)()
		kafka = m.broker.address
	}
	if m.cluster, err = startCluster(o, m.dir, kafka, program); err != nil {
		return err
	}
	defer func() {
		// The nodes' log is deleted with the directory, so add its last error to err first.
		closed := m.cluster.close()
		switch {
		case err == nil:
			err = closed
		case ctx.Err() == nil:
			err = m.cluster.explain(err)
		}
	}()
	if o.sections == "" {
		err = m.cluster.awaitHealthy(ctx, o.partitions)
	}
	if err == nil {
		err = do(m, ctx)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), err) // Ctrl-C surfaces as many different errors
	}
	return nil
}

// limitMemory sets the Go memory limit to the sum of the limits that the nodes would have as
// separate processes, unless the environment sets one.
func limitMemory(o options) {
	if memory, err := parseMemory(o.memory); err == nil && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(o.replicas) * connector.MemoryLimit(memory))
	}
}

// produce sends a produce request to the broker process, and counts the events.
func (m *run) produce(r request) error {
	a, err := m.broker.call(r, m.progress.at)
	m.produced += a.Done
	return err
}

func (m *run) release() error {
	_, err := m.broker.call(request{Release: true}, nil)
	return err
}

func (m *run) hold() error {
	_, err := m.broker.call(request{Hold: true}, nil)
	return err
}

// fillStep is the number of events loaded at a time while a table is filled, so that they fit in
// the broker's memory.
const fillStep = 2_000_000

// fill ingests events before the measurement. The consumers are paused again afterwards.
func (m *run) fill(ctx context.Context, what string, events int64) error {
	if events == 0 {
		return nil
	}
	if err := m.release(); err != nil {
		return err
	}
	before := m.produced
	for left := events; left > 0; left -= min(left, fillStep) {
		m.progress.begin(what, events, "events")
		m.progress.from = m.produced - before
		if err := m.produce(request{Load: min(left, fillStep)}); err != nil {
			return err
		}
		if err := m.cluster.awaitCommitted(ctx, m.produced, func(int64) {}); err != nil {
			return err
		}
	}
	return m.hold()
}

// check counts the rows. If any is missing, the run is invalid.
func (m *run) check(ctx context.Context) (rows int64, err error) {
	m.progress.begin("counting rows", 0, "")
	if err := m.cluster.awaitCommitted(ctx, m.produced, func(int64) {}); err != nil {
		return 0, err
	}
	if rows, err = m.cluster.count(ctx); err == nil && rows != m.produced-m.again {
		err = fmt.Errorf("perf: got %d rows, want %d, one for each event: the figures are not valid", rows, m.produced-m.again)
	}
	return rows, err
}

// warmUp is the warm-up time before freshness is measured, in which consumers and buffers adapt to
// the rate.
const warmUp = time.Second
