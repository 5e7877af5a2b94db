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
		Long: `Reads one record again, and shows what each connector of its topic did with it:

  stored             the table's row has the record's values
  combined           it was merged into a row with totals, which nyala verify checks
  replaced, deleted  the table matches the named record instead, or a delete's key has no row
  ignored            the key had a higher version, or it existed and the connector has write: insert
  outdated           the key has a higher version now, so the record was ignored or replaced
  late               retain has dropped the row's range
  expired            expire has deleted the row
  filtered, truncation, dead letter, gap
                     the record has no row
  not read           the connector started after it, or has not reached it
  in flight          the connector is writing it
  unmatched          the table differs, and no record explains it; usually a direct write does
  unknown            Kafka does not have the record, or it predates a rebuild

The search for the record that replaced it takes at most 20 seconds. If several have the row's values,
it names one of them. Of a batch, the first 100 rows are traced.`,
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
