package perf

// The flags, their validation, and counts with suffixes such as 2M.

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"nyala/configs"
)

// options are the flags of all benchmarks. Each command registers those that apply to it.
type options struct {
	command    string
	replicas   int
	tls        bool
	tablets    int
	partitions int
	events     int64
	session    string // type of the session column
	memory     string
	dir        string
	json       bool
	left       *leftovers // of a series

	// Flags of perf ingest.
	sustain   time.Duration // ingest enough events to last this long; 0 means use events
	stored    int64         // rows stored before measuring
	upserts   int64         // stored rows that are overwritten at the end
	rounds    int64         // of upserts
	rate      int64         // of the freshness phase; 0 means share of the measured maximum
	share     float64
	freshness time.Duration // duration of that phase; 0 skips it
	kills     int           // 0 skips the failover measurement
	profile   string
	allocs    string
	samples   string

	// Flags of perf ingest with node processes. It also uses days and idle.
	shape    string // "" runs the nodes in this process
	brokers  []string
	binaries []string
	runs     int // of each binary
	tables   int
	first    time.Duration
	sections string // the configuration's kafka, tables and connectors, if they are not the default

	// Flags of perf scan.
	reads time.Duration // how long each kind of read is measured

	// Flags of perf recover.
	unflushed int64 // unflushed rows when all nodes are killed; 0 skips that measurement
	restarts  int

	// Flags of perf age.
	every        string // width of the table's ranges; "" means no ranges
	days         int64
	rows         int64 // events per day
	keep         bool
	sleepTimeout time.Duration // timeout for old tablets to sleep; 0 does not wait
	idle         time.Duration // how long the CPU usage of idle nodes is measured
}

// validate reports all errors in the flags.
func (o *options) validate() error {
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("perf: "+format, args...))
		}
	}
	need(o.replicas > 0 && o.replicas%2 == 1 && o.replicas <= 7, "--replicas %d: want an odd number up to 7", o.replicas)
	need(o.tablets > 0 && o.tablets <= 1024, "--tablets %d: want 1 to 1024", o.tablets)
	need(o.partitions > 0 && o.partitions <= 1024, "--partitions %d: want 1 to 1024", o.partitions)
	need(o.events > 0, "--events %d: want at least 1", o.events)
	need(o.session == "uuid" || o.session == "string", "--session %q: want uuid or string", o.session)
	memory, err := parseMemory(o.memory)
	need(err == nil, "--memory %q: want a size of at least 64MiB, such as 1GiB", o.memory)
	need(o.sustain >= 0, "--for %s: want 0 or more", o.sustain)
	need(o.upserts == 0 || o.rounds > 0, "--rounds 0: want 1 or more")
	need(o.upserts > 0 || o.rounds <= 1, "--rounds %d needs --upserts", o.rounds)
	need(o.upserts <= o.stored, "--upserts %d: want at most --stored, which is %d, because each overwrites a stored row",
		o.upserts, o.stored)
	need(o.share > 0 && o.share <= 1, "--share %g: want more than 0 and at most 1, such as 0.5", o.share)
	need(o.freshness >= 0 && o.kills >= 0, "--freshness %s and --kills %d: want 0 or more", o.freshness, o.kills)
	need(o.reads > 0, "--for %s: want more than 0", o.reads)
	need(o.days > 0 && o.days <= 3600, "--days %d: want 1 to 3600", o.days)
	need(o.rows > 0 && o.rows <= 100e6, "--rows %d: want 1 to 100M", o.rows)
	if o.command == "ingest" {
		need(o.idle > 0, "--idle %s: want more than 0", o.idle)
	} else {
		need(o.sleepTimeout >= 0 && o.idle > 0, "--settle %s and --idle %s: want 0 or more, and more than 0", o.sleepTimeout, o.idle)
	}
	need(!o.keep || o.dir != "", "--keep needs --dir")
	need(o.unflushed == 0 || o.restarts > 0, "--restarts %d: want at least 1", o.restarts)
	if o.unflushed > 0 && err == nil {
		rows, memoryRows := o.unflushed*unflushedBytes, memory/4
		need(rows < int64(o.tablets)*min(flushBytes, memory/20),
			"--unflushed %d: %s of rows in --tablets %d are too many: a tablet flushes at %s",
			o.unflushed, bytesText(rows), o.tablets, bytesText(min(flushBytes, memory/20)))
		need(rows < memoryRows, "--unflushed %d: %s of rows are too many for --memory %s: a node flushes at about %s",
			o.unflushed, bytesText(rows), o.memory, bytesText(memoryRows))
	}
	return errors.Join(errs...)
}

// parseMemory parses a size with the configuration's syntax.
func parseMemory(text string) (int64, error) {
	c, err := configs.Parse("--memory",
		fmt.Appendf(nil,
			"cluster: {name: perf, nodes: [{id: n1, peer: '127.0.0.1:1', http: '127.0.0.1:2', data: d}]}\nnode: {memory: %q}\n", text), nil,
		nil)
	if err != nil {
		return 0, err
	}
	return c.Node.MemoryBytes, nil
}

// A tablet flushes at flushBytes of rows, or fewer if memory is small (see
// store.ManagerOptions.FlushBytes). Its first flush can come at an eighth of that. All tablets of a
// node flush when they fill a quarter of its memory. An event uses about unflushedBytes.
const (
	flushBytes     = 64 << 20
	unflushedBytes = 190
)

// count is a pflag.Value for a number with an optional suffix k, M or G. If the flag takes a list,
// it accepts several, separated by commas.
type count struct {
	values *[]int64
	one    *int64
}

// parseCount parses 2000000, 2M, 500k or 0.5M.
func parseCount(text string) (int64, error) {
	digits, unit := text, 1.0
	for suffix, u := range map[string]float64{"k": 1e3, "M": 1e6, "G": 1e9} {
		if d, ok := strings.CutSuffix(text, suffix); ok {
			digits, unit = d, u
		}
	}
	v, err := strconv.ParseFloat(digits, 64)
	if n := int64(v * unit); err == nil && v >= 0 && v*unit < 1e15 && float64(n) == v*unit {
		return n, nil
	}
	return 0, errors.New("want a number, such as 500000, 500k or 2M")
}

// Set implements pflag.Value.
func (c count) Set(text string) error {
	var all []int64
	for _, part := range strings.Split(text, ",") {
		n, err := parseCount(part)
		if err != nil {
			return err
		}
		all = append(all, n)
	}
	if c.values != nil {
		*c.values = all
		return nil
	}
	if len(all) > 1 {
		return errors.New("want one number")
	}
	*c.one = all[0]
	return nil
}

// String implements pflag.Value.
func (c count) String() string {
	var all []string
	switch {
	case c.values != nil:
		for _, n := range *c.values {
			all = append(all, countText(n))
		}
	case c.one != nil:
		all = append(all, countText(*c.one))
	}
	return strings.Join(all, ",")
}

// Type implements pflag.Value.
func (c count) Type() string {
	if c.values != nil {
		return "counts"
	}
	return "count"
}

func countText(n int64) string {
	switch {
	case n >= 1e6 && n%1e6 == 0:
		return fmt.Sprintf("%dM", n/1e6)
	case n >= 1e3 && n%1e3 == 0:
		return fmt.Sprintf("%dk", n/1e3)
	}
	return strconv.FormatInt(n, 10)
}

func countFlag(c *cobra.Command, into *int64, name string, value int64, usage string) {
	*into = value
	c.Flags().Var(count{one: into}, name, usage)
}

func countsFlag(c *cobra.Command, into *[]int64, name string, value int64, usage string) {
	*into = []int64{value}
	c.Flags().Var(count{values: into}, name, usage)
}

// bytesText formats a size.
func bytesText(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
