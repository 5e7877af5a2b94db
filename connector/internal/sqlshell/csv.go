package sqlshell

// The conversion of DuckDB's CSV to the form that nyala scan prints.

import (
	"bytes"
	"io"
	"regexp"

	"nyala/internal/inert"
)

// csvWriter is a writer that rewrites DuckDB's CSV field by field. DuckDB prints an empty string as an
// empty field, so it is configured to print a marker for null. csvWriter then writes an empty string
// as "" and null as an empty field.
type csvWriter struct {
	out  io.Writer
	null string // the marker; empty if DuckDB has none
	safe bool   // mark formulas as text

	field    []byte // the current, incomplete field, with its quotes
	inQuotes bool
}

// Write implements io.Writer.
func (w *csvWriter) Write(b []byte) (int, error) {
	var out []byte
	for _, c := range b {
		if c == '"' {
			w.inQuotes = !w.inQuotes
		}
		if w.inQuotes || (c != ',' && c != '\n') {
			w.field = append(w.field, c)
			continue
		}
		field := bytes.TrimSuffix(w.field, []byte{'\r'})
		out = append(append(w.appendField(out, field), w.field[len(field):]...), c)
		w.field = w.field[:0]
	}
	if _, err := w.out.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// flush writes what follows the last separator.
func (w *csvWriter) flush() error {
	_, err := w.out.Write(w.field)
	return err
}

// plainNumber matches the numbers that DuckDB prints. Its CSV does not indicate which columns are
// text.
var plainNumber = regexp.MustCompile(`^-?\d+(\.\d+)?(e[+-]?\d+)?$`)

func (w *csvWriter) appendField(out, field []byte) []byte {
	switch {
	case string(field) == w.null:
		return out
	case len(field) == 0:
		return append(out, `""`...)
	case !w.safe || plainNumber.Match(field):
		return append(out, field...)
	case field[0] == '"':
		return inert.AppendCell(append(out, '"'), field[1:])
	}
	return inert.AppendCell(out, field)
}
