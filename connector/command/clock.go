package command

// The nyala clock confirm command, and the conversion of a wall-clock time to a cluster timestamp.

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/read/query"
)

func (p *program) clockCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "clock", Short: "Confirm the time after a long outage or a clock jump"},
		p.clockConfirmCommand())
}

func (p *program) clockConfirmCommand() *cobra.Command {
	var yes, dryRun, asJSON bool
	c := &cobra.Command{
		Use:   "confirm",
		Short: "Confirm that the cluster's clocks are correct, so that retention catches up",
		Long: `Retention counts only the time during which the cluster was running, so that a wrong clock cannot
delete rows. After a long outage or a large clock correction, retention falls behind, and nyala
status reports this.

This command shows the cluster's time and the ranges that have expired by that time, and prompts for
confirmation. Those ranges are then dropped permanently. The command fails if this machine's clock
differs from the cluster's by more than an hour.`,
		Example: "  nyala clock confirm --dry-run\n  nyala clock confirm",
		Args:    arguments(),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only show the time and what would be dropped")
	c.Flags().BoolVar(&asJSON, "json", false, "print the time and the due ranges as JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !yes && !dryRun && !isTerminal(p.stdin) {
			return usageError("pass --yes to skip confirmation, or --dry-run to see what would be dropped")
		}
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		var clock api.Clock
		text, err := get(c.Context(), client, "/api/v1/clock", &clock)
		if err != nil {
			return err
		}
		if asJSON {
			err = p.printJSON(text)
		} else {
			err = writeClock(p.stdout, &clock)
		}
		if err != nil || dryRun {
			return err
		}
		if !yes {
			fmt.Fprint(p.stderr, "Is that the correct time? Type yes to confirm: ")
			if answer, _ := p.readAnswer(); answer != "yes" {
				return fmt.Errorf("nothing was confirmed: got %q, want yes", answer)
			}
		}
		here := url.Values{"time": {time.Now().UTC().Format(time.RFC3339)}}
		res, err := client.Do(c.Context(), http.MethodPost, "/api/v1/clock/confirm", here, nil)
		if err != nil {
			return err
		}
		fmt.Fprintln(p.stderr, "The time is confirmed.")
		return res.Body.Close()
	}
	return c
}

// timestampOf requests the cluster timestamp for the --at flag, which parseAt has converted to
// parsed. The two differ while the cluster's timestamps are ahead of its clocks.
func timestampOf(ctx context.Context, client *api.Client, text string, parsed int64) (int64, error) {
	if !query.IsTimeOfDay(text) {
		return parsed, nil
	}
	var clock api.Clock
	err := client.Get(ctx, "/api/v1/clock", url.Values{"at": {text}}, &clock)
	return clock.At, err
}

func writeClock(w io.Writer, c *api.Clock) error {
	var b strings.Builder
	fmt.Fprintf(&b, "clocks      %s\ntimestamps  %s\nretention   %s\n",
		c.Time.Format(time.RFC3339), c.Timestamp.Format(time.RFC3339), c.Retention.Format(time.RFC3339))
	for _, t := range c.Tables {
		if t.FloorAhead {
			fmt.Fprintf(&b, "Table %s will accept rows with the current time again.\n", t.Name)
		} else if t.Ranges > 0 || t.ExpiresBefore == "" {
			fmt.Fprintf(&b, "Table %s will drop %d of its %s.\n", t.Name, t.DueRanges, plural(t.Ranges, "range"))
		}
		if t.ExpiresBefore != "" {
			fmt.Fprintf(&b, "Table %s will expire the rows from before %s.\n", t.Name, t.ExpiresBefore)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
