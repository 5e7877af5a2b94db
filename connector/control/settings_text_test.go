package control

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/ingest/decode"
)

const goldenFile = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables:
- name: t
  primary_key: [id, at]
  range: {column: at, every: 1d, past: 2d, future: 1h, retain: 9d, late: dead_letter}
  columns: [{name: id, type: int64}, {name: at, type: timestamp}, {name: a, type: string}, {name: b, type: string}, {name: c, type: int8}]
connectors:
- name: c
  topics: [t]
  table: t
  `

// TestVersionedTextIsFrozen pins the text of every setting. Nodes store and compare the text, so
// never change an expectation here. The cases with rules 1 and 2 are what release 0.2.0 writes.
func TestVersionedTextIsFrozen(t *testing.T) {
	const bounds = `"past":172800000000,"future":3600000000,"late":"dead_letter",`
	for _, c := range []struct {
		rules          decode.Rules
		settings, want string
	}{
		{1, "", `{"format":"json","write":"upsert","timestamp_unit":"ms","on_unknown_field":"ignore","late":"dead_letter"}`},
		{2, "", `{"format":"json","write":"upsert","timestamp_unit":"ms","on_unknown_field":"ignore",` + bounds + `"rules":2}`},
		{2, `format: csv
  write: insert
  timestamp_unit: s
  time_zone: Asia/Tokyo
  empty_as_null: true
  on_unknown_field: evolve
  fields: {id: x.y, at: {unit: ns, zone: "+2"}}
  add: {b: headers.h}
  csv: {separator: tab, header: true, names: [z, id], null_text: "-"}
  cloudevents: true
  where: id > 1
  drop_fields: [q, p]
  constants: {c: 7}
  hash_columns: [b, a]
  hash_secret: 0123456789abcdef`,
			`{"format":"csv","write":"insert","timestamp_unit":"s","on_unknown_field":"evolve","fields":{"at":"at","id":"x.y"},` +
				`"add":{"b":"headers.h"},"time_zone":"Asia/Tokyo","times":{"at":{"unit":"ns","zone":"+02:00"}},"empty_as_null":true,` +
				bounds + `"rules":2,"csv":{"separator":"\t","header":true,"names":["z","id"],"null_text":"-"},"cloudevents":true,` +
				`"where":"id \u003e 1","drop_fields":["p","q"],"constants":{"c":"7"},"hash_columns":["a","b"],` +
				`"hash_secret":"MDEyMzQ1Njc4OWFiY2RlZg=="}`},
		{2, "format: csv", `{"format":"csv","write":"upsert","timestamp_unit":"ms","on_unknown_field":"ignore",` + bounds +
			`"rules":2,"csv":{"separator":","}}`},
		{2, "format: debezium-json\n  fields: {at: {unit: ms}}",
			`{"format":"debezium-json","write":"changes","timestamp_unit":"ms","on_unknown_field":"ignore","fields":{"at":"at"},` +
				`"times":{"at":{"unit":"ms"}},` + bounds + `"rules":2}`},
		{2, "format: debezium-avro\n  on_truncate: skip\n  schema: '{}'\n  constants: {c: 7}",
			`{"format":"debezium-avro","write":"changes","timestamp_unit":"ms","on_unknown_field":"ignore",` + bounds +
				`"rules":2,"constants":{"c":"7"},"on_truncate":"skip","schema":"{}"}`},
		{2, "format: protobuf\n  schema: message V {}\n  key_schema: message K {}\n  message: V",
			`{"format":"protobuf","write":"upsert","timestamp_unit":"ms","on_unknown_field":"ignore",` + bounds +
				`"rules":2,"schema":"message V {}","key_schema":"message K {}","message":"V"}`},
		{3, "edition: 2\n  key_format: text\n  add: {id: key}\n  where: id = 1",
			`{"format":"json","write":"upsert","timestamp_unit":"ms","on_unknown_field":"ignore","add":{"id":"key"},` + bounds +
				`"rules":3,"where":"id = 1","edition":2,"key_format":"text"}`},
	} {
		config, err := configs.Parse("n.yaml", []byte(goldenFile+c.settings), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := wantedConnectors(config, c.rules); err != nil || got[0].Settings != c.want {
			t.Errorf("%s:\ngot  %v, %v\nwant %s", c.settings, got, err, c.want)
		}
	}
}

// unversioned are the fields of the configuration that affect no record's verdict.
var unversioned = []string{
	"Connector.Name", "Connector.Table", // the catalog stores them next to the text
	"Connector.Kafka", "Connector.Topics", "Connector.TopicsRegex", "Connector.Watches", "Connector.ConsumerGroup", // what is read
	"Connector.Creation",                                  // which tables exist
	"Connector.StartFrom", "Connector.OnOffsetOutOfRange", // where reading starts
	"Connector.OnBadRecord", "Connector.DeadLetterTopic", // what follows a verdict
	"Connector.Schema.File", "Connector.KeySchema.File", // their content is versioned
	"Range.Column", "Range.Every", "Range.Ahead", "Range.Retain", "Range.Cold", // part of the table's definition
}

// visitFields calls visit for each single value below v, except those that are unversioned. It
// gives an empty list one element meanwhile.
func visitFields(path string, v reflect.Value, visit func(path string, v reflect.Value)) {
	switch {
	case slices.Contains(unversioned, path):
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			visitFields(strings.TrimPrefix(path+"."+v.Type().Field(i).Name, "."), v.Field(i), visit)
		}
	case v.Kind() == reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			defer v.SetZero()
		}
		visitFields(path, v.Index(0), visit)
	default:
		visit(path, v)
	}
}

// change gives a field another value, and returns the function that resets it.
func change(t *testing.T, path string, v reflect.Value) (restore func()) {
	old := reflect.ValueOf(v.Interface())
	switch {
	case v.Kind() == reflect.String:
		v.SetString("other")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(2)
	default:
		t.Fatalf("%s: this test cannot change a %s yet", path, v.Kind())
	}
	return func() { v.Set(old) }
}

func TestEverySettingIsVersionedOrDeclaredUnversioned(t *testing.T) {
	var all struct {
		Connector configs.Connector
		Range     configs.Range
	}
	all.Connector.Add = []configs.Add{{From: configs.AddHeader}}
	text := func() string {
		config := &configs.Config{Connectors: []configs.Connector{all.Connector}, Tables: []configs.Table{{Range: &all.Range}}}
		specs, err := wantedConnectors(config, decode.NewestRules)
		if err != nil {
			t.Fatal(err)
		}
		return specs[0].Settings
	}
	visitFields("", reflect.ValueOf(&all).Elem(), func(path string, v reflect.Value) {
		before := text()
		defer change(t, path, v)()
		if text() == before {
			t.Errorf("%s does not change the versioned text: add it to settings.go, or to unversioned if it affects no verdict", path)
		}
	})
}

// releasedSettings is what release 0.5.0 can read of the versioned text. Only a release extends
// it.
type releasedSettings struct {
	Format, Write, Late, Where, Schema, Message, Rows string
	Fields, Add, Constants, Past, Future, CloudEvents any
	Rescue, Nested, Translated                        any
	Edition, Decimals, Source                         any

	Rules int
	HBase struct {
		Table, Text, Encoding, Unsigned, Qualifier any
		RowKey                                     any `json:"row_key"`
	}
	Envelope struct {
		Like, Op, Row, Before, Key, Types, Table, Only, Upsert, Merge, Delete, Truncate, Skip any
		BeforePrefix                                                                          any `json:"before_prefix"`
	}
	Times map[string]struct{ Unit, Zone string }
	CSV   struct {
		Separator, Header, Names any
		NullText                 any `json:"null_text"`
		NoQuotes                 any `json:"no_quotes"`
	}
	TimestampUnit  any `json:"timestamp_unit"`
	OnUnknownField any `json:"on_unknown_field"`
	TimeZone       any `json:"time_zone"`
	EmptyAsNull    any `json:"empty_as_null"`
	DropFields     any `json:"drop_fields"`
	HashColumns    any `json:"hash_columns"`
	HashSecret     any `json:"hash_secret"`
	OnTruncate     any `json:"on_truncate"`
	KeySchema      any `json:"key_schema"`
	KeyFormat      any `json:"key_format"`
	DroppedColumns any `json:"dropped_columns"`
	LengthPrefixed any `json:"length_prefixed"`
	OtherRescues   any `json:"other_rescues"`
	TableHashes    any `json:"table_hashes"`
}

// A node of 0.5.0 rejects a key that it does not know, and takes an unknown write for upsert.
func TestSettingsThatTheLastReleaseCannotReadNeedNewerRules(t *testing.T) {
	var all struct{ Connector configs.Connector }
	check := func(what string) {
		s := settingsOf(all.Connector)
		text, err := s.text(decode.FifthRules)
		if err != nil {
			t.Fatal(err)
		}
		var old releasedSettings
		d := json.NewDecoder(strings.NewReader(text))
		d.DisallowUnknownFields()
		known := d.Decode(&old) == nil && slices.Contains([]string{"upsert", "insert", "changes", "merge"}, old.Write)
		if newer := s.oldestRules() > decode.FifthRules; newer == known {
			t.Errorf("%s: 0.5.0 can read it: %v; it needs newer rules: %v. See oldestRules", what, known, newer)
		}
	}
	_, err := configs.Parse("n.yaml", []byte(goldenFile+"write: '?'"), nil, nil)
	_, writes, _ := strings.Cut(strings.Split(fmt.Sprint(err), "\n")[0], "want ")
	for _, write := range strings.Fields(strings.NewReplacer(",", "", " or ", " ").Replace(writes)) {
		all.Connector.Write = configs.Write(write)
		check("write: " + write)
	}
	all.Connector.Write = configs.WriteUpsert
	visitFields("", reflect.ValueOf(&all).Elem(), func(path string, v reflect.Value) {
		if path != "Connector.Write" {
			defer change(t, path, v)()
			check(path)
		}
	})
}
