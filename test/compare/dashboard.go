package main

// A dashboard's queries through the SQL gateway, beside ClickHouse on the same rows.

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"nyala/test/foreign"
)

// panel is a query of the dashboard. Its ORDER BY leaves no ties, so that the results can be compared.
type panel struct {
	name       string
	sql        string
	clickHouse string // "" means the same text
}

// The rows are from the first seven days of 2026.
var panels = []panel{
	{name: "count by name", sql: "select name, count(*) from events group by 1 order by 1"},
	{name: "sum by hour", sql: "select date_trunc('hour', ts), sum(value) from events group by 1 order by 1"},
	{name: "count by day and name", sql: "select cast(ts as date), name, count(*) from events group by 1, 2 order by 1, 2"},
	{name: "last day by 5 minutes",
		sql:        "select floor(extract(epoch from ts) / 300) * 300, count(*) from events where ts >= '2026-01-07' group by 1 order by 1",
		clickHouse: "select toUnixTimestamp(toStartOfFiveMinutes(ts)), count() from events where ts >= '2026-01-07' group by 1 order by 1"},
	{name: "last hour by second",
		sql: "select date_trunc('second', ts), sum(value) from events where ts >= '2026-01-07 23:00:00' group by 1 order by 1"},
	{name: "filtered average", sql: "select avg(value) from events where name = 'page_3' and user_id < 500000"},
	{name: "one user", sql: "select count(*) from events where user_id = 4711"},
	{name: "distinct users by name", sql: "select name, count(distinct user_id) from events group by 1 order by 1"},
	{name: "top 10 URLs", sql: "select url, count(*) from events where name = 'page_3' group by 1 order by 2 desc, 1 limit 10"},
	{name: "newest 20 rows", sql: "select ts, id, user_id, name, url, value from events order by ts desc limit 20"},
}

// querier runs a statement, and returns its rows as text.
type querier func(sql string) ([][]string, error)

// latencies are the milliseconds of each run of a panel.
type latencies struct{ nyala, clickHouse []float64 }

func compareDashboards(ctx context.Context, o options) error {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	fmt.Fprintln(os.Stderr, "installing DuckDB and ClickHouse; the first run downloads them")
	python, err := foreign.Python("test/interop/engines/requirements.txt")
	if err != nil {
		return fmt.Errorf("installing DuckDB and ClickHouse needs python3 with venv: %w", err)
	}
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintf(os.Stderr, "loading %d events into both systems\n", o.events)
	s := dashboardSetup{binary: o.binaries[0], python: python, dir: dir, file: filepath.Join(dir, "events.parquet"), events: o.events}
	return s.withClickHouse(ctx, func(theirs querier) error {
		return s.withGateway(ctx, func(ours querier) error { return runDashboard(os.Stdout, o, ours, theirs) })
	})
}

// measure runs a panel on both systems in turn, after a first run that is not counted. It compares all results.
func (p panel) measure(runs int, ours, theirs querier) (l latencies, _ error) {
	for run := range runs + 1 {
		start := time.Now()
		got, err := ours(p.sql)
		if err != nil {
			return l, fmt.Errorf("the gateway: %w", err)
		}
		between := time.Now()
		want, err := theirs(cmp.Or(p.clickHouse, p.sql))
		if err != nil {
			return l, err
		}
		if run > 0 {
			l.clickHouse = append(l.clickHouse, time.Since(between).Seconds()*1000)
			l.nyala = append(l.nyala, between.Sub(start).Seconds()*1000)
		}
		if len(got) != len(want) {
			return l, fmt.Errorf("got %d rows from Nyala and %d from ClickHouse", len(got), len(want))
		}
		for i := range got {
			if !slices.EqualFunc(got[i], want[i], func(a, b string) bool { return parseCell(a) == parseCell(b) }) {
				return l, fmt.Errorf("row %d: got %q from Nyala and %q from ClickHouse", i+1, got[i], want[i])
			}
		}
	}
	return l, nil
}

// parseCell removes the differences in how the systems print numbers and times.
func parseCell(cell string) any {
	if number, err := strconv.ParseFloat(cell, 64); err == nil {
		return number
	}
	if t, err := time.Parse(time.DateTime, strings.TrimSuffix(cell, "+00")); err == nil {
		return t.UnixMicro()
	}
	return cell
}

const dashboardConditions = `Nyala: one node with node.memory 2GiB, and a tablet for each day, flushed and compacted. The gateway has its default
settings. A time includes PostgreSQL's protocol, and DuckDB's requests to the node, over loopback without TLS.

ClickHouse: embedded by chDB, and reached through a pipe. A MergeTree in one part, with the same key, and with
LowCardinality for the name. Its query cache and query condition cache are off. It does not replace rows by key.

Both: UTC, one query at a time, and no writes. Each query has run once before, so the caches of files are warm.
All results of both systems were equal.
`

// runDashboard measures all panels, and prints their medians.
func runDashboard(w io.Writer, o options, ours, theirs querier) error {
	t := table.NewWriter()
	t.Style().Format.Header = text.FormatDefault
	t.AppendHeader(table.Row{"query", "Nyala, ms", "ClickHouse, ms", "Nyala's time"})
	for _, p := range panels {
		l, err := p.measure(o.runs, ours, theirs)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		a, b := median(l.nyala), median(l.clickHouse)
		t.AppendRow(table.Row{p.name, fmt.Sprintf("%.0f", a), fmt.Sprintf("%.0f", b), times(a / b)})
	}
	duckDB, err := ours("select system.main.version()")
	if err != nil {
		return err
	}
	clickHouse, err := theirs("select version()")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s events of 7 days; the gateway with DuckDB %s, and ClickHouse %s; median of %d\n"+
		"%d cores, shared by all processes; load %s at the end.\n\n%s\n\n%s\n",
		humanize.Comma(o.events), duckDB[0][0], clickHouse[0][0], o.runs, runtime.NumCPU(), loadAverage(), t.Render(), dashboardConditions)
	return err
}
