package main

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// measuredAs returns a system with one first run and one refresh, in which all panels have the same times and result.
func measuredAs(name string, first, refresh float64, result string) measured {
	results := slices.Repeat([]string{result}, len(panels))
	return measured{contender{name: name}, measurement{
		Plan: plan{Scenario: "append", Rows: 1000, Runs: 1, Refreshes: 1},
		Passes: []pass{
			{IsFirst: true, Millis: slices.Repeat([]float64{first}, len(panels)), Results: results},
			{Millis: slices.Repeat([]float64{refresh}, len(panels)), Results: results},
		},
	}}
}

func wantMatches(t *testing.T, got string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("got\n%s\nwant %s", got, pattern)
		}
	}
}

func TestDashboardNeedsEqualResults(t *testing.T) {
	ours := measuredAs("Nyala", 1, 1, "2026-01-01 10:00:00.5+00\t2026-01-01\t1.5e+09\n")
	for result, want := range map[string]string{
		"2026-01-01 10:00:00.500000\t2026-01-01 00:00:00.000000\t1500000000\n": "",
		"2026-01-01 10:00:00.500000\t2026-01-01\t1500000000.25\n":              `"1500000000.25"], want`,
		"2026-01-01 10:00:00.500001\t2026-01-01\t1500000000\n":                 "count by name: A differs from Nyala: row 1",
		"2026-01-01 10:00:00.500000\t2026-01-01\n":                             "row 1",
		"": "got 0 rows, want 1",
	} {
		err := measuredAs("A", 1, 1, result).checkAgainst(ours)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %v, want %q", result, err, want)
		}
	}
}

func TestOnlyAnApproximatingPeerMayDifferInThePercentile(t *testing.T) {
	ours := measuredAs("Nyala", 1, 1, "1000\n")
	peer := measuredAs("A", 1, 1, "1000\n")
	peer.Passes[1].Results[slices.IndexFunc(panels, func(p panel) bool { return p.isApproximate })] = "1005\n"
	if err := peer.checkAgainst(ours); err == nil {
		t.Error("got no error for a peer with exact aggregates")
	}

	peer.approximates = true
	if err := peer.checkAgainst(ours); err != nil {
		t.Error(err)
	}

	peer.Passes[1].Results[0] = "1005\n"
	if err := peer.checkAgainst(ours); err == nil {
		t.Error("got no error for a count")
	}
}

func TestDashboardReportSeparatesFirstRunsFromRefreshes(t *testing.T) {
	ours := measuredAs("Nyala", 20, 2, "")
	ours.Passes[0].Millis[0] = 20.0 / (1 << 16) // doubles the geometric mean of 16 panels
	var out strings.Builder
	if err := reportDashboard(&out, []measured{ours}, []measured{measuredAs("A", 10, 12, "")}); err != nil {
		t.Fatal(err)
	}
	wantMatches(t, out.String(), `sum by hour .* 20.0 .* 10.0 .* 0.50x .* 2.0 .* 12.0 .* 6.00x`,
		`1 of 16 .* 16 of 16`, `mean .* 1.00x .* 6.00x`)
}

func TestIngestionReportHasTheLoss(t *testing.T) {
	viewers := newViewers()
	viewers[0].rates = []float64{1000, 900, 2000}
	viewers[1].rates = []float64{950}
	viewers[1].refreshMillis = []float64{10, 30}
	viewers[2].rates = []float64{500}
	var out strings.Builder
	if err := reportIngestion(&out, "Nyala", 1, 1, viewers); err != nil {
		t.Fatal(err)
	}
	wantMatches(t, out.String(), `none .* 1,000 .* 900 .* 2,000`, `14 queries .* 5.0 % .* 2 .* 20.0`, `16 queries .* 50.0 %`)
}

func TestScatteredUpdatesReplaceLoadedRowsOfEachDay(t *testing.T) {
	table := eventTable{rows: 7000}
	loaded := map[string]event{}
	for n := range table.rows {
		loaded[table.row(n).ID] = table.row(n)
	}

	rows, now := scenarios["scattered"].writes(table, 1)
	updatedDays := map[int64]bool{}
	appended := int64(0)
	for _, row := range rows {
		old, isUpdate := loaded[row.ID]
		if isUpdate && old.TS == row.TS {
			updatedDays[row.TS/86_400_000_000] = true
		} else if row.TS >= now.Add(-refreshEvery).UnixMicro() && row.TS < now.UnixMicro() {
			appended++
		}
	}
	if len(rows) != 6000 || appended != 5000 || len(updatedDays) != 7 {
		t.Errorf("got %d rows, %d of the last interval, and updates on %d days, want 6000, 5000 and 7",
			len(rows), appended, len(updatedDays))
	}
}

// recorder is a database that lists the statements on the measured table, and its own stops.
type recorder struct{ calls []string }

func (r *recorder) query(_ context.Context, sql string) (string, error) {
	if strings.Contains(sql, "from "+dashboardTable) {
		r.calls = append(r.calls, sql)
	}
	return "", nil
}

func (r *recorder) stop() error {
	r.calls = append(r.calls, "stop")
	return nil
}

func (r *recorder) load(context.Context, string, string) error    { return errors.ErrUnsupported }
func (r *recorder) upsert(context.Context, string, []event) error { return errors.ErrUnsupported }
func (r *recorder) version(context.Context) (string, error)       { return "1", nil }

func TestEachFirstRunFollowsARestart(t *testing.T) {
	db := &recorder{}
	c := contender{sql: nyalaSQL, warmUps: 3, start: func(context.Context, string) (database, error) { return db, nil }}
	m, err := c.measure(t.Context(), plan{Scenario: "static", Rows: 1000, Runs: 2, Refreshes: 1}, "")
	if err != nil {
		t.Fatal(err)
	}

	const count = "select count(*) from events"
	calls := slices.DeleteFunc(db.calls, func(call string) bool { return call != count && call != "stop" })
	if want := []string{count, count, "stop", count, count, "stop"}; !slices.Equal(calls, want) {
		t.Errorf("got %q, want %q", calls, want)
	}
	for i, p := range m.Passes {
		if p.IsFirst != (i%2 == 0) {
			t.Errorf("pass %d: got IsFirst %t", i, p.IsFirst)
		}
	}
}
