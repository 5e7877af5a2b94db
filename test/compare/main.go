package main

// The topic, and the order of the runs.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"nyala/test/kafka"
	"nyala/tools/broker"
	"nyala/tools/perf"
)

const (
	topic      = "events"
	partitions = 8
	sources    = "test/compare/"
	// runLimit ends a run that is stuck, such as one that lost a row and waits for it.
	runLimit = time.Hour
	// nodeMemory makes Nyala compact within 50 million events. With 2 GiB, its flushes are so large
	// that it leaves them as they are.
	nodeMemory = "512MiB"
)

// backlog is the topic that all systems read.
type backlog struct {
	broker string
	events int64
}

// system is a row of the table.
type system struct {
	name     string
	replicas int
	settings string
	limits   string // what it does not promise with these settings
	drain    func(context.Context, backlog) (version string, d perf.Drained, err error)

	version string
	runs    []perf.Drained
}

func main() {
	o, err := parseOptions(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, o options) error {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		return fmt.Errorf("got %s/%s, want linux/amd64, for which Kudu's servers are published", runtime.GOOS, runtime.GOARCH)
	}
	if o.only == "" || o.only == "ycsb" {
		if err := compareYCSB(ctx, o); err != nil || o.only == "ycsb" {
			return err
		}
	}
	if o.only == "" || o.only == "dashboard" {
		if err := compareDashboards(ctx, o); err != nil || o.only == "dashboard" {
			return err
		}
	}
	return compareColumnStores(ctx, o.binaries[0], o.only, o.events, o.runs)
}

func compareColumnStores(ctx context.Context, binary, only string, events int64, runs int) (err error) {
	fmt.Fprintln(os.Stderr, "installing Kudu and ClickHouse, and starting Kafka; the first run downloads them")
	version, err := exec.CommandContext(ctx, binary, "version").Output()
	if err != nil {
		return fmt.Errorf("-binary %s: %w", binary, err)
	}
	kudu, err := installKudu(ctx)
	if err != nil {
		return err
	}
	server, err := kafka.Start(ctx, kafka.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	if only != "ingest" {
		if err := compareRandom(ctx, binary, server.Addr(), kudu, runs); err != nil || only == "random" {
			return err
		}
	}
	clickHouse, err := installClickHouse()
	if err != nil {
		return err
	}
	b := backlog{server.Addr(), events}
	if err := b.produce(ctx); err != nil {
		return err
	}
	short, _, _ := strings.Cut(strings.TrimPrefix(string(version), "nyala "), ",")
	systems := []*system{nyala(binary, short, 3), kudu.system(), nyala(binary, short, 1), clickHouse, hbaseSystem()}
	for i := range runs {
		for _, s := range systems {
			fmt.Fprintf(os.Stderr, "run %d of %d: %s, replicas: %d\n", i+1, runs, s.name, s.replicas)
			if err := s.run(ctx, b); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	return report(os.Stdout, b, systems)
}

func compareRandom(ctx context.Context, binary, broker string, k *kudu, runs int) error {
	ours, theirs := rates{}, rates{}
	for i := range runs {
		fmt.Fprintf(os.Stderr, "run %d of %d: gets and puts of Nyala and Kudu\n", i+1, runs)
		if err := ours.measureNyala(ctx, binary, broker); err != nil {
			return fmt.Errorf("gets and puts of Nyala: %w", err)
		}
		if err := theirs.measureKudu(ctx, k); err != nil {
			return fmt.Errorf("gets and puts of Kudu: %w", err)
		}
	}
	return reportRandom(os.Stdout, ours, theirs)
}

func (b backlog) produce(ctx context.Context) error {
	fmt.Fprintf(os.Stderr, "producing %d events\n", b.events)
	if err := kafka.CreateTopic(ctx, b.broker, topic, partitions); err != nil {
		return err
	}
	p, err := broker.NewProducer(broker.ProducerOptions{Brokers: []string{b.broker}, Topic: topic, Partitions: partitions, Run: 4000,
		Seed: 1, Start: time.Now().Add(-time.Hour), Linger: 20 * time.Millisecond})
	if err != nil {
		return err
	}
	defer p.Close()
	return errors.Join(p.Run(ctx, b.events, 0), ctx.Err())
}

// run measures the system once, and checks its row count.
func (s *system) run(ctx context.Context, b backlog) error {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	version, d, err := s.drain(ctx, b)
	if err != nil {
		return errors.Join(ctx.Err(), err)
	}
	if d.Rows != b.events {
		return fmt.Errorf("got %d rows, want %d, one for each event", d.Rows, b.events)
	}
	fmt.Fprintf(os.Stderr, "  %.1f s, %.1f s of CPU\n", d.Flushed.Seconds(), d.CPU.Seconds())
	s.version, s.runs = version, append(s.runs, d)
	return nil
}

func nyala(binary, version string, replicas int) *system {
	return &system{name: "Nyala", replicas: replicas,
		settings: "a process for each replica, 4 tablets, node.memory " + nodeMemory + ", fsync. Its time includes starting the processes",
		drain: func(ctx context.Context, b backlog) (string, perf.Drained, error) {
			d, err := perf.Backlog{Brokers: []string{b.broker}, Topic: topic, Events: b.events, Binary: binary, Replicas: replicas,
				Tablets: 4, Memory: nodeMemory}.Drain(ctx)
			return version, d, err
		}}
}
