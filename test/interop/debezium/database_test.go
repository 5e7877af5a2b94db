//go:build external

package debezium

// One connector with create_tables mirrors a database of 20 tables, during changes and kills.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

// part is the columns of a key or of a value, and how to derive them from the number n.
type part struct{ columns, values string }

var keyParts = []part{
	{"id int", "n"},
	{"id bigint", "n * 1000000007::bigint"},
	{"id smallint", "n"},
	{"code text", "'é ' || n"},
	{"uid uuid", "md5(n::text)::uuid"},
	{"day date", "date '1969-12-01' + n"},
	{"at timestamp", "timestamp '2020-01-01' + n * interval '1.000001 second'"},
	{"number numeric(10,2)", "n / 4.0"},
	{"region varchar(8), id int", "'r' || n % 3, n / 3"},
	{"a int, b text, c bigint", "n % 2, (n % 5)::text, n"},
}

var valueParts = []part{
	{"name text, qty int", "md5(random()::text), nullif(floor(random() * 3), 0)"},
	{"price numeric(12,2), paid bool", "random() * 1e6, random() < 0.5"},
	{"seen timestamptz, born date", "now() - random() * interval '9000 days', current_date - floor(random() * 30000)::int"},
	{"bytes bytea, ratio float8", "decode(md5(random()::text), 'hex'), random()"},
	{"doc jsonb, numbers int[]", "jsonb_build_object('a', floor(random() * 9)), array[floor(random() * 9), 2]"},
	{"created_at bigint, note text", "1700000000000 + floor(random() * 1e9), null"},
	{"small smallint, single real", "floor(random() * 30000), random()"},
}

const databaseTables = 20

func names(p part) string {
	var list []string
	for column := range strings.SplitSeq(p.columns, ", ") {
		list = append(list, strings.Fields(column)[0])
	}
	return strings.Join(list, ", ")
}

// createTable returns the statements for a table with rows, and for a procedure that changes one.
func createTable(i int) string {
	key, value := keyParts[i%len(keyParts)], valueParts[i%len(valueParts)]
	return fmt.Sprintf(`create table t%[1]d (%[2]s, %[3]s, primary key (%[4]s));
insert into t%[1]d select %[6]s, %[7]s from generate_series(0, 49) n;
create procedure change%[1]d(n int) language plpgsql as $$ begin
	if random() < 0.3 then delete from t%[1]d where (%[4]s) = (%[6]s);
	else insert into t%[1]d values (%[6]s, %[7]s) on conflict (%[4]s) do update set (%[5]s) = (%[7]s); end if;
end $$;
`, i, key.columns, value.columns, names(key), names(value), key.values, value.values)
}

func testWholeDatabase(t *testing.T, broker string, registry *registry) {
	m := &mirror{db: startPostgres(t), random: rand.New(rand.NewPCG(*seed, 1)), began: time.Now()}
	for i := range databaseTables - 1 {
		m.db.run(t, m.setSeed()+createTable(i))
	}
	format, converter := "debezium-json", asJSON(true)
	if *seed%2 == 0 {
		format, converter = "debezium-avro", registry.asAvro()
	}
	m.connect = startConnect(t, broker, m.db, map[string]string{"whole": converter})
	m.nyala = startCluster(t, broker, registry, `connectors:
  - {name: all, edition: 2, topics_regex: '^whole\.public\..*$', table: "{topic}", create_tables: true, start_from: latest,
     on_unknown_field: evolve, format: `+format+"}\n")
	m.connect.awaitStreams(t, m.db)

	// Each round of changes takes five seconds, and nodes are killed in the middle of it.
	nodes, tables := m.nyala.Nodes, databaseTables-1
	for round := range 5 {
		if round == 2 {
			m.db.run(t, createTable(tables))
			tables++
		}
		changed, pause := make(chan error), time.Duration(m.random.IntN(5000))*time.Millisecond
		statements := m.setSeed() + fmt.Sprintf(`do $$ begin for i in 1..1000 loop
	execute format('call change%%s(%%s)', floor(random() * %d), floor(random() * 100)); commit; perform pg_sleep(0.004);
end loop; end $$`, tables)
		go func() { _, err := m.db.try(statements); changed <- err }()
		time.Sleep(pause)
		if round == 3 {
			m.nyala.crash(t, nodes...)
		} else {
			m.nyala.crash(t, nodes[round%len(nodes)])
		}
		rig.Check(t, <-changed)
	}

	var topics []string
	for i := range databaseTables {
		topics = append(topics, fmt.Sprint("whole.public.t", i))
	}
	m.connect.Await(t, waitMax, func() error { return m.nyala.hasRead(t, topics...) })
	for i := range databaseTables {
		m.connect.Await(t, waitMax, func() error { // Debezium may still be sending
			if differences := m.differences(t, fmt.Sprint("t", i), fmt.Sprint("whole_public_t", i)); differences != "" {
				return fmt.Errorf("table t%d differs:\n%s", i, differences)
			}
			return nil
		})
	}
	t.Logf("%.0f s: %d tables in %s are equal after revisions\n%s", time.Since(m.began).Seconds(), databaseTables, format,
		m.nyala.Nyala(t, "config", "history"))
}
