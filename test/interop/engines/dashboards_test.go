//go:build external

package engines

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

const dashboardConfig = `
tables:
  - name: events
    primary_key: [id]
    columns: [{name: id, type: int64}, {name: event_time, type: timestamp}, {name: country, type: string},
      {name: price, type: 'decimal(38,2)'}]
`

const dashboardRows = `id,event_time,country,price
1,2026-11-20T10:00:01Z,DE,123456789012345678901.23
2,2026-11-20T10:00:59Z,DE,1
3,2026-11-20T10:01:00Z,FR,2
4,2026-11-20T11:00:00Z,FR,3
`

// block returns the first code block of a page that contains a text.
func block(t testing.TB, page, containing string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", page))
	rig.Check(t, err)
	for _, m := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		if strings.Contains(m[1], containing) {
			return m[1]
		}
	}
	t.Fatalf("%s has no block with %q", page, containing)
	return ""
}

// checkPins expects the versions that a text installs to be the tested ones.
func checkPins(t testing.TB, text string) { checkPinsIn(t, "requirements.txt", text) }

func checkPinsIn(t testing.TB, requirements, text string) {
	tested, err := os.ReadFile(requirements)
	rig.Check(t, err)
	pins := regexp.MustCompile(`[\w-]+==[\d.]+`).FindAllString(text, -1)
	if len(pins) == 0 {
		t.Errorf("%q names no version", text)
	}
	for _, pin := range pins {
		if !strings.Contains("\n"+string(tested), "\n"+pin+"\n") {
			t.Errorf("%s is not in %s", pin, requirements)
		}
	}
}

// installExtensions runs the offline installation of docs/query/engines.md in a new home, which it returns. The
// packages are already there.
func installExtensions(t testing.TB) string {
	bin, home := filepath.Dir(python(t, "requirements.txt").Path), t.TempDir()
	pip, script, _ := strings.Cut(block(t, "docs/query/engines.md", "INSTALL"), "\n")
	checkPins(t, pip)
	cmd := exec.Command("sh", "-ec", script)
	cmd.Env = append(os.Environ(), "HOME="+home, "PATH="+bin+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return home
}

// dialects maps the folder of each dialect to the import that it needs: the Python client's, and the
// one that users pasted earlier.
func dialects(t *testing.T) map[string]string {
	client, err := foreign.InstallClient(python(t, "requirements.txt").Path, t.TempDir(),
		block(t, "docs/query/dashboards.md", "pip install"))
	rig.Check(t, err)
	pasted, err := filepath.Abs("testdata")
	rig.Check(t, err)
	return map[string]string{client: "", pasted: "import nyala_dialect\n"}
}

// runSQLAlchemy runs a script that can import from a folder.
func runSQLAlchemy(t *testing.T, home, folder, script string) (string, error) {
	rig.Check(t, os.WriteFile(filepath.Join(home, "script.py"), []byte(script), 0o600)) // with -c, DuckDB would print progress bars
	cmd := python(t, "requirements.txt", "-B", "-W", "ignore", "script.py")
	cmd.Dir, cmd.Env = home, append(cmd.Env, "HOME="+home, "PYTHONPATH="+folder)
	out, err := cmd.CombinedOutput()
	return strings.Join(strings.Fields(string(out)), " "), err
}

// browse does what a BI tool does: it lists tables and columns, and builds a query from them.
const browse = `
print(sqlalchemy.inspect(engine).get_table_names("nyala.main"))
events = sqlalchemy.Table("events", sqlalchemy.MetaData(), schema="nyala.main", autoload_with=engine)
print([f"{c.name} {c.type}" for c in events.columns])
with engine.connect() as one, engine.connect() as other:
    print(one.scalar(sqlalchemy.func.sum(events.c.price)), other.scalar(sqlalchemy.func.min(events.c.event_time)))
`

func TestDashboardSetUps(t *testing.T) {
	home := installExtensions(t)
	c := startCluster(t, dashboardConfig)
	c.awaitCount("events", 0)
	client := api.Client{Server: c.Nodes[0].HTTP, HTTP: http.DefaultClient}
	within(time.Minute).Await(c.t, "the write", func() error {
		res, err := client.Send(t.Context(), http.MethodPost, "/api/v1/tables/events/rows", url.Values{"source": {"t"}, "sequence": {"1"}},
			"text/csv", strings.NewReader(dashboardRows))
		if err == nil {
			res.Body.Close()
		}
		return err
	})
	local := strings.NewReplacer("n1:7481", c.Nodes[0].HTTP, "${__from:date:iso}", "2026-11-20T10:00:00.000Z",
		"${__to:date:iso}", "2026-11-20T11:00:00.000Z")

	t.Run("Grafana's request", func(t *testing.T) { checkPanel(t, local.Replace(block(t, "docs/query/dashboards.md", "url_options"))) })

	const want = "country events 0 DE 2 1 FR 2 ['events'] " +
		"['id BIGINT', 'event_time TIMESTAMP', 'country VARCHAR', 'price NUMERIC(38, 2)'] " +
		"123456789012345678907.23 2026-11-20 10:00:01+00:00"
	for folder, imports := range dialects(t) {
		script := imports + local.Replace(block(t, "docs/query/dashboards.md", "create_engine")) + browse
		within(time.Minute).Await(c.t, "the rows", func() error { // engines see the rows from the next second on
			if got, err := runSQLAlchemy(t, home, folder, script); got != want {
				return fmt.Errorf("SQLAlchemy with %s: got %q, want %q: %v", folder, got, want, err)
			}
			return nil
		})
	}

	checkOfflineSQL(t, c, home)
}

// checkPanel sends the request of a Grafana query, and selects its columns from the response.
func checkPanel(t *testing.T, text string) {
	var panel struct {
		URL     string
		Options struct{ Params []struct{ Key, Value string } } `json:"url_options"`
		Columns []struct{ Selector string }
	}
	rig.Check(t, json.Unmarshal([]byte(text), &panel))
	query := url.Values{}
	for _, p := range panel.Options.Params {
		query.Set(p.Key, p.Value)
	}
	res, err := http.Get(panel.URL + "?" + query.Encode())
	rig.Check(t, err)
	defer res.Body.Close()
	var objects []map[string]any
	rig.Check(t, json.NewDecoder(res.Body).Decode(&objects))
	var got []any
	for _, object := range objects {
		for _, column := range panel.Columns {
			got = append(got, object[column.Selector])
		}
	}
	if want := "[2026-11-20T10:00:00Z DE 2 2026-11-20T10:01:00Z FR 1]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// checkOfflineSQL replaces DuckDB's download site with one that must get no request.
func checkOfflineSQL(t *testing.T, c *cluster, home string) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("DuckDB has requested %s", r.URL)
		http.NotFound(w, r)
	}))
	defer site.Close()
	settings := fmt.Sprintf("SET custom_extension_repository = '%s'; SET autoinstall_extension_repository = '%[1]s';", site.URL)
	rig.Check(t, os.WriteFile(filepath.Join(home, ".duckdbrc"), []byte(settings), 0o600))
	bin := filepath.Dir(python(t, "requirements.txt").Path)
	t.Setenv("HOME", home)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("PATH", home)
	_, err := c.nyala("sql", "select 1")
	checkPins(t, fmt.Sprint(err)) // the advice for a missing duckdb
	t.Setenv("PATH", bin)
	if got, err := c.nyala("sql", "select count(*) n from events", "--format", "csv"); got != "n\n4" {
		t.Errorf("nyala sql: got %q, %v", got, err)
	}
}

func TestDashboardLogsIn(t *testing.T) {
	home, s := installExtensions(t), startSecured(t)
	page, err := os.ReadFile("../../../docs/query/dashboards.md")
	rig.Check(t, err)
	address := strings.NewReplacer("n1:7481", s.Nodes[0].HTTP, "TOKEN", s.Token, "/etc/nyala/ca.crt", s.CAFile).
		Replace(regexp.MustCompile("duckdb\\+nyala://:TOKEN[^`]*").FindString(string(page)))
	t.Setenv("URL", address) // a traceback quotes the script
	for folder, imports := range dialects(t) {
		for table, allowed := range map[string]bool{"a": true, "secret": false} {
			got, err := runSQLAlchemy(t, home, folder, imports+"import os, sqlalchemy\n"+
				"print(sqlalchemy.create_engine(os.environ['URL']).connect().exec_driver_sql('select sum(id) from "+table+"').scalar())")
			if allowed && got != "6" || !allowed && err == nil || strings.Contains(got, s.Token) {
				t.Errorf("%s, table %s: got %q, %v", folder, table, got, err)
			}
		}
	}
}
