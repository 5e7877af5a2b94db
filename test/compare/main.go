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
	"slices"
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
	if o.includes("ycsb") {
		if err := compareYCSB(ctx, o); err != nil {
			return err
		}
	}
	if o.includes("dashboard") {
		if err := withDashboard(ctx, o, compareQueries); err != nil {
			return err
		}
	}
	if o.includes("dashboard-ingest") || o.includes("random") || o.includes("ingest") {
		return compareWithKafka(ctx, o)
	}
	return nil
}

// compareWithKafka runs the parts that need a broker.
func compareWithKafka(ctx context.Context, o options) (err error) {
	fmt.Fprintln(os.Stderr, "starting Kafka; the first run downloads it and the peers")
	server, err := kafka.Start(ctx, kafka.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()

	if o.includes("dashboard-ingest") {
		err := withDashboard(ctx, o, func(ctx context.Context, d *dashboard) error { return d.compareIngestion(ctx, server.Addr()) })
		if err != nil {
			return err
		}
	}
	if o.includes("random") {
		if err := compareRandom(ctx, o.binaries[0], server.Addr(), o.runs); err != nil {
			return err
		}
	}
	if o.includes("ingest") {
		return compareIngest(ctx, o, backlog{server.Addr(), o.events})
	}
	return nil
}

func compareIngest(ctx context.Context, o options, b backlog) error {
	systems, err := ingestSystems(ctx, o)
	if err != nil {
		return err
	}
	if err := b.produce(ctx); err != nil {
		return err
	}
	for i := range o.runs {
		for _, s := range systems {
			fmt.Fprintf(os.Stderr, "run %d of %d: %s, replicas: %d\n", i+1, o.runs, s.name, s.replicas)
			if err := s.run(ctx, b); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	return report(os.Stdout, b, systems)
}

// ingestSystems installs the chosen systems. Each peer follows the cluster of Nyala that has as many replicas.
func ingestSystems(ctx context.Context, o options) (systems []*system, _ error) {
	version, err := nyalaVersion(ctx, o.binaries[0])
	if err != nil {
		return nil, err
	}
	for _, nodes := range o.nodes {
		systems = append(systems, nyala(o.binaries[0], version, nodes))
	}
	for _, name := range o.peers {
		peer, err := installPeer(ctx, name)
		if err != nil {
			return nil, err
		}
		systems = append(systems, peer)
	}
	slices.SortStableFunc(systems, func(a, b *system) int { return b.replicas - a.replicas })
	return systems, nil
}

// installPeer installs one of peerNames.
func installPeer(ctx context.Context, name string) (*system, error) {
	switch name {
	case "kudu":
		k, err := installKudu(ctx)
		if err != nil {
			return nil, err
		}
		return k.system(), nil
	case "clickhouse":
		return installClickHouse()
	case "questdb":
		q, err := installQuestDB(ctx)
		return q.system(), err
	default:
		return hbaseSystem(), nil
	}
}

func nyalaVersion(ctx context.Context, binary string) (string, error) {
	line, err := exec.CommandContext(ctx, binary, "version").Output()
	if err != nil {
		return "", fmt.Errorf("-binary %s: %w", binary, err)
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(string(line), "nyala "), ",")
	return version, nil
}

func compareRandom(ctx context.Context, binary, broker string, runs int) error {
	k, err := installKudu(ctx)
	if err != nil {
		return err
	}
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
