package perf

// The perf heal command, which measures how a rolling restart and the rebuilding of a node affect
// ingestion.

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"nyala/internal/wait"
)

func healCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "heal",
		Short: "Measure a rolling restart and the rebuilding of an empty node",
		Long: `Fills a table, and then produces events at --rate. Measures the throughput and freshness in three
periods: undisturbed, during a rolling restart, and while a node whose data was deleted is rebuilt
from the others.`,
		Example: `  nyala perf heal
  nyala perf heal --stored 240M --rate 300k --memory 4GiB --dir /data/perf`,
		PreRunE: func(*cobra.Command, []string) error {
			if o.replicas < 3 || o.rate == 0 || o.freshness <= 0 {
				return fmt.Errorf("perf: --replicas %d, --rate %d, --for %s: want at least 3 replicas, and the others above 0",
					o.replicas, o.rate, o.freshness)
			}
			return o.validate()
		},
	}
	o.shared(c, "1GiB")
	c.Flags().IntVar(&o.tablets, "tablets", 4, "number of tablets in the table")
	countFlag(c, &o.stored, "stored", 10e6, "rows to store before measuring, about 45 bytes each")
	countFlag(c, &o.rate, "rate", 100_000, "produce this many events a second during the measurement")
	c.Flags().DurationVar(&o.freshness, "for", 10*time.Second,
		"measure the undisturbed cluster for this long, and wait as long after each restart")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) {
		r := &healReport{Replicas: o.replicas, Tablets: o.tablets, Rate: o.rate}
		if err := measure(ctx, o, p, "", func(m *run, ctx context.Context) error { return m.heal(ctx, r) }); err != nil {
			return nil, err
		}
		return r, nil
	})
}

// healReport is the output of `perf heal --json`. Its field names are stable.
type healReport struct {
	Replicas          int     `json:"replicas"`
	Tablets           int     `json:"tablets"`
	Rate              int64   `json:"rate"`
	Rows              int64   `json:"rows"` // counted at the end
	Undisturbed       period  `json:"undisturbed"`
	Restart           period  `json:"rolling_restart"`
	Refill            period  `json:"refill"`
	RefillBytes       int64   `json:"refill_bytes"` // size of the tablet files that the node lost
	RefillMBPerSecond float64 `json:"refill_mb_per_second"`
	Machine           machine `json:"machine"`
}

// period describes ingestion during one period.
type period struct {
	Seconds         float64   `json:"seconds"`
	EventsPerSecond float64   `json:"events_per_second"` // that became readable
	Freshness       freshness `json:"freshness_ms"`
}

func (m *run) heal(ctx context.Context, r *healReport) (err error) {
	r.Machine = thisMachine(m.dir)
	if err := m.fill(ctx, "storing rows", m.options.stored); err != nil {
		return err
	}
	if err := m.release(); err != nil {
		return err
	}
	if r.Undisturbed, err = m.ingestWhile(ctx, "ingesting", m.options.freshness, m.rest); err != nil {
		return err
	}
	if r.Restart, err = m.ingestWhile(ctx, "restarting nodes", 4*m.options.freshness, m.restartEach); err != nil {
		return err
	}
	emptied := m.cluster.nodes[len(m.cluster.nodes)-1]
	if r.RefillBytes, err = m.empty(ctx, emptied); err != nil {
		return err
	}
	if r.Refill, err = m.ingestWhile(ctx, "rebuilding a node", 4*m.options.freshness,
		func(ctx context.Context) error { return m.rejoin(ctx, emptied) }); err != nil {
		return err
	}
	r.RefillMBPerSecond = float64(r.RefillBytes) / 1e6 / r.Refill.Seconds
	r.Machine.LoadEnd = loadAverage()
	r.Rows, err = m.check(ctx)
	return err
}

// ingestWhile produces events while do runs. about is its expected duration. Freshness covers all
// of these events, including those that become readable only afterwards.
func (m *run) ingestWhile(ctx context.Context, what string, about time.Duration, do func(context.Context) error) (period, error) {
	m.progress.begin(what, 0, "")
	var all, meanwhile distribution
	m.cluster.measureFreshness(&all)
	m.cluster.recently(&meanwhile)
	var seconds float64
	err := m.produceWhile(about, func() error {
		began := time.Now()
		err := do(ctx)
		seconds = time.Since(began).Seconds()
		m.cluster.recently(nil)
		return err
	})
	if err == nil {
		err = m.cluster.awaitCommitted(ctx, m.produced, func(int64) {})
	}
	m.cluster.measureFreshness(nil)
	fresh := freshness{P50: all.quantile(0.5), P99: all.quantile(0.99), Max: all.quantile(1), Rate: m.options.rate, Events: all.weight()}
	return period{seconds, float64(meanwhile.weight()) / seconds, fresh}, err
}

func (m *run) rest(ctx context.Context) error {
	wait.Sleep(ctx, m.options.freshness)
	return ctx.Err()
}

func (m *run) restartEach(ctx context.Context) error {
	for _, n := range m.cluster.nodes {
		if err := n.stop(ctx); err != nil {
			return err
		}
		if err := m.rejoin(ctx, n); err != nil {
			return err
		}
		if err := m.rest(ctx); err != nil {
			return err
		}
	}
	return nil
}

// stop stops an in-process node as SIGTERM would.
func (m *member) stop(ctx context.Context) error {
	node := m.node
	m.node = nil
	return node.Stop(ctx)
}

// empty stops a node and deletes its data. It returns the size of its tablets.
func (m *run) empty(ctx context.Context, n *member) (bytes int64, err error) {
	if err := m.cluster.flush(ctx); err != nil {
		return 0, err
	}
	if err := n.stop(ctx); err != nil {
		return 0, err
	}
	s, err := m.cluster.status(ctx) // the directory also contains files that compactions have replaced
	for _, t := range s.Tables {
		bytes += t.Bytes
	}
	return bytes, cmp.Or(err, os.RemoveAll(n.Data))
}

// rejoinLimit is the timeout for a node to receive all its replicas.
const rejoinLimit = time.Hour

// rejoin starts a node, and waits until the cluster is healthy.
func (m *run) rejoin(ctx context.Context, n *member) error {
	if err := m.cluster.start(n); err != nil {
		return err
	}
	return m.cluster.awaitHealthyWithin(ctx, m.options.partitions, rejoinLimit)
}

func (r *healReport) rounded() any {
	for _, p := range []*period{&r.Undisturbed, &r.Restart, &r.Refill} {
		roundAll(2, &p.Seconds, &p.EventsPerSecond, &p.Freshness.P50, &p.Freshness.P99, &p.Freshness.Max)
	}
	roundAll(2, &r.RefillMBPerSecond)
	return r
}

func (r *healReport) write(w io.Writer) error {
	t := newTable()
	add := func(what string, p period) {
		t.AppendRow(table.Row{what, perSecond(p.EventsPerSecond),
			fmt.Sprintf("events/s over %.1f s; readable after %.0f ms (p50), %.0f ms (p99), %.0f ms (max)",
				p.Seconds, p.Freshness.P50, p.Freshness.P99, p.Freshness.Max)})
	}
	add("undisturbed", r.Undisturbed)
	add("rolling restart", r.Restart)
	add("rebuilding a node", r.Refill)
	t.AppendRow(table.Row{"", fmt.Sprintf("%.1f", r.RefillMBPerSecond), "MB/s, for " + bytesText(r.RefillBytes)})
	_, err := fmt.Fprintf(w, "%s, %d tablets, fsync, %s events/s produced; %s rows counted\n%s\n\n%s\n",
		replicas(r.Replicas), r.Tablets, perSecond(float64(r.Rate)), perSecond(float64(r.Rows)), strings.Join(r.Machine.facts(), ", "),
		t.Render())
	return err
}
