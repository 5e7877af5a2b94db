package query

// Formats rows as an aligned table, CSV or NDJSON, and converts JSON columns to strings for
// Parquet.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"

	"nyala/internal/inert"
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
	name = strings.ToLower(strings.TrimSpace(name))
	switch name {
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
	out := buffer{to: w}
	switch format {
	case "table":
		return newTableWriter(columns, w), nil
	case "csv", SafeCSV:
		return newCSVWriter(columns, out, format == SafeCSV)
	case "ndjson":
		return &jsonWriter{buffer: out, objects: NewObjects(columns), after: "\n"}, nil
	}
	return nil, fmt.Errorf("query: format %q is unknown, want one of %v", format, Formats)
}

// buffer collects rows until they are worth a write. It grows on demand, because most responses are
// far smaller than that.
type buffer struct {
	to   io.Writer
	text []byte
}

func (b *buffer) endRow(end string) error {
	b.text = append(b.text, end...)
	if len(b.text) < 64<<10 {
		return nil
	}
	return b.Close()
}

// Close writes what has been collected.
func (b *buffer) Close() (err error) {
	if len(b.text) > 0 {
		_, err = b.to.Write(b.text)
		b.text = b.text[:0]
	}
	return err
}

// csvWriter follows RFC 4180. A null is an empty field, and an empty string has quotes, so that the
// two differ.
type csvWriter struct {
	buffer
	columns []schema.Column
	cell    []byte
	safe    bool   // see SafeCSV
	marked  []byte // a cell with its apostrophes
}

func newCSVWriter(columns []schema.Column, out buffer, safe bool) (*csvWriter, error) {
	w := &csvWriter{buffer: out, columns: columns, safe: safe}
	for i, c := range columns {
		w.field(i, []byte(c.Name), schema.String)
	}
	return w, w.endRow("\n")
}

func (w *csvWriter) field(i int, text []byte, kind schema.Kind) {
	if w.safe && (schema.Type{Kind: kind}.Layout() == schema.Bytes) {
		w.marked = inert.AppendCell(w.marked[:0], text)
		text = w.marked
	}
	if i > 0 {
		w.text = append(w.text, ',')
	}
	plain := len(text) > 0
	for _, c := range text {
		if c == '"' || c == ',' || c == '\n' || c == '\r' {
			plain = false
		}
	}
	if plain {
		w.text = append(w.text, text...)
		return
	}
	w.text = append(w.text, '"')
	for _, c := range text {
		if c == '"' {
			w.text = append(w.text, '"')
		}
		w.text = append(w.text, c)
	}
	w.text = append(w.text, '"')
}

func (w *csvWriter) Write(b *batch.Batch) error {
	for r := range b.Rows {
		for i := range b.Columns {
			if c := &b.Columns[i]; !c.IsNull(r) {
				w.cell = w.columns[i].AppendText(w.cell[:0], c.Value(r))
				w.field(i, w.cell, c.Type.Kind)
			} else if i > 0 {
				w.text = append(w.text, ',')
			}
		}
		if err := w.endRow("\n"); err != nil {
			return err
		}
	}
	return nil
}

// Objects formats rows as JSON objects.
type Objects struct {
	columns []schema.Column
	names   [][]byte // `"name":`, after a comma for all but the first
}

// NewObjects returns the format for rows that start with these columns.
func NewObjects(columns []schema.Column) Objects {
	o, all := Objects{columns, make([][]byte, len(columns))}, make([]byte, 0, 16*len(columns))
	for i := range columns {
		start := len(all)
		if i > 0 {
			all = append(all, ',')
		}
		all = append(schema.AppendJSONString(all, []byte(columns[i].Name)), ':')
		o.names[i] = all[start:]
	}
	return o
}

// Append appends a row of b.
func (o Objects) Append(dst []byte, b *batch.Batch, row int) []byte {
	dst = append(dst, '{')
	for i, name := range o.names {
		dst = o.columns[i].AppendJSON(append(dst, name...), b.Columns[i].Value(row))
	}
	return append(dst, '}')
}

// jsonWriter writes an object for each row: one per line, or all in one array.
type jsonWriter struct {
	buffer
	objects       Objects
	before, after string // of the next object
	end           string // completes the array
}

// NewJSONArrayWriter creates a writer of one JSON array, which has an object for each row.
func NewJSONArrayWriter(columns []schema.Column, w io.Writer) RowWriter {
	return &jsonWriter{buffer: buffer{to: w}, objects: NewObjects(columns), before: "[\n", end: "[]\n"}
}

func (w *jsonWriter) Write(b *batch.Batch) error {
	w.text = slices.Grow(w.text, min(b.Rows*len(b.Columns)*20+int(b.MemoryBytes()), 72<<10-len(w.text)))
	for r := range b.Rows {
		w.text = w.objects.Append(append(w.text, w.before...), b, r)
		if w.end != "" {
			w.before, w.end = ",\n", "\n]\n"
		}
		if err := w.endRow(w.after); err != nil {
			return err
		}
	}
	return nil
}

func (w *jsonWriter) Close() error {
	w.text = append(w.text, w.end...)
	return w.buffer.Close()
}

// tableWriter aligns columns for a terminal. It shows the first TableRows rows.
type tableWriter struct {
	columns []schema.Column
	out     io.Writer
	table   table.Writer
	rows    int
	cell    []byte
}

func newTableWriter(columns []schema.Column, out io.Writer) *tableWriter {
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
	_, err := fmt.Fprintln(w.out, w.table.Render())
	if err == nil && w.rows == TableRows {
		_, err = fmt.Fprintf(w.out, "(the first %d rows: use --limit or --where for fewer, --format csv for all)\n", TableRows)
	}
	return err
}

// Converts JSON columns to strings for Parquet files, because Polars rejects Parquet's JSON type.
