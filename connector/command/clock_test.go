package command

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
)

func TestAtIsConvertedByTheCluster(t *testing.T) {
	c := newCluster(t)
	c.mux.HandleFunc("GET /api/v1/clock", func(w http.ResponseWriter, _ *http.Request) { c.json(w, api.Clock{At: 1826704800000000}) })
	for at, want := range map[string]string{"5m ago": "at=1826704800000000&", "1795168800000000": "at=1795168800000000&"} {
		c.requests = nil
		c.run("scan", "events", "--at", at).want(t, exitDone, "tenant", "5 rows")
		if len(c.requests) != 1 || !strings.HasPrefix(c.requests[0], want) {
			t.Errorf("--at %s: got the requests %q, want %s", at, c.requests, want)
		}
	}
}

func TestClockConfirm(t *testing.T) {
	c := newCluster(t)
	now := time.Date(2026, 11, 20, 10, 0, 0, 0, time.UTC)
	clock := api.Clock{Time: now, Timestamp: now, Retention: now.AddDate(0, 0, -3),
		Tables: []api.ClockTable{{Name: "events", Ranges: 34, DueRanges: 3}}}
	confirmed := 0
	c.mux.HandleFunc("GET /api/v1/clock", func(w http.ResponseWriter, _ *http.Request) { c.json(w, clock) })
	c.mux.HandleFunc("POST /api/v1/clock/confirm", func(w http.ResponseWriter, r *http.Request) {
		confirmed++
		if r.URL.Query().Get("time") == now.Format(time.RFC3339) {
			t.Error("the cluster's time was sent back, want this machine's")
		}
		c.json(w, clock)
	})
	c.run("clock", "confirm").want(t, exitUsage, "", "pass --yes")
	c.run("clock", "confirm", "--dry-run", "--yes").want(t, exitDone, "Table events will drop 3 of its 34 ranges.", "")
	c.run("clock", "confirm", "--dry-run", "--json").want(t, exitDone, `"due_ranges": 3`, "")
	if confirmed > 0 {
		t.Fatal("confirmed without a yes")
	}
	c.run("clock", "confirm", "--yes").want(t, exitDone, "retention   2026-11-17T10:00:00Z", "The time is confirmed.")
	if confirmed != 1 {
		t.Errorf("%d confirmations, want 1", confirmed)
	}
}
