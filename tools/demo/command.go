package demo

// The nyala demo command and its flags.

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// options are the flags.
type options struct {
	dir    string
	rate   int
	chaos  bool
	length time.Duration // 0: until Ctrl-C
}

const rateMax = 5_000_000

func (o *options) validate() error {
	var errs []error
	if o.rate < 1 || o.rate > rateMax {
		errs = append(errs, fmt.Errorf("demo: --rate %d: want 1 to %d events a second", o.rate, rateMax))
	}
	if o.length < 0 {
		errs = append(errs, fmt.Errorf("demo: --for %s: want a duration above 0, such as 30s", o.length))
	}
	return errors.Join(errs...)
}

// Command returns the `nyala demo` command.
func Command() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "demo",
		Short: "Run a local cluster, and verify that no row is lost or duplicated",
		Long: `Runs three nodes, a Kafka broker and an event producer on this machine, until Ctrl-C or for the
duration of --for. If DuckDB is installed, it also runs the SQL gateway, and prints a psql command.

It then exports the table as Parquet, and looks for every produced record in the table and in the
export. The exit status is 0 if each is present exactly once, and 3 if not. A second Ctrl-C skips
this verification.

To try your own records and configuration, use the subcommands, as docs/start/tutorial.md does.`,
		Example: "  nyala demo\n  nyala demo --chaos --for 60s\n  nyala demo --rate 200000 --dir demo-data",
		Args:    cobra.NoArgs,
		// For the usage template: it has subcommands, but also runs without one.
		Annotations: map[string]string{"standalone": "true"},
		// Validate the flags before RunE, so that an error exits with the usage status 2.
		PreRunE: func(*cobra.Command, []string) error { return o.validate() },
		RunE: func(c *cobra.Command, _ []string) error {
			// The first Ctrl-C stops the producer and starts the verification. The second one
			// aborts it.
			signals := make(chan os.Signal, 2)
			signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
			defer signal.Stop(signals)
			return run(c.Context(), o, newScreen(c.OutOrStdout()), signals)
		},
	}
	f := c.Flags()
	f.StringVar(&o.dir, "dir", "",
		"keep all data in this directory, which must be new or empty (default: a temporary one, deleted on exit)")
	f.IntVar(&o.rate, "rate", 20_000, "produce this many events a second")
	f.BoolVar(&o.chaos, "chaos", false, "repeatedly kill a node with SIGKILL")
	f.DurationVar(&o.length, "for", 0, "stop after this long, such as 30s (default: run until Ctrl-C)")
	c.AddCommand(brokerCommand(), produceCommand(), guardCommand())
	return c
}
