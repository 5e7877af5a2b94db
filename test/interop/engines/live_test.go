//go:build external

package engines

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

var rounds = flag.Int("live.rounds", 1, "how often each node is killed")

const second = int64(time.Second / time.Microsecond)

func TestEnginesReadLiveTables(t *testing.T) {
	r := runTrial(t, "requirements.txt", "duckdb", "pyiceberg", "polars", "clickhouse")
	r.checkFreshness()
	r.checkSQLCommand()
}

// TestDuckDBReadsLiveTables is the part of TestEnginesReadLiveTables that the gate runs. It installs
// no other engine.
func TestDuckDBReadsLiveTables(t *testing.T) {
	runTrial(t, "requirements-duckdb.txt", "duckdb")
}

func TestSparkReadsLiveTables(t *testing.T) {
	fetchSpark(t)
	runTrial(t, "requirements-spark.txt", "spark")
}

func fetchSpark(t *testing.T) {
	t.Setenv("ICEBERG_JARS", fetchArtifacts(t, "org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.12.0",
		"org.apache.iceberg:iceberg-aws-bundle:1.12.0"))
}

// trial is a set of engines that read a table while it changes. Each of their requests is sent to a
// different node.
type trial struct {
	*cluster
	model   *model
	engines []*engine
	delays  *rand.Rand // draws the time between the start of the queries and an event
}

func runTrial(t *testing.T, requirements string, engines ...string) *trial {
	r := &trial{cluster: startCluster(t, fmt.Sprintf(eventsConfig, ""), "events"), model: &model{rng: rand.New(rand.NewPCG(1, 2))}}
	r.delays = rand.New(rand.NewPCG(3, 4))
	for _, name := range engines {
		r.engines = append(r.engines, startEngine(t, requirements, name, r.balancer))
	}
	r.awaitAll("events", 3*time.Minute)
	r.during("no rows", noError, func() {})
	rig.Check(t, r.model.produce(r.producer, 1500))
	r.awaitAll("events", 3*time.Minute)
	stop := r.keepProducing()
	defer stop()
	r.during("flushes", noError, func() { r.tablets("flush", "events") })
	r.change(func(m *model) { m.late = 1 })
	r.during("a compaction", noError, func() { r.tablets("flush", "events"); r.tablets("compact", "events") })
	r.Define(r.t, fmt.Sprintf(eventsConfig, addedColumns))
	for i := range 3 * *rounds {
		r.during("a kill", anyError, r.Nodes[i%3].Kill)
		r.Start(t, r.Nodes[i%3])
		r.AwaitReady(r.t)
	}
	within(3*time.Minute).Await(r.t, "the new columns", func() error {
		if s, err := r.load("events"); err != nil || s.columns != allColumns {
			return fmt.Errorf("got %d columns, want %d: %v", s.columns, allColumns, err)
		}
		return nil
	})
	r.awaitAll("events", 3*time.Minute)
	r.change(func(m *model) { m.added = true })
	rig.Check(t, r.model.produce(r.producer, 50))
	r.during("new columns", columnsChanged, func() { r.awaitAll("events", 3*time.Minute); r.tablets("flush", "events") })
	r.checkPast()
	if e := r.engines[0]; e.name == "duckdb" {
		r.checkOneInstant(e)
		r.checkCombinedDeletes(e)
	}
	stop()
	r.checkFilters(r.awaitAll("events", 3*time.Minute))
	if e := r.engines[0]; e.name == "duckdb" {
		r.checkBloomFilters(e)
	}
	return r
}

// checkCombinedDeletes checks that the nodes have recognized DuckDB, so that the trial covers its layout.
func (r *trial) checkCombinedDeletes(e *engine) {
	files, err := e.query(request{SQL: "select path from duckdb_external_file_cache() where path like '%/deletes/of/%'"})
	if len(files) == 0 {
		r.t.Errorf("DuckDB has read no combined delete file: %v", err)
	}
}

func (r *trial) change(f func(*model)) {
	r.model.Lock()
	defer r.model.Unlock()
	f(r.model)
}

func (r *trial) keepProducing() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := time.Tick(150 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := r.model.produce(r.producer, 6); err != nil {
				r.t.Errorf("produce: %v", err)
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}

func noError(error) bool { return false }

// anyError allows every failure, because a node may die with a query's manifests.
func anyError(error) bool { return true }

// columnsChanged matches Spark's rejection of a query that it analyzed before a column was widened.
func columnsChanged(err error) bool {
	return strings.Contains(err.Error(), "INCOMPATIBLE_TABLE_CHANGE_AFTER_ANALYSIS.COLUMNS_MISMATCH")
}

// during has each engine query during an event and again after it. The first query may fail with an
// allowed error, but none may return a wrong result.
func (r *trial) during(what string, allowed func(error) bool, event func()) {
	var wg sync.WaitGroup
	r.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), what)
	over := make(chan struct{})
	for _, e := range r.engines {
		wg.Go(func() {
			if err := r.checkNow(e); err != nil && allowed(err) {
				r.t.Logf("%s, during %s: %v", e.name, what, err)
			} else if err != nil {
				r.t.Errorf("%s, during %s: %v", e.name, what, err)
			}
			<-over
			if err := r.checkNow(e); err != nil {
				r.t.Errorf("%s, after %s: %v", e.name, what, err)
			}
		})
	}
	defer wg.Wait()
	defer close(over)
	time.Sleep(time.Duration(r.delays.IntN(300)) * time.Millisecond) // to hit a different step of the queries each time
	event()
}

// checkNow expects the rows of an instant between the query's start and end, so no query is older
// than an earlier one.
func (r *trial) checkNow(e *engine) error {
	began := time.Now().Truncate(time.Second).UnixMicro()
	got, err := e.query(request{Table: "events"})
	if err != nil {
		return err
	}
	var first string
	for at, ended := began, time.Now().UnixMicro(); at <= ended; at += second {
		want, err := r.rowsAt(fmt.Sprint("events@", at))
		if err != nil {
			return err
		}
		if d := difference(got, want); d == "" {
			return nil
		} else if at == began {
			first = d
		}
	}
	r.t.Errorf("%s: its rows are those of no instant of its query; as of %d: %s", e.name, began, first)
	return nil
}

// rowsAt returns the model's rows for a table name with an @ suffix.
func (r *trial) rowsAt(table string) ([][]string, error) {
	s, err := r.load(table)
	if err != nil {
		return nil, err
	}
	text, err := r.nyala("scan", "events", "--at", fmt.Sprint(s.id), "--columns", "id,version", "--format", "csv")
	if err != nil {
		return nil, err
	}
	versions := map[int]int{}
	for _, line := range strings.Split(text, "\n")[1:] {
		var id, version int
		if _, err := fmt.Sscanf(line, "%d,%d", &id, &version); err != nil {
			return nil, err
		}
		versions[id] = version
	}
	rows, err := r.model.rowsAt(s, versions)
	if err != nil {
		r.t.Error(err)
	}
	return rows, err
}

// difference returns "" if an engine's rows match the model's, with or without the added columns.
func difference(got []string, rows [][]string) string {
	if len(got) != len(rows) {
		return fmt.Sprintf("got %d rows, want %d", len(got), len(rows))
	}
	var want []string
	for _, cells := range rows {
		if strings.Count(got[0], " ")+1 < allColumns {
			cells = cells[:allColumns-strings.Count(addedColumns, "\n")]
		}
		want = append(want, strings.Join(cells, " "))
	}
	slices.Sort(want)
	for i := range want {
		if got[i] != want[i] {
			return fmt.Sprintf("got the row\n%s, want\n%s", got[i], want[i])
		}
	}
	return ""
}

func (r *trial) expect(e *engine, q request, want [][]string) {
	got, err := e.query(q)
	if d := difference(got, want); err != nil || d != "" || len(want) == 0 {
		r.t.Errorf("%s, %+v: %s: %v", e.name, q, d, err)
	}
}

// checkPast tests time travel: by id, by a time between two snapshots, and by name to any
// microsecond.
func (r *trial) checkPast() {
	for _, e := range r.engines {
		at := time.Now().Truncate(time.Second).UnixMicro() - 3*second
		want, err := r.rowsAt(fmt.Sprint("events@", at))
		rig.Check(r.t, err)
		r.expect(e, request{Table: "events", Snapshot: at}, want)
		r.expect(e, request{Table: "events", Millis: at/1000 + 999}, want)
		name := fmt.Sprint("events@", at-second/2)
		want, err = r.rowsAt(name)
		rig.Check(r.t, err)
		r.expect(e, request{Table: name}, want)
	}
}

// checkOneInstant has DuckDB load a table seconds after its transaction started, as it may for the
// second table of a join. It must get the instant at which the transaction started.
func (r *trial) checkOneInstant(e *engine) {
	began, err := e.query(request{SQL: "begin; select date_trunc('second', now()) from nyala.system.gaps right join (select 1) on true"})
	rig.Check(r.t, err)
	want, err := r.rowsAt("events@" + began[0])
	rig.Check(r.t, err)
	rig.Check(r.t, r.model.produce(r.producer, 20))
	r.awaitAll("events", 3*time.Minute)
	r.expect(e, request{Table: "events"}, want)
	_, err = e.query(request{SQL: "rollback"})
	rig.Check(r.t, err)
}

// checkFilters reads the table as of offsets, and with conditions that let engines skip files.
func (r *trial) checkFilters(table string) {
	all, err := r.rowsAt(table)
	rig.Check(r.t, err)
	some := all[slices.IndexFunc(all, func(cells []string) bool { return cells[6] != "null" })]
	for _, e := range r.engines {
		r.expect(e, request{Table: table}, all)
		for _, f := range []struct {
			where  string
			column int
			cell   string
		}{
			{"id = " + some[0], 0, some[0]}, {"c_int32 = " + some[6], 6, some[6]}, {"c_string = ''", 12, ""},
			{"c_int32 = -2147483648", 6, "-2147483648"}, // in files and Bloom filters from before and after the widening
			{"tier = 'free'", 18, fmt.Sprintf("%x", "free")}, {"score > 6", 19, "7"}, {"note is null", 20, "null"},
		} {
			r.expect(e, request{Table: "events", Where: f.where},
				slices.DeleteFunc(slices.Clone(all), func(cells []string) bool { return cells[f.column] != f.cell }))
		}
	}
}

// checkBloomFilters has DuckDB probe the filters of the table's files: those of a stored column,
// and of one that was added with a default. A few row groups may not exclude an absent value.
func (r *trial) checkBloomFilters(e *engine) {
	_, err := e.query(request{Table: "events",
		SQL: "set variable files = (select list(file_path) from iceberg_metadata(TABLE) where manifest_content = 'DATA')"})
	rig.Check(r.t, err)
	for probe, want := range map[string]string{"'c_string', ''": "not bool_and(x)", "'c_string', 'absent'": "avg(x::int) > 0.7",
		"'tier', 'free'": "not bool_and(x)", "'tier', 'absent'": "avg(x::int) > 0.7"} {
		sql := fmt.Sprintf("select %s from (select bloom_filter_excludes x from parquet_bloom_probe(getvariable('files'), %s))",
			want, probe)
		if got, err := e.query(request{Table: "events", SQL: sql}); !slices.Equal(got, []string{"true"}) {
			r.t.Errorf("%s: got %v: %v", sql, got, err)
		}
	}
}

// checkFreshness expects a row in queries that start 2 s after Kafka acknowledged it. A busy
// machine may delay any single row, so it tries a few times.
func (r *trial) checkFreshness() {
	for id := -1; id >= -5; id-- {
		value := fmt.Appendf(nil, `{"id":%d,"event_time":%d,"version":0}`, id, time.Now().UnixMilli())
		rig.Check(r.t, r.producer.ProduceSync(r.t.Context(), &kgo.Record{Topic: "events", Value: value}).FirstErr())
		time.Sleep(2 * time.Second)
		found := make([]bool, len(r.engines))
		var wg sync.WaitGroup
		for i, e := range r.engines {
			wg.Go(func() {
				rows, err := e.query(request{Table: "events", Where: fmt.Sprint("id = ", id)})
				found[i] = err == nil && len(rows) == 1
			})
		}
		wg.Wait()
		if !slices.Contains(found, false) {
			return
		}
		r.t.Logf("2 s after its record, the engines found the row: %v", found)
	}
	r.t.Error("no row was in all queries that began 2 s after it")
}

func (r *trial) checkSQLCommand() {
	useDuckDB(r.t)
	count, err := r.nyala("scan", "events", "--count", "--where", "id >= 0")
	rig.Check(r.t, err)
	for format, want := range map[string]string{"csv": "n,x\n" + count + ",", "ndjson": `{"n":` + count + `,"x":null}`} {
		if got, err := r.nyala("sql", "select count(*) n, null x from events where id >= 0", "--format", format); got != want {
			r.t.Errorf("nyala sql: got %q, want %q: %v", got, want, err)
		}
	}
	if got, err := r.nyala("sql", "select c_json from events where c_json is not null limit 1", "--format", "ndjson"); err != nil ||
		!strings.HasPrefix(got, `{"c_json":{"a":[`) {
		r.t.Errorf("nyala sql: got %q, want a nested object: %v", got, err)
	}
	const report = "-- a comment\nselect null::text a, '' b, '=1' c, -1 d"
	for format, want := range map[string]string{"csv": `,"",=1,-1`, "csv-safe": `,"",'=1,-1`} {
		if got, err := r.nyala("sql", "--format", format, report); got != "a,b,c,d\n"+want {
			r.t.Errorf("nyala sql --format %s: got %q, want the row %s: %v", format, got, want, err)
		}
	}
	if _, err := r.nyala("sql", "delete from events"); err == nil {
		r.t.Error("nyala sql: a delete has ended well")
	}
}

// useDuckDB sets up the environment for nyala sql.
func useDuckDB(t testing.TB) {
	home := t.TempDir()
	cmd := python(t, "requirements.txt", "-B", "-c", "import engine; print(engine.load_extensions())")
	statements, err := cmd.Output()
	rig.Check(t, err)
	rig.Check(t, os.WriteFile(filepath.Join(home, ".duckdbrc"), statements, 0o600))
	t.Setenv("HOME", home)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("PATH", filepath.Dir(cmd.Path))
}
