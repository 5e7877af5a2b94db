package demo

// The demo's main flow: start, produce, verify and stop.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/tools/broker"
)

const (
	startLimit = time.Minute      // timeout for the cluster to become healthy
	idleLimit  = 90 * time.Second // time without new rows after which the verification starts anyway
	stopLimit  = 35 * time.Second // timeout for a node to drain
	showEvery  = time.Second      // interval between lines of rates

	// recordsMax limits the demo, because the broker keeps every record in memory and the tally
	// keeps a hash of each.
	recordsMax = 20_000_000
)

// errStopped is the cancellation cause after the second Ctrl-C.
var errStopped = errors.New("demo: interrupted before the verification: the records were not compared")

// demo is one run of the command.
type demo struct {
	options options
	screen  *screen
	cluster *cluster
	watch   *watch
	tally   *tally

	mu struct {
		sync.Mutex
		kills   int
		exits   int           // number of unexpected node exits
		slowest time.Duration // longest time from a kill to a healthy cluster
	}
}

// run runs the demo.
func run(ctx context.Context, o options, s *screen, signals <-chan os.Signal) (err error) {
	// The first signal may cancel the process's context, but the verification must run after it.
	ctx, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)
	dir, temporary, err := directory(o.dir)
	if err != nil {
		return err
	}
	d := &demo{options: o, screen: s, tally: newTally(partitions)}
	if d.cluster, err = prepare(dir); err != nil {
		if temporary {
			err = errors.Join(err, os.RemoveAll(dir))
		}
		return err
	}
	d.watch = newWatch(d.cluster)
	end := make(chan struct{}) // closed at the first signal
	over := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { onSignals(signals, end, over, abort) })
	watching, enough := context.WithCancel(ctx)
	wg.Go(func() { d.watch.run(watching) })
	defer func() {
		enough()
		close(over)
		wg.Wait()
		s.clear()
		err = errors.Join(err, d.cluster.close())
		err = errors.Join(err, d.keepOrRemove(dir, temporary, err))
	}()
	return d.show(ctx, end, temporary)
}

// onSignals closes end at the first signal, and calls abort at the second.
func onSignals(signals <-chan os.Signal, end chan<- struct{}, over <-chan struct{}, abort context.CancelCauseFunc) {
	select {
	case <-signals:
		close(end)
	case <-over:
		return
	}
	select {
	case <-signals:
		abort(errStopped)
	case <-over:
	}
}

// directory chooses the data directory. It must be empty, because the broker starts with an empty
// topic, so rows from an earlier demo would have no records.
func directory(wanted string) (dir string, temporary bool, err error) {
	if wanted == "" {
		dir, err = os.MkdirTemp("", "nyala-demo-")
		if err != nil {
			return "", false, fmt.Errorf("demo: %w", err)
		}
		return dir, true, nil
	}
	if dir, err = filepath.Abs(wanted); err != nil {
		return "", false, fmt.Errorf("demo: --dir %s: %w", wanted, err)
	}
	switch names, err := os.ReadDir(dir); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return "", false, fmt.Errorf("demo: --dir: %w", err)
	case len(names) > 0:
		return "", false,
			fmt.Errorf("demo: --dir %s is not empty (it contains %s): pass a new or empty directory, because a demo starts with empty "+
				"tables", wanted, names[0].Name())
	}
	return dir, false, nil
}

// show starts the nodes, produces, verifies, and stops the nodes.
func (d *demo) show(ctx context.Context, end <-chan struct{}, temporary bool) error {
	d.banner(temporary)
	for _, n := range d.cluster.nodes {
		if err := d.cluster.start(n); err != nil {
			return err
		}
	}
	if err := d.await(ctx, end); err != nil {
		return err
	}
	d.offerSQL(ctx, end)
	ctx, abort := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { d.restartEnded(ctx, abort) })
	defer wg.Wait()
	defer abort(nil)
	if err := d.produce(ctx, end); err != nil {
		return err
	}
	if err := d.drain(ctx); err != nil {
		return err
	}
	if err := d.prove(ctx); err != nil {
		return err
	}
	return d.stop()
}

// stop stops the nodes gracefully.
func (d *demo) stop() error {
	began := time.Now()
	d.screen.show("stopping the nodes")
	err := d.cluster.stop()
	d.screen.clear()
	if err != nil {
		return d.failed(err, d.cluster.nodes...)
	}
	d.screen.printf("\nthe nodes stopped in %s", seconds(time.Since(began)))
	return nil
}

// banner prints the addresses and paths of the demo.
func (d *demo) banner(temporary bool) {
	s, c := d.screen, d.cluster
	what := "three nodes, a Kafka broker and a producer on this machine"
	if d.options.chaos {
		what += "; nodes are killed repeatedly"
	}
	s.printf("\n%s: %s\n", s.in(bold, "nyala demo"), what)
	s.printf("  console    %s\n", s.in(bold, "http://"+c.nodes[0].HTTP))
	for _, n := range c.nodes {
		s.printf("  node %s    http://%s    log %s", n.ID, n.HTTP, n.Log)
	}
	s.printf("  kafka      %s, topic %s, %d partitions", c.kafka.Addresses()[0], topic, partitions)
	kept := "kept"
	if temporary {
		kept = "deleted on exit if the verification succeeds; --dir DIR keeps it"
	}
	s.printf("  data       %s (%s)\n", c.dir, kept)
}

// suggest prints commands to try. They work once the cluster is healthy and has rows.
func (d *demo) suggest() {
	s, c := d.screen, d.cluster
	s.printf("in another terminal:")
	server := ""
	if c.nodes[0].HTTP != "127.0.0.1:7481" || os.Getenv("NYALA_SERVER") != "" {
		server = " --server " + c.nodes[0].HTTP
	}
	for _, line := range []string{"status%s", "scan events%s --limit 5", "scan events%s --where 'tenant = 7' --count", "offsets%s"} {
		s.printf("  %s", s.in(bold, os.Args[0]+" "+fmt.Sprintf(line, server)))
	}
	const query = `"select country, count(*) from events group by 1"`
	sql := os.Args[0] + " sql" + server + " " + query
	s.printf("  %s    # needs duckdb on the PATH", s.in(bold, sql))
	if c.gateway != nil {
		s.printf("  %s", s.in(bold, "psql "+c.gateway.url()+" -c "+query))
	}
	if d.options.chaos {
		s.printf("while %s is down, use --server %s", c.nodes[0].ID, c.nodes[1].HTTP)
	}
	s.printf("")
}

// await waits until the cluster is healthy. If a node exits, it prints the end of the node's log.
func (d *demo) await(ctx context.Context, end <-chan struct{}) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, errors.New("the cluster did not become healthy in time"))
	defer cancel()
	healthy := make(chan error, 1)
	go func() { healthy <- d.watch.awaitHealthy(ctx) }()
	defer func() { cancel(); <-healthy }()
	ticker := time.NewTicker(showEvery)
	defer ticker.Stop()
	last := ""
	for {
		select {
		case err := <-healthy:
			healthy <- err // for the deferred wait
			if err == nil {
				d.screen.clear()
				tablets := d.watch.tablets(func(t api.Tablet) bool { return t.Table == table })
				d.screen.printf("healthy after %s: %d tablets, %d replicas of each\n", seconds(time.Since(began)), tablets, nodes)
				return nil
			}
			if errors.Is(err, errStopped) {
				return err
			}
			v, _ := d.watch.now()
			return d.failed(fmt.Errorf("demo: the cluster is not healthy after %s: %s", startLimit, v.reason()), d.cluster.nodes...)
		case exit := <-d.cluster.exits:
			return d.died(exit)
		case <-end:
			return errors.New("demo: interrupted before the first record")
		case <-ticker.C:
			v, _ := d.watch.now()
			if line := "starting: " + v.reason(); line != last && v.reason() != "" {
				last = line
				d.screen.show(line)
			}
		}
	}
}

// died returns the error for a node that exited unexpectedly.
func (d *demo) died(exit *launch.Exit) error {
	return d.failed(fmt.Errorf("demo: %w", exit), exit.Node)
}

// uptimeMin is how long a node must have run to be restarted after an unexpected exit.
const uptimeMin = 5 * time.Second

// restartEnded restarts nodes that exit unexpectedly, as systemd would. A node exits when its disk
// stalls, and the others continue. If one exits soon after it starts, the demo fails.
func (d *demo) restartEnded(ctx context.Context, abort context.CancelCauseFunc) {
	for {
		select {
		case <-ctx.Done():
			return
		case exit := <-d.cluster.exits:
			err := d.died(exit)
			if exit.Age < uptimeMin {
				abort(err)
				return
			}
			d.screen.printf("%s; restarting it", d.screen.in(red, strings.TrimPrefix(err.Error(), "demo: ")))
			d.mu.Lock()
			d.mu.exits++
			d.mu.Unlock()
			if err := d.cluster.start(exit.Node); err != nil {
				abort(err)
				return
			}
		}
	}
}

// tailLines is the number of log lines shown.
const tailLines = 12

// failed prints the end of each node's log before it returns an error.
func (d *demo) failed(err error, show ...*launch.Node) error {
	d.screen.clear()
	for _, n := range show {
		d.screen.printf("%s\n%s\n", d.screen.in(red, "the end of "+n.Log), n.Tail(tailLines))
	}
	return err
}

// produce runs the producer, and kills nodes in chaos mode, until Ctrl-C or --for stops it.
func (d *demo) produce(ctx context.Context, end <-chan struct{}) error {
	p, err := broker.NewProducer(broker.ProducerOptions{
		Brokers: d.cluster.kafka.Addresses(), Topic: topic, Partitions: partitions, Seed: 1, Acked: d.tally.add,
	})
	if err != nil {
		return err
	}
	defer p.Close()
	producing, stop := context.WithCancel(ctx)
	defer stop()
	line := &line{watch: d.watch, producer: p, began: time.Now(), at: time.Now()}
	produced, chaos := make(chan error, 1), make(chan error, 1)
	go func() { produced <- p.Run(producing, recordsMax, int64(d.options.rate)) }()
	go func() { chaos <- d.chaos(ctx, producing) }()
	err = d.showRates(ctx, line, end, produced)
	stop()
	err = errors.Join(err, <-produced, <-chaos)
	d.screen.keep()
	if err == nil {
		d.screen.printf("the producer stopped: %s records acknowledged by Kafka", count(p.Acked()))
	}
	return err
}

// showRates prints the suggested commands, and the rates until the demo should stop. If the
// producer has finished, its result is left in produced.
func (d *demo) showRates(ctx context.Context, line *line, end <-chan struct{}, produced chan error) error {
	var over <-chan time.Time
	if d.options.length > 0 {
		timer := time.NewTimer(d.options.length)
		defer timer.Stop()
		over = timer.C
	}
	ticker := time.NewTicker(showEvery)
	defer ticker.Stop()
	suggest := sync.OnceFunc(d.suggest)
	for {
		select {
		case <-ticker.C:
			if v, _ := d.watch.now(); v.status.Healthy && v.rows() > 0 {
				suggest()
			}
			d.screen.show(line.next())
		case err := <-produced:
			produced <- err
			if err == nil {
				d.screen.keep()
				d.screen.printf("the producer stopped after %s records, because the broker keeps them all in memory", count(recordsMax))
			}
			return nil
		case <-over:
			return nil
		case <-end:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// line formats the lines of rates.
type line struct {
	watch    *watch
	producer *broker.Producer
	began    time.Time // when the producer started
	produced int64
	at       time.Time
}

func (l *line) next() string {
	now, produced := time.Now(), l.producer.Acked()
	v, _ := l.watch.now()
	rate := float64(produced-l.produced) / now.Sub(l.at).Seconds()
	l.produced, l.at = produced, now
	rows := min(v.rows(), produced) // the status is older than the count
	// The line fits an 80-column terminal. If a node is down, its state replaces the freshness.
	text := fmt.Sprintf("%6s  produced %-10s %6.1f k/s  lag %-8s", clock(now.Sub(l.began)), count(produced), rate/1000,
		count(produced-rows))
	down := []string{}
	for _, n := range v.status.Nodes {
		if n.State != api.StateUp {
			down = append(down, n.ID+" "+n.State)
		}
	}
	if len(down) > 0 {
		text += " " + strings.Join(down, ", ")
	} else if !math.IsNaN(v.p50) {
		text += fmt.Sprintf(" fresh %s, p99 %s", short(v.p50), short(v.p99))
	}
	return strings.TrimRight(text, " ")
}

func short(s float64) string { return seconds(time.Duration(s * float64(time.Second))) }

// drain waits until all produced records are readable and the cluster is healthy.
func (d *demo) drain(ctx context.Context) error {
	ticker := time.NewTicker(showEvery)
	defer ticker.Stop()
	want, err := d.tally.records()
	if err != nil {
		return err
	}
	began, moved, rows := time.Now(), time.Now(), int64(-1)
	for {
		v, changed := d.watch.now()
		lag := int64(0)
		for _, c := range v.status.Connectors {
			lag += c.LagRecords
		}
		if now := v.rows(); now != rows {
			moved, rows = time.Now(), now
		}
		if v.at.After(began) && rows >= want && lag == 0 && v.status.Healthy {
			d.screen.clear()
			d.screen.printf("all records are readable after %s", seconds(time.Since(began)))
			return nil
		}
		if time.Since(moved) > idleLimit {
			d.screen.clear()
			d.screen.printf("%s", d.screen.in(red, fmt.Sprintf("no new row for %s: %s of %s rows are readable; %s",
				idleLimit, count(rows), count(want), v.reason())))
			return nil // the verification will report what is missing
		}
		select {
		case <-ticker.C:
			d.screen.show(strings.TrimSuffix(fmt.Sprintf("waiting for the rest: lag %s; %s", count(max(want-rows, lag)), v.reason()), "; "))
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// keepOrRemove deletes temporary data after a success, and otherwise prints where the data is.
func (d *demo) keepOrRemove(dir string, temporary bool, err error) error {
	switch {
	case !temporary && err == nil:
		d.screen.printf("kept: %s and %s", filepath.Join(dir, "exports", table), filepath.Join(dir, "nyala.yaml"))
	case !temporary:
		d.screen.printf("kept: %s, logs in %s", dir, filepath.Join(dir, "logs"))
	case err == nil:
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("demo: cannot remove the data: %w", err)
		}
		d.screen.printf("removed: %s (--dir DIR keeps the data and the export)", dir)
	default:
		d.screen.printf("kept, because the demo did not succeed: %s", dir)
	}
	return nil
}
