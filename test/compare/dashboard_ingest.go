package main

// The rate of ingestion from Kafka, alone and beside a dashboard of the table that is being written.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"golang.org/x/sync/errgroup"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

const dashboardConnector = "connectors:\n  - {name: %[1]s, topics: [%[2]s], table: %[3]s, format: json}\n"

// viewer is a dashboard that is open during ingestion, with its measurements.
type viewer struct {
	name   string
	panels []panel

	rates         []float64 // events a second, by run
	refreshMillis []float64 // of all runs
}

func newViewers() []*viewer {
	byNode := slices.DeleteFunc(slices.Clone(panels), func(p panel) bool { return p.needsDuckDB })
	return []*viewer{
		{name: "none"},
		{name: fmt.Sprintf("the %d queries that a node can answer", len(byNode)), panels: byNode},
		{name: fmt.Sprintf("all %d queries", len(panels)), panels: panels},
	}
}

// compareIngestion prints a table for each size of the cluster.
func (d *dashboard) compareIngestion(ctx context.Context, broker string) error {
	if err := d.data.table.produce(ctx, broker, d.dashboardEvents); err != nil {
		return err
	}
	setup := d.gateway
	setup.broker = broker

	for _, nodes := range d.nodes {
		c := d.gateway.contender(nodes)
		if err := d.data.load(ctx, []contender{c}); err != nil {
			return err
		}

		// The viewers take turns, so that a change in the machine's speed affects them alike.
		viewers := newViewers()
		for run := range d.runs {
			for _, v := range viewers {
				fmt.Fprintf(os.Stderr, "run %d of %d: %s; dashboard: %s\n", run+1, d.runs, c.name, v.name)
				if err := d.data.withCopy(ctx, c, func(dir string) error {
					n, err := setup.start(ctx, dir, nodes)
					if err != nil {
						return err
					}
					return errors.Join(v.measure(ctx, n, d.data.table, d.dashboardEvents), n.stop())
				}); err != nil {
					return fmt.Errorf("%s; dashboard: %s: %w", c.name, v.name, err)
				}
			}
		}
		if err := reportIngestion(os.Stdout, c.name, d.dashboardRows, d.dashboardEvents, viewers); err != nil {
			return err
		}
	}
	return nil
}

// measure reads the topic once, and checks the table's row count.
func (v *viewer) measure(ctx context.Context, n *runningNyala, t eventTable, events int64) error {
	// The dashboard is already open when the events arrive. DuckDB has started in any case.
	if _, err := n.version(ctx); err != nil {
		return err
	}
	if _, err := v.refresh(ctx, n, t, 0); err != nil {
		return err
	}
	if err := n.addConnector(ctx); err != nil {
		return err
	}

	// A refresh that runs when the topic ends is completed, because cancelling it would close the connection.
	var stored atomic.Int64
	ended := make(chan struct{})
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return v.watch(groupCtx, n, t, &stored, ended) })
	group.Go(func() error {
		defer close(ended)
		rate, err := n.drain(groupCtx, events, &stored)
		v.rates = append(v.rates, rate)
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "  %s events/s\n", wholeNumber(v.rates[len(v.rates)-1]))

	awaitFullSecond(ctx)
	count, err := n.query(ctx, "select count(*) from "+t.name)
	if err != nil {
		return err
	}
	count = strings.TrimSpace(count)
	return rig.Expect(count == strconv.FormatInt(t.rows+events, 10), "got %s rows, want %d", count, t.rows+events)
}

// watch refreshes the dashboard until ended is closed. It starts after half an interval, so that a
// short run has its fair share of refreshes. After a refresh that overruns, the next starts at once.
func (v *viewer) watch(ctx context.Context, n *runningNyala, t eventTable, stored *atomic.Int64, ended <-chan struct{}) error {
	if len(v.panels) == 0 {
		return nil
	}
	for next := time.Now().Add(refreshEvery / 2); wait.SleepUnless(ended, max(time.Until(next), time.Millisecond)); {
		next = time.Now().Add(refreshEvery)
		took, err := v.refresh(ctx, n, t, stored.Load())
		if err != nil {
			return err
		}
		v.refreshMillis = append(v.refreshMillis, took.Seconds()*1000)
	}
	return nil
}

// refresh runs the panels with windows that end at the newest of the stored events.
func (v *viewer) refresh(ctx context.Context, n *runningNyala, t eventTable, stored int64) (time.Duration, error) {
	now := loadedEnd.Add(time.Duration(stored) * appendEvery)
	began := time.Now()
	_, err := runPanels(ctx, n, v.panels, func(p panel) string { return t.fill(p.sql, now) })
	return time.Since(began), err
}

// addConnector starts ingestion. The connector's name is new, and so is its consumer group.
func (n *runningNyala) addConnector(ctx context.Context) error {
	file := filepath.Join(n.cluster.Dir, "connector.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, dashboardConnector, newGroup(), dashboardTopic, dashboardTable), 0o644); err != nil {
		return err
	}
	_, err := n.cluster.Any().Run(ctx, "apply", file, "--add", "--yes")
	return err
}

// drain keeps stored up to date until it reaches events. It returns the events a second from the
// first stored ones on, which leaves out the time to join the consumer group.
func (n *runningNyala) drain(ctx context.Context, events int64, stored *atomic.Int64) (float64, error) {
	var began time.Time
	var atFirst int64
	w := rig.Wait{Every: 2 * pollEvery, Abort: n.cluster.Exited}
	err := w.Until(ctx, func(ctx context.Context) error {
		offsets, err := n.cluster.Any().Offsets(ctx)
		if err != nil {
			return err
		}
		var sum int64
		for _, o := range offsets {
			if o.Topic == dashboardTopic {
				sum += max(o.Watermark, 0)
			}
		}

		if atFirst == 0 {
			atFirst = sum
			began = time.Now()
		}
		stored.Store(sum)
		return rig.Expect(sum >= events, "%d of %d events are stored", sum, events)
	})
	if err != nil {
		return 0, err
	}
	return float64(events-atFirst) / time.Since(began).Seconds(), rig.Expect(atFirst < events, "the topic was read at once: raise -events")
}

// reportIngestion compares each viewer with the first.
func reportIngestion(w io.Writer, system string, rows, events int64, viewers []*viewer) error {
	t := newTable("dashboard", "events/s", "lowest", "highest", "loss", "refreshes\nin all runs", "a refresh,\nms")
	alone := median(viewers[0].rates)
	for _, v := range viewers {
		rate := median(v.rates)
		row := table.Row{v.name, wholeNumber(rate), wholeNumber(slices.Min(v.rates)), wholeNumber(slices.Max(v.rates))}
		if len(v.panels) > 0 {
			row = append(row, fmt.Sprintf("%.1f %%", 100*(1-rate/alone)), len(v.refreshMillis))
		}
		if len(v.refreshMillis) > 0 {
			row = append(row, millis(median(v.refreshMillis)))
		}
		t.AppendRow(row)
	}
	_, err := fmt.Fprintf(w, "%s: a backlog of %s events into a table of %s rows, whose dashboard refreshes every %s; median of %d\n"+
		"%d cores, shared by all processes and the broker; load %s at the end.\n\n%s\n\n",
		system, humanize.Comma(events), humanize.Comma(rows), refreshEvery, len(viewers[0].rates),
		runtime.NumCPU(), loadAverage(), t.Render())
	return err
}
