//go:build external

package engines

// The cost of grouping by time, with and without the macros of connector/internal/utctime.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var groupings = []struct{ name, expression string }{
	{"arithmetic", "to_timestamp(epoch_us(ts) // 3600000000 * 3600)"},
	{"trunc_hour", "date_trunc('hour', ts)"},
	{"trunc_day", "date_trunc('day', ts)"},
	{"trunc_month", "date_trunc('month', ts)"},
	{"bucket_minutes", "time_bucket(interval 5 minute, ts)"},
	{"bucket_day", "time_bucket(interval 1 day, ts)"},
	{"bucket_day_offset", "time_bucket(interval 1 day, ts, interval 6 hour)"},
	{"bucket_week_origin", "time_bucket(interval 1 week, ts, date '2026-01-04')"},
	{"bucket_month", "time_bucket(interval 1 month, ts)"},
	{"epoch", "floor(extract(epoch from ts) / 300) * 300"},
	{"hour", "hour(ts)"},
	{"strftime", "strftime(ts, '%Y-%m-%d')"},
	{"cast", "nyala_utc.fast.as_date(ts)"}, // what the gateway runs for ts::date
}

// BenchmarkGroupByTime reports DuckDB's CPU time for each row of a Parquet file that spans 30 days, as
// the median of three runs. Run it with -benchtime 1x.
func BenchmarkGroupByTime(b *testing.B) {
	c := startForSQL(b)
	for _, g := range groupings {
		b.Run(g.name, func(b *testing.B) {
			const rows = 4_000_000
			builtIn, builtInRows := strings.ReplaceAll(g.expression, "nyala_utc.fast.as_date", "date"), rows
			if strings.Contains(builtIn, "time_bucket(interval 1 ") {
				builtInRows = 100_000 // or a run would take most of a minute
			}
			var before, after []float64
			for range 3 {
				before = append(before, nanosecondsPerRow(b, c, withoutMacros, builtIn, builtInRows))
				after = append(after, nanosecondsPerRow(b, c, "", g.expression, rows))
			}
			slices.Sort(before)
			slices.Sort(after)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(before[1], "built-in-ns/row")
			b.ReportMetric(after[1], "macro-ns/row")
		})
	}
}

func nanosecondsPerRow(b *testing.B, c *rig.Cluster, prelude, expression string, rows int) float64 {
	prelude += fmt.Sprintf(`set threads = 1;
copy (select make_timestamptz(1790000000000000 + i * (2592000000000 // %d) + i %% 977) as ts from range(%[1]d) r(i)) to 'rows.parquet';
create temp view events as from 'rows.parquet';
.timer on`, rows)
	query := "select sum(n) from (select count(*) n from events group by " + expression + ")"
	results, errors := shellResults(b, c, prelude, []string{query})
	cpu := regexp.MustCompile(`user (\S+) sys (\S+)`).FindStringSubmatch(results[0])
	if cpu == nil || errors != "" {
		b.Fatalf("got %q and %q, want a result and its time", results[0], errors)
	}
	return (rig.Must(strconv.ParseFloat(cpu[1], 64)) + rig.Must(strconv.ParseFloat(cpu[2], 64))) * 1e9 / float64(rows)
}
