package main

// YCSB's core workloads, and the order in which they run on a server.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/tools/perf"
)

const (
	ycsbTable   = "usertable"
	ycsbThreads = 16
	loadThreads = 4
	loadBatch   = 500 // rows that a thread of the load sends at once
	loadName    = "load"
)

// workloads has the properties of YCSB's files workloada and so on, which its jars lack.
var workloads = map[string][]string{
	"A": {"readproportion=0.5", "updateproportion=0.5"},
	"B": {"readproportion=0.95", "updateproportion=0.05"},
	"C": {"readproportion=1", "updateproportion=0"},
	"E": {"readproportion=0", "updateproportion=0", "scanproportion=0.95", "insertproportion=0.05", "maxscanlength=100"},
}

// ycsbServer is a running system with YCSB's table.
type ycsbServer struct {
	name    string
	pid     int
	binding []string // the properties that connect YCSB to it
	warmUp  int      // seconds before each workload
	flush   func() error
	count   func() (int64, error)
	profile func(seconds int) ([]byte, error) // of its CPU time; nil if it has none
}

// ycsbResult is a system's runs, by workload.
type ycsbResult struct {
	name string
	runs map[string][]ycsbRun
}

// compareYCSB measures each system on a new table. After a failure, it prints the earlier systems.
func compareYCSB(ctx context.Context, o options) (err error) {
	fmt.Fprintln(os.Stderr, "installing YCSB and HBase; the first run downloads them")
	client, err := installYCSB(ctx)
	if err != nil {
		return err
	}
	defer os.RemoveAll(client.dir)
	var results []ycsbResult
	defer func() { err = errors.Join(err, reportYCSB(os.Stdout, o, results)) }()
	measure := func(s ycsbServer) error {
		b := benchmark{options: o, server: s, client: client.run, number: len(results) + 1}
		runs, err := b.run(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		results = append(results, ycsbResult{s.name, runs})
		return nil
	}
	if slices.Contains(o.systems, "nyala") {
		for _, binary := range o.binaries {
			if err := withNyala(ctx, binary, o.warmUp, measure); err != nil {
				return err
			}
		}
	}
	if slices.Contains(o.systems, "hbase") {
		return withHBaseTable(ctx, client, o.warmUp, measure)
	}
	return nil
}

// benchmark loads one server's table, and runs the workloads on it.
type benchmark struct {
	options
	server   ycsbServer
	number   int // of the server in the report, from 1
	client   func(ctx context.Context, phase string, threads int, properties []string) (ycsbRun, error)
	inserted int64 // rows that the workloads have added
}

func (b *benchmark) run(ctx context.Context) (map[string][]ycsbRun, error) {
	loaded, err := b.measure(loadName, func() (ycsbRun, error) { return b.load(ctx) })
	if err != nil {
		return nil, err
	}
	runs := map[string][]ycsbRun{loadName: {loaded}}
	for _, name := range b.workloads {
		if _, err := b.measure(name+"-warm-up", func() (ycsbRun, error) { return b.transact(ctx, name, b.server.warmUp) }); err != nil {
			return nil, err
		}
		for i := range b.runs {
			label := fmt.Sprint(name, "-", i+1)
			var profiling errgroup.Group
			profiling.Go(func() error { return b.keepProfile(label) })
			r, err := b.measure(label, func() (ycsbRun, error) { return b.transact(ctx, name, b.seconds) })
			if err := errors.Join(err, profiling.Wait()); err != nil {
				return nil, err
			}
			runs[name] = append(runs[name], r)
		}
	}
	got, err := b.server.count()
	if want := b.rows + b.inserted; err == nil && got != want {
		return nil, fmt.Errorf("got %d rows, want %d", got, want)
	}
	return runs, err
}

func (b *benchmark) load(ctx context.Context) (ycsbRun, error) {
	sizes := []string{fmt.Sprint("recordcount=", b.rows), fmt.Sprint("batchrows=", loadBatch)}
	r, err := b.client(ctx, "-load", loadThreads, slices.Concat(b.server.binding, sizes))
	if err != nil {
		return r, err
	}
	r.p99Millis = nil // most inserts only fill a buffer
	return r, b.server.flush()
}

// transact runs a workload. YCSB reads the keys below insertcount and inserts from recordcount, so
// all runs have the same popular keys, and each insert has a new one.
func (b *benchmark) transact(ctx context.Context, workload string, seconds int) (ycsbRun, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(seconds)*time.Second+runLimit)
	defer cancel()
	r, err := b.client(ctx, "-t", ycsbThreads, slices.Concat(b.server.binding, workloads[workload], []string{
		"requestdistribution=zipfian", fmt.Sprint("operationcount=", b.operationsMax(workload)), fmt.Sprint("maxexecutiontime=", seconds),
		fmt.Sprint("insertcount=", b.rows), fmt.Sprint("recordcount=", b.rows+b.inserted)}))
	b.inserted += r.inserts
	return r, err
}

// operationsMax ends a run before its time. It cannot be unlimited with inserts: YCSB extends its
// distribution by a tenth of it, and draws again whenever it hits a key that does not exist yet.
func (b *benchmark) operationsMax(workload string) int64 {
	if workload == "E" {
		return max(b.rows, 1_000_000)
	}
	return math.MaxInt32
}

// measure adds the server's costs to a run, and prints it as progress.
func (b *benchmark) measure(label string, run func() (ycsbRun, error)) (ycsbRun, error) {
	pid := b.server.pid
	cpu := perf.ProcessCPU(pid)
	before, err := bytesRead(pid)
	if err != nil {
		return ycsbRun{}, err
	}
	r, err := run()
	if err != nil {
		return r, fmt.Errorf("%s: %w", label, err)
	}
	after, err := bytesRead(pid)
	if err != nil {
		return r, err
	}
	r.cpuMicros = float64((perf.ProcessCPU(pid) - cpu).Microseconds()) / float64(r.operations)
	r.readKB = float64(after-before) / 1000 / float64(r.operations)
	fmt.Fprintf(os.Stderr, "%s, %s: %.0f operations/s, %.0f us and %.1f KB each\n", b.server.name, label, r.rate, r.cpuMicros, r.readKB)
	return r, nil
}

func (b *benchmark) keepProfile(label string) error {
	if b.profiles == "" || b.server.profile == nil {
		return nil
	}
	profile, err := b.server.profile(b.seconds)
	if err != nil {
		return fmt.Errorf("profile of %s: %w", label, err)
	}
	if err := os.MkdirAll(b.profiles, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.profiles, fmt.Sprintf("%d-%s.pprof", b.number, label)), profile, 0o644)
}

// bytesRead returns what a process has read, including from sockets and the page cache.
func bytesRead(pid int) (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	return n, err
}
