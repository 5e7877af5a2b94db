package perf

// The nyala perf command and its subcommands.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// Command returns the `nyala perf` command.
func Command() *cobra.Command {
	c := &cobra.Command{
		Use:   "perf",
		Short: "Benchmark nyala on this machine",
		Args:  cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usageError{fmt.Errorf("perf: unknown command %q, want ingest, scan, recover, heal, age or plot", args[0])}
			}
			return c.Help()
		},
	}
	c.AddCommand(ingestCommand(), scanCommand(), recoverCommand(), healCommand(), ageCommand(), plotCommand(), brokerCommand())
	return c
}

// usageError is an error that the user can correct on the command line.
type usageError struct{ error }

// ExitCode returns the exit status for a usage error.
func (usageError) ExitCode() int { return 2 }

// result is the outcome of a benchmark.
type result interface {
	write(w io.Writer) error // as text
	rounded() any            // for JSON, with rounded numbers
}

// measuring completes a command that runs a benchmark and prints its result. Flags are validated
// before RunE, so that an error exits with the usage status 2.
func measuring(c *cobra.Command, o *options, measure func(ctx context.Context, p *progress) (result, error)) *cobra.Command {
	c.Args = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return fmt.Errorf("perf: %s takes only flags, got %q", c.Name(), args[0])
		}
		return nil
	}
	if c.PreRunE == nil {
		c.PreRunE = func(*cobra.Command, []string) error { return o.validate() }
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		r, err := measure(c.Context(), newProgress(c.ErrOrStderr()))
		switch {
		case r == nil:
			return err
		case o.json:
			return errors.Join(err, writeJSON(c.OutOrStdout(), r.rounded()))
		}
		return errors.Join(err, r.write(c.OutOrStdout()))
	}
	return c
}

// shared adds the flags that are common to all benchmarks.
func (o *options) shared(c *cobra.Command, memory string) {
	f := c.Flags()
	*o = options{command: c.Name(), tablets: 4, events: 1, share: 0.5, reads: 1, partitions: 8, session: "uuid", days: 1, rows: 1, idle: 1}
	f.IntVar(&o.replicas, "replicas", 3, "number of nodes, and of replicas of each tablet")
	f.StringVar(&o.memory, "memory", memory, "memory of each node, as node.memory in a configuration")
	f.StringVar(&o.dir, "dir", "",
		"store the data under this `directory`, on the disk to measure (default: the system's temporary directory)")
	f.BoolVar(&o.json, "json", false, "print JSON")
}

func ingestCommand() *cobra.Command {
	var o options
	var tablets, stored []int64
	c := &cobra.Command{
		Use:   "ingest",
		Short: "Measure ingestion from Kafka into Parquet files",
		Long: `Measures the throughput from Kafka into Parquet files, the CPU time per event, how soon an event is
readable, and how long writes stop when a leader is disconnected. All replicas run on this machine.
docs/reference/performance.md explains each figure.

--tablets and --stored accept lists. Each combination is measured on a new cluster, and compared
with the first.

With --shape, --brokers, --binary or --runs, each node is a separate process. The shapes are:

  reference  a backlog of the same events as without --shape
  backfill   a backlog whose times span --days daily ranges, in random order
  wide       a backlog whose events fill 30 of 300 columns
  sustained  a long backlog (40M events by default): the rate of the first minute, and the later rate
  steady     the same events at --rate for the time of --freshness: their CPU time and freshness
  tables     many small tables: the time until they are healthy, idle CPU, and freshness (at 400
             events a second by default)

A flag that does not apply to the shape is rejected. On a real Kafka, the run creates topics with
unique names, and deletes them at the end. It uses no other topics.`,
		Example: `  nyala perf ingest
  nyala perf ingest --replicas 1 --events 5M --json
  nyala perf ingest --for 60s --dir /data/perf
  nyala perf ingest --tablets 4,64,256 --freshness 0 --kills 0
  nyala perf ingest --stored 10M --upserts 2M --memory 4GiB
  nyala perf ingest --freshness 10m --share 0.6 --memory 2GiB --samples long.ndjson
  nyala perf ingest --cpuprofile cpu.pprof
  nyala perf ingest --shape backfill --days 1000 --events 200k
  nyala perf ingest --shape wide --brokers 127.0.0.1:9092 --binary ./old,./new --runs 5`,
	}
	o.shared(c, "1GiB")
	f := c.Flags()
	countsFlag(c, &tablets, "tablets", 4, "number of tablets, or a list to measure each")
	f.IntVar(&o.partitions, "partitions", 8, "number of partitions in the Kafka topic")
	f.BoolVar(&o.tls, "tls", false, "use TLS on both ports of the nodes")
	countFlag(c, &o.events, "events", 2e6, "number of events to ingest")
	f.DurationVar(&o.sustain, "for", 0,
		"measure for at least this long; --events then sets an unmeasured first pass that determines the rate")
	countsFlag(c, &stored, "stored", 0, "rows to store before measuring, or a list to measure each")
	countFlag(c, &o.upserts, "upserts", 0, "finally, overwrite this many of the --stored rows in random order")
	countFlag(c, &o.rounds, "rounds", 1, "repeat the --upserts this many times with new random rows; only the last round is reported")
	countFlag(c, &o.rate, "rate", 0, "events a second while freshness is measured (default: --share of the measured rate)")
	f.Float64Var(&o.share, "share", 0.5, "fraction of the measured rate at which freshness is measured")
	f.DurationVar(&o.freshness, "freshness", 10*time.Second, "measure freshness for this long; 0 skips it")
	f.IntVar(&o.kills, "kills", 3, "disconnect a leader this many times; 0 skips it (perf recover kills processes instead)")
	f.StringVar(&o.session, "session", "uuid", "type of the session column: uuid or string")
	f.StringVar(&o.profile, "cpuprofile", "", "write the CPU profile of the ingestion to this `file`")
	f.StringVar(&o.allocs, "allocprofile", "", "write the allocation profile to this `file`")
	f.StringVar(&o.samples, "samples", "", "write one JSON line per second to this `file`, for perf plot")
	o.shapeFlags(f)
	var all []options
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		shapeErr := o.chooseShape(f, tablets)
		all, err = series(o, tablets, stored)
		return errors.Join(shapeErr, err)
	}
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) {
		if o.shape != "" {
			return ingestShape(ctx, all[0], p)
		}
		return ingestAll(ctx, all, p)
	})
}

// series returns the options for each combination of tablets and stored rows.
func series(o options, tablets, stored []int64) (all []options, err error) {
	var errs []error
	for _, t := range tablets {
		for _, s := range stored {
			one := o
			one.tablets, one.stored = int(min(t, 1<<30)), s
			errs = append(errs, one.validate())
			all = append(all, one)
		}
	}
	if len(all) > 1 && (o.profile != "" || o.allocs != "" || o.samples != "") {
		errs = append(errs,
			errors.New("perf: --cpuprofile, --allocprofile and --samples need a single run: pass one number to --tablets and --stored"))
	}
	return all, errors.Join(errs...)
}

func scanCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "scan",
		Short: "Measure table reads",
		Long: `Measures reads of a table over HTTP: a row count, a scan of 3 of its 11 columns, a filtered scan,
and single rows by primary key. The rows are in Parquet files. The CPU time includes both the nodes
and the client.`,
		Example: `  nyala perf scan
  nyala perf scan --rate 100k
  nyala perf scan --replicas 1 --events 20M --memory 2GiB --json`,
	}
	o.shared(c, "1GiB")
	f := c.Flags()
	f.IntVar(&o.tablets, "tablets", 4, "number of tablets in the table")
	countFlag(c, &o.events, "events", 2e6, "number of rows in the table")
	countFlag(c, &o.rate, "rate", 0, "produce this many events a second during the measurement")
	f.DurationVar(&o.reads, "for", 3*time.Second, "measure each kind of read for this long")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return scan(ctx, o, p) })
}

func recoverCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "recover",
		Short: "Measure the recovery time after nodes are killed",
		Long: `Runs each node as a separate process, and kills it with SIGKILL. Measures two times:

  resume   from killing the node that leads the most tablets until each of those tablets
           accepts a write again
  restart  from restarting all nodes, killed with unflushed rows, until a count returns every row`,
		Example: `  nyala perf recover
  nyala perf recover --kills 5 --unflushed 0
  nyala perf recover --kills 0 --unflushed 4M --tablets 128 --restarts 5 --json`,
	}
	o.shared(c, "4GiB")
	f := c.Flags()
	f.IntVar(&o.tablets, "tablets", 16, "number of tablets in the table")
	f.IntVar(&o.kills, "kills", 50, "kill a leader this many times; 0 skips it")
	countFlag(c, &o.rate, "rate", 10_000, "produce this many events a second during the measurement")
	countFlag(c, &o.unflushed, "unflushed", 6e5, "number of unflushed rows when all nodes are killed; 0 skips the restart measurement")
	f.IntVar(&o.restarts, "restarts", 3, "kill all nodes this many times")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return recovery(ctx, o, p) })
}

func ageCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "age",
		Short: "Measure the cost of a table with a year of daily ranges",
		Long: `Fills a table with one range per day, in order, ending yesterday. One event in five updates a row of
an earlier day, and some rows arrive late. Each node is a separate process. Once the tablets of old
days sleep, all nodes are restarted without connectors. Measures their startup time, memory, files
and idle CPU usage, and the time to count all rows and one day.

With --keep, the table stays in --dir, and the next run with the same --dir reuses it.`,
		Example: `  nyala perf age --dir /data/perf --keep
  nyala perf age --dir /data/perf --json
  nyala perf age --days 30 --rows 100k`,
	}
	o.shared(c, "1GiB")
	o.every = "1d"
	f := c.Flags()
	f.Int64Var(&o.days, "days", 365, "number of days in the table, each a range with 4 tablets")
	countFlag(c, &o.rows, "rows", 20_000, "number of events per day")
	f.BoolVar(&o.keep, "keep", false, "keep the table in --dir for later runs")
	f.DurationVar(&o.sleepTimeout, "settle", time.Hour,
		"wait at most this long for the tablets of old days to sleep; 0 measures immediately")
	f.DurationVar(&o.idle, "idle", 30*time.Second, "measure the CPU usage of idle nodes for this long")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return age(ctx, o, c.Flags().Changed, p) })
}

func plotCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "plot FILE",
		Short: "Plot the samples from perf ingest as SVG",
		Long:  "Prints an SVG chart of the samples: throughput, freshness, memory, files and log size over time.",
		Example: strings.TrimPrefix(`
  nyala perf ingest --freshness 10m --share 0.6 --samples long.ndjson
  nyala perf plot long.ndjson >long.svg`, "\n"),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("perf: plot: got %d arguments, want one file written by perf ingest --samples", len(args))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			s, err := readSamples(args[0])
			if err != nil {
				return err
			}
			_, err = io.WriteString(c.OutOrStdout(), plot(s))
			return err
		},
	}
}
