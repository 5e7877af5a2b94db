package main

// The flags.

import (
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

type options struct {
	binaries []string
	only     string
	runs     int
	events   int64

	// of YCSB
	systems, workloads []string
	rows               int64
	seconds, warmUp    int
	profiles           string
}

func parseOptions(args []string) (o options, err error) {
	f := flag.NewFlagSet("compare", flag.ExitOnError)
	binaries := f.String("binary", "./nyala", "the nyala program; with -only ycsb, a list to measure each in turn")
	f.StringVar(&o.only, "only", "", "run only one part: ycsb, dashboard, random or ingest")
	f.IntVar(&o.runs, "runs", 3, "runs of each measurement; the tables have the medians")
	f.Int64Var(&o.events, "events", 4_000_000, "ingest and dashboard: number of events")
	systems := f.String("systems", "nyala,hbase", "ycsb: the systems")
	names := f.String("workloads", "C,B,A,E", "ycsb: the workloads that follow the load, in order; may be empty")
	f.Int64Var(&o.rows, "rows", 1_000_000, "ycsb: number of rows to load")
	f.IntVar(&o.seconds, "seconds", 40, "ycsb: length of a run")
	f.IntVar(&o.warmUp, "warm-up", 60, "ycsb: unmeasured seconds before each workload")
	f.StringVar(&o.profiles, "profiles", "", "ycsb: write Nyala's CPU profiles to this `directory`, as BINARY-WORKLOAD-RUN.pprof")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	o.binaries, o.systems = strings.Split(*binaries, ","), strings.Split(*systems, ",")
	if *names != "" {
		o.workloads = strings.Split(*names, ",")
	}
	return o, o.validate(f.Args())
}

func (o options) validate(arguments []string) error {
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	need(len(arguments) == 0, "got the arguments %q, want only flags", arguments)
	need(slices.Contains([]string{"", "ycsb", "dashboard", "random", "ingest"}, o.only),
		"-only %s: want ycsb, dashboard, random or ingest", o.only)
	need(o.events > 0 && min(o.runs, o.seconds, o.warmUp) > 0, "want -events, -runs, -seconds and -warm-up of at least 1")
	need(o.rows >= loadThreads, "-rows %d: want at least %d", o.rows, loadThreads)
	need(len(o.binaries) == 1 || o.only == "ycsb", "-binary: a list needs -only ycsb")
	for _, binary := range o.binaries {
		_, err := exec.LookPath(binary)
		need(err == nil, "-binary: %w", err)
	}
	for _, name := range o.systems {
		need(name == "nyala" || name == "hbase", "-systems: got %q, want nyala or hbase", name)
	}
	for i, name := range o.workloads {
		need(workloads[name] != nil && slices.Index(o.workloads, name) == i, "-workloads: got %q, want A, B, C or E, each once", name)
	}
	return errors.Join(errs...)
}
