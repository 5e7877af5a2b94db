package infer

import (
	"fmt"
	"strings"
	"testing"

	"nyala/configs"
)

func canalEvent(table, op, key, row string) string {
	return fmt.Sprintf(`{"database":"shop","table":%q,"isDdl":false,"type":%q,"pkNames":%s,"data":[%s],`+
		`"mysqlType":{"id":"int","price":"decimal(8,2)","at":"datetime","big":"bigint unsigned","doc":"json","bin":"blob"}}`, table, op, key, row)
}

func TestEnvelopesNameTheirKeyAndTypes(t *testing.T) {
	const row = `{"id":"1","price":"12.50","at":"2026-01-02 03:04:05","big":"18446744073709551615","doc":"{\"a\":1}","bin":"ÿ"}`
	wantWords(t, sampleOf(canalEvent("orders", "INSERT", `["id"]`, row), `{"isDdl":false,"type":"TIDB_WATERMARK","table":""}`, "k => "), nil,
		"accepts 3 of", "!warning", "envelope: {like: canal}", "source: {table: shop.orders, key: [id], labels: true}",
		"{name: id, type: int64}", `price, type: "decimal(8,2)"`,
		"at, type: timestamp", `big, type: "decimal(20,0)"`, "doc, type: json", "bin, type: binary", "time_zone: UTC", "primary_key: [id]")
	wantWords(t, sampleOf(`{"isDdl":true,"type":"ALTER"}`), nil, "none has a row")

	const maxwell = `{"database":"d","table":"t","type":"insert","ts":1,"data":{"ID":"6f1c2d3e-0000-4000-8000-0123456789ab","N":1}%s}`
	wantWords(t, sampleOf(fmt.Sprintf(maxwell, `,"primary_key_columns":["N","ID"]`)), nil, `primary_key: ["N", ID]`, "ID, type: string")
	wantWords(t, sampleOf(`{"database":"d","table":"t","pk.id":"6"} => `+fmt.Sprintf(maxwell, "")), nil, "primary_key: [ID]")
	wantWords(t, sampleOf(`{"database":"d","table":"t","type":"login","ts":1,"data":{"a":1}}`), nil, "!envelope")

	const dms = `{"data":%s,"metadata":{"record-type":"data","operation":"update","partition-key-type":"primary-key",` +
		`"schema-name":"s","table-name":"t"}}`
	wantWords(t, sampleOf("1 => "+fmt.Sprintf(dms, `{"id":1,"q":1}`), "s.t.2 => "+fmt.Sprintf(dms, `{"id":2,"q":1}`)), nil,
		"primary_key: [id]", "no before image")
	wantWords(t, sampleOf("1 => "+fmt.Sprintf(dms, `{"id":1},"was":{"id":1}`)), nil, "before: was", "!warning")
	wantWords(t, sampleOf("2 => "+fmt.Sprintf(dms, `{"id":2,"BI_id":1}`)), nil, "before_prefix: BI_", "!BI_id", "!warning")
	wantWords(t, sampleOf("1 => "+fmt.Sprintf(dms, `{"id":1,"q":1}`)), nil, "write: insert", "IncludeControlDetails")
}

func TestEnvelopeWithoutACertainKeyIsNotMirrored(t *testing.T) {
	const mongo = `{"_id":1,"ns":{"db":"d","coll":"c"},"operationType":"insert","documentKey":{"_id":%s},"fullDocument":{"_id":%[1]s}}`
	orders, items := canalEvent("orders", "INSERT", `["id"]`, `{"id":"1"}`), canalEvent("it'ems", "INSERT", `["id"]`, `{"id":"1"}`)
	for _, c := range []struct {
		records, words []string
		certain        bool
	}{
		{[]string{orders}, []string{"write: changes"}, true},
		{[]string{fmt.Sprintf(mongo, `{"$oid":"5f0c1a2b7d3e4a109c550001"}`)}, []string{"{name: _id, type: string}"}, true},
		{[]string{fmt.Sprintf(mongo, "7"), fmt.Sprintf(mongo, `"7"`)}, []string{"write: insert", "_id of one type"}, false},
		{[]string{`{"table":"S.T","op_type":"D","before":{"ID":1}}`},
			[]string{"accepts 1 of", "write: insert", "includePrimaryKeys", "op: $.op_type", "kafka_offset, kafka_index]"}, false},
		{[]string{items, orders, items}, []string{"_shop_orders", `table: "shop.it'ems", key: [id], shared: true`}, true},
		{[]string{`{"table":"S.T","op_type":"I","primary_keys":["A"],"after":{"A":1}}`,
			`{"table":"S.T","op_type":"I","primary_keys":["A"],"after":{"A":null}}`}, []string{"write: insert"}, false},
		{[]string{fmt.Sprintf(mongo, "7"), `{"_id":1,"ns":{"db":"d","coll":"c"},"operationType":"update","documentKey":{"_id":7},` +
			`"updateDescription":{"updatedFields":{"a":1}}}`}, []string{"updateLookup"}, true},
	} {
		wantWords(t, sampleOf(c.records...), nil, c.words...)
		if d, err := (&inference{Sample: sampleOf(c.records...)}).draft(t.Context()); err != nil || d.keyCertain != c.certain {
			t.Errorf("%s: got %v, want a key that is certain: %v", c.records, err, c.certain)
		}
	}
}

func TestTableForAConnectorWithAnEnvelope(t *testing.T) {
	orders := canalEvent("orders", "INSERT", `["id"]`, `{"id":"1","at":"2026-01-02 03:04:05"}`)
	const (
		own     = "envelope: {op: type, row: data, upsert: [INSERT]}"
		history = ", write: insert, add: {p: partition, o: offset"
		dms     = `{"data":{"id":1},"was":{"id":1},"metadata":{"operation":"update"}}`
	)
	for _, c := range []struct{ settings, record, want string }{
		{"envelope: canal, time_zone: UTC", orders, "primary_key: [id]"},
		{"write: changes", orders, "would be a guess"},
		{own, orders, "would be a guess"},
		{own + history + "}", orders, "would be a guess"},
		{own + history + ", i: index}", orders, "primary_key: [p, o, i]"},
		{"envelope: dms", dms, "it needs envelope: {like: dms, before: was}"},
	} {
		d, err := configs.ParseStoredDefinition(`connectors: [{name: k, topics_regex: "^shop.*$", table: "{topic}", create_tables: true, ` +
			"on_unknown_field: evolve, " + c.settings + "}]")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := firstTable(t, sampleOf(c.record), nil, d.Creators[0]); !strings.Contains(fmt.Sprint(got, err), c.want) {
			t.Errorf("%s: got %s%v, want %q", c.settings, got, err, c.want)
		}
	}
}
