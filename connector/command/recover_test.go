package command

import (
	"net/http"
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestRecover(t *testing.T) {
	c := newCluster(t)
	r := api.Recovery{
		Lost: []string{"n2", "n3"},
		Tablets: []api.LostTablet{
			{ID: "7", Table: "events", Node: "n1", Whole: true}, {ID: "8", Table: "events", Node: "n1"}, {ID: "9", Table: "events"},
			{ID: "4", Table: "nyala.gaps", Node: "n1"},
		},
		Records: []api.MissingRecord{
			{Connector: "app", Topic: "app", First: 1_000, Next: 4_000, Kept: 3_500},
			{Connector: "app", Topic: "app", Partition: 1, First: 5, Next: 6, Kept: 5},
			{Connector: "gone", TopicID: "5f0c", First: 1, Next: 2, Kept: 1, Unknown: "connector gone is not in the configuration file"},
		},
	}
	done := 0
	c.mux.HandleFunc("GET /api/v1/recovery", func(w http.ResponseWriter, q *http.Request) { c.json(w, r) })
	c.mux.HandleFunc("POST /api/v1/recovery", func(w http.ResponseWriter, q *http.Request) {
		done++
		if q.URL.Query().Get("lost") != "n2,n3" {
			t.Errorf("requested %s", q.URL)
		}
		c.json(w, r)
	})
	golden(t, "recover", c.run("unsafe", "recover").stdout)
	c.run("unsafe", "recover", "n2", "n3").want(t, exitUsage, "", "pass --yes")
	r.Alive = []string{"n4 still hears n2"}
	c.run("unsafe", "recover").want(t, exitDone, "would be rejected: n4 still hears n2.", "")
	r.Alive, r.Unchecked = nil, []string{"the consumer groups"}
	c.run("unsafe", "recover", "n2", "n3", "--dry-run").want(t, exitDone, "Not checked for signs of life: the consumer groups.", "")
	c.run("unsafe", "recover", "n2", "n3", "--dry-run", "--yes").want(t, exitDone, "GONE", "")
	if done > 0 {
		t.Fatal("recovered without a yes")
	}
	c.run("unsafe", "recover", "n2", "n3", "--yes").want(t, exitDone, "GONE", "The cluster is recovering without n2, n3.")
	c.run("unsafe", "recover", "--json").want(t, exitDone, `"kept": 3500`, "")

	for answer, want := range map[string]string{"n2 n3\n": "", "n2\n": `got "n2"`, "yes\n": "nothing was changed",
		"": "nothing was changed"} {
		var asked strings.Builder
		err := (&program{stdin: strings.NewReader(answer), stderr: &asked}).confirmLost(&r)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", answer, err, want)
		}
	}

	r.Tablets, r.Records = nil, nil
	c.run("unsafe", "recover", "n2", "n3", "--yes").want(t, exitDone, "nothing is lost", "")
	r.Lost = nil
	c.run("unsafe", "recover").want(t, exitDone, "All nodes respond", "")
	if done != 1 {
		t.Errorf("%d recoveries, want 1", done)
	}
}

func TestRecoverPrintsAReportThatDiffersFromThePreview(t *testing.T) {
	c := newCluster(t)
	r := api.Recovery{Lost: []string{"n2", "n3"}, Catalog: "n4", Tablets: []api.LostTablet{{ID: "7", Table: "events", Node: "n1"}}}
	c.mux.HandleFunc("GET /api/v1/recovery", func(w http.ResponseWriter, q *http.Request) { c.json(w, r) })
	c.mux.HandleFunc("POST /api/v1/recovery", func(w http.ResponseWriter, q *http.Request) {
		r.Records = []api.MissingRecord{{Connector: "app", Topic: "app", First: 5, Next: 9, Kept: 5, NeedsSeek: true}}
		c.json(w, r)
	})
	c.run("unsafe", "recover", "n2", "n3", "--yes").want(t, exitDone, "No checkpoint", "nyala connector seek app --to app:0:5")
}
