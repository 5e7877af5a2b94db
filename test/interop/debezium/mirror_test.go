//go:build external

package debezium

// A table in PostgreSQL equals its tables in Nyala, after random changes and kills.

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

var (
	changes = flag.Int("changes", 100_000, "how many rows the test changes in PostgreSQL")
	seed    = flag.Uint64("seed", 0, "of the changes; 0 means that one is chosen")
)

// forms are the paths from PostgreSQL to Nyala. Each has its own Debezium connector, topics and
// tables.
var forms = []struct{ name, format string }{
	{"avro", "debezium-avro"},
	{"json", "debezium-json"},
}

const mirrorTables = `
  - name: %[1]s_items
    columns: [{name: id, type: int64}, {name: amount, type: int32}, {name: "yes", type: bool, nullable: true},
      {name: small, type: int16, nullable: true}, {name: single, type: float32, nullable: true},
      {name: double, type: float64, nullable: true}, {name: price, type: "decimal(12,2)"}, {name: free, type: string, nullable: true},
      {name: name, type: string}, {name: day, type: date, nullable: true}, {name: clock, type: string, nullable: true},
      {name: at, type: timestamp, nullable: true}, {name: at3, type: timestamp, nullable: true},
      {name: atz, type: timestamp, nullable: true}, {name: uid, type: uuid, nullable: true},
      {name: feeling, type: string, nullable: true}, {name: body, type: string}, {name: bytes, type: binary, nullable: true},
      {name: doc, type: json, nullable: true}, {name: numbers, type: json, nullable: true},
      {name: days, type: json, nullable: true}, {name: lsn, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
  - {name: %[1]s_cart, columns: [{name: id, type: int32}], primary_key: [id], hash: {columns: [id], buckets: 2}}
  - name: %[1]s_stock
    columns: [{name: id, type: int32}, {name: shard, type: string}, {name: "n", type: int32}]
    primary_key: [id, shard]
  - {name: %[1]s_stock_1, columns: [{name: id, type: int32}, {name: shard, type: string}, {name: "n", type: int32}], primary_key: [id]}
  - {name: %[1]s_tags, columns: [{name: name, type: string}, {name: "n", type: int32}], primary_key: [name], hash: {buckets: 2}}`

const mirrorConnectors = `
  - name: %[1]s-items
    topics: [%[1]s.public.items, %[1]s.transaction, __debezium-heartbeat.%[1]s]
    table: %[1]s_items
    format: %[2]s
    fields: {lsn: source.lsn}
    on_unknown_field: evolve
  - {name: %[1]s-cart, topics: [%[1]s.public.cart], table: %[1]s_cart, format: %[2]s}
  - {name: %[1]s-stock, topics: [%[1]s.public.stock], table: %[1]s_stock, format: %[2]s, fields: {shard: source.table}, edition: 2}
  - name: %[1]s-stock-1
    topics: [%[1]s.public.stock]
    table: %[1]s_stock_1
    format: %[2]s
    fields: {shard: source.table}
    where: shard = 'stock_1'
  - {name: %[1]s-tags, topics: [%[1]s.public.tags], table: %[1]s_tags, format: %[2]s}`

// mirrored are the tables and views of PostgreSQL that Nyala has, with the last part of their topics.
var mirrored = []struct{ table, topic string }{
	{"items", "items"}, {"cart", "cart"}, {"stock", "stock"}, {"stock_1", "stock"}, {"tags", "tags"},
}

// routing sends the changes of both shards to one topic.
const routing = `transforms=route
transforms.route.type=io.debezium.transforms.ByLogicalTableRouter
transforms.route.topic.regex=(.*)_[12]
transforms.route.topic.replacement=$1
`

// mirror holds all programs in the pipeline from the database to Nyala.
type mirror struct {
	db      *postgres
	connect *connect
	nyala   *cluster
	random  *rand.Rand
	rounds  int // how often change has been called
	marks   int // how often compare has been called
	began   time.Time
}

// TestRealPrograms has all tests that need Kafka and the registry, so that these start once.
func TestRealPrograms(t *testing.T) {
	if *seed == 0 {
		*seed = rand.Uint64N(1e9) + 1
	}
	t.Logf("make suite NAME=debezium SEED=%d ARGS=-changes=%d", *seed, *changes)
	registry, broker := startRegistry(t), startKafka(t)
	registry.awaitAnswer(t)
	t.Run("UnknownSchema", func(t *testing.T) { testUnknownSchema(t, registry) })
	t.Run("Python", func(t *testing.T) { testPython(t, broker, registry) })
	t.Run("MySQLAndMongoDB", func(t *testing.T) { testMySQLAndMongoDB(t, broker, registry) })
	t.Run("WholeDatabase", func(t *testing.T) { testWholeDatabase(t, broker, registry) })
	t.Run("PostgreSQL", func(t *testing.T) { testMirror(t, startMirror(t, broker, registry)) })
}

func testMirror(t *testing.T, m *mirror) {
	nodes := m.nyala.Nodes
	m.change(t, 10)
	m.compare(t, "a snapshot and changes")

	m.connect.crash(t, m.db) // it has saved no offsets, so it takes its snapshot again
	m.change(t, 40)
	m.nyala.crash(t, nodes[m.random.IntN(len(nodes))])
	m.compare(t, "a second snapshot, and a node's kill")

	m.connect.saveOffsets(t)
	m.connect.awaitStreams(t, m.db)
	m.change(t, 5)
	m.db.run(t, "alter table items add note text, alter amount type bigint")
	m.change(t, 20)
	m.connect.crash(t, m.db) // it sends changes again, of the old schema too
	m.change(t, 15)
	m.nyala.crash(t, nodes...)
	m.db.run(t, "alter table items replica identity full")
	m.change(t, 10)
	m.compare(t, "a change of the schema, and kills of Connect and of all nodes")

	for _, form := range forms {
		for _, of := range mirrored {
			m.nyala.Nyala(t, "verify", form.name+"_"+of.table)
		}
	}
}

func startMirror(t *testing.T, broker string, registry *registry) *mirror {
	m := &mirror{db: startPostgres(t), random: rand.New(rand.NewPCG(*seed, 0)), began: time.Now()}
	shop, err := os.ReadFile("testdata/shop.sql")
	rig.Check(t, err)
	m.db.run(t, string(shop)+m.setSeed()+"do $$ begin for i in 1..1000 loop call add_item(); end loop; end $$")
	tables, connectors := "tables:", "\nconnectors:"
	for _, form := range forms {
		tables += fmt.Sprintf(mirrorTables, form.name)
		connectors += fmt.Sprintf(mirrorConnectors, form.name, form.format)
		for topic, partitions := range map[string]int32{
			form.name + ".public.items": 3, form.name + ".public.cart": 1, form.name + ".public.stock": 1, form.name + ".public.tags": 1,
			form.name + ".transaction": 1, "__debezium-heartbeat." + form.name: 1,
		} {
			rig.Check(t, kafka.CreateTopic(t.Context(), broker, topic, partitions))
		}
	}
	m.connect = startConnect(t, broker, m.db, map[string]string{
		"avro": registry.asAvro() + notices + routing, "json": asJSON(true) + notices + routing,
	})
	m.nyala = startCluster(t, broker, registry, tables+connectors+"\n")
	m.connect.awaitStreams(t, m.db)
	return m
}

func (m *mirror) setSeed() string { return fmt.Sprintf("select setseed(%f);\n", m.random.Float64()) }

// change applies a share of the changes, and updates the small tables. It returns once some of them
// are in Kafka, so that a kill finds the rest in flight.
func (m *mirror) change(t *testing.T, percent int) {
	t.Helper()
	n, before := *changes*percent/100, recordCounts(t, m.nyala.broker)
	m.db.run(t, m.setSeed()+fmt.Sprintf("call change_small('stock_%d'); call change(%d)", 1+m.rounds%2, n))
	m.rounds++
	for _, form := range forms {
		topic := form.name + ".public.items"
		m.connect.Await(t, waitMax, func() error { return hasRecords(t, m.nyala.broker, topic, before[topic]+int64(n/2)) })
	}
}

// compare waits until all changes are in Nyala, and compares the tables.
func (m *mirror) compare(t *testing.T, after string) {
	t.Helper()
	m.marks++
	mark := fmt.Sprint("mark", m.marks)
	m.db.run(t, fmt.Sprintf("create table %[1]s (id int primary key); insert into %[1]s values (1)", mark))
	for _, form := range forms {
		m.connect.Await(t, waitMax, func() error { return hasRecords(t, m.nyala.broker, form.name+".public."+mark, 1) })
	}
	for _, form := range forms {
		for _, of := range mirrored {
			table, topic := of.table, form.name+".public."+of.topic
			m.connect.Await(t, waitMax, func() error {
				records := recordCounts(t, m.nyala.broker)[topic]
				if err := m.nyala.hasRead(t, topic); err != nil {
					return err
				}
				differences := m.differences(t, table, form.name+"_"+table)
				if recordCounts(t, m.nyala.broker)[topic] != records {
					return fmt.Errorf("%s still grows", topic) // the mark has overtaken records of other topics
				}
				if differences != "" {
					t.Fatalf("after %s, %s differs:\n%s", after, topic, differences)
				}
				return nil
			})
		}
	}
	t.Logf("%.0f s: %s rows of %d records are equal after %s", time.Since(m.began).Seconds(), m.db.run(t, "select count(*) from items"),
		recordCounts(t, m.nyala.broker)["avro.public.items"], after)
}

// compareRows lets PostgreSQL read Nyala's rows into its own types, and print both sides alike.
const compareRows = `
create temporary table scanned (line jsonb);
copy scanned from stdin;
%[2]s\.
with ours as (select jsonb_populate_record(null::%[1]s, line || jsonb_build_object('bytes', decode(line->>'bytes', 'base64')))::text as r from scanned),
	theirs as (select x::text as r from %[1]s x)
select side, length(r), left(r, 600) from (
	select 'only in Nyala' as side, r from (table ours except all table theirs) a union all
	select 'only in PostgreSQL', r from (table theirs except all table ours) b) c order by r limit 6`

// differences returns the first rows that only one of the tables has.
func (m *mirror) differences(t *testing.T, theirs, ours string) string {
	rows, err := m.nyala.Any().Run(t.Context(), "scan", ours, "--format", "ndjson")
	rig.Check(t, err)
	return m.db.run(t, fmt.Sprintf(compareRows, theirs, strings.ReplaceAll(string(rows), `\`, `\\`)))
}
