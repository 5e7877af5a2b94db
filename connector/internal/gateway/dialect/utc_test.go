package dialect

// Tests of which calls use utctime's macros. test/interop/engines compares their results.

import (
	"cmp"
	"strings"
	"testing"

	"nyala/connector/internal/utctime"
)

func TestOnlyPlainCallsUseTimeMacros(t *testing.T) {
	for _, c := range []struct{ text, want string }{ // @ is the macros' schema, and "" an unchanged text
		{`select HOUR(e.ts), time_bucket('1h', ts + interval 1 day)`, `select @hour(e.ts), @time_bucket('1h', ts + interval 1 day)`},
		{`select extract(EPOCH from ts), year(ts::date)`, `select @date_part('epoch', ts), @year( @as_date(ts))`},
		{`select (ts)::date, cast("e"."ts" as date), date(ts)`, `select @as_date((ts)), @as_date("e"."ts"), @as_date(ts)`},
		{`select strftime(date_trunc('day', ts), '%d')`, `select strftime(@date_trunc('day', ts), '%d')`},
		{`select date_trunc('day', ts) ts from e where ts > x`, `select @date_trunc('day', ts) ts from e where ts > x`},
		{`from e where x group by date_trunc('day', ts)`, `from e where x group by @date_trunc('day', ts)`},
		{`from e where x in (select 1) and date_trunc('day', ts) = y`, ""},
		{`from e join f on (date_trunc('day', ts) = y)`, ""},
		{`select date_trunc('day', ts) as d from e where d > x`, ""},
		{`select hour(max(ts)), hour((select ts)), hour(ts + x * random()), ts.hour(), hour(x := ts), hour`, ""},
		{`with day(d) as (select 1), month(m) as (select 1) from range(3) hour(h), range(3) as date(d)`, ""},
		{`select case when a then b end::date, a::text::date, a::date[], try_cast(a as date), date '2020-01-01', a as date`, ""},
	} {
		got := strings.ReplaceAll(only(t, c.text).Adapt(nil).SQL, utctime.Schema+".", "@")
		if want := cmp.Or(c.want, c.text); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestTimeMacrosKeepColumnNames(t *testing.T) {
	for name, want := range map[string]string{utctime.DateCast + "(e.ts)": "ts", utctime.Schema + `."hour"(ts)`: "hour"} {
		if got := ColumnName(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
