package perf

// The perf recover command, which kills the processes of leaders and then of all nodes.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// recovery measures recovery from killed processes: first of leaders one at a time, and then, in a
// separate cluster, of all nodes at once.
func recovery(ctx context.Context, o options, p *progress) (result, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("perf: cannot locate this executable, which is needed to run the nodes: %w", err)
	}
	r := &recoverReport{Replicas: o.replicas, Tablets: o.tablets, Durability: "fsync"}
	if o.kills > 0 {
		err := measure(ctx, o, p, program, func(m *run, ctx context.Context) (err error) {
			r.Machine = thisMachine(m.dir)
			r.Resume, err = m.killUnderLoad(ctx)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if o.unflushed > 0 {
		err := measure(ctx, o, p, program, func(m *run, ctx context.Context) (err error) {
			if r.Resume == nil {
				r.Machine = thisMachine(m.dir)
			}
			r.Restart, err = m.killAll(ctx)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	r.Machine.LoadEnd = loadAverage()
	return r, nil
}

// killUnderLoad kills leaders while events are produced.
func (m *run) killUnderLoad(ctx context.Context) (*resumed, error) {
	if err := m.release(); err != nil {
		return nil, err
	}
	var r *resumed
	err := m.produceWhile(time.Second, func() (err error) {
		r, err = m.killLeaders(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	r.Rate = m.options.rate
	r.Rows, err = m.check(ctx)
	return r, err
}

// killAll kills all nodes at once while all rows are unflushed. It measures the time from their
// start until a read returns all rows.
func (m *run) killAll(ctx context.Context) (*restarted, error) {
	o := &m.options
	if err := m.fill(ctx, "filling the log", o.unflushed); err != nil {
		return nil, err
	}
	r := &restarted{Restarts: o.restarts, Unflushed: m.produced}
	var d distribution
	for k := range o.restarts {
		m.progress.begin("killing all nodes", int64(o.restarts), "restarts")
		m.progress.at(int64(k))
		for _, n := range m.cluster.nodes {
			if files, _ := filepath.Glob(filepath.Join(n.Data, "tablets", "*", "*.parquet")); len(files) > 0 {
				return nil, fmt.Errorf("perf: recover: %d rowsets of node %s were flushed before it was killed (a tablet flushes after 2 "+
					"minutes, or at 8 MiB or more), so not all rows are in the log: use more --tablets, or fewer --unflushed or --restarts",
					len(files), n.ID)
			}
		}
		took, err := m.restart(ctx)
		if err != nil {
			return nil, err
		}
		d.add(float64(took.Microseconds())/1000, 1)
		if err := m.cluster.awaitHealthy(ctx, o.partitions); err != nil {
			return nil, err
		}
	}
	for _, n := range m.cluster.nodes {
		r.WALBytes = max(r.WALBytes, sizeOf(filepath.Join(n.Data, "wal")).bytes)
	}
	r.P50, r.P99, r.Max = d.quantile(0.5), d.quantile(0.99), d.quantile(1)
	if err := m.release(); err != nil { // records after the last checkpoint are reread and deduplicated
		return nil, err
	}
	_, err := m.check(ctx)
	return r, err
}

// restart kills and restarts all nodes, and waits until one returns all rows.
func (m *run) restart(ctx context.Context) (time.Duration, error) {
	if err := m.cluster.failed(); err != nil {
		return 0, err
	}
	m.cluster.processes.Kill()
	began := time.Now()
	if err := m.cluster.startAll(); err != nil {
		return 0, err
	}
	var rows int64
	err := m.cluster.await(ctx, restartLimit, "no read succeeds", func(ctx context.Context) (err error) {
		rows, err = m.cluster.count(ctx)
		return err
	})
	if err == nil && rows != m.produced {
		err = fmt.Errorf("perf: a read after the restart has %d rows, want %d", rows, m.produced)
	}
	return time.Since(began), err
}

const restartLimit = 5 * time.Minute
