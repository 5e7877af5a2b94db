package main

// The flags.

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// dashboardRowsMin gives an hour so many rows that the definitions of a percentile agree within approximationError.
const dashboardRowsMin = 200_000

var (
	partNames = []string{"ycsb", "dashboard", "dashboard-ingest", "random", "ingest"}
	peerNames = []string{"kudu", "clickhouse", "questdb", "hbase"}
)

type options struct {
	binaries []string
	only     string
	runs     int
	events   int64 // of ingest
	nodes    []int // the sizes of Nyala's clusters
	peers    []string

	// of the dashboard
	scenarios       []string
	refreshes       int
	dashboardRows   int64
	dashboardEvents int64
	data            string
	reusePeers      bool

	// of YCSB
	systems, workloads []string
	rows               int64
	seconds, warmUp    int
	profiles           string
}

func parseOptions(args []string) (o options, err error) {
	f := flag.NewFlagSet("compare", flag.ExitOnError)
	binaries := f.String("binary", "./nyala", "the nyala program; with -only ycsb, a list to measure each in turn")
	f.StringVar(&o.only, "only", "", "run only one part: "+strings.Join(partNames, ", "))
	f.IntVar(&o.runs, "runs", 3, "runs of each measurement; the tables have the medians")
	events := f.Int64("events", 0, "number of events in the topic (default 4,000,000 for ingest, and 12,000,000 for dashboard-ingest)")
	rows := f.Int64("rows", 0, "number of rows to load (default 1,000,000 for ycsb, and 12,000,000 for the dashboard)")
	nodes := f.String("nodes", "1,3", "dashboard, dashboard-ingest and ingest: the sizes of Nyala's clusters")
	peers := f.String("peers", strings.Join(peerNames, ","), "dashboard and ingest: the other systems; may be empty")
	scenarioNames := f.String("scenarios", "static,append,scattered", "dashboard: how the table changes; if empty, it is only loaded")
	f.IntVar(&o.refreshes, "refreshes", 2, "dashboard: refreshes after each first run")
	f.StringVar(&o.data, "data", "", "dashboard and dashboard-ingest: keep the loaded systems in this `directory`, and reuse them")
	f.BoolVar(&o.reusePeers, "reuse-peers", false, "dashboard: take the peers' times and results from an earlier run with the same -data")
	systems := f.String("systems", "nyala,hbase", "ycsb: the systems")
	names := f.String("workloads", "C,B,A,E", "ycsb: the workloads that follow the load, in order; may be empty")
	f.IntVar(&o.seconds, "seconds", 40, "ycsb: length of a run")
	f.IntVar(&o.warmUp, "warm-up", 60, "ycsb: unmeasured seconds before each workload")
	f.StringVar(&o.profiles, "profiles", "", "ycsb: write Nyala's CPU profiles to this `directory`, as BINARY-WORKLOAD-RUN.pprof")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	o.binaries, o.systems = strings.Split(*binaries, ","), strings.Split(*systems, ",")
	o.workloads = splitList(*names)
	o.peers = splitList(*peers)
	o.scenarios = splitList(*scenarioNames)
	o.events, o.dashboardEvents = cmp.Or(*events, 4_000_000), cmp.Or(*events, 12_000_000)
	o.rows, o.dashboardRows = cmp.Or(*rows, 1_000_000), cmp.Or(*rows, 12_000_000)
	for size := range strings.SplitSeq(*nodes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || (n != 1 && n != 3) {
			return o, fmt.Errorf("-nodes: got %q, want 1 or 3", size)
		}
		o.nodes = append(o.nodes, n)
	}
	if o.only == "dashboard" && *events != 0 {
		return o, errors.New("-events: the dashboard reads no topic; -rows sets the size of its table")
	}
	return o, o.validate(f.Args())
}

// includes reports whether a part is to run.
func (o options) includes(part string) bool { return o.only == "" || o.only == part }

func splitList(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

func (o options) validate(arguments []string) error {
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	need(len(arguments) == 0, "got the arguments %q, want only flags", arguments)
	need(o.only == "" || slices.Contains(partNames, o.only), "-only %s: want one of %s", o.only, strings.Join(partNames, ", "))
	need(o.events > 0 && min(o.runs, o.refreshes, o.seconds, o.warmUp) > 0,
		"want -events, -runs, -refreshes, -seconds and -warm-up of at least 1")
	need(o.rows >= loadThreads, "-rows %d: want at least %d", o.rows, loadThreads)
	need(len(o.binaries) == 1 || o.only == "ycsb", "-binary: a list needs -only ycsb")
	for _, binary := range o.binaries {
		_, err := exec.LookPath(binary)
		need(err == nil, "-binary: %w", err)
	}
	if o.includes("dashboard") || o.includes("dashboard-ingest") {
		need(o.dashboardRows >= dashboardRowsMin, "-rows %d: the dashboard needs at least %d", o.dashboardRows, dashboardRowsMin)
	}
	need(!o.reusePeers || o.data != "", "-reuse-peers needs -data")
	for _, name := range o.peers {
		need(slices.Contains(peerNames, name), "-peers: got %q, want any of %s", name, strings.Join(peerNames, ", "))
	}
	for _, name := range o.scenarios {
		_, ok := scenarios[name]
		need(ok, "-scenarios: got %q, want static, append or scattered", name)
	}
	for _, name := range o.systems {
		need(name == "nyala" || name == "hbase", "-systems: got %q, want nyala or hbase", name)
	}
	for i, name := range o.workloads {
		need(workloads[name] != nil && slices.Index(o.workloads, name) == i, "-workloads: got %q, want A, B, C or E, each once", name)
	}
	return errors.Join(errs...)
}
