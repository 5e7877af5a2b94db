package perf

// The measurement of how long tablets accept no writes after their leader fails.

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"sync"
	"time"

	"nyala/connector/api"
)

const (
	resumeLimit = time.Minute
	probeLimit  = 80 * time.Millisecond // timeout for one write attempt, and thus the measurement's resolution
)

// killLeaders repeatedly kills the node that leads the most tablets, and measures how long each of
// those tablets takes to accept a write again.
func (m *run) killLeaders(ctx context.Context) (*resumed, error) {
	var d distribution
	for k := range m.options.kills {
		m.progress.begin("killing leaders", int64(m.options.kills), "kills")
		m.progress.at(int64(k))
		if err := m.cluster.awaitHealthy(ctx, m.options.partitions); err != nil {
			return nil, err
		}
		if err := m.cluster.awaitCaughtUp(ctx); err != nil {
			return nil, err
		}
		victim, tablets, err := m.cluster.mostLeaders(ctx)
		if err != nil {
			return nil, err
		}
		if err := m.killAndMeasure(ctx, victim, tablets, &d); err != nil {
			return nil, err
		}
	}
	return &resumed{P50: d.quantile(0.5), P99: d.quantile(0.99), Max: d.quantile(1), Kills: m.options.kills, Tablets: len(d.values)},
		m.cluster.awaitHealthy(ctx, m.options.partitions)
}

// behindMax is the number of entries by which a replica may lag. Some are always in flight while
// events are produced.
const behindMax = 64

// awaitCaughtUp waits until no replica is behind. Otherwise the next measurement would include a
// replica catching up from the previous kill.
func (c *cluster) awaitCaughtUp(ctx context.Context) error {
	return c.awaitStatus(ctx, healthLimit, "replicas still lag", func(_ context.Context, s api.Status) error {
		for _, t := range s.Tablets {
			least, most := uint64(math.MaxUint64), uint64(0)
			for _, r := range t.Replicas {
				least, most = min(least, r.AppliedIndex), max(most, r.AppliedIndex)
			}
			if most-min(least, most) > behindMax {
				return fmt.Errorf("tablet %s, by %d entries", t.ID, most-least)
			}
		}
		return nil
	})
}

// mostLeaders returns the node that leads the most tablets of the table, and those tablets.
func (c *cluster) mostLeaders(ctx context.Context) (*member, []string, error) {
	s, err := c.status(ctx)
	if err != nil {
		return nil, nil, err
	}
	leads := map[string][]string{}
	for _, t := range s.Tablets {
		if t.Table == events {
			leads[t.Leader] = append(leads[t.Leader], t.ID)
		}
	}
	best := c.nodes[0]
	for _, n := range c.nodes {
		if len(leads[n.ID]) > len(leads[best.ID]) {
			best = n
		}
	}
	return best, leads[best.ID], nil
}

// killAndMeasure kills a node, measures the failover, and restarts the node.
func (m *run) killAndMeasure(ctx context.Context, victim *member, tablets []string, d *distribution) error {
	ctx, cancel := context.WithTimeout(ctx, resumeLimit)
	defer cancel()
	began := time.Now()
	cleanUp, err := m.cluster.kill(victim)
	if err != nil {
		return err
	}
	if len(m.cluster.nodes) == 1 {
		// No other node can lead, so this measures a restart.
		cleanUp()
		if err := m.cluster.start(victim); err != nil {
			return err
		}
		cleanUp = func() {}
	}
	took, err := m.cluster.awaitWrites(ctx, tablets, began)
	for _, t := range took {
		d.add(float64(t.Microseconds())/1000, 1)
	}
	cleanUp()
	if err != nil || victim.up() {
		return err
	}
	return m.cluster.start(victim)
}

// awaitWrites waits until each tablet has accepted a write, and returns the times. The write is the
// entry with which a read settles its timestamp. It passes through the tablet's log like any other,
// but changes no row.
func (c *cluster) awaitWrites(ctx context.Context, tablets []string, began time.Time) ([]time.Duration, error) {
	client := c.alive()
	took, errs := make([]time.Duration, len(tablets)), make([]error, len(tablets))
	var wg sync.WaitGroup
	for i, id := range tablets {
		wg.Go(func() {
			for {
				err := write(ctx, client, id)
				if err == nil {
					took[i] = time.Since(began)
					return
				}
				if ctx.Err() != nil {
					errs[i] = fmt.Errorf("perf: tablet %s accepted no write within %s of losing its leader: %w", id, resumeLimit, err)
					return
				}
			}
		})
	}
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return took, nil
}

func write(ctx context.Context, client *api.Client, tablet string) error {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	began := time.Now()
	var rows int64
	err := client.Get(ctx, rowsPath, url.Values{"tablet": {tablet}, "count": {"true"}, "where": {"event_time < 1970-01-02T00:00:00Z"}},
		&rows)
	if err != nil && time.Since(began) < probeLimit/8 {
		<-time.After(probeLimit / 8) // back off after an immediate rejection
	}
	return err
}
