package infer

import (
	"fmt"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/registry"
)

// wantTable is wantWords for the table of a connector with create_tables and some settings.
func wantTable(t *testing.T, s *ingest.Sample, schemas *registry.Client, settings string, words ...string) {
	t.Helper()
	c, err := configs.ParseStoredDefinition(
		`connectors: [{name: all, topics_regex: ".", table: "{topic}", create_tables: true, ` + settings + "}]")
	if err != nil {
		t.Fatal(err)
	}
	got, err := firstTable(t, s, schemas, c.Creators[0])
	if err != nil {
		got = fmt.Sprint("error: ", err)
	}
	for _, w := range words {
		if word, absent := strings.CutPrefix(w, "!"); strings.Contains(got, word) == absent {
			t.Errorf("%s, %s: got\n%s\nwant %q", s.Topic, settings, got, w)
			return
		}
	}
}

func TestTableFitsTheGivenConnector(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const debezium, evolve, position = "format: debezium-json", ", on_unknown_field: evolve", "add: {p: partition, o: offset}"
	const hashed = debezium + ", hash_secret: 0123456789abcdefg, hash_columns: "
	change := func(row string) *ingest.Sample { return sampleOf(`{"id":1} => ` + eventOf("c", "after", "a", row)) }
	order := change(`{"id":1,"user":{"mail":"private","age":3},"made_at":1790000000000}`)
	canal := sampleOf(canalEvent("orders", "INSERT", `["id"]`, `{"id":"1","price":"12.50","at":"2026-01-02 03:04:05"}`))
	routed := sampleOf(`{"id":1} => `+eventOf("c", "after", "a", `{"id":1}`), `{"id":1} => `+eventOf("c", "after", "b", `{"id":1}`))
	cells := sampleOf(hbasePut("users", "r1", "mail", "m"), hbasePut("users", "r1", "a.b", "x"))
	for _, c := range []struct {
		sample   *ingest.Sample
		settings string
		words    []string
	}{
		{order, debezium, []string{"primary_key: [id]", "made_at, type: int64", "name: mail", "!rescued"}},
		{order, debezium + ", drop_fields: [user.mail, made_at]", []string{"name: age", "!mail", "!made_at"}},
		{order, debezium + ", drop_fields: [id]", []string{"error: ", "primary key column id reads this field"}},
		{order, debezium + ", fields: {made: {path: made_at, unit: ms}, years: user.age, none: a.b}, constants: {site: eu}",
			[]string{"made, type: timestamp", "years, type: int64", "none, type: string", "site, type: string", "!made_at"}},
		{order, hashed + "[id, later]", []string{"{name: id, type: string}", "later, type: string"}},
		{order, hashed + "[who], fields: {who: user.mail}", []string{"who, type: string", "name: age", "!mail"}},
		{change(`{"id":1,"e-mail":"a"}`), hashed + "[e_mail]" + evolve, []string{"it needs fields: {e_mail: e-mail}"}},
		{order, debezium + `, where: "kind = 1"`, []string{"error: ", "kind"}},
		{order, debezium + ", write: insert", []string{"a guess"}},
		{order, debezium + ", write: insert, fields: {op: op}, " + position, []string{"primary_key: [p, o]", "op, type: string"}},
		{order, "format: avro", []string{"error: its records cannot be read as avro", "!private"}},
		{change(`{"id":1,"a b":2}`), debezium, []string{"it needs fields: {a_b: a b}"}},
		{change(`{"id":1,"a b":2}`), debezium + evolve, []string{"primary_key: [id]", "!a_b"}},
		{change(`{"id":1,"n":null}`), debezium, []string{"a field has no type yet"}},
		{routed, debezium, []string{"it needs fields: {source_db: source.db}"}},
		{routed, debezium + ", fields: {db: source.db, shard: source.table}", []string{"primary_key: [id, db, shard]"}},
		{compacted(`k => {"n":1}`), "write: changes", []string{"its key needs add: {kafka_key: key}"}},
		{compacted(`k => {"n":1}`), "write: changes, key_format: text, add: {k: key}", []string{"primary_key: [k]"}},
		{sampleOf("k => "), "format: json", []string{"no records with a value"}},
		{sampleOf(`{"id":1}`, "a", "b", `{"id":2}`, "c"), position, []string{"would reject 3 of its last 5"}},
		{sampleOf(`{"events":[{"id":1}]}`), "add: {p: partition, o: offset, i: index}, rows: events", []string{"primary_key: [p, o, i]"}},
		{sampleOf("1,a,b"), "format: raw, " + position, []string{"name: value", "[p, o]"}},
		{sampleOf("cpu used=1"), "format: influx, " + position + evolve, []string{"a guess"}},
		{sampleOf("cpu used=1"), "format: influx, add: {p: partition, o: offset, i: index}" + evolve, []string{"name: used", "[p, o, i]"}},
		{canal, "envelope: canal", []string{"its column at needs the connector's time_zone"}},
		{canal, "envelope: canal, time_zone: UTC, fields: {origin: $.table}",
			[]string{"primary_key: [id]", `price, type: "decimal(8,2)"`, "at, type: timestamp", "origin, type: string"}},
		{canal, "envelope: maxwell", []string{"error: "}},
		{cells, "format: hbase", []string{"primary_key: [row_key]", `cell: cf:a.b`, "cell_versions: cell_versions"}},
		{cells, `format: hbase, drop_fields: ['cf:a\.b'], hash_secret: 0123456789abcdefg, hash_columns: [cf_mail]`,
			[]string{"cell: cf:mail", "!cf_a_b"}},
		{cells, "format: json", []string{"cannot be read as json"}},
		{canal, "format: hbase", []string{"cannot be read as hbase"}},
		{canal, "format: json", []string{"a guess"}},
	} {
		wantTable(t, c.sample, nil, c.settings, c.words...)
	}
}

// firstTable proposes the first table that a connector creates for a sample.
func firstTable(t *testing.T, s *ingest.Sample, schemas *registry.Client, k configs.Connector) (string, error) {
	return TableFor(t.Context(), s, schemas, k, TargetsOf(s, k)[0])
}
