package sqlshell

import (
	"strings"
	"testing"
)

// shadowedFunctions has the functions that get a macro for each script. test/interop/engines runs the macros.
var shadowedFunctions = map[string]string{
	"select today(), day from events":                                                      "",
	"select EXTRACT (dow from ts), ts.hour() from main.Events":                             "date_part hour",
	"select strftime(date_trunc('day', coalesce(a, b)), '%d') from events":                 "date_trunc strftime",
	"set TimeZone = 'UTC';\n.mode csv\nselect hour(ts) from events a, range(2)":            "hour",
	"with h as (select hour(ts) from events) -- from v\nselect $$ random() ' $$ from h":    "hour",
	"create table h as select hour(ts) from events; from h join 'x.csv' using (id)":        "hour",
	"select date_trunc('day', ts) as ts from events where ts > date_trunc('day', now())":   "date_trunc",
	"select date_trunc('day', ts) d from events where id > 0 group by d order by d":        "date_trunc",
	"select hour(ts) from events where a is distinct from b":                               "hour",
	"select hour(ts) from events where date_trunc('day', ts) = '2026-01-01'":               "hour",
	"from events where '2026-01-01' <= (date_trunc('day', e.ts::timestamptz))":             "",
	"from events where cast(date_trunc('day', cast(ts as date)) as date) between a and b":  "",
	`select date_trunc('day', ts)::date as "D" from events where (d) > '2026-01-01'`:       "",
	"select d: date_trunc('day', ts) from events where d in ('2026-01-01')":                "",
	"select date_trunc('day', ts) from events; from events where date_trunc('day', ts) >a": "",

	`select time_bucket(w, ts, "offset" := o), day(ts) from events`:   "day",
	"select hour((select max(ts) from events)), day(ts) from events":  "day",
	"select hour(a(b(c(ts)))), day(a(b(ts))) from events":             "day",
	"select hour(ts), hour(ts from events":                            "",
	"select now() + to_days(random()) as r, hour(r) from events":      "",
	"prepare p as select hour($1) from events":                        "",
	"prepare p as select hour(?) from events":                         "",
	`select hour(ts) from "events@2026-01-01T00:00:00Z"`:              "hour",
	"pivot recent on hour(ts)":                                        "",
	"select hour(ts) from recent":                                     "",
	"select hour(ts) from events e, recent":                           "",
	"select hour(ts) from query('from recent')":                       "",
	"create macro m(a) as hour(a); select m(ts) from events":          "",
	"attach 'own.db'; select hour(ts) from events":                    "",
	"set old_implicit_casting = true; select hour(ts) from events":    "",
	"select hour(ts) from events;\n.rea more.sql\n":                   "",
	`select E'\'', hour(ts) from events where random() < 0.5 or a=''`: "",
}

func TestMacrosShadowOnlyFunctionsWhoseCallsSuitThem(t *testing.T) {
	for script, want := range shadowedFunctions {
		functions := tokensOf(completeSQL(strings.NewReader(script))).functionsToShadow([]string{"events"})
		if got := strings.Join(functions, " "); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}
