package command

import (
	"net/http"
	"path/filepath"
	"testing"

	"nyala/connector/api"
	"nyala/connector/export"
)

func TestLoadAsksBeforeDeletedRowsCanComeBack(t *testing.T) {
	c, file := newCluster(t), mustWrite(t, filepath.Join(t.TempDir(), "old.csv"), "event_id\n7\n")
	c.mux.HandleFunc("GET /api/v1/tables/old", func(w http.ResponseWriter, _ *http.Request) {
		c.json(w, api.TableDetail{Name: "old", Schema: export.Schema(c.schema), VersionColumn: "tenant", History: "1h0m0s",
			DeletesExpired: true})
	})
	c.run("load", "old", file, "--set", "tenant=0").want(t, exitUsage, "", "only for its history of 1h0m0s")
	// This cluster takes no rows, so a load that has passed the question fails later.
	c.run("load", "old", file, "--set", "tenant=0", "--yes").want(t, exitFailed, "", "was not loaded")
	c.run("load", "old", file, "--set", "url=u").want(t, exitFailed, "", "was not loaded")
}
