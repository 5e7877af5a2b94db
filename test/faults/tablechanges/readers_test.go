//go:build external

package tablechanges

// The model, and the readers that are compared with it.

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

// model is what a table must contain. Values are compared as CSV text, so they must need no quotes.
type model struct {
	table   string // "" means events
	export  string // the export's folder; "" means the table's name
	columns string // all columns in order, separated by commas
	// row edits a copy of a record's fields into its row, and reports whether it has one. Without it,
	// each column has the field of its name. A missing field is null.
	row func(rec record, row map[string]any) bool
	// key returns the record's primary key; nil means its id. The last row of each key remains.
	key func(record) any
}

// rows returns the sorted rows that result from the records.
func (m model) rows(records []record) []string {
	rows := map[any]string{}
	for _, rec := range records {
		row := maps.Clone(rec.fields)
		if m.row != nil && !m.row(rec, row) {
			continue
		}
		cells := strings.Split(m.columns, ",")
		for i, name := range cells {
			cells[i] = ""
			if row[name] != nil {
				cells[i] = fmt.Sprint(row[name])
			}
		}
		var key any = rec.id
		if m.key != nil {
			key = m.key(rec)
		}
		rows[key] = strings.Join(cells, ",")
	}
	return slices.Sorted(maps.Values(rows))
}

// expect pauses the load, and waits until a scan has the model's rows. DuckDB must then read the
// same from the live table and from the next export. The load resumes afterwards.
func (r *trial) expect(m model) {
	r.Helper()
	if m.table == "" {
		m.table = "events"
	}
	if m.export == "" {
		m.export = m.table
	}
	want := append([]string{m.columns}, m.rows(r.load.pause())...)
	r.cluster.Await(r, "nyala scan", func() error {
		out, err := r.try("scan", m.table, "--format", "csv")
		if err != nil {
			return err
		}
		return compare("nyala scan", strings.Split(strings.TrimSpace(out), "\n"), want)
	})
	r.cluster.Await(r, "DuckDB", func() error { return r.duckdb.compare(fmt.Sprintf("nyala.main.%q", m.table), want) })
	r.cluster.Await(r, "the export", func() error {
		client := api.Client{Server: r.cluster.Any().HTTP, HTTP: http.DefaultClient}
		res, err := client.Do(r.Context(), http.MethodPost, "/api/v1/exports", nil, nil)
		if err != nil {
			return err
		}
		return res.Body.Close()
	})
	rig.Check(r, r.duckdb.compare(fmt.Sprintf("iceberg_scan('%s')", filepath.Join(r.exports, m.export)), want))
	r.Logf("%d rows of %s are equal in all readers", len(want)-1, m.columns)
	r.load.resume()
}

// compare compares a header and unsorted rows with a header and sorted rows.
func compare(reader string, got, want []string) error {
	slices.Sort(got[1:])
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s: got %q in %d rows, want %q in %d", reader, got[i], len(got)-1, want[i], len(want)-1)
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s: got %d rows, want %d", reader, len(got)-1, len(want)-1)
	}
	return nil
}

// session is a DuckDB process that is attached to the first node, and keeps its caches.
type session struct {
	requests *json.Encoder
	answers  *json.Decoder
}

func startSession(r *trial) *session {
	python, err := foreign.Python("../../interop/engines/requirements.txt")
	rig.Check(r, err)
	cmd := exec.Command(python, "-B", "../../interop/engines/engine.py", "duckdb", "http://"+r.cluster.Nodes[0].HTTP+"/iceberg")
	cmd.Stderr, cmd.Env = os.Stderr, append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true", "TZ=UTC")
	in, err := cmd.StdinPipe()
	rig.Check(r, err)
	out, err := cmd.StdoutPipe()
	rig.Check(r, err)
	p, err := child.Start(cmd)
	rig.Check(r, err)
	r.Cleanup(p.Kill)
	s := &session{json.NewEncoder(in), json.NewDecoder(out)}
	_, err = s.query("select 'attached'")
	rig.Check(r, err)
	return s
}

// query runs a statement that returns one column of text.
func (s *session) query(sql string) ([]string, error) {
	var answer struct {
		Rows  []string
		Error string
	}
	if err := errors.Join(s.requests.Encode(map[string]string{"sql": sql}), s.answers.Decode(&answer)); err != nil {
		return nil, err
	}
	if answer.Error != "" {
		return nil, fmt.Errorf("%s: %s", sql, answer.Error)
	}
	for i, row := range answer.Rows {
		text, err := hex.DecodeString(row)
		if err != nil {
			return nil, err
		}
		answer.Rows[i] = string(text)
	}
	return answer.Rows, nil
}

// compare compares a relation with a header and sorted rows.
func (s *session) compare(from string, want []string) error {
	names, err := s.query("select column_name from (describe from " + from + ")")
	if err != nil {
		return err
	}
	rows, err := s.query(`select concat("` + strings.Join(names, `", ',', "`) + `") from ` + from)
	if err != nil {
		return err
	}
	return compare("DuckDB, "+from, append([]string{strings.Join(names, ",")}, rows...), want)
}
