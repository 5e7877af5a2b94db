package query

// Formats rows as an aligned table, CSV or NDJSON.

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"

	"nyala/connector/internal/inert"
	"nyala/store/batch"
	"nyala/store/schema"
)

// RowWriter writes batches of rows in one format. Close flushes it, but does not close the
// underlying writer.
type RowWriter interface {
	Write(b *batch.Batch) error
	Close() error
}

// Formats are the names that NewRowWriter accepts.
var Formats = []string{"table", "csv", SafeCSV, "ndjson"}

// SafeCSV is CSV in which text that a spreadsheet would evaluate is prefixed with an apostrophe.
const SafeCSV = "csv-safe"

// FormatOf normalizes a format name: it ignores case, and resolves the aliases of NDJSON.
func FormatOf(name string) string {
	switch name = strings.ToLower(strings.TrimSpace(name)); name {
	case "json", "jsonl", "jsonlines":
		return "ndjson"
	}
	return name
}

// TableRows is how many rows the table format shows. It must hold them all in memory to align the
// columns.
const TableRows = 10_000

// NewRowWriter creates a writer of the named format for rows with the given columns.
func NewRowWriter(format string, columns []schema.Column, w io.Writer) (RowWriter, error) {
	out := bufio.NewWriterSize(w, 64<<10)
	switch format {
	case "table":
		return newTableWriter(columns, out), nil
	case "csv", SafeCSV:
		return newCSVWriter(columns, out, format == SafeCSV)
	case "ndjson":
		return newNDJSONWriter(columns, out), nil
	}
	return nil, fmt.Errorf("query: format %q is unknown, want one of %v", format, Formats)
}

// csvWriter follows RFC 4180. A null is an empty field, and an empty string has quotes, so that the
// two differ.
type csvWriter struct {
	columns []schema.Column
	out     *bufio.Writer
	line    []byte
	cell    []byte
	safe    bool   // see SafeCSV
	marked  []byte // a cell with its apostrophes
}

func newCSVWriter(columns []schema.Column, out *bufio.Writer, safe bool) (*csvWriter, error) {
	w := &csvWriter{columns: columns, out: out, safe: safe}
	for i, c := range columns {
		w.field(i, []byte(c.Name), schema.String)
	}
	return w, w.endLine()
}

func (w *csvWriter) field(i int, text []byte, kind schema.Kind) {
	if w.safe && (schema.Type{Kind: kind}.Layout() == schema.Bytes) {
		w.marked = inert.AppendCell(w.marked[:0], text)
		text = w.marked
	}
	if i > 0 {
		w.line = append(w.line, ',')
	}
	plain := len(text) > 0
	for _, c := range text {
		if c == '"' || c == ',' || c == '\n' || c == '\r' {
			plain = false
		}
	}
	if plain {
		w.line = append(w.line, text...)
		return
	}
	w.line = append(w.line, '"')
	for _, c := range text {
		if c == '"' {
			w.line = append(w.line, '"')
		}
		w.line = append(w.line, c)
	}
	w.line = append(w.line, '"')
}

func (w *csvWriter) endLine() error {
	w.line = append(w.line, '\n')
	_, err := w.out.Write(w.line)
	w.line = w.line[:0]
	return err
}

func (w *csvWriter) Write(b *batch.Batch) error {
	for r := range b.Rows {
		for i := range b.Columns {
			if c := &b.Columns[i]; !c.IsNull(r) {
				w.cell = w.columns[i].AppendText(w.cell[:0], c.Value(r))
				w.field(i, w.cell, c.Type.Kind)
			} else if i > 0 {
				w.line = append(w.line, ',')
			}
		}
		if err := w.endLine(); err != nil {
			return err
		}
	}
	return nil
}

func (w *csvWriter) Close() error { return w.out.Flush() }

// ndjsonWriter writes one JSON object per line.
type ndjsonWriter struct {
	columns []schema.Column
	names   [][]byte // `"name":`
	out     *bufio.Writer
	line    []byte
}

func newNDJSONWriter(columns []schema.Column, out *bufio.Writer) *ndjsonWriter {
	w := &ndjsonWriter{columns: columns, out: out}
	for _, c := range columns {
		w.names = append(w.names, append(schema.AppendJSONString(nil, []byte(c.Name)), ':'))
	}
	return w
}

func (w *ndjsonWriter) Write(b *batch.Batch) error {
	for r := range b.Rows {
		if err := w.object("", b, r, "\n"); err != nil {
			return err
		}
	}
	return nil
}

// object writes a row between two separators.
func (w *ndjsonWriter) object(before string, b *batch.Batch, r int, after string) error {
	w.line = append(append(w.line[:0], before...), '{')
	for i := range b.Columns {
		if i > 0 {
			w.line = append(w.line, ',')
		}
		w.line = append(w.line, w.names[i]...)
		w.line = w.columns[i].AppendJSON(w.line, b.Columns[i].Value(r))
	}
	w.line = append(append(w.line, '}'), after...)
	_, err := w.out.Write(w.line)
	return err
}

func (w *ndjsonWriter) Close() error { return w.out.Flush() }

// jsonArrayWriter writes the objects of ndjsonWriter as one array.
type jsonArrayWriter struct {
	*ndjsonWriter
	before string // precedes the next object
	end    string // completes the array
}

// NewJSONArrayWriter creates a writer of one JSON array, which has an object for each row.
func NewJSONArrayWriter(columns []schema.Column, w io.Writer) RowWriter {
	return &jsonArrayWriter{newNDJSONWriter(columns, bufio.NewWriterSize(w, 64<<10)), "[\n", "[]\n"}
}

func (w *jsonArrayWriter) Write(b *batch.Batch) error {
	for r := range b.Rows {
		if err := w.object(w.before, b, r, ""); err != nil {
			return err
		}
		w.before, w.end = ",\n", "\n]\n"
	}
	return nil
}

func (w *jsonArrayWriter) Close() error {
	w.out.WriteString(w.end) // Flush returns its error
	return w.out.Flush()
}

// tableWriter aligns columns for a terminal. It shows the first TableRows rows.
type tableWriter struct {
	columns []schema.Column
	out     *bufio.Writer
	table   table.Writer
	rows    int
	cell    []byte
}

func newTableWriter(columns []schema.Column, out *bufio.Writer) *tableWriter {
	w := &tableWriter{columns: columns, out: out, table: table.NewWriter()}
	style := table.StyleLight
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = 0
	w.table.SetStyle(style)
	head := make(table.Row, len(columns))
	for i, c := range columns {
		head[i] = printable([]byte(c.Name))
	}
	w.table.AppendHeader(head)
	return w
}

func (w *tableWriter) Write(b *batch.Batch) error {
	for r := 0; r < b.Rows && w.rows < TableRows; r, w.rows = r+1, w.rows+1 {
		row := make(table.Row, len(b.Columns))
		for i := range b.Columns {
			w.cell = w.columns[i].AppendText(w.cell[:0], b.Columns[i].Value(r))
			row[i] = printable(w.cell)
		}
		w.table.AppendRow(row)
	}
	return nil
}

// printable quotes text with control characters, so that data cannot control the terminal.
func printable(text []byte) string {
	if bytes.ContainsFunc(text, inert.IsControl) {
		quoted, _ := json.Marshal(string(text)) // a string cannot fail
		text = inert.AppendEscaped(nil, quoted)
	}
	return string(text)
}

func (w *tableWriter) Close() error {
	fmt.Fprintln(w.out, w.table.Render())
	if w.rows == TableRows {
		fmt.Fprintf(w.out, "(the first %d rows: use --limit or --where for fewer, --format csv for all)\n", TableRows)
	}
	return w.out.Flush()
}
