//go:build external

package engines

// The macros of connector/internal/utctime, compared with DuckDB's built-in functions.

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

var utcSeed = flag.Uint64("utc.seed", 1, "of the times in the tests of time macros")

const (
	withoutMacros = "USE nyala.main;\n" // takes them off the search path of nyala sql
	macroInPlan   = "epoch_us("
)

// startForSQL starts a node with dashboardConfig, and lets nyala sql find DuckDB.
func startForSQL(t testing.TB) *rig.Cluster {
	home, bin := installExtensions(t), filepath.Dir(python(t, "requirements.txt").Path)
	c := newCluster(t, 1)
	c.startNodes(dashboardConfig)
	c.AwaitCount(t, "events", 0)
	t.Setenv("HOME", home)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return c.Cluster
}

// separator precedes the output of each statement of a script.
const separator = "<next>\n"

// scriptFile writes a script that prints its search path, and then runs the statements.
func scriptFile(t testing.TB, prelude string, statements []string) string {
	script := ".mode list\n.bail off\nselect current_setting('search_path');\n" + prelude
	for _, statement := range statements {
		script += "\n.print " + separator + statement + ";"
	}
	path := filepath.Join(t.TempDir(), "statements.sql")
	rig.Check(t, os.WriteFile(path, []byte(script+"\n"), 0o600))
	return path
}

// runScript runs nyala sql on a file. It returns the output before the first statement, and that of each
// statement. That of a failed one is "".
func runScript(t testing.TB, cmd *exec.Cmd, path string, statements int) (start string, results []string, stderr string) {
	stdin := rig.Must(os.Open(path))
	defer stdin.Close()
	var errors strings.Builder
	cmd.Dir, cmd.Stdin, cmd.Stderr = filepath.Dir(path), stdin, &errors
	out, err := cmd.Output()
	results = strings.Split(string(out), separator)
	if len(results) != statements+1 {
		t.Fatalf("got %d results, want %d: %v\n%s", len(results)-1, statements, err, &errors)
	}
	return results[0], results[1:], errors.String()
}

// scriptResults returns the output of each statement of a script, for which nyala sql chooses the macros.
func scriptResults(t testing.TB, c *rig.Cluster, prelude string, statements []string) (results []string, stderr string) {
	_, results, stderr = runScript(t, c.Any().CLI().Command(t.Context(), "sql"), scriptFile(t, prelude, statements), len(statements))
	return results, stderr
}

// timeFunctions are those that have a macro.
const timeFunctions = "date_trunc datetrunc date_part datepart strftime time_bucket epoch second minute hour day dayofmonth dayofweek " +
	"weekday isodow dayofyear dayname week weekofyear yearweek month monthname last_day quarter year isoyear"

// shellResults is scriptResults for a session that has all macros, whatever its statements are. nyala sql sees a script
// that calls each function, but a wrapper gives DuckDB the statements instead.
func shellResults(t testing.TB, c *rig.Cluster, prelude string, statements []string) (results []string, stderr string) {
	dir := t.TempDir()
	wrapper := fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\" < '%s'\n", rig.Must(exec.LookPath("duckdb")), scriptFile(t, prelude, statements))
	rig.Check(t, os.WriteFile(filepath.Join(dir, "duckdb"), []byte(wrapper), 0o700))
	calls := filepath.Join(dir, "calls.sql")
	rig.Check(t, os.WriteFile(calls, []byte("select "+strings.ReplaceAll(timeFunctions, " ", "(), ")+"();\n"), 0o600))

	cmd := c.Any().CLI().Command(t.Context(), "sql")
	cmd.Env = append(cmd.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	start, results, stderr := runScript(t, cmd, calls, len(statements))
	if !strings.HasSuffix(start, "nyala_utc.main\n") {
		t.Fatalf("got the search path %q, want the macros\n%s", start, stderr)
	}
	return results, stderr
}

// randomTimes returns a query with the columns id and ts. Many of its times are next to the start of a day or a year.
func randomTimes() string {
	random := rand.New(rand.NewPCG(*utcSeed, 0))
	times := []string{
		"NULL::timestamptz", "'infinity'", "'-infinity'", "'1582-10-10'", "'0044-03-15 (BC) 12:00:00'", "'1600-01-01'", "'2000-02-29'",
	}
	for _, years := range [][2]int{{-3000, 12000}, {1598, 1602}, {1600, 9999}, {1900, 1972}, {1999, 2002}, {2020, 2040}} {
		for range 15 {
			year := years[0] + random.IntN(years[1]-years[0])
			for _, day := range []int{random.IntN(9) - 3, random.IntN(366)} {
				midnight := time.Date(year, 1, day, 0, 0, 0, 0, time.UTC).UnixMicro()
				for _, offset := range []int64{-1, 0, random.Int64N(86400e6)} {
					times = append(times, fmt.Sprintf("make_timestamptz(%d)", midnight+offset))
				}
			}
		}
	}
	return fmt.Sprintf("select unnest(range(%d)) as id, unnest([%s]) as ts", len(times), strings.Join(times, ","))
}

// usualForms are one call of each shape. @ stands for the time.
var usualForms = []string{
	"date_trunc('hour', @)", "date_trunc('month', @)", "extract(epoch from @)", "date_part('dow', @)", "hour(@)", "strftime(@, '%Y-%m-%d')",
	"time_bucket(interval 1 day, @)", "time_bucket('5 minutes', @, interval 1 minute)", "time_bucket('1 week', @, date '2020-01-01')",
}

// timeExpressions returns calls with all units, and with other types. DuckDB rejects some of them.
func timeExpressions() (all []string) {
	add := func(format, values string) {
		for value := range strings.SplitSeq(values, "|") {
			all = append(all, strings.ReplaceAll(format, "@", value))
		}
	}
	const parts = "epoch|microsecond|millisecond|second|minute|hour|day|dayofmonth|dayofweek|weekday|isodow|dayofyear|week|weekofyear|" +
		"yearweek|month|quarter|year|isoyear|decade|century|millennium|era|julian|timezone"
	add("@(ts)", parts+"|dayname|monthname|last_day|date")
	add("extract(@ from ts)", parts+"|dow|doy")
	for _, function := range []string{"date_trunc", "datetrunc", "date_part", "datepart"} {
		add(function+"('@', ts)", parts+"|dow|doy|HOURS|h")
		add(function+"(@, ts)", "NULL|['year', 'epoch']|['day', 'week', 'era', NULL][id % 4 + 1]")
	}
	add("strftime(ts, '%@')", "a|A|b|B|c|d|-d|f|g|G|H|-H|I|-I|j|-j|m|-m|M|-M|n|p|S|-S|u|U|V|w|W|x|X|y|-y|Y|z|Z|%")
	add("strftime(@)", "'%Y', ts|'%Y', ts::date|ts, NULL|'%Y', max(ts) over ()")
	const widths = "'7 microseconds'|'7 minutes'|'36 hours'|'1 day'|'30 days'|'1 week'|'1 month'|'5 months'|'1 year'|NULL|to_days(id + 1)"
	for _, shift := range []string{
		"", ", interval 90 minute", ", interval '-40 days'", ", interval '1 month 1 day 1 hour'", ", timestamptz '2021-03-31 01:02:03.4'",
		", interval 3 month", ", interval '1 day -1 hour'", ", interval '-1 year'",
		", date '1500-01-31'", ", timestamp '2100-01-01'", ", timestamptz 'infinity'", ", NULL::interval", ", 'Asia/Tokyo'", ", ts",
	} {
		add("time_bucket(@, ts"+shift+")", widths)
	}
	for _, form := range append([]string{"cast(@ as date)"}, usualForms...) {
		add(form, "ts::date|ts::timestamp|ts::timestamp_s|timestamp_ns '2020-01-02 03:04:05.123456789'|interval 100 hour|time '01:02:03'|"+
			"timetz '01:02:03+04'|NULL|NULL::timestamptz|'2020-01-02'|timestamptz 'infinity'|ts + interval 1 day|to_hours(id)|"+
			"lag(ts) over (order by id)|lag(ts::date) over (order by id)|(select ts)|unnest([ts::date])")
	}
	return all
}

// timeStatements puts calls into the positions that DuckDB binds differently. @ stands for the call of ts.
func timeStatements(forms []string) (all []string) {
	for _, form := range forms {
		of := func(argument string) string { return strings.ReplaceAll(form, "@", argument) }
		for _, statement := range []string{
			"select @, count(*) from events group by @ having @ is not null order by @",
			"select @::text || 'x', count(*) from events e group by rollup(" + of("e.ts") + ") order by all",
			"select @, count(*) from events group by all order by all",
			"select @ from events group by ts order by ts",
			"select distinct on (@) id from events order by @, id",
			"select count(*) over (partition by @) from events order by id",
			"select (select @) from events order by id",
			"select list_transform([ts], lambda moment: " + of("moment") + ") from events order by id",
			"select ts::date as a, ts as b, " + of("a") + ", " + of("b") + " from events order by id",
			"select " + of("max(ts)") + ", " + of("min(ts::date)") + " from events group by id % 7 order by id % 7",
			"select " + of("ts::date") + " from events group by cast(ts as date) order by all",
			"select " + of("columns('ts')") + " from events order by id",
			"select " + of(strings.Repeat("date_trunc('second', ", 6)+"ts))))))") + " from events order by id",
			"select count(*) from events a join events b on " + of("a.ts") + " = " + of("b.ts"),
			"select count(" + of("if(random() < 0.5, now(), NULL)") + ") between 4500 and 5500 from range(10000)",
		} {
			all = append(all, strings.ReplaceAll(statement, "@", of("ts")))
		}
	}
	return all
}

// sessionStatements run with all macros.
var sessionStatements = []string{
	"prepare q as select date_trunc('day', ts) from events order by id; execute q",
	"set TimeZone = 'Asia/Kathmandu'; execute q",
	"select date_trunc('day', ts), hour(ts), time_bucket('1 day', ts), strftime(ts, '%H') from events order by id",
	"set TimeZone = 'UTC'; set Calendar = 'hebrew'; select year(ts) from events where id = 6",
	"set Calendar = 'gregorian'; select ts.hour() from events order by id",
	"set integer_division = true; select epoch(ts), hour(ts) from events order by id",
	"select date_trunc('day', ts) from (select *, 1 a, 1 b, 1 as system, 1 nyala_utc, 1 unit from events) order by id",
	"pivot events on quarter(ts) using count(*) group by id order by id",
	"create table memory.t (ts timestamp check (year(ts) > 0), y int default month(date '2020-03-01'), h as (hour(ts))); " +
		"create index i on memory.t (day(ts)); insert into memory.t (ts) values ('2020-01-02 03:00'); from memory.t",
	"create temp macro quarter(x) as 'fiscal'; select quarter(ts) from events",
	"show databases",
}

// unsuitedScripts would fail or differ with the macros, so nyala sql must notice that.
var unsuitedScripts = []string{
	"prepare p as select date_trunc($1, ts), hour($2), time_bucket($3, ts) from events order by id; " +
		"execute p('day', time '01:00', '1 day')",
	"set disable_timestamptz_casts = true; select year(date '2020-01-01') from events",
	"select ts.hour(), time_bucket('1 day', ts, origin := date '2020-01-01') from events order by id",
	"set old_implicit_casting = true; select strftime('%Y', ts) from events order by id",
	"attach 'own.db'; create view own.v as select date_trunc('day', now()) < now(); " +
		"create macro own.m(a) as strftime(date_trunc('day', a), '%d'); " +
		"use own.main; select *, m(date '2020-01-02') from v; select sql from duckdb_views() where not internal",
}

func differentLine(got, want string) string {
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			return fmt.Sprintf("line %d is %q, want %q", i+1, gotLines[i], wantLines[i])
		}
	}
	return fmt.Sprintf("got %d lines, want %d", len(gotLines), len(wantLines))
}

func TestTimeMacrosEqualBuiltInFunctions(t *testing.T) {
	c := startForSQL(t)
	var statements []string
	for _, expression := range timeExpressions() {
		statements = append(statements, fmt.Sprintf("select ts, %s, typeof(%[1]s) from events order by id", expression))
	}
	mayFail := len(statements)
	unsuited := slices.Clone(unsuitedScripts)
	for _, statement := range timeStatements(usualForms) {
		if strings.Contains(statement, "random()") || strings.Contains(statement, "ts))))))") {
			unsuited = append(unsuited, statement)
		} else {
			statements = append(statements, statement)
		}
	}

	compare := func(run func(testing.TB, *rig.Cluster, string, []string) ([]string, string), statements []string, mayFail int) {
		table := "create temp table events as " + randomTimes() + ";" // a live table cannot hold infinity
		got, errors := run(t, c, table, statements)
		want, _ := run(t, c, withoutMacros+table, statements)
		for i, statement := range statements {
			if want[i] == "" && i >= mayFail {
				t.Errorf("%s: fails without the macros", statement)
			} else if got[i] != want[i] {
				t.Errorf("seed %d: %s: %s", *utcSeed, statement, differentLine(got[i], want[i]))
			}
		}
		if t.Failed() {
			t.Fatal(errors)
		}
	}
	compare(shellResults, append(statements, sessionStatements...), mayFail)
	for _, script := range unsuited {
		compare(scriptResults, []string{script}, 0)
	}
}

func TestTimeMacrosAreUsedAndKeepFilters(t *testing.T) {
	c := startForSQL(t)
	file := filepath.Join(t.TempDir(), "rows.csv")
	rig.Check(t, os.WriteFile(file, []byte(dashboardRows), 0o600))
	c.Nyala(t, "load", "events", file)
	const explain, hour, since = "explain (format json) ", "date_trunc('hour', event_time)", " >= '2026-11-20 11:00'"
	c.Await(t, "the rows in a snapshot", func() error {
		count := c.Nyala(t, "sql", "--format", "csv", "select count(*) from events")
		return rig.Expect(strings.HasSuffix(count, "\n4"), "got %q", count)
	})

	fast := []string{
		"select max(" + hour + `) as "event_time" from main."events" where event_time > date_trunc('day', now() - interval 99 year)`,
		"with hours as (select max(" + hour + ") h from events) -- from others\nselect h, 'random()' from hours",
	}
	for _, form := range usualForms {
		fast = append(fast, "select "+strings.ReplaceAll(form, "@", "event_time")+", count(*) from events group by 1")
	}
	for _, query := range fast {
		plan := c.Nyala(t, "sql", explain+query)
		if !strings.Contains(plan, macroInPlan) {
			t.Errorf("%s does not use a macro:\n%s", query, plan)
		}
	}

	filtered := []string{
		explain + "select " + hour + " from events where " + hour + since,
		explain + "from events where '2026-11-20 11:00' <= (" + hour + ")",
		explain + "from events where " + hour + " between '2026-11-20 11:00' and '2027-01-01'",
		explain + "from events where event_time is not null and date_trunc('hour', cast(event_time as timestamptz))" + since,
		explain + "select " + hour + " as h from events where h" + since,
		explain + "select h: " + hour + " from events where h" + since,
		explain + "select " + hour + " from recent",
		explain + "from events where is_recent(event_time)",
	}
	// The text of a query does not show what ~/.duckdbrc defines.
	own := "set TimeZone = 'UTC'; create temp table events (event_time timestamptz); create temp view recent as from events where " +
		hour + since + "; create temp macro is_recent(event_time) as " + hour + since + "; drop table events;\n"
	rig.Check(t, os.WriteFile(filepath.Join(os.Getenv("HOME"), ".duckdbrc"), []byte(own), 0o600))
	for _, query := range filtered {
		if plan := c.Nyala(t, "sql", query); !strings.Contains(plan, "event_time>='2026-11-20 11:00:00+00'") {
			t.Errorf("%s does not scan a range:\n%s", query, plan)
		}
	}
}
