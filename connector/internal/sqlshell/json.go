package sqlshell

// JSON in nyala sql. Iceberg has no such type, so engines see a json column as text.
//
// A view with DuckDB's JSON type adds lookups such as props['plan']. DuckDB compares and sorts their
// results as text, or rounds them to the type of the other operand, so the greatest of 9 and 120 is 9.
// No type of DuckDB 1.5 avoids that, not even VARIANT. So the statements are searched for such lookups.

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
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

// prepareJSON checks the lookups of a QUERY, or else of standard input. It returns the statements that
// create the views, and the input for DuckDB. The prompt cannot be checked, so it gets no views.
func (s *Shell) prepareJSON(ctx context.Context) (views string, stdin io.Reader, _ error) {
	var query string
	if s.Query != nil {
		query = *s.Query
	}
	tables, err := s.jsonTables(ctx, query)

	stdin = s.Stdin
	switch {
	case err != nil || len(tables) == 0:
		return "", stdin, err
	case s.ShowsPrompt:
		fmt.Fprintln(s.Stderr, "A json column is text here. Read its values as in (props->>'plan') and (props->>'revenue')::double.")
		return "", stdin, nil
	case s.Query == nil && stdin != nil:
		stdin = &checkedScript{in: bufio.NewReader(stdin), unnamed: slices.Clone(tables), warnings: s.Stderr}
	default:
		err = checkLookups(query, namedTables(query, tables), s.Stderr)
	}
	return jsonViews(tables, s.Format == "ndjson"), stdin, err
}

// checkLookups rejects a lookup that is certainly compared as JSON, and warns of the others.
func checkLookups(script string, tables []jsonTable, warnings io.Writer) error {
	for _, l := range comparedLookups(script, tables) {
		if l.isCertain {
			return UsageError(l.advice())
		}
		fmt.Fprintln(warnings, "warning:", l.advice())
	}
	return nil
}

func namedTables(script string, tables []jsonTable) []jsonTable {
	return slices.DeleteFunc(slices.Clone(tables), func(t jsonTable) bool { return !mayName(script, t.name) })
}

// checkedScript passes a script on, and checks each statement first. It does not wait for the end, because
// the program that writes the script may wait for a result.
type checkedScript struct {
	in             *bufio.Reader
	named, unnamed []jsonTable // by the statements so far, which may have created views of them
	warnings       io.Writer
	checked        bytes.Buffer
}

// Read implements io.Reader.
func (s *checkedScript) Read(p []byte) (int, error) {
	if s.checked.Len() == 0 {
		statement, err := s.nextStatement()
		if err != nil && err != io.EOF {
			return 0, err
		}
		s.named = append(s.named, namedTables(statement, s.unnamed)...)
		s.unnamed = slices.DeleteFunc(s.unnamed, func(t jsonTable) bool { return mayName(statement, t.name) })
		if err := checkLookups(statement, s.named, s.warnings); err != nil {
			return 0, err
		}
		s.checked.WriteString(statement)
	}
	return s.checked.Read(p)
}

// nextStatement reads up to a line that ends with a semicolon, or is a dot command.
func (s *checkedScript) nextStatement() (string, error) {
	var statement strings.Builder
	for {
		line, err := s.in.ReadString('\n')
		statement.WriteString(line)
		if err != nil || strings.HasSuffix(strings.TrimSpace(line), ";") || dotCommand.MatchString(line) {
			return statement.String(), err
		}
	}
}

// jsonTables lists the tables with JSON values that a query may name, or all if it is empty. Creating a
// view loads its table, so a query should not get the others.
func (s *Shell) jsonTables(ctx context.Context, query string) (tables []jsonTable, _ error) {
	names, err := s.tableNames(ctx)
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		if query != "" && !mayName(query, name) {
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

func mayName(script, table string) bool {
	return regexp.MustCompile(`(?i)(^|\W)` + regexp.QuoteMeta(table) + `(\W|$)`).MatchString(script)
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
