//go:build external

package engines

import (
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

var conditionSeed = flag.Int("condition.seed", 1, "of the rows and requests of TestConditionsEqualDuckDB")

const conditionsConfig = `
tables:
  - name: events
    primary_key: [id]
    hash: {columns: [id], buckets: 3}
    columns:
      - {name: id, type: int64}
      - {name: flag, type: bool, nullable: true}
      - {name: i8, type: int8, nullable: true}
      - {name: i16, type: int16, nullable: true}
      - {name: i32, type: int32, nullable: true}
      - {name: i64, type: int64, nullable: true}
      - {name: f32, type: float32, nullable: true}
      - {name: f64, type: float64, nullable: true}
      - {name: d64, type: 'decimal(18,3)', nullable: true}
      - {name: d128, type: 'decimal(38,10)', nullable: true}
      - {name: word, type: string, nullable: true}
      - {name: bin, type: binary, nullable: true}
      - {name: session, type: uuid, nullable: true}
      - {name: born, type: date, nullable: true}
      - {name: event_time, type: timestamp, nullable: true}
      - {name: tags, type: list<string>, nullable: true}
      - {name: counts, type: 'map<string,int32>', nullable: true}
      - {name: geo, type: struct, nullable: true, fields: [{name: city, type: string}, {name: more, type: json}]}
      - {name: mixed, type: json, nullable: true}
      - {name: doc, type: json, nullable: true}
      - {name: props, type: 'map<string,json>', nullable: true}
      - {name: items, type: list<json>, nullable: true}
`

// TestConditionsEqualDuckDB runs conditions.py, which compares generated conditions and aggregates with
// DuckDB's results over an export. The rows are in memory at first, and then in files.
func TestConditionsEqualDuckDB(t *testing.T) {
	c := startSingleReplicas(t, conditionsConfig)
	run := func(step string, args ...string) {
		t.Helper()
		script := []string{"-B", "conditions.py", strings.Join(c.Addresses(), ","), step, fmt.Sprint(*conditionSeed)}
		out, err := python(t, "requirements.txt", append(script, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("-condition.seed %d: %v\n%s", *conditionSeed, err, out)
		}
		t.Logf("%s: %s", step, out)
	}
	run("write")
	dir := filepath.Join(c.Dir, "export")
	_, err := c.nyala("export", "events", "--to", dir)
	rig.Check(t, err)
	run("memory", dir)
	c.tablets("flush", "events")
	run("files", dir)
}

// The obvious lookups fail instead of returning wrong rows, and the forms that the errors advise are right.
func TestJSONLookupsInSQL(t *testing.T) {
	home, c := installExtensions(t), startSingleReplicas(t, conditionsConfig)
	var rows strings.Builder
	for id, p := range []string{`{"plan":"pro","revenue":9}`, `{"plan":"pro","revenue":100.4}`, `{"plan":"free","revenue":120}`} {
		fmt.Fprintf(&rows, `{"id":%d,"doc":%s,"props":%[2]s}`+"\n", id, p)
	}
	res, err := http.Post("http://"+c.balancer+"/api/v1/tables/events/rows", "application/x-ndjson", strings.NewReader(rows.String()))
	rig.Check(t, err)
	res.Body.Close()
	interpreter := python(t, "requirements.txt").Path // it is found through the real HOME
	t.Setenv("PATH", filepath.Dir(interpreter))
	t.Setenv("HOME", home)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("PYTHONPATH", "../../../clients/python/src")
	command := func(query string) (string, error) {
		out, err := c.nyala("sql", "--format", "csv", query)
		return out[strings.LastIndex(out, "\n")+1:], err
	}
	client := func(query string) (string, error) {
		const script = "import nyala, sys; print(nyala.Client(sys.argv[1]).duckdb().sql(sys.argv[2]).fetchone()[0])"
		out, err := exec.Command(interpreter, "-B", "-c", script, c.balancer, query).Output()
		return strings.TrimSpace(string(out)), err
	}
	within(time.Minute).Await(t, "the rows", func() error {
		if got, err := command("select count(*) from events"); got != "3" {
			return fmt.Errorf("got %q rows: %v", got, err)
		}
		return nil
	})
	const count = "select count(*) from events where "
	for _, k := range []struct {
		run                 func(string) (string, error)
		column, plan, total string
	}{
		{command, "doc", "(doc['plan']->>'$')", "doc['revenue']::double"},
		{command, "props", "(props['plan']->>'$')", "props['revenue']::double"},
		{command, "doc", "(doc->>'plan')", "(doc->>'revenue')::double"},
		{client, "doc", "(doc->>'plan')", "(doc->>'revenue')::double"},
	} {
		for query, want := range map[string]string{
			count + "PLAN = 'pro'": "2", count + "TOTAL > 100": "2", "select max(TOTAL) from events": "120.0",
		} {
			obvious := strings.NewReplacer("PLAN", k.column+"['plan']", "TOTAL", k.column+"['revenue']").Replace(query)
			if got, err := k.run(obvious); err == nil && got != want {
				t.Errorf("%s: got %s, want %s or an error", obvious, got, want)
			}
			advised := strings.NewReplacer("PLAN", k.plan, "TOTAL", k.total).Replace(query)
			if got, err := k.run(advised); got != want {
				t.Errorf("%s: got %s, %v, want %s", advised, got, err, want)
			}
		}
	}
}
