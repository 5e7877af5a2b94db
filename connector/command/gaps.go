package command

// The nyala gaps command.

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// gapColumns lists the columns of nyala.gaps in the order in which they are printed.
var gapColumns = []string{"time", "connector", "topic", "partition", "first", "next", "reason"}

func (p *program) gapsCommand() *cobra.Command {
	o := scanOptions{Request: query.Request{Order: query.OrderKey}}
	var asJSON, all bool
	c := &cobra.Command{
		Use:   "gaps",
		Short: "List the offsets that were never read",
		Long: `Lists the offsets that were never read, from FIRST up to but not including NEXT.
LOST counts offsets, some of which may not have had a record.

Either nyala connector seek skipped them, or Kafka deleted them first. Offsets that start_from or a
commit of the consumer group left out are not losses, so only --all lists them. To filter by
conditions, use nyala scan nyala.gaps.

The reason rowset_dropped stands for rows that nyala unsafe drop-rowset has given up. Such a line
names a table and an object instead of a connector and a topic, and LOST counts rows. The reason
tablet_lost stands for a tablet that may lack rows after nyala unsafe recover, and tablet_reordered
for one whose rows may have the values of older records. Such a line names the table and the tablet,
and the number of rows is unknown.`,
		Args: arguments(),
	}
	t := p.target(c)
	c.Flags().Int64Var(&o.Limit, "limit", 100, "print at most this many `rows`; 0 means all")
	c.Flags().StringVar(&o.format, "format", "table", "output format: "+strings.Join(scanFormats, ", "))
	c.Flags().BoolVar(&asJSON, "json", false, "same as --format ndjson")
	c.Flags().BoolVar(&all, "all", false, "also list the offsets before the start of each connector")
	c.MarkFlagsMutuallyExclusive("format", "json")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if asJSON {
			o.format = "ndjson"
		}
		none := "no gaps: nothing was lost before it was read"
		if !all {
			o.Where = []string{"reason != '" + ingest.GapStartFrom + "'", "reason != '" + ingest.GapGroupCommit + "'"}
			none += "\n--all also lists the offsets before the start of each connector"
		}
		if o.format != "table" {
			o.Columns = gapColumns
			return p.scan(c.Context(), t, schema.GapsTable, o)
		}
		if err := o.check(); err != nil {
			return err
		}
		return p.listSystem(c.Context(), t, systemList{
			table: schema.GapsTable, columns: gapColumns, where: o.Where, limit: o.Limit, none: none,
			cells: gapCells, heads: []string{"TIME", "CONNECTOR", "TOPIC", ">PARTITION", ">FIRST", ">NEXT", ">LOST", "REASON"},
		})
	}
	return c
}

func gapCells(b *batch.Batch, row int) []any {
	var cells []any
	for i := range b.Columns {
		if i == 6 && slices.Contains([]string{api.GapTabletLost, api.GapTabletReordered}, string(b.Columns[i].Bytes(row))) {
			cells = append(cells, "?")
		} else if i == 6 {
			cells = append(cells, count(b.Columns[5].Int(row)-b.Columns[4].Int(row)))
		}
		cells = append(cells, systemCell(&b.Columns[i], row))
	}
	return cells
}
