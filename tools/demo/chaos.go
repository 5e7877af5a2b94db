package demo

// Chaos mode, which repeatedly kills a node.

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/internal/wait"
)

const (
	calmMin     = 2 * time.Second // between a healthy cluster and the next kill
	calmMax     = 6 * time.Second
	deadMin     = 500 * time.Millisecond // between a kill and the restart
	deadMax     = 3 * time.Second
	remindEvery = 15 * time.Second // between reminders that the cluster has not recovered
)

// chaos repeatedly kills and restarts a random node until producing is done. It kills a node only
// while the cluster is healthy, because losing two of three nodes would stop the tablets.
func (d *demo) chaos(ctx, producing context.Context) error {
	if !d.options.chaos {
		return nil
	}
	for wait.Sleep(producing, between(calmMin, calmMax)) {
		n := d.cluster.nodes[rand.IntN(len(d.cluster.nodes))]
		if v, _ := d.watch.now(); !v.status.Healthy {
			continue
		}
		if err := d.killAndRestart(ctx, producing, n); err != nil {
			return err
		}
	}
	return nil
}

// killAndRestart kills and restarts a node, and waits until the cluster is healthy or producing is
// done.
func (d *demo) killAndRestart(ctx, producing context.Context, n *launch.Node) error {
	leads := d.watch.tablets(func(t api.Tablet) bool { return t.Leader == n.ID })
	killed := time.Now()
	n.Kill()
	if err := d.cluster.guard.watch(n.PID(), false); err != nil {
		return err
	}
	d.mu.Lock()
	d.mu.kills++
	d.mu.Unlock()
	d.screen.printf("          %s", d.screen.in(red, fmt.Sprintf("%s was killed (SIGKILL); it led %s",
		n.ID, english.Plural(leads, "tablet", ""))))
	wait.Sleep(producing, between(deadMin, deadMax))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := d.cluster.start(n); err != nil {
		return err
	}
	d.screen.printf("          %s is started again after %s", n.ID, seconds(time.Since(killed)))
	for {
		limited, cancel := context.WithTimeout(producing, remindEvery)
		err := d.watch.awaitHealthy(limited)
		cancel()
		took := time.Since(killed)
		if err == nil {
			d.mu.Lock()
			d.mu.slowest = max(d.mu.slowest, took)
			d.mu.Unlock()
			d.screen.printf("          %s", d.screen.in(green, fmt.Sprintf("healthy again %s after the kill", seconds(took))))
			return nil
		}
		if producing.Err() != nil {
			return nil // drain continues to wait
		}
		v, _ := d.watch.now()
		d.screen.printf("          not healthy yet %s after the kill: %s", seconds(took), v.reason())
	}
}

func between(low, high time.Duration) time.Duration { return low + rand.N(high-low) }
