//go:build external

package engines

// All tested readers of scheduled exports, behind one kind of request.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/internal/spark"
)

const oldSparkName = "spark-3.5"

// exportReader is an engine that returns the sorted rows of a request, in the form of engine.py.
type exportReader struct {
	name  string
	query func(request) ([]string, error)
}

// exportReaders are the engines by name.
type exportReaders struct {
	t      *testing.T
	byName map[string]exportReader
}

// startExportReaders starts each engine once. engine.py needs the address of a node, although it reads only
// files here.
func startExportReaders(t *testing.T, server string) *exportReaders {
	r := &exportReaders{t, map[string]exportReader{}}
	start := func(requirements string, names ...string) {
		for _, name := range names {
			r.byName[name] = exportReader{name, startEngine(t, requirements, name, server).query}
		}
	}
	r.byName[oldSparkName] = exportReader{oldSparkName, startOldSpark(t).query}
	fetchSpark(t)
	start("requirements-spark.txt", "spark")
	start("requirements.txt", "duckdb", "clickhouse", "pyiceberg", "polars")
	startTrino(t)
	start("requirements-trino.txt", "trino")
	return r
}

// each calls check for all engines at once, and waits for them.
func (r *exportReaders) each(check func(exportReader)) {
	var wg sync.WaitGroup
	for _, reader := range r.byName {
		wg.Go(func() { check(reader) })
	}
	wg.Wait()
}

// expect compares an engine's rows with sorted rows, of which there must be some.
func (r *exportReaders) expect(when string, reader exportReader, q request, want []string) {
	got, err := reader.query(q)
	switch {
	case err != nil:
		r.t.Errorf("%s, %s, %+v: %.1000v", when, reader.name, q, err)
	case len(want) == 0:
		r.t.Errorf("%s, %+v: the model has no rows, so the comparison would prove nothing", when, q)
	case !slices.Equal(got, want):
		r.t.Errorf("%s, %s, %+v: got %d rows, want %d; extra: %.60q; missing: %.60q", when, reader.name, q, len(got), len(want),
			someNotIn(got, want), someNotIn(want, got))
	}
}

// someNotIn returns the first few rows that a sorted list of others lacks.
func someNotIn(rows, others []string) (some []string) {
	for _, row := range rows {
		if _, found := slices.BinarySearch(others, row); !found && len(some) < 3 {
			some = append(some, row)
		}
	}
	return some
}

// oldSpark is Spark 3.5, which runs without Python.
type oldSpark struct{ *spark.Session }

func startOldSpark(t *testing.T) oldSpark {
	const catalog = "spark.sql.catalog.default_iceberg" // for tables that are loaded by path
	return oldSpark{spark.Start(t, spark.V35, spark.Settings{
		catalog:                    "org.apache.iceberg.spark.SparkCatalog",
		catalog + ".type":          "hadoop",
		catalog + ".warehouse":     t.TempDir(),
		catalog + ".cache-enabled": "false",
	})}
}

// query does what engine.py does with the fields Export, Snapshot, Paths, Where and SQL. A statement in SQL
// must return only integers and dates.
func (s oldSpark) query(q request) ([]string, error) {
	if q.Export != "" {
		options := fmt.Sprintf("path '%s'", q.Export)
		if q.Snapshot != 0 {
			options += fmt.Sprintf(", `snapshot-id` '%d'", q.Snapshot)
		}
		if _, err := s.SQL("create or replace temporary view export using iceberg options (" + options + ")"); err != nil {
			return nil, err
		}
	}

	var cells []string
	for _, column := range q.Paths {
		asText := map[string]string{"t": "unix_micros(t)", "pad": "lower(hex(pad))", "note": "lower(hex(note))"}
		cells = append(cells, cmp.Or(asText[column], column))
	}
	statement := cmp.Or(q.SQL, fmt.Sprintf("select %s from TABLE where %s", strings.Join(cells, ", "), cmp.Or(q.Where, "true")))
	objects, err := s.SQL(strings.ReplaceAll(statement, "TABLE", "export"))

	var rows []string
	for _, object := range objects {
		rows = append(rows, valuesOf(object))
	}
	slices.Sort(rows)
	return rows, err
}

// valuesOf returns the values of a flat JSON object in their order, separated by spaces.
func valuesOf(object string) string {
	tokens := json.NewDecoder(strings.NewReader(object))
	tokens.UseNumber()
	rig.Must(tokens.Token()) // the opening brace

	var values []string
	for tokens.More() {
		rig.Must(tokens.Token()) // the key
		values = append(values, fmt.Sprint(cmp.Or[any](rig.Must(tokens.Token()), "null")))
	}
	return strings.Join(values, " ")
}
