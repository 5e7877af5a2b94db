package sqlshell

// JSON in nyala sql. Iceberg has no such type, so engines see a json column as text.
//
// A view with DuckDB's JSON type adds lookups such as props['plan']. DuckDB compares and sorts their
// results as text, or rounds them to the type of the other operand, so the greatest of 9 and 120 is 9.
// No type of DuckDB 1.5 avoids that, not even VARIANT. So the statements are searched for such lookups.

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/dialect"
	"nyala/store/schema"
)

// jsonTable is a table that has JSON values.
type jsonTable struct {
	name    string
	columns []string // of type json
	maps    []string // of type map<string,json>
}

// jsonTables returns those of the named tables that have JSON values. It omits those that a QUERY does not name,
// because creating a view loads its table.
func (s *Shell) jsonTables(ctx context.Context, names []string, query piece) (tables []jsonTable, _ error) {
	for _, name := range names {
		if s.Query != nil && !mayName(query.sql, name) {
			continue
		}
		var detail api.TableDetail
		if err := s.Client.Get(ctx, "/api/v1/tables/"+url.PathEscape(name), nil, &detail); err != nil {
			return nil, err
		}

		t := jsonTable{name: name}
		for _, c := range detail.Schema.Columns {
			if c.Type == schema.JSON.String() {
				t.columns = append(t.columns, c.Name)
			} else if isMapOfJSON(c) {
				t.maps = append(t.maps, c.Name)
			}
		}
		if t.columns != nil || t.maps != nil {
			tables = append(tables, t)
		}
	}
	return tables, nil
}

func isMapOfJSON(c api.ExportColumn) bool {
	parsed, err := api.ParseColumns([]api.ExportColumn{c}) // a type of a newer release is not one
	return err == nil && parsed[0].Type.Kind == schema.Map && parsed[0].Element().Type.Kind == schema.JSON
}

// jsonViews returns statements that shadow each table that has json columns with a view of the same
// name. oneLine replaces line breaks, which JSON has only between tokens.
func jsonViews(tables []jsonTable, oneLine bool) (views string) {
	for _, t := range tables {
		var casts []string
		for _, name := range t.columns {
			text := dialect.QuoteName(name)
			if oneLine {
				text = fmt.Sprintf("replace(replace(%s, chr(10), ' '), chr(13), ' ')", text)
			}
			// What DuckDB's parser rejects stays text.
			casts = append(casts, fmt.Sprintf("coalesce(try_cast(%s AS JSON), to_json(%s)) AS %[2]s", text, dialect.QuoteName(name)))
		}
		if casts != nil {
			views += fmt.Sprintf(" CREATE TEMP VIEW %s AS SELECT * REPLACE (%s) FROM nyala.main.%[1]s;",
				dialect.QuoteName(t.name), strings.Join(casts, ", "))
		}
	}
	return views
}
