package command

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/connector/api"
)

func onJanuary4(hour, second int) api.Instant {
	return api.Instant(time.Date(2027, 1, 4, hour, 0, second, 0, time.UTC).UnixMicro())
}

// pausedAtEleven is a table whose connector was paused at 11:00, an hour ago.
var pausedAtEleven = api.Completeness{
	Table: "events", Now: onJanuary4(12, 0), CompleteThrough: onJanuary4(11, 0),
	HeldBy: &api.Hold{Text: "connector app is paused", Remedy: "resume it"},
	Exports: []api.ExportCompleteness{
		{To: "s3://lake", Location: "s3://lake/events", EverySeconds: 3600, CompleteThrough: onJanuary4(10, 2)},
		{To: "/out", Location: "/out/events", State: api.ExportFailed, Reason: "the disk is full"},
	},
}

// serveCompleteness returns the environment for a node whose nth response comes from respond.
func serveCompleteness(t *testing.T, respond func(n int32) api.Completeness) []string {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/tables/events/completeness" {
			http.Error(w, `{"error": {"code": "table_not_found", "message": "there is no such table"}}`, http.StatusNotFound)
			return
		}
		json.NewEncoder(w).Encode(respond(requests.Add(1)))
	}))
	t.Cleanup(server.Close)
	return []string{"NYALA_SERVER", server.URL}
}

func TestWaitChecksOnce(t *testing.T) {
	env := serveCompleteness(t, func(int32) api.Completeness { return pausedAtEleven })
	for _, c := range []struct {
		args           string
		status         int
		stdout, stderr string
	}{
		{"events|--through|2027-01-04T11:00:00+00:00", exitDone, "", "The table events is complete through 2027-01-04T11:00:00Z."},
		{"events|--through|2027-01-04 12:00:00+01:00|--json", exitDone, `"through": "2027-01-04T11:00:00.000000Z"`, "is complete"},
		{"events|--through|1h ago", exitDone, "", "is complete"},
		{"events|--through|59m ago|--timeout|0s", exitNotHealthy, "", "through 2027-01-04T11:01:00Z: connector app is paused; resume it"},
		{"events|--through|now|--timeout|0s|--json", exitNotHealthy, `"complete": false`, "not complete through 2027-01-04T12:00:00Z"},
		{"events|--through|2h ago|--export|s3a://lake/", exitDone, "", "export of events to s3://lake/events is complete"},
		{"events|--through|1h ago|--export|s3://lake/events|--timeout|0s", exitNotHealthy, "", "connector app is paused"},
		{"events|--through|1h ago|--export|/out/|--timeout|0s", exitNotHealthy, "", "the export is failed: the disk is full"},

		{"evnets|--through|now", exitFailed, "", "no such table"},
		{"events|--through|now|--export|s3://pond", exitUsage, "", "no export to s3://pond, only to s3://lake and /out"},
		{"events|--through|now|--export|", exitUsage, "", "--export is empty"},
		{"events", exitUsage, "", "pass --through TIME"},
		{"events|--through|{{ ts }}", exitUsage, "", "want a time"},
		{"events|--through|1799060400", exitUsage, "", "a number is microseconds"},
		{"events|--through|0", exitUsage, "", "after 1970"},
		{"events|--through|now|--timeout|-1s", exitUsage, "", "negative"},
		{"events|--through|now|--token-file|missing", exitUsage, "", "--token-file"},
		{"events|--through|now|--config|missing.yaml", exitUsage, "", "missing.yaml"},
	} {
		t.Run(c.args, func(t *testing.T) {
			nyala(env, strings.Split("wait|"+c.args, "|")...).want(t, c.status, c.stdout, c.stderr)
		})
	}
}

func TestWaitNamesTheStepThatIsMissing(t *testing.T) {
	got := api.Completeness{Now: onJanuary4(12, 0), CompleteThrough: onJanuary4(11, 0)}
	for want, reason := range map[string]string{
		"has not come yet":          reasonToWait(onJanuary4(13, 0), &got, nil),
		"has not caught up":         reasonToWait(onJanuary4(12, 0), &got, &api.ExportCompleteness{}),
		"the export is running":     reasonToWait(onJanuary4(11, 0), &got, &api.ExportCompleteness{State: api.ExportRunning}),
		"10m0s after the period's":  reasonToWait(onJanuary4(11, 0), &got, &api.ExportCompleteness{ByPeriod: true, WaitSeconds: 600}),
		"the export runs every 10m": reasonToWait(onJanuary4(11, 0), &got, &api.ExportCompleteness{EverySeconds: 600}),
	} {
		if !strings.Contains(reason, want) {
			t.Errorf("got %q, want %q", reason, want)
		}
	}
}

// The table never reaches the cluster's present, so "now" must keep its first value.
func TestWaitOutlastsARestart(t *testing.T) {
	t.Parallel()
	env := serveCompleteness(t, func(n int32) api.Completeness {
		if n == 2 {
			panic(http.ErrAbortHandler)
		}
		return api.Completeness{Now: onJanuary4(12, int(n)), CompleteThrough: onJanuary4(12, int(n)-3), HeldBy: pausedAtEleven.HeldBy}
	})
	r := nyala(env, "wait", "events", "--through", "now", "--timeout", "1m")
	r.want(t, exitDone, "", "complete through 2027-01-04T12:00:01Z")
}

func TestWaitLeavesANodeWithoutQuorum(t *testing.T) {
	t.Parallel()
	cutOff := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" {
			http.Error(w, `{"error": {"code": "no_quorum", "message": "cut off"}}`, http.StatusServiceUnavailable)
		}
	}))
	defer cutOff.Close()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(pausedAtEleven)
	}))
	defer other.Close()

	file := filepath.Join(t.TempDir(), "nyala.yaml")
	config := fmt.Sprintf("cluster:\n  name: test\n  replicas: 1\n  nodes:\n    - {id: n1, peer: 'n1:7401', http: '%s', data: a}\n"+
		"    - {id: n2, peer: 'n2:7401', http: '%s', data: b}\n", cutOff.Listener.Addr(), other.Listener.Addr())
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	nyala(nil, "wait", "events", "--through", "2h ago", "--config", file, "--timeout", "1m").want(t, exitDone, "", "cut off; retrying")
	nyala(nil, "wait", "events", "--through", "now", "--server", cutOff.URL, "--timeout", "0s").want(t, exitFailed, "", "cut off")
}
