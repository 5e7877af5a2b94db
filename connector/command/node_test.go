package command

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
)

// nodesOfCluster returns nodes in every state.
func nodesOfCluster() []api.Node {
	since := time.Date(2026, 11, 20, 10, 0, 0, 123, time.UTC)
	return []api.Node{
		{ID: "n1", State: api.StateUp, Rack: "a", Since: since, Placed: 1_200, Joining: 1, Leaders: 9, Bytes: 41 << 30, DiskFree: 100 << 30,
			Catalog: api.CatalogLeads, ScrubAgeSeconds: 9000},
		{ID: "n2", State: api.StateUp, Draining: true, Since: since, Placed: 17, Leaving: 2, ToMove: 5, Leaders: 4, Bytes: 5_000,
			DiskFree: 1 << 30, Catalog: api.CatalogVotes, Successor: "n4"},
		{ID: "n3", State: api.StateDown, Draining: true, Placed: 18},
		{ID: "n4", State: api.StateStarting, Reason: "joining"},
	}
}

func TestNodeList(t *testing.T) {
	c := newCluster(t)
	c.mux.HandleFunc("GET /api/v1/nodes", func(w http.ResponseWriter, _ *http.Request) { c.json(w, nodesOfCluster()) })
	golden(t, "node_list", c.run("node", "list").stdout)
	c.run("node", "list", "--json").want(t, exitDone, `"placed_replicas": 1200`, "")
}

// draining is a fake cluster that empties a node as soon as its status is requested.
type draining struct {
	*cluster
	asked []string
	keeps int // replicas that no other node can take
	back  bool
}

func newDraining(t *testing.T) *draining {
	d := &draining{cluster: newCluster(t)}
	d.status.Nodes = nodesOfCluster()
	n2 := &d.status.Nodes[1]
	answer := func(w http.ResponseWriter, r *http.Request) {
		d.asked = append(d.asked, r.Method+" "+strings.TrimPrefix(r.URL.RequestURI(), "/api/v1/nodes/"))
		if r.PathValue("node") != "n2" {
			w.WriteHeader(http.StatusConflict)
			d.json(w, api.Error{Error: api.ErrorBody{Code: "too_few_nodes", Message: "node n1 cannot be spared"}})
			return
		}
		if r.Method == http.MethodDelete && n2.Placed > 0 {
			w.WriteHeader(http.StatusConflict)
			d.json(w, api.Error{Error: api.ErrorBody{Code: "node_in_use", Message: "drain it first"}})
			return
		}
		d.json(w, n2)
		n2.Leaders, n2.Leaving, n2.ToMove, n2.Placed, n2.Catalog, n2.Draining = 0, 0, 0, d.keeps, "", !d.back
		d.status.Healing.Waits = []string{"n2 is drained, and one of its files is slow"}
	}
	d.mux.HandleFunc("POST /api/v1/nodes/{node}/{what}", answer)
	d.mux.HandleFunc("DELETE /api/v1/nodes/{node}", answer)
	return d
}

func TestNodeDrain(t *testing.T) {
	newDraining(t).run("node", "drain", "n2").want(t, exitDone, "Node n2 is being drained. nyala node list shows the progress.", "")
	newDraining(t).run("node", "drain", "n2", "--wait").want(t, exitDone, "Node n2 is fully drained.", "one of its files is slow\n")
	d := newDraining(t)
	d.keeps = 17
	d.run("node", "drain", "n2", "--wait").want(t, exitDone, "It keeps 17 replicas that no other node can take", "one of its files is slow")
	d.run("node", "undrain", "n2").want(t, exitDone, "Node n2 is in service.", "")
	d.run("node", "drain", "n1").want(t, exitFailed, "", "cannot be spared")
	d.run("node", "drain").want(t, exitUsage, "", "needs NODE")
	d = newDraining(t)
	d.back = true
	d.run("node", "drain", "n2", "--wait").want(t, exitFailed, "", "the drain was cancelled")
}

func TestNodeRemove(t *testing.T) {
	for _, c := range []struct {
		command []string
		asked   string
	}{
		{[]string{"node", "remove", "n2"}, "DELETE n2, POST n2/drain, DELETE n2"},
		{[]string{"node", "replace", "n2", "n4"}, "DELETE n2, POST n2/replace?by=n4, DELETE n2"},
	} {
		d := newDraining(t)
		d.run(c.command...).want(t, exitUsage, "", "pass --yes")
		if len(d.asked) > 0 {
			t.Errorf("%v without --yes: requested %q", c.command, d.asked)
		}
		d.run(append(c.command, "--yes")...).want(t, exitDone, "Node n2 has left the cluster. Now remove it from the configuration file",
			"one of its files is slow")
		if got := strings.Join(d.asked, ", "); got != c.asked {
			t.Errorf("%v: requested %q, want %q", c.command, got, c.asked)
		}
	}
	d := newDraining(t)
	d.run("node", "remove", "n1", "--yes").want(t, exitFailed, "", "cannot be spared")
	if len(d.asked) != 1 {
		t.Errorf("a node that is needed: requested %q", d.asked)
	}
	for answer, want := range map[string]string{"n2\n": "", " n2 \n": "", "n3\n": `got "n3"`, "yes\n": "was not removed",
		"": "was not removed"} {
		var asked strings.Builder
		err := (&program{stdin: strings.NewReader(answer), stderr: &asked}).promptName("n2", "It will be removed.")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", answer, err, want)
		}
		if asked.String() != "It will be removed. Type n2 to continue: " {
			t.Errorf("prompt %q", asked.String())
		}
	}
}
