package command

// The nyala get command.

import (
	"bufio"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// getKeys is the number of keys in one request, whose response a node must hold in memory.
const getKeys = 1000

func (p *program) getCommand() *cobra.Command {
	var o scanOptions
	c := &cobra.Command{
		Use:   "get TABLE KEY...",
		Short: "Print the rows that have certain primary keys",
		Long: `Prints the row of each KEY, in the keys' order and as of one instant: now, or the --at time.

A KEY has a value for each column of the primary key: 42, id=42, 7,42 or tenant=7,id=42. It may
also be a JSON object, in which a value can contain any character. With - as the KEY, the keys are
read from stdin, one per line.

Keys that the table does not have are named on stderr, and the exit status is then 3.`,
		Example: `  nyala get users 42 43
  nyala get events tenant=7,id=42 --columns url --json
  nyala get events - --format csv < keys.txt`,
		Args: atLeast("TABLE", "KEY"),
	}
	t := p.target(c)
	f := c.Flags()
	f.StringArrayVar(&o.Columns, "columns", nil, "print only these columns or paths, as comma-separated `names` (default: all)")
	f.StringVar(&o.at, "at", "", "read the table as of this `time`: 2026-11-20T10:00:00Z, '2026-11-20 10:00' or '5m ago' (default: now)")
	f.StringVar(&o.format, "format", "table", "output format: "+strings.Join(query.Formats, ", "))
	asJSON := f.Bool("json", false, "the same as --format ndjson")
	c.MarkFlagsMutuallyExclusive("json", "format")
	c.RunE = func(c *cobra.Command, args []string) error {
		if *asJSON {
			o.format = "ndjson"
		} else if !slices.Contains(query.Formats, query.FormatOf(o.format)) {
			return usageError("--format %q: want one of %s", o.format, strings.Join(query.Formats, ", "))
		}
		return p.get(c.Context(), t, args[0], args[1:], o)
	}
	return c
}

func (p *program) get(ctx context.Context, t *target, name string, keys []string, o scanOptions) error {
	table, err := o.open(ctx, t, name)
	if err != nil {
		return err
	}
	plan, err := table.bind(o.Request)
	if err != nil {
		return err
	}
	if slices.Equal(keys, []string{"-"}) {
		lines := bufio.NewScanner(p.stdin)
		for keys = nil; lines.Scan(); {
			if strings.TrimSpace(lines.Text()) != "" {
				keys = append(keys, lines.Text())
			}
		}
		if err := lines.Err(); err != nil {
			return fmt.Errorf("stdin: after %s: %w", plural(len(keys), "key"), err)
		}
	}
	objects := make([]json.RawMessage, len(keys))
	for i, key := range keys {
		if objects[i], err = keyObject(table.schema, key); err != nil {
			return usageError("key %q: %v", key, err)
		}
	}
	columns := slices.Clone(plan.Columns)
	for i, c := range columns {
		if c.Type.Nested() { // it is printed as the JSON that the node sends
			columns[i] = schema.Column{Name: c.Name, Type: schema.Type{Kind: schema.JSON}}
		}
	}
	out, err := query.NewRowWriter(o.format, columns, p.stdout)
	at, absent := query.Request{At: o.At}.Values(), 0
	for first := 0; err == nil && first < len(keys); first += getKeys {
		var rows []map[string]json.RawMessage
		rows, err = table.get(ctx, objects[first:min(first+getKeys, len(keys))], namesOf(columns), at)
		found := batch.NewBuilder(columns, len(rows))
		for i := 0; err == nil && i < len(rows); i++ {
			if rows[i] == nil {
				absent++
				fmt.Fprintf(p.stderr, "no row has the key %s\n", keys[first+i])
			} else {
				err = appendObject(found, columns, rows[i])
			}
		}
		if err == nil {
			err = out.Write(new(found.View()))
		}
	}
	if err != nil {
		return err
	}
	if err := out.Close(); err != nil || absent == 0 {
		return err
	}
	return &exitError{exitNotHealthy, fmt.Errorf("table %s lacks %d of %s", name, absent, plural(len(keys), "key"))}
}

// get requests the rows of some keys. It sets the parameter at, so that later requests have the
// timestamp of the first.
func (t *remoteTable) get(ctx context.Context, keys []json.RawMessage, columns []string, at url.Values) ([]map[string]json.RawMessage,
	error) {
	res, err := t.client.Do(ctx, http.MethodPost, "/api/v1/tables/"+t.name+"/get", at, map[string]any{"keys": keys, "columns": columns})
	if remote, ok := errors.AsType[*api.RemoteError](err); ok && remote.Code == "not_found" {
		return nil, fmt.Errorf("get needs a newer nyala on node %s: upgrade it, or select another node with --server", t.client.Server)
	} else if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	at.Set("at", res.Header.Get(api.TimestampHeader))
	var body struct{ Rows []map[string]json.RawMessage }
	if err := json.NewDecoder(res.Body).Decode(&body); err != nil || len(body.Rows) != len(keys) {
		return nil, errors.Join(fmt.Errorf("response from %s: want %s", t.client.Server, plural(len(keys), "row")), err)
	}
	return body.Rows, nil
}

// keyObject converts a key as people type it to a valid JSON object.
func keyObject(s *schema.Schema, key string) (object []byte, err error) {
	object = []byte(key)
	if !strings.HasPrefix(key, "{") || !json.Valid(object) {
		parts := []string{key}
		if len(s.Key) > 1 {
			in := csv.NewReader(strings.NewReader(key))
			in.LazyQuotes, in.TrimLeadingSpace = true, true
			if parts, err = in.Read(); err != nil || len(parts) != len(s.Key) {
				return nil, fmt.Errorf("want %d values with commas between them, for %s", len(s.Key), strings.Join(keyNames(s), ","))
			}
		}
		values := map[string]string{}
		for i, part := range parts {
			name, value, named := strings.Cut(part, "=")
			name = strings.TrimSpace(name)
			if !named || !slices.Contains(keyNames(s), name) {
				name, value = s.Columns[s.Key[i]].Name, part
			}
			if i := s.Position(name); s.Columns[i].Type.Kind != schema.String {
				value = strings.TrimSpace(value)
			}
			values[name] = value
		}
		object, _ = json.Marshal(values) // strings cannot fail
	}
	_, err = query.ParseKey(s, object)
	return object, err
}

func keyNames(s *schema.Schema) (names []string) {
	for _, k := range s.Key {
		names = append(names, s.Columns[k].Name)
	}
	return names
}

// appendObject appends a row that a node has printed as JSON.
func appendObject(to *batch.Builder, columns []schema.Column, row map[string]json.RawMessage) error {
	for i, c := range columns {
		text, v := string(row[c.Name]), schema.Null
		if text != "null" {
			if c.Type.Kind != schema.JSON {
				_ = json.Unmarshal(row[c.Name], &text) // only a string needs it
			}
			var err error
			if v, err = schema.ParseValue(c.Type, text); err != nil {
				return fmt.Errorf("column %s: %w: the table may have changed during the read", c.Name, err)
			}
		}
		to.Columns[i].AppendValue(v)
	}
	return nil
}
