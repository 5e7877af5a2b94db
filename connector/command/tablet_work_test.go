package command

import (
	"net/http"
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestTabletWork(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	asked := make(chan string, 10)
	c.mux.HandleFunc("POST /api/v1/tablets/{tablet}/{work}", func(w http.ResponseWriter, r *http.Request) {
		id, work := r.PathValue("tablet"), r.PathValue("work")
		asked <- work + " " + id
		out := api.TabletWork{Tablet: id, Table: "events", Node: "n1", Before: api.Files{DiskRowSets: 1, Bytes: 5000}}
		out.After = out.Before
		if id == c.status.Tablets[0].ID && work == "compact" {
			out.Done, out.Before = true, api.Files{DiskRowSets: 12, Bytes: 3 << 20, DeadRows: 4_500}
			out.After.DeadRows = 7
		}
		c.json(w, out)
	})
	events := 0
	for _, tablet := range c.status.Tablets {
		if tablet.Table == "events" {
			events++
		}
	}
	golden(t, "tablet_compact", c.run("tablet", "compact", "events").stdout)
	if len(asked) != events || events < 2 {
		t.Errorf("%d tablets were requested, want %d", len(asked), events)
	}
	for len(asked) > 0 {
		<-asked
	}
	id := c.status.Tablets[1].ID
	c.run("tablet", "flush", id).want(t, exitDone, "There are no rows in memory: nothing to do for 1 tablet.\n", "")
	if got := <-asked; got != "flush "+id {
		t.Errorf("requested: %s", got)
	}
	c.run("tablet", "compact", id, "--json").want(t, exitDone, `"disk_rowsets": 1`, "")
	c.run("tablet", "compact", "evnts").want(t, exitUsage, "", "no table or tablet is named evnts")
	c.run("tablet", "flush").want(t, exitUsage, "", "needs TABLET|TABLE")
}

func TestTabletWorkFails(t *testing.T) {
	c := newCluster(t)
	c.status = healthyStatus()
	bad := c.status.Tablets[0].ID
	c.mux.HandleFunc("POST /api/v1/tablets/{tablet}/compact", func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("tablet") == bad {
			w.WriteHeader(http.StatusServiceUnavailable)
			c.json(w, api.Error{Error: api.ErrorBody{Code: "no_room", Message: "out of space"}})
			return
		}
		c.json(w, api.TabletWork{Tablet: r.PathValue("tablet")})
	})
	r := c.run("tablet", "compact", "events")
	if r.status != exitFailed || !strings.Contains(r.stderr, "tablet "+bad+": out of space") ||
		!strings.Contains(r.stdout, "nothing to do") {
		t.Errorf("got %+v", r)
	}
}
