package perf

// Nyala perf and its commands.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// Command is `nyala perf`.
func Command() *cobra.Command {
	c := &cobra.Command{
		Use:   "perf",
		Short: "Measure how fast nyala is on this machine",
		Args:  cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return wrongUse{fmt.Errorf("perf: got the command %q, want ingest, scan, recover, heal, age or plot", args[0])}
			}
			return c.Help()
		},
	}
	c.AddCommand(ingestCommand(), scanCommand(), recoverCommand(), healCommand(), ageCommand(), plotCommand(), brokerCommand())
	return c
}

// wrongUse is an error that the user can correct on the command line.
type wrongUse struct{ error }

// ExitCode is the exit status of wrong use.
func (wrongUse) ExitCode() int { return 2 }

// result is what a measurement has found.
type result interface {
	write(w io.Writer) error // for people
	rounded() any            // for JSON: numbers of a readable length
}

// measuring makes a command that measures and prints. Mistakes in flags are found before RunE, so
// that the exit status is 2, for wrong use.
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

// shared adds the flags that all measurements have.
func (o *options) shared(c *cobra.Command, memory string) {
	f := c.Flags()
	*o = options{command: c.Name(), tablets: 4, events: 1, share: 0.5, reads: 1, partitions: 8, session: "uuid", days: 1, rows: 1, idle: 1}
	f.IntVar(&o.replicas, "replicas", 3, "number of nodes, and of replicas of each tablet")
	f.StringVar(&o.memory, "memory", memory, "memory of each node, as node.memory in a configuration")
	f.StringVar(&o.dir, "dir", "", "keep the data below this `folder`, on the disk to measure, until the end (default: the system's temporary folder)")
	f.BoolVar(&o.json, "json", false, "print JSON")
}

func ingestCommand() *cobra.Command {
	var o options
	var tablets, stored []int64
	c := &cobra.Command{
		Use:   "ingest",
		Short: "Measure how fast events go from Kafka into Parquet files",
		Long: `Measures how many events a second go from Kafka into Parquet files, the CPU time of an event, how soon it is readable, and
how long writes stop when a leader is cut off. All replicas run on this machine. docs/performance.md explains each figure.

--tablets and --stored take lists: each combination is measured with a new cluster, and compared with the first one.`,
		Example: `  nyala perf ingest
  nyala perf ingest --replicas 1 --events 5M --json
  nyala perf ingest --for 60s --dir /data/perf
  nyala perf ingest --tablets 4,64,256 --freshness 0 --kills 0
  nyala perf ingest --stored 10M --upserts 2M --memory 4GiB
  nyala perf ingest --freshness 10m --share 0.6 --memory 2GiB --samples long.ndjson
  nyala perf ingest --cpuprofile cpu.pprof`,
	}
	o.shared(c, "1GiB")
	f := c.Flags()
	countsFlag(c, &tablets, "tablets", 4, "number of tablets; a list measures each")
	f.IntVar(&o.partitions, "partitions", 8, "partitions of the Kafka topic")
	countFlag(c, &o.events, "events", 2e6, "events to ingest")
	f.DurationVar(&o.sustain, "for", 0, "measure for at least this long: after --events, which are not counted, ingest as many as that takes")
	countsFlag(c, &stored, "stored", 0, "rows that are stored before the measurement; a list measures each")
	countFlag(c, &o.upserts, "upserts", 0, "at the end write this many of the --stored rows again, in random order")
	countFlag(c, &o.rounds, "rounds", 1, "do the --upserts this many times, with rows drawn anew; the last time counts")
	countFlag(c, &o.rate, "rate", 0, "events a second while freshness is measured (default: --share of the measured rate)")
	f.Float64Var(&o.share, "share", 0.5, "part of the measured rate at which freshness is measured")
	f.DurationVar(&o.freshness, "freshness", 10*time.Second, "measure freshness for this long; 0: not at all")
	f.IntVar(&o.kills, "kills", 3, "cut off a leader this many times; 0: never (perf recover kills processes)")
	f.StringVar(&o.session, "session", "uuid", "type of the column session: uuid or string")
	f.StringVar(&o.profile, "cpuprofile", "", "write the CPU profile of the ingestion to this `file`")
	f.StringVar(&o.allocs, "allocprofile", "", "write the profile of allocated memory to this `file`")
	f.StringVar(&o.samples, "samples", "", "write a line of JSON for each second to this `file`; perf plot draws it")
	var all []options
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		all, err = series(o, tablets, stored)
		return err
	}
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return ingestAll(ctx, all, p) })
}

// series returns the options of each combination of tablets and stored rows.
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
		errs = append(errs, errors.New("perf: --cpuprofile, --allocprofile and --samples are for one measurement: give one number to --tablets and --stored"))
	}
	return all, errors.Join(errs...)
}

func scanCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "scan",
		Short: "Measure reads of a table",
		Long: `Measures how fast a table is read over HTTP: its rows counted, 3 of its 11 columns, rows that meet a condition, and single
rows by primary key. The rows are in Parquet files. The CPU time is that of the nodes and the reader together.`,
		Example: `  nyala perf scan
  nyala perf scan --rate 100k
  nyala perf scan --replicas 1 --events 20M --memory 2GiB --json`,
	}
	o.shared(c, "1GiB")
	f := c.Flags()
	f.IntVar(&o.tablets, "tablets", 4, "tablets of the table")
	countFlag(c, &o.events, "events", 2e6, "rows of the table")
	countFlag(c, &o.rate, "rate", 0, "produce this many events a second meanwhile")
	f.DurationVar(&o.reads, "for", 3*time.Second, "measure each kind of read for this long")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return scan(ctx, o, p) })
}

func recoverCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "recover",
		Short: "Measure how soon a cluster works again after nodes were killed",
		Long: `Starts each node as a process of its own, and kills it with SIGKILL. Two times are measured:

  resume   the node that leads the most tablets is killed: until each of these tablets takes a write again
  restart  all nodes are killed, with rows that are only in the log: from their start until a count has every row`,
		Example: `  nyala perf recover
  nyala perf recover --kills 5 --unflushed 0
  nyala perf recover --kills 0 --unflushed 4M --restarts 5 --json`,
	}
	o.shared(c, "4GiB")
	f := c.Flags()
	f.IntVar(&o.tablets, "tablets", 16, "tablets of the table")
	f.IntVar(&o.kills, "kills", 50, "kill a leader this many times; 0: never")
	countFlag(c, &o.rate, "rate", 10_000, "produce this many events a second meanwhile")
	countFlag(c, &o.unflushed, "unflushed", 4e6, "rows that are only in the log when all nodes are killed; 0: do not measure restart")
	f.IntVar(&o.restarts, "restarts", 3, "kill all nodes this many times")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return recovery(ctx, o, p) })
}

func ageCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "age",
		Short: "Measure what a table costs that has a year of days",
		Long: `Fills a table with a range for each day, the last one yesterday, in the order of the days. One event of five writes a row of
an earlier day again, and some rows come late. Each node is a process of its own. When the tablets of old days sleep, all nodes
are started anew, without connectors. Measured are their start, their memory and files, their CPU while nobody asks anything,
and counts of all rows and of one day.

With --keep the table stays in --dir, and the next measurement with the same --dir begins with it.`,
		Example: `  nyala perf age --dir /data/perf --keep
  nyala perf age --dir /data/perf --json
  nyala perf age --days 30 --rows 100k`,
	}
	o.shared(c, "1GiB")
	o.every = "1d"
	f := c.Flags()
	f.Int64Var(&o.days, "days", 365, "days of the table, with a range of 4 tablets each")
	countFlag(c, &o.rows, "rows", 20_000, "events of each day")
	f.BoolVar(&o.keep, "keep", false, "keep the table in --dir for other measurements")
	f.DurationVar(&o.settle, "settle", time.Hour, "wait at most this long until the tablets of old days sleep; 0: measure at once")
	f.DurationVar(&o.idle, "idle", 30*time.Second, "measure the CPU of idle nodes for this long")
	return measuring(c, &o, func(ctx context.Context, p *progress) (result, error) { return age(ctx, o, c.Flags().Changed, p) })
}

func plotCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "plot FILE",
		Short: "Draw the samples of perf ingest as SVG",
		Long:  "Prints an SVG picture of the samples: throughput, freshness, memory, files and the log over time.",
		Example: strings.TrimPrefix(`
  nyala perf ingest --freshness 10m --share 0.6 --samples long.ndjson
  nyala perf plot long.ndjson >long.svg`, "\n"),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("perf: plot: got %d arguments, want one file that perf ingest --samples wrote", len(args))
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
