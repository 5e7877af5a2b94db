package command

// The types of nyala sql: json columns, and the conversion of DuckDB's CSV to the form that nyala
// scan prints.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"

	"nyala/connector/api"
	"nyala/connector/live"
	"nyala/internal/inert"
	"nyala/store/schema"
)

// sqlCSV is a writer that rewrites DuckDB's CSV field by field. DuckDB prints an empty string as an
// empty field, so it is configured to print a marker for null. sqlCSV then writes an empty string
// as "" and null as an empty field.
type sqlCSV struct {
	out  io.Writer
	null string // the marker; empty if DuckDB has none
	safe bool   // mark formulas as text

	field    []byte // the current, incomplete field, with its quotes
	inQuotes bool
}

// Write implements io.Writer.
func (w *sqlCSV) Write(b []byte) (int, error) {
	var out []byte
	for _, c := range b {
		if c == '"' {
			w.inQuotes = !w.inQuotes
		}
		if w.inQuotes || c != ',' && c != '\n' {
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
func (w *sqlCSV) flush() error {
	_, err := w.out.Write(w.field)
	return err
}

// plainNumber matches the numbers that DuckDB prints. Its CSV does not indicate which columns are
// text.
var plainNumber = regexp.MustCompile(`^-?\d+(\.\d+)?(e[+-]?\d+)?$`)

func (w *sqlCSV) appendField(out, field []byte) []byte {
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

// The JSON type for nyala sql. Iceberg has none, so engines see a json column as text.

// jsonViews returns statements that shadow each table that has json columns with a view of the same
// name. Creating a view loads its table, so a query gets only the views that it may name. oneLine
// replaces line breaks, which JSON has only between tokens.
func jsonViews(ctx context.Context, client *api.Client, query string, oneLine bool) (views string, err error) {
	var tables struct{ Identifiers []struct{ Name string } }
	if err := client.Get(ctx, live.CatalogPath+"/v1/namespaces/main/tables", nil, &tables); err != nil {
		return "", err
	}
	for _, t := range tables.Identifiers {
		if query != "" && !regexp.MustCompile(`(?i)(^|\W)`+regexp.QuoteMeta(t.Name)+`(\W|$)`).MatchString(query) {
			continue
		}
		var detail api.TableDetail
		if err := client.Get(ctx, "/api/v1/tables/"+url.PathEscape(t.Name), nil, &detail); err != nil {
			return "", err
		}
		var casts []string
		for _, c := range detail.Schema.Columns {
			text := sqlName(c.Name)
			if oneLine {
				text = fmt.Sprintf("replace(replace(%s, chr(10), ' '), chr(13), ' ')", text)
			}
			if c.Type == schema.JSON.String() { // what DuckDB's parser rejects stays text
				casts = append(casts, fmt.Sprintf("coalesce(try_cast(%s AS JSON), to_json(%s)) AS %[2]s", text, sqlName(c.Name)))
			}
		}
		if casts != nil {
			views += fmt.Sprintf(" CREATE TEMP VIEW %s AS SELECT * REPLACE (%s) FROM nyala.main.%[1]s;",
				sqlName(t.Name), strings.Join(casts, ", "))
		}
	}
	return views, nil
}

func sqlName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
