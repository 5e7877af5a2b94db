package command

// The nyala trace command.

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/internal/inert"
)

func (p *program) traceCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "trace TOPIC:PARTITION:OFFSET",
		Short: "Show what became of a record",
		Long: `Reads one record again, and shows what each connector of its topic did with it: which row it is, which
record replaced it, or whether it was ignored, filtered, late, a dead letter or in a gap.`,
		Example: "  nyala trace app-events:0:1234",
		Args:    arguments("TOPIC:PARTITION:OFFSET"),
	}
	asJSON := c.Flags().Bool("json", false, "print the result as JSON")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var traces []api.Trace
		if err := client.Get(ctx, "/api/v1/trace", url.Values{"record": args}, &traces); err != nil {
			return err
		}
		if *asJSON {
			return p.printJSON(traces)
		}
		for _, trace := range traces {
			for _, line := range traceLines(trace) {
				fmt.Fprintf(p.stdout, "%s\n", inert.AppendEscaped(nil, []byte(line)))
			}
		}
		return nil
	})
	return c
}

func traceLines(t api.Trace) []string {
	ifSet := func(format, text string) string {
		if text == "" {
			return ""
		}
		return fmt.Sprintf(format, text)
	}
	if t.Outcome == api.TraceRows {
		t.Outcome = plural(int64(len(t.Rows)+t.MoreRows), "row")
	}
	lines := []string{fmt.Sprintf("connector %s, table %s: %s%s", t.Connector, t.Table, t.Outcome, ifSet(": %s", t.Reason))}
	if t.Key != nil || t.Value != nil {
		lines = append(lines, "  key: "+string(t.Key), "  value: "+string(t.Value))
	}
	for _, row := range t.Rows {
		by := " by %s"
		if row.Outcome == api.TraceIgnored {
			by = " for %s"
		}
		lines = append(lines, "  "+row.Key+": "+row.Outcome+ifSet(by, row.By)+ifSet(" (differs in %s)", strings.Join(row.Columns, ", "))+
			ifSet(": %s", row.Reason))
	}
	if t.MoreRows > 0 {
		lines = append(lines, "  and "+count(int64(t.MoreRows))+" more")
	}
	return lines
}
