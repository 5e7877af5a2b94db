package lake

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/job/icebergcatalog/catalogtest"
	"nyala/tools/exported"
)

// withLogin lets only the client with the secret "right" reach a catalog, and only its warehouse w.
func withLogin(catalog http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/v1/oauth/tokens" && secret == "right":
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"access_token":"issued"}`)
		case r.Header.Get("Authorization") != "Bearer issued":
			http.Error(w, "outdated", http.StatusUnauthorized)
		case r.URL.Path == "/v1/config" && r.URL.RawQuery != "warehouse=w":
			http.NotFound(w, r)
		default:
			catalog.ServeHTTP(w, r)
		}
	}
}

// registeredExport is a scheduled export with a catalog.
type registeredExport struct {
	*world
	catalog   *catalogtest.Catalog
	scheduler *Scheduler
	secret    string // the name of the file
}

func newRegisteredExport(t *testing.T, namespace string, overwrites bool) *registeredExport {
	e := &registeredExport{world: newWorld(t), secret: filepath.Join(t.TempDir(), "secret")}
	e.catalog = &catalogtest.Catalog{FS: e.disk, Overwrites: overwrites, Prefix: "main"}
	server := httptest.NewServer(withLogin(e.catalog))
	t.Cleanup(server.Close)

	file := must(configs.Parse("nyala.yaml", fmt.Appendf(nil, `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]
exports:
  - {table: events, to: /lake, keep: 1m,
     catalog: {url: '%s/v1/', namespace: %s, warehouse: w, client_id: nyala, client_secret_file: '%s'}}
`, server.URL, namespace, e.secret), nil, nil))
	e.scheduler = NewScheduler(SchedulerOptions{Exports: file.Exports, Source: e.Model, Places: place.Options{FS: e.disk}, Now: time.Now,
		Mine: func(configs.Export) bool { return true }, Logger: slog.New(slog.DiscardHandler)})
	return e
}

// run changes some rows and exports them. The outcome must contain a text, and never the secret.
func (e *registeredExport) run(secret, outcome string) {
	e.t.Helper()
	must(0, os.WriteFile(e.secret, []byte(secret+"\n"), 0o600))
	e.Write(0, 10)
	_, err := e.scheduler.ExportNow(e.t.Context(), "/lake/events")
	if got := fmt.Sprint(err); !strings.Contains(got, outcome) || strings.Contains(got, "outdated") {
		e.t.Fatalf("got %v, want %s", err, outcome)
	}
}

// wantRows reads the rows of the catalog's current snapshot.
func (e *registeredExport) wantRows(want []string) {
	e.t.Helper()
	response := httptest.NewRecorder()
	e.catalog.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/v1/main/namespaces/lake%1Ftracking/tables/events", nil))
	var loaded struct{ Metadata catalogtest.Table }
	must(0, json.NewDecoder(response.Body).Decode(&loaded))

	table := loaded.Metadata
	current := table.Snapshots[slices.IndexFunc(table.Snapshots, func(s iceberg.Snapshot) bool { return s.ID == table.Snapshot })]
	if got := must(exported.Rows(e.t.Context(), on(e.disk), current, e.Schema.Columns)); !slices.Equal(got, want) {
		e.t.Fatalf("got the rows %v, want %v", got, want)
	}
}

func TestEachSnapshotIsRegistered(t *testing.T) {
	for _, overwrites := range []bool{true, false} {
		e := newRegisteredExport(t, "lake.tracking", overwrites)
		for range 2 {
			e.run("right", "<nil>")
			e.wantRows(e.All())
		}

		// The registered snapshot expires, but its files must stay while the catalog shows it.
		registered := e.All()
		for range 4 {
			e.run("outdated", "answers 401")
		}
		e.wantRows(registered)

		e.run("right", "<nil>")
		e.wantRows(e.All())
	}
}

// The catalog deletes the file of each of these registrations.
func TestFailedRegistrationsLoseNoCommit(t *testing.T) {
	e := newRegisteredExport(t, "web-tracking", false)
	for range 3 {
		e.run("right", "Failed to create namespace web-tracking")
		if snapshots := must(exported.Snapshots(t.Context(), on(e.disk))); snapshots[len(snapshots)-1].ID != e.Now {
			t.Fatal("the newest commit is lost")
		}
	}
}
