package command

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

func TestApplyStoresOnlyTheConfirmedPlan(t *testing.T) {
	c, file, stored := newCluster(t), writeConfig(t, "tables: []"), 0
	c.mux.HandleFunc("POST "+definitionPath, func(w http.ResponseWriter, r *http.Request) {
		var req api.ApplyRequest
		if err := json.NewDecoder(r.Body).Decode(&req); err != nil || !req.DryRun && (req.IfRevision == nil || *req.IfRevision != 7) {
			t.Errorf("got %+v, %v, want the revision of the plan", req, err)
		}
		if !req.DryRun {
			stored++
		}
		c.json(w, api.Plan{Revision: uint64(7 + stored), Changes: []configs.Change{{Kind: "table", Name: "events", Action: "remove"}}})
	})
	c.mux.HandleFunc("GET "+definitionPath+"/progress", func(w http.ResponseWriter, _ *http.Request) {
		c.json(w, api.RevisionProgress{Revision: 8, Waits: []string{"node n3 to run it"}})
	})
	c.run("apply", file).want(t, exitUsage, "remove table events", "pass --yes")
	c.run("apply", file, "--dry-run", "--yes", "--json").want(t, exitDone, `"action": "remove"`, "remove table events")
	if stored > 0 {
		t.Fatal("applied without a yes")
	}
	c.run("apply", file, "--yes", "--timeout", "200ms").want(t, exitFailed, "remove table events", "revision 8 is stored")
}

func TestApplyAddOutlastsUnrelatedRevisions(t *testing.T) {
	for later, code := range map[string]int{"add": exitDone, "change": exitFailed} {
		c, file := newCluster(t), writeConfig(t, "tables: []")
		plan := api.Plan{Revision: 7, Changes: []configs.Change{{Kind: "table", Name: "events", Action: "add"}}}
		c.mux.HandleFunc("POST "+definitionPath, func(w http.ResponseWriter, r *http.Request) {
			var req api.ApplyRequest
			if err := json.NewDecoder(r.Body).Decode(&req); err == nil && !req.DryRun && *req.IfRevision < 9 {
				plan.Revision, plan.Changes[0].Action = plan.Revision+1, later
				web.WriteError(w, r, slog.Default(), web.Errorf(http.StatusConflict, catalog.Stale.String(), "changed"))
				return
			}
			c.json(w, plan)
		})
		c.mux.HandleFunc("GET "+definitionPath+"/progress", func(w http.ResponseWriter, _ *http.Request) {
			c.json(w, api.RevisionProgress{Revision: 10, InForce: true})
		})
		c.run("apply", file, "--add", "--yes").want(t, code, "add table events",
			map[int]string{exitDone: "in force", exitFailed: "changed"}[code])
	}
}

func TestApplyPrintsTrialsToStandardError(t *testing.T) {
	c, file := newCluster(t), writeConfig(t, "tables: []")
	c.mux.HandleFunc("POST "+definitionPath, func(w http.ResponseWriter, _ *http.Request) {
		c.json(w, api.Plan{Changes: []configs.Change{{Kind: "connector", Name: "app", Action: "add"}}, Trials: []api.Trial{{
			Connector: "app", Topics: []string{"app"}, Records: 200, Rejected: 1, Reason: "too_old", Skipped: 50, Rows: 149,
			Examples: []json.RawMessage{[]byte(`{"town":"Oslo"}`)}, EmptyColumns: []string{"age"}, MissingTopics: []string{"typo"},
		}}})
	})
	got := c.run("apply", file, "--dry-run")
	for _, text := range []string{"149 rows, under 1% rejected, 25% filtered", `{"town":"Oslo"}`, "topic typo, which does not exist",
		"would reject 1 of 200 records, for example for too_old", "at their default: age"} {
		got.want(t, exitDone, "add connector app", text)
	}
	if got.stdout != "add connector app\n" {
		t.Errorf("got %q, want only the changes", got.stdout)
	}
	if got := c.run("apply", file, "--dry-run", "--hide-rows", "--json"); strings.Contains(got.stdout+got.stderr, "Oslo") {
		t.Errorf("got %+v, want no rows", got)
	}
}
