package lake

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
)

// restCatalog is a catalog with at most one table.
type restCatalog struct {
	sync.Mutex
	overwrites, namespace bool
	metadata              string
	rejects               string // a metadata file
	unsupported           int    // the status of an overwrite; 0 if it is ignored
}

func (c *restCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.Lock()
	defer c.Unlock()
	const in = " /v1/main/namespaces/lake%1Ftracking"
	var body map[string]any
	_ = json.NewDecoder(r.Body).Decode(&body)
	_, secret, _ := r.BasicAuth()
	switch line := r.Method + " " + r.RequestURI; {
	case line == "POST /v1/oauth/tokens" && secret == "right":
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token":"issued"}`)
	case r.Header.Get("Authorization") != "Bearer issued":
		http.Error(w, "outdated", http.StatusUnauthorized)
	case line == "GET /v1/config?warehouse=w":
		fmt.Fprint(w, `{"overrides":{"prefix":"main"}}`)
	case line == "POST /v1/main/namespaces":
		c.namespace = fmt.Sprint(body["namespace"]) == "[lake tracking]"
	case line == "GET"+in+"/tables/events" && c.metadata != "":
		fmt.Fprintf(w, `{"metadata-location":%q}`, strings.TrimPrefix(c.metadata, "file://")) // as Iceberg's JdbcCatalog may
	case line == "DELETE"+in+"/tables/events?purgeRequested=false" && !c.overwrites:
		c.metadata = ""
	case line != "POST"+in+"/register" || !c.namespace || body["name"] != "events":
		w.WriteHeader(http.StatusNotFound)
	case c.unsupported != 0 && body["overwrite"] == true:
		w.WriteHeader(c.unsupported)
	case c.rejects != "" && strings.HasPrefix(body["metadata-location"].(string), c.rejects):
		w.WriteHeader(http.StatusBadRequest)
	case c.metadata != "" && !(c.overwrites && body["overwrite"] == true):
		w.WriteHeader(http.StatusConflict)
	default:
		c.metadata = body["metadata-location"].(string)
	}
}

func TestEachSnapshotIsRegistered(t *testing.T) {
	for _, catalog := range []*restCatalog{{overwrites: true}, {}, {unsupported: http.StatusNotAcceptable}} {
		w, secret := newWorld(t), filepath.Join(t.TempDir(), "secret")
		server := httptest.NewServer(catalog)
		defer server.Close()
		file := must(configs.Parse("nyala.yaml", fmt.Appendf(nil, `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]
exports:
  - {table: events, to: /lake, keep: 1m,
     catalog: {url: '%s/v1/', namespace: lake.tracking, warehouse: w, client_id: nyala, client_secret_file: '%s'}}
`, server.URL, secret), nil, nil))
		s := NewScheduler(SchedulerOptions{Exports: file.Exports, Source: w.Model, Places: place.Options{FS: w.disk}, Now: time.Now,
			Mine: func(configs.Export) bool { return true }, Logger: slog.New(slog.DiscardHandler)})
		export := func(password, failure, metadata string) {
			t.Helper()
			must(0, os.WriteFile(secret, []byte(password+"\n"), 0o600))
			w.Write(0, 10)
			_, err := s.ExportNow(t.Context(), "/lake/events")
			catalog.Lock()
			defer catalog.Unlock()
			got := fmt.Sprint(err)
			if !strings.Contains(got, failure) || strings.Contains(got, "outdated") || !strings.HasPrefix(catalog.metadata, metadata) {
				t.Fatalf("got %v and %s, want %s and %s", err, catalog.metadata, failure, metadata)
			}
		}
		const root = "file:///lake/events/"
		export("right", "<nil>", root+"catalog/00000001")
		export("right", "<nil>", root+"catalog/00000002")
		for range 4 {
			export("outdated", "answers 401", root+"catalog/00000002")
		}
		if _, err := place.Read(t.Context(), on(w.disk), versionName(2)); err != nil {
			t.Fatalf("the catalog refers to a deleted file: %v", err)
		}
		export("right", "<nil>", root+"catalog/00000007")
		catalog.Lock()
		catalog.rejects = root + "catalog/00000008"
		catalog.Unlock()
		export("right", "answers 400", root+"catalog/00000007")
		catalog.Lock()
		catalog.metadata = "s3://theirs/1.metadata.json"
		catalog.Unlock()
		export("right", "tables/events?purgeRequested=false", "s3://theirs/1.metadata.json")
	}
}
