package command

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/export"
)

func TestTable(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	c.mux.HandleFunc("GET /api/v1/tables", func(w http.ResponseWriter, _ *http.Request) { c.json(w, c.status.Tables) })
	c.mux.HandleFunc("GET /api/v1/tables/days", func(w http.ResponseWriter, _ *http.Request) {
		c.json(w, api.TableDetail{Name: "days", Schema: export.Schema(c.schema), Replicas: 3, Buckets: 4, Hash: []string{"event_id"},
			RangeColumn: "event_time",
			Retain:      "for 90 days", KeptFrom: "2026-11-20T00:00:00Z", History: "1h0m0s",
			Partitions: []api.PartitionDetail{{Range: "[2026-11-20T00:00:00Z, 2026-11-21T00:00:00Z)"},
				{Range: "[2026-11-21T00:00:00Z, 2026-11-22T00:00:00Z)"}}})
	})
	c.status.Tables = append(c.status.Tables, api.Table{Name: "days", Rows: 5, Bytes: 1234, Tablets: 8})
	golden(t, "table_list", c.run("table", "list").stdout)
	golden(t, "table_describe", c.run("table", "describe", "days").stdout)
	c.run("table", "list", "--json").want(t, exitDone, `"name": "events"`, "")
	c.run("table", "describe", "events", "--json").want(t, exitDone, `"primary_key"`, "")
	c.run("table", "describe", "none").want(t, exitFailed, "", "there is no table")
}

func TestDescribeOneRow(t *testing.T) {
	var out strings.Builder
	p := &program{stdout: &out}
	err := p.describe(&api.TableDetail{Name: "events"}, &api.Status{Tables: []api.Table{{Name: "events", Rows: 1}}})
	if err != nil || !strings.Contains(out.String(), "events: 1 row,") {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestShortDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		time.Hour: "1h", 90 * time.Minute: "1h30m", time.Minute: "1m", 61 * time.Second: "1m1s", 10 * time.Second: "10s",
		20 * time.Hour: "20h", 10 * time.Minute: "10m",
	} {
		if got := shortDuration(d); got != want {
			t.Errorf("%s: got %s, want %s", d, got, want)
		}
	}
}

func TestTableDrop(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	dropped := 0
	c.mux.HandleFunc("DELETE /api/v1/tables/{table}", func(w http.ResponseWriter, r *http.Request) {
		dropped++
		c.json(w, api.DroppedTable{Table: r.PathValue("table"), Tablets: 2, Connectors: []string{"app-events"}, Clearing: dropped > 1})
	})
	c.run("table", "drop", "events").want(t, exitUsage, "", "pass --yes")
	if dropped > 0 {
		t.Fatal("dropped without a yes")
	}
	c.run("table", "drop", "events", "--yes").want(t, exitDone, "Dropped table events with 2 tablets, and app-events, which wrote to it.\n",
		"")
	c.run("table", "drop", "events", "--yes").want(t, exitDone, "still being deleted", "")
	c.run("table", "drop", "events", "--yes", "--json").want(t, exitDone, `"clearing": true`, "")

	for answer, want := range map[string]string{"events\n": "", " events \n": "", "event\n": `got "event"`, "\n": "was not dropped",
		"": "was not dropped"} {
		var asked strings.Builder
		p := &program{stdin: strings.NewReader(answer), stderr: &asked}
		err := p.confirmDrop(&c.status, "events")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", answer, err, want)
		}
		if !strings.Contains(asked.String(), "1,234,567,890 rows and 41.0 GiB") {
			t.Errorf("prompt %q", asked.String())
		}
	}
	if err := (&program{}).confirmDrop(&c.status, "none"); err == nil {
		t.Error("prompted for a table that does not exist")
	}
}
