package perf

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/tools/broker"
)

// TestAge fills ten days, and measures them again without refilling. It does not wait the ten
// minutes until their tablets sleep.
func TestAge(t *testing.T) {
	skipUnlessMeasuring(t)
	dir := t.TempDir()
	want := year{Days: 3, Rows: 200}
	for _, args := range [][]string{{"--days", "3", "--rows", "200", "--keep"}, nil} {
		r := perfIn(t, dir, append([]string{"age", "--settle", "0", "--idle", "1s"}, args...)...)
		equal(t, r, map[string]float64{"days": 3, "events": 600, "rows": float64(want.allRows()), "replicas": 3, "tablets": 4 * (3 + 3)})
		above0(t, r, "ready_seconds", "count_ms", "count_day_ms", "rowsets_most_awake")
		nodes, _ := r["nodes"].([]any)
		if len(nodes) != 3 {
			t.Fatalf("got %v", r)
		}
		for _, one := range nodes {
			above0(t, one.(map[string]any), "awake_tablets", "rowsets", "file_bytes", "wal_bytes")
		}
	}
	for args, want := range map[string]string{"--days 11": "--days 11: the table in", "--replicas 1": "has 3: omit the flag"} {
		if err := rejected(t, "age --dir "+dir+" "+args); !strings.Contains(err, want) {
			t.Errorf("%s: got %s, want %s", args, err, want)
		}
	}
	if err := os.Remove(filepath.Join(dir, keptFolder, filledFile)); err != nil {
		t.Fatal(err)
	}
	if err := rejected(t, "age --dir "+dir); !strings.Contains(err, "incompletely filled table: remove that directory") {
		t.Errorf("a table with a part of its events: got %s", err)
	}
}

// rejected returns the error of a command that must fail.
func rejected(t *testing.T, args string) string {
	t.Helper()
	c := Command()
	c.SetArgs(strings.Fields(args))
	c.SilenceUsage, c.SilenceErrors = true, true
	err := c.ExecuteContext(t.Context())
	if err == nil {
		t.Fatalf("%s: was not rejected", args)
	}
	return err.Error()
}

// TestYear compares the counts with the keys of all events.
func TestYear(t *testing.T) {
	y := untilYesterday(time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC), 40, 2000)
	if end := time.UnixMicro(y.Begin + y.Days*dayMicros).UTC(); !end.Equal(time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("the last day ends at %s", end)
	}
	keys, ofDay := map[eventKey]int64{}, map[int64]int64{} // the day on which each key first appeared
	again, late := map[int64]int64{}, int64(0)             // again: by day, the rows that later days updated
	for day := range y.Days {
		assign := y.keys(day)
		for range y.Rows {
			var e broker.Event
			assign(&e)
			k := eventKey{e.Tenant, e.EventTime, e.EventID}
			if first, known := keys[k]; known {
				again[first]++
				if first == day {
					t.Fatalf("day %d writes the row %v twice", day, k)
				}
				continue
			}
			keys[k] = day
			of := (k.time - y.Begin) / dayMicros
			ofDay[of]++
			if of != day {
				late++
			}
		}
	}
	sum := int64(0)
	for day, n := range again {
		sum += n
		if n > y.Rows/4 {
			t.Errorf("%d rows of day %d are written again: its files have so many dead rows that it sleeps late", n, day)
		}
	}
	if all := y.Rows * y.Days; sum < all*18/100 || sum > all/5 || late != (all-y.Rows)/20 {
		t.Errorf("of %d events %d write a row again and %d are late", all, sum, late)
	}
	if got := y.allRows(); got != int64(len(keys)) {
		t.Errorf("got %d rows, want %d", got, len(keys))
	}
	for day := range y.Days {
		if got := y.rowsOf(day); got != ofDay[day] {
			t.Errorf("day %d: got %d rows, want %d", day, got, ofDay[day])
		}
	}
}

// TestAgeAwaitsSleep queries a fake node, whose old tablets fall asleep one at a time.
func TestAgeAwaitsSleep(t *testing.T) {
	now := time.Date(2026, 3, 4, 5, 0, 0, 0, time.UTC)
	today := now.UnixMicro() / dayMicros * dayMicros
	table := api.TableDetail{Partitions: []api.PartitionDetail{
		{High: today - 2*dayMicros, Tablets: []string{"7", "8"}}, {High: today - dayMicros, Tablets: []string{"9"}},
		{High: today, Tablets: []string{"10"}},
	}}
	asked, asleep, behind := 0, 0, false
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, events) {
			_ = json.NewEncoder(w).Encode(table)
			return
		}
		asked++
		s := api.Status{}
		for i, id := range []string{"7", "8", "9", "10"} {
			s.Tablets = append(s.Tablets, api.Tablet{ID: id, Table: events, Asleep: i < min(asked, asleep)})
		}
		if asked == 5 {
			cancel()
		}
		if behind {
			s.Tablets[3].Replicas = []api.Replica{{MergesBehind: "out of space"}}
		}
		_ = json.NewEncoder(w).Encode(s)
	}))
	defer server.Close()
	wait := func() error {
		asked = 0
		a := &aging{run: &run{options: options{sleepTimeout: time.Hour}, progress: &progress{}}}
		node := &launch.Node{ID: "n1", HTTP: strings.TrimPrefix(server.URL, "http://")}
		a.cluster = &cluster{http: server.Client(), nodes: []*member{{Node: node}}}
		return a.awaitAsleep(ctx, func() time.Time { return now })
	}
	asleep = 3
	if wait() != nil || asked != 3 {
		t.Errorf("queried %d times, want 3: until all old tablets sleep", asked)
	}
	asleep, behind = 2, true
	if err := wait(); err == nil ||
		!strings.Contains(err.Error(), "1 of 3 tablets of old days are awake (such as 9), and compactions are behind in 1 (such as 10)") {
		t.Errorf("got %v", err)
	}
}
