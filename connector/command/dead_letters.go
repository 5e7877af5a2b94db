package command

// The nyala dead-letters list command, and the printing of system tables.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// letterRecord lists the columns of nyala.dead_letters in the order in which they are printed.
var letterRecord = []string{"time", "connector", "topic", "partition", "offset", "stage", "reason", "key", "value", "headers", "timestamp"}

// Positions of columns in the rows of a letterStream: those of letterRecord, then the state.
const (
	letterTime, letterConnector, letterTopic, letterPartition, letterOffset = 0, 1, 2, 3, 4
	letterStage, letterReason, letterKey, letterValue, letterState          = 5, 6, 7, 8, 11
)

// The maximum number of characters printed for a key or value, and for a reason.
const (
	screenText = 60
	reasonText = 4000
)

func (p *program) deadLettersCommand() *cobra.Command {
	o := scanOptions{Request: query.Request{Order: query.OrderKey}}
	var state, connector string
	list := &cobra.Command{
		Use:   "list",
		Short: "List the records that could not be stored as rows, with the reasons",
		Long: `Lists the records that could not be stored as rows, with their offset, the reason they were
rejected, and their state:

  new        not replayed yet
  replayed   now stored as a row
  replaying  a replay was interrupted; the next one will finish it
  dropped    replayed into a range that the table no longer retains

To filter by other conditions, use nyala scan nyala.dead_letters.`,
		Args: arguments(),
	}
	t := p.target(list)
	list.Flags().Int64Var(&o.Limit, "limit", 100, "print at most this many `rows`; 0 means all")
	list.Flags().StringVar(&state, "state", "", "list only dead letters in this `state`: "+strings.Join(letterStates, ", "))
	list.Flags().StringVar(&connector, "connector", "", "list only dead letters from this `connector`")
	list.Flags().StringVar(&o.format, "format", "table", "output format: "+strings.Join(scanFormats, ", "))
	list.RunE = func(c *cobra.Command, _ []string) error {
		if state != "" && !slices.Contains(letterStates, state) {
			return usageError("--state %q: want one of %s", state, strings.Join(letterStates, ", "))
		}
		if err := o.check(); err != nil {
			return err
		}
		if o.format == formatParquet && isTerminal(p.stdout) {
			return usageError("--format parquet prints binary data: redirect it to a file")
		}
		if c.Flags().Changed("connector") {
			o.Where = []string{"connector = " + where.Quote(connector)}
		}
		return p.listLetters(c.Context(), t, state, o)
	}
	return onlyCommands(&cobra.Command{Use: "dead-letters", Short: "List, replay and delete records that could not be stored as rows"},
		list, p.replayCommand(), p.deleteLettersCommand())
}

// listLetters prints dead letters. The table format shows keys and values as text where possible.
func (p *program) listLetters(ctx context.Context, t *target, state string, o scanOptions) error {
	client, err := t.client(ctx)
	if err != nil {
		return err
	}
	l := systemList{table: schema.DeadLettersTable, limit: o.Limit, none: "no dead letters", block: letterBlock}
	limit := o.Limit
	if o.format == "table" {
		limit = tableLimit(l.limit) + 1 // the extra row shows whether there are more
	}
	in, at, err := openLetters(ctx, client, state, limit, o.Where...)
	if err != nil {
		return err
	}
	if o.format == "table" {
		return p.printSystem(in, l)
	}
	table := &remoteTable{name: schema.DeadLettersTable, schema: schema.DeadLetters()}
	return errors.Join(p.printRows(table, in, in.columns, at, o), in.Close())
}

// systemList describes how the rows of a system table are printed in the table format.
type systemList struct {
	table   string
	columns []string // the columns to read
	where   []string
	heads   []string // column headings for newGrid; nil if block prints the rows
	limit   int64    // 0 means query.TableRows
	none    string   // the message for an empty table
	cells   func(b *batch.Batch, row int) []any
	block   func(b *batch.Batch, row int) string // formats a wide row as several lines; if nil, cells is used
}

// tableLimit returns the number of rows that the table format prints for a --limit.
func tableLimit(limit int64) int64 { return min(cmp.Or(limit, query.TableRows), query.TableRows) }

// listSystem prints the rows of a system table in key order.
func (p *program) listSystem(ctx context.Context, t *target, l systemList) error {
	client, err := t.client(ctx)
	if err != nil {
		return err
	}
	table, err := openTable(ctx, client, l.table)
	if err != nil {
		return err
	}
	// The extra row shows whether there are more.
	in, err := table.read(ctx, query.Request{Columns: l.columns, Where: l.where, Order: query.OrderKey, Limit: tableLimit(l.limit) + 1})
	if err != nil {
		return err
	}
	return p.printSystem(in, l)
}

// printSystem prints a stream and closes it. The caller requests one more row than is printed, to
// detect whether more rows exist.
func (p *program) printSystem(in query.Stream, l systemList) error {
	g, blocks, shown := newGrid(l.heads...), strings.Builder{}, int64(0)
	rows, err := copyBatches(in, func(b *batch.Batch) error {
		for r := 0; r < b.Rows && shown < tableLimit(l.limit); r, shown = r+1, shown+1 {
			if l.block != nil {
				blocks.WriteString(l.block(b, r))
			} else {
				g.add(l.cells(b, r)...)
			}
		}
		return nil
	})
	if err := errors.Join(err, in.Close()); err != nil {
		return fmt.Errorf("table %s: %w", l.table, err)
	}
	if rows == 0 {
		fmt.Fprintln(p.stderr, l.none)
		return nil
	}
	if l.block != nil {
		_, err = io.WriteString(p.stdout, blocks.String())
	} else {
		err = g.write(p.stdout)
	}
	if err != nil {
		return err
	}
	if rows > shown {
		fmt.Fprintf(p.stderr, "there are more than %s: use --limit, or nyala scan %s\n", count(shown), l.table)
	}
	return nil
}

// letterBlock formats a dead letter as several lines: its source, the reason and its content.
func letterBlock(b *batch.Batch, row int) string {
	cell := func(column int) any { return systemCell(&b.Columns[column], row) }
	reason := truncateText(b.Columns[letterReason].Value(row).Bytes, reasonText)
	return fmt.Sprintf("%v  %v\n  from    %v: topic %v, partition %v, offset %v\n  %-7v %s\n  key     %v\n  value   %v\n\n",
		cell(letterTime), cell(letterState),
		cell(letterConnector), cell(letterTopic), cell(letterPartition), cell(letterOffset), cell(letterStage), reason, cell(letterKey),
		cell(letterValue))
}

// systemCell formats a value of a system table for display.
func systemCell(c *batch.Column, row int) any {
	switch v := c.Value(row); {
	case v.Null:
		return "-"
	case c.Type.Kind == schema.Binary || c.Type.Kind == schema.String:
		return shortText(v.Bytes)
	default:
		return string(schema.AppendText(nil, c.Type, v))
	}
}

// shortText truncates text to the width of a cell.
func shortText(b []byte) string { return truncateText(b, screenText) }

// truncateText formats bytes as one line, truncated to a number of characters. Control characters
// in text are escaped, because a terminal could interpret them. Invalid UTF-8 is shown in hex.
func truncateText(b []byte, most int) string {
	if !utf8.Valid(b) {
		if len(b) > most/2 {
			return fmt.Sprintf("0x%x… (%d bytes)", b[:most/2], len(b))
		}
		return fmt.Sprintf("0x%x", b)
	}
	var out strings.Builder
	runes := 0
	for _, r := range string(b) {
		runes++
		if runes > most {
			out.WriteString("…")
			break
		}
		if unicode.IsPrint(r) {
			out.WriteRune(r)
		} else {
			fmt.Fprintf(&out, "\\u%04x", r)
		}
	}
	return out.String()
}
