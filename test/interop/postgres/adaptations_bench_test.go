//go:build external

package postgres

// What the gateway's adaptations of a statement cost, beside a DuckDB that gets the statement as it is.

import (
	"bufio"
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

var (
	adaptationRows = flag.Int("adaptations.rows", 2_000_000, "the number of rows on which the adaptations are measured")
	adaptationOnly = flag.String("adaptations.only", "", "measure only the adaptations that match this `expression`")
)

const maxAdaptationCost = 3 // times the statement without the adaptation

// costlyForms matches those that the manual names as exceptions, because each row needs a logarithm or
// two roundings. They may cost maxExceptionCost.
var costlyForms = regexp.MustCompile(`^max\((price / n - 1|round\(weight::numeric, 2\))\)`)

const maxExceptionCost = 5

const measuresTable = `tables:
  - name: measures
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - {name: n, type: int32}
      - {name: bytes, type: int64}
      - {name: price, type: 'decimal(12,2)'}
      - {name: score, type: float64}
      - {name: weight, type: float32}
      - {name: ts, type: timestamp}
      - {name: ended, type: timestamp}
      - {name: name, type: string}
      - {name: props, type: json}
      - {name: tags, type: list<string>}
      - {name: geo, type: struct, fields: [{name: city, type: string}, {name: floor, type: int32}]}
`

// measuresRows has many different values, so that DuckDB cannot compute once for each entry of a dictionary.
const measuresRows = `copy (
	select i as id, (1 + hash(i) %% 1000000)::int as n, (hash(i + 1) %% 10000000000)::bigint as bytes,
		((1 + hash(i + 2) %% 10000000) / 100)::decimal(12,2) as price, (1 + hash(i + 3) %% 100000000) / 7001 as score,
		(score / 3)::float as weight, to_timestamp(1770000000 + i * 7.25) as ts, ts + to_seconds(n) as ended,
		['Müller ', 'Miller_', 'ann@'][1 + i %% 3] || n as name,
		json_object('plan', 'p' || i %% 5, 'revenue', price, 'geo', json_object('city', 'c' || n)) as props,
		['t' || i %% 7, 'u' || n] as tags, {city: 'c' || n, floor: (i %% 12)::int} as geo
	from range(%d) numbers(i)) to '%s'`

// adaptation is an aggregate over the table. plain is DuckDB's spelling, if it does not accept the same text.
type adaptation struct{ sql, plain string }

var adaptations = []adaptation{
	{sql: "max(n + 1)"}, // nothing is adapted, so this shows what the gateway adds to every statement
	{sql: "sum(n::numeric)"},
	{sql: "sum(bytes::numeric)"},
	{sql: "sum(price::numeric)"},
	{sql: "sum(score::numeric)"},
	{sql: "sum(weight::numeric)"},
	{sql: "sum(score::numeric(12,2))"},
	{sql: "sum((props->>'revenue')::numeric)"},
	{sql: "max(score::int)"},
	{sql: "max(price::float)", plain: "max(price::double)"},
	{sql: "max(n / 100)"},
	{sql: "max(bytes / n)"},
	{sql: "max(price / 2)"},
	{sql: "max(price / n)"},
	{sql: "max(n / price)"},
	{sql: "sum(price / n)"},
	{sql: "max(floor(price / n))"},
	{sql: "max(round(price / n, 2))"},
	{sql: "max(round(weight::numeric, 2))"},
	{sql: "count(*) filter (where price / n > 0.5)"},
	{sql: "count(distinct price / 7)"},
	{sql: "sum(price / n - 1)"},
	{sql: "max(price / n - 1)"},
	{sql: "max(bytes / cast(n as numeric))"},
	{sql: "max(100.0 * n / (bytes + 1))"},
	{sql: "max(floor(price / 0.2) * 0.2)"},
	{sql: "max(score / 3)"},
	{sql: "max(n / score)"},
	{sql: "max(bytes % 7)"},
	{sql: "max(bytes % n)"},
	{sql: "max(price % 0.25)"},
	{sql: "max(price * price)"},
	{sql: "sum(n)"},
	{sql: "avg(n)"},
	{sql: "avg(bytes)"},
	{sql: "avg(price)"},
	{sql: "stddev(n)"},
	{sql: "max(round(score))"},
	{sql: "max(round(price, 1))"},
	{sql: "max(round(price / 2, 2))"},
	{sql: "max(round(score::numeric, 2))"},
	{sql: "max(extract(epoch from ts))"},
	{sql: "max(extract(second from ts))"},
	{sql: "max(extract(hour from ts))"},
	{sql: "max(floor(extract(epoch from ts) / 300) * 300)"},
	{sql: "max(extract(epoch from ts)::bigint / 300 * 300)"},
	{sql: "max(ended - ts)"},
	{sql: "max(extract(epoch from ended - ts))"},
	{sql: "max(ts + interval '1 day')"},
	{sql: "max(date_trunc('hour', ts))"},
	{sql: "max(date_bin('15 minutes', ts, '2026-01-01'))", plain: "max(time_bucket(interval '15 minutes', ts, timestamptz '2026-01-01'))"},
	{sql: "max(to_char(ts, 'YYYY-MM-DD'))", plain: "max(strftime(ts, '%Y-%m-%d'))"},
	{sql: "sum(bytes * weight)"},
	{sql: "max(weight * 1.5 + n)"},
	{sql: "count(*) filter (where name like '%ller%')"},
	{sql: `count(*) filter (where name like '%\_1%')`, plain: `count(*) filter (where name like '%\_1%' escape '\')`},
	{sql: "count(*) filter (where name ilike 'mü%')"},
	{sql: `count(*) filter (where name ~ '^\w+ \d+$')`, plain: `count(*) filter (where regexp_matches(name, '^\w+ \d+$'))`},
	{sql: "count(*) filter (where name ~* '[[:alpha:]]+_')", plain: "count(*) filter (where regexp_matches(name, '[[:alpha:]]+_', 'i'))"},
	{sql: `max(regexp_replace(name, '\W', '', 'g'))`},
	{sql: `max(substring(name from '\w+'))`, plain: `max(regexp_extract(name, '\w+'))`},
	{sql: "max(upper(name))"},
	{sql: "max(substring(name, 2, 4))"},
	{sql: "max(props->>'plan')"},
	{sql: "max(props->'geo'->>'city')"},
	{sql: "max(props#>>'{geo,city}')", plain: "max(props->>'$.geo.city')"},
	{sql: "max(format('%s-%s', name, n))", plain: "max(format('{}-{}', name, n))"},
	{sql: "max(score::text)"},
	{sql: "max(tags::text)"},
	{sql: "max(geo::text)"},
}

// BenchmarkAdaptations prints the least CPU time of three runs that take turns, because other programs only add to it.
func BenchmarkAdaptations(b *testing.B) {
	c := startCluster(b, measuresTable)
	plain := startPlainDuckDB(b)
	file := filepath.Join(b.TempDir(), "measures.parquet")
	rig.Check(b, plain.run(fmt.Sprintf(measuresRows, *adaptationRows, file)))
	c.Nyala(b, "load", "measures", file)
	c.Nyala(b, "tablet", "flush", "measures")
	c.Nyala(b, "tablet", "compact", "measures")
	const attach = "attach '' as nyala (type iceberg, endpoint 'http://%s/iceberg', authorization_type 'none', default_schema 'main')"
	rig.Check(b, plain.run(fmt.Sprintf(attach, c.Addresses()[0])))

	address := rig.Loopback(rig.FreePort(b))
	command := sqlCommand(b, c, "--listen", address, "--server", c.Addresses()[0])
	g := rig.StartServer(b, "gateway", command)
	g.AwaitListening(b, time.Minute, address)

	fmt.Printf("\n%d rows, milliseconds of CPU time\n%8s%8s%7s\n", *adaptationRows, "gateway", "DuckDB", "ratio")
	for _, zone := range []string{"UTC", "Europe/Berlin"} {
		conn := rig.Must(pgconn.Connect(b.Context(), twinURL(address)+"&timezone="+zone))
		defer conn.Close(b.Context())
		adapted := func(sql string) error { return conn.ExecParams(b.Context(), sql, nil, nil, nil, nil).Read().Err }
		rig.Check(b, plain.run("set timezone = '"+zone+"'"))
		c.Await(b, "all rows", func() error {
			return adapted(fmt.Sprintf("select if(count(*) = %d, 1, error('too few rows')) from measures", *adaptationRows))
		})

		for _, a := range adaptations {
			dependsOnZone := slices.Contains(sqlToken.FindAllString(a.sql, -1), "ts")
			if (zone != "UTC" && !dependsOnZone) || !regexp.MustCompile(*adaptationOnly).MatchString(a.sql) {
				continue
			}
			var ours, theirs []time.Duration
			var err error
			for i := 0; i < 3 && err == nil; i++ {
				before := cpuTime(g)
				err = adapted("select " + a.sql + " from measures")
				ours = append(ours, cpuTime(g)-before)

				before = cpuTime(plain.Server)
				rig.Check(b, plain.run("select "+cmp.Or(a.plain, a.sql)+" from nyala.main.measures"))
				theirs = append(theirs, cpuTime(plain.Server)-before)
			}
			reportCost(b, a.sql+" in "+zone, ours, theirs, err)
		}
	}
}

func reportCost(b *testing.B, name string, ours, theirs []time.Duration, err error) {
	// An engine that is replaced during a run takes its CPU time with it.
	ours = slices.DeleteFunc(ours, func(used time.Duration) bool { return used <= 0 })
	if err != nil || len(ours) == 0 {
		b.Errorf("%s: no measurement: %v", name, err)
		return
	}
	ratio := float64(slices.Min(ours)) / float64(slices.Min(theirs))
	fmt.Printf("%8d%8d%7.1f  %s\n", slices.Min(ours).Milliseconds(), slices.Min(theirs).Milliseconds(), ratio, name)
	if ratio > maxExceptionCost || (ratio > maxAdaptationCost && !costlyForms.MatchString(name)) {
		b.Errorf("%s costs %.1f times the statement without the adaptation", name, ratio)
	}
}

// cpuTime returns that of a server and its descendants. It sums their threads, because /proc/PID/stat
// has only hundredths of a second.
func cpuTime(s *rig.Server) (sum time.Duration) {
	for _, pid := range append((&gateway{Server: s}).engines(), s.PID()) {
		for _, name := range rig.Must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))) {
			var used time.Duration
			text, _ := os.ReadFile(name) // the thread may have ended
			fmt.Sscan(string(text), &used)
			sum += used
		}
	}
	return sum
}

// plainDuckDB is a process of DuckDB without any of Nyala's macros. It exits at its first error.
type plainDuckDB struct {
	*rig.Server
	run func(sql string) error
}

func startPlainDuckDB(b *testing.B) plainDuckDB {
	cmd := exec.Command("env", append(rig.Must(foreign.DuckDB()), "duckdb", "-batch", "-bail", "-csv")...)
	input, output := rig.Must(cmd.StdinPipe()), bufio.NewScanner(rig.Must(cmd.StdoutPipe()))
	server := rig.StartServer(b, "duckdb", cmd)
	run := func(sql string) error {
		const marker = "done"
		fmt.Fprintf(input, "%s;\n.print %s\n", sql, marker)
		for output.Scan() {
			if output.Text() == marker {
				return nil
			}
		}
		return fmt.Errorf("DuckDB has exited at %s", sql)
	}
	return plainDuckDB{Server: server, run: run}
}
