package dialect

// Tests of the adapted text. test/interop/postgres compares its results with PostgreSQL's.

import (
	"cmp"
	"strings"
	"testing"
)

func only(t testing.TB, text string) Statement {
	t.Helper()
	statements, err := Split(text)
	if err != nil || len(statements) != 1 {
		t.Fatalf("%s: got %d statements and %v, want one", text, len(statements), err)
	}
	return statements[0]
}

// adaptations has "" as the result of a text that must not change.
var adaptations = []struct{ text, want string }{
	{`select 'a ~ b::float', "pg_catalog.x", $$system.gaps$$`, ""},
	{`select a~'x', a !~ b, j->'a'->>-1, j#>>'{a}'`, `select a ~@ 'x', a !~@ b, j ->@ 'a' ->>@ -1, j |>>@ '{a}'`},
	{`where a OPERATOR(pg_catalog.~) 'x' COLLATE pg_catalog.default and b`, `where a ~@ 'x' and b`},
	{`select operator(x), a collate "C"`, ""},
	{`select a::float, cast(f(a) as FLOAT), float '1'`, `select a::double, cast(f(a) as double), double '1'`},
	{`select a::numeric[], a::"numeric"as b`, `select decimal_text(a)::decimal(38,12)[], decimal_text(a):: decimal(38,12) as b`},
	{`select cast(a + 1 as numeric(5,2))`, `select cast(decimal_text(a + 1 ) as numeric(5,2))`},
	{`select 2 * sum(a) filter (where b) over w::dec(5)`, `select 2 * decimal_text(sum(a) filter (where b) over w)::dec(5)`},
	{`select case when a then case b when 1 then c end end::dec(5)`,
		`select decimal_text(case when a then case b when 1 then c end end)::dec(5)`},
	{`select avg (a)::dec(5)`, ""},
	{`select a::float(10), a as float, (select b as name), t.numeric`, ""},
	{`select '\x4142'::bytea, cast('\x41' as bytea), '\x41\x42'::bytea`, `select bytea('\x4142'), bytea('\x41'), '\x41\x42'::bytea`},
	{`select c.oid::pg_catalog.regclass::text`, `select regclass(c.oid)::text`},
	{`select 1 + f(a, b)[1]::oid::regclass::regtype`, `select 1 + regtype(regclass(f(a, b)[1]::oid))`},
	{`where (a || b)::regclass = cast(c as regclass)`, `where regclass((a || b)) = regclass(c)`},
	{`from system.gaps join "system"."gaps" on true, system.x`, `from nyala.system.gaps join nyala.system."gaps" on true, nyala.system.x`},
	{`from (system.gaps cross join b)`, `from (nyala.system.gaps cross join b)`},
	{`select extract(era from system.at), a is distinct from system.b, system.c from t order by 1, system.cpu`, ""},
	{`from nyala.system.gaps, main.events, unnest(system.disks)`, ""},
	{`select "main"."events".* from main.events`, `select "events".* from main.events`},
	{`from nyala.information_schema.tables`, `from memory.pg_information.tables`},
	{`from generate_series(1, f(2)) as i, unnest(a) "B"`, `from generate_series(1, f(2)) as i(i), unnest(a) "B"("B")`},
	{`select 1, unnest(a) b from unnest(a) t(x), unnest(a) join unnest(b) on true, unnest(c) where true`, ""},
	{`select substring(f(a, b) from 'x+')`, `select substring_matching(f(a, b), 'x+')`},
	{`select substring(a from 2), substring(a, 1, '2')`, ""},
	{`percentile_cont(.5) within group (order by a desc)`, `percentile_cont(.5) within group (order by ( a )::double desc)`},
	{`select '{1}'::float[], cast('{}' as text[])`, `select array_in('{1}')::double[], cast( array_in('{}') as text[])`},
	{`on a = any(i.indkey)or a = any(b) or a = any(select conkey)`, `on a IN i.indkey or a = any(b) or a = any(select conkey)`},
	{`select 1-$1,$2::int, $3`, `select 1- (-1), 'a~b'::int, $3`},
	{`select $2::regclass`, `select regclass('a~b')`},
	{"select 'a'\n$2\n'c'", `select 'a' 'a~b' 'c'`},
}

func TestAdaptChangesOnlyWhatDuckDBWouldMisread(t *testing.T) {
	for _, c := range adaptations {
		if got, want := only(t, c.text).Adapt([]string{"(-1)", "'a~b'"}).SQL, cmp.Or(c.want, c.text); got != want {
			t.Errorf("%s\n got %s\nwant %s", c.text, got, want)
		}
	}
}

func TestOnlyStatementsThatNeedTheCatalogUseIt(t *testing.T) {
	for text, want := range map[string]bool{
		`from PG_CLASS`:                       true,
		`from "pg_catalog"."pg_type"`:         true,
		`from information_schema.columns`:     true,
		`select current_setting('timezone')`:  true,
		`select 'events'::regclass`:           true,
		`select current_user`:                 true,
		`select user`:                         true,
		`select format('%I', a)`:              true,
		`select format('{}%', a)`:             false,
		`select pg_catalog.version()`:         false,
		`select user, pg_id from pg_events`:   false,
		`select 'pg_class' from main.pg_type`: false,
	} {
		if got := only(t, text).Adapt(nil).UsesCatalog; got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

func TestColumnsAreNamedAsInPostgreSQL(t *testing.T) {
	for name, want := range map[string]string{
		`count_star()`:                           "count",
		`sum(x) OVER ()`:                         "sum",
		`main."trim"(a)`:                         "trim",
		`COALESCE(a, 1)`:                         "coalesce",
		`CAST(CAST(t."A" AS VARCHAR) AS BIGINT)`: "A",
		`CASE  WHEN (a) THEN (1) ELSE NULL END`:  "case",
		`(sum(a) + 1)`:                           unnamed,
		`-(a)`:                                   unnamed,
		`1`:                                      unnamed,
		`Price (USD)`:                            "Price (USD)",
		`geo.country`:                            "geo.country",
		`it's`:                                   "it's",
		`1st`:                                    "1st",
	} {
		if got := ColumnName(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestANameThatOnlyLooksLikeAnExpressionIsKept(t *testing.T) {
	for text, want := range map[string]string{
		`select sum(x) as "sum(x)" from t`:     "sum(x)",
		`select * from t`:                      "sum(x)",
		`select sum(x) from t`:                 "sum",
		`select sum(x) from (select * from t)`: "sum",
	} {
		if got := only(t, text).Adapt(nil).ColumnName("sum(x)"); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// BenchmarkAdapt has the shapes for which a search from each token would take quadratic time.
func BenchmarkAdapt(b *testing.B) {
	const n = 50_000
	for name, text := range map[string]string{
		"casts": "a" + strings.Repeat("::regclass", n),
		"calls": strings.Repeat("substring(", n) + strings.Repeat(" from 'a')", n),
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				only(b, text).Adapt(nil)
			}
		})
	}
}
