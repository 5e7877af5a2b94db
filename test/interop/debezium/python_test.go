//go:build external

package debezium

// What Confluent's serializers write with a real registry becomes the right rows.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	schemas "nyala/ingest/registry"
	"nyala/store/schema"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/test/serializers"
)

func testPython(t *testing.T, broker string, registry *registry) {
	cases, err := serializers.Python(t.Context(), registry.confluent)
	if err != nil || len(cases) < 3 {
		t.Fatalf("got %d cases, want Avro, Protobuf and JSON Schema: %v", len(cases), err)
	}
	var columns []string
	for _, c := range serializers.Table().Columns {
		columns = append(columns, fmt.Sprintf("{name: %s, type: %q, nullable: %t}", c.Name, c.Type, c.Nullable))
	}
	tables, connectors := "tables:\n", "connectors:\n"
	for i, c := range cases {
		tables += fmt.Sprintf("  - {name: t%d, columns: [%s], primary_key: [id]}\n", i, strings.Join(columns, ", "))
		connectors += fmt.Sprintf("  - {name: python%[1]d, table: t%[1]d, topics: [%s], format: %s, write: changes}\n",
			i, c.Topic, c.Format)
		rig.Check(t, kafka.CreateTopic(t.Context(), broker, c.Topic, 1))
		produce(t, broker, c.Topic, c.Records)
	}
	nyala := startCluster(t, broker, registry, tables+connectors)
	for i, c := range cases {
		registry.Await(t, waitMax, func() error { return nyala.hasRead(t, c.Topic) })
		for j, want := range c.Rows {
			checkRow(t, c.Topic, nyala.Nyala(t, "scan", fmt.Sprint("t", i), "--where", fmt.Sprint("id = ", want[0].Int), "--format",
				"ndjson"), want)
			c.Records[j].Value = nil
		}
		produce(t, broker, c.Topic, c.Records)
		registry.Await(t, waitMax, func() error { return nyala.hasRead(t, c.Topic) })
		if got := nyala.Nyala(t, "scan", fmt.Sprint("t", i), "--count"); got != "0" {
			t.Errorf("%s: tombstones have left %s of %d rows", c.Topic, got, len(c.Rows))
		}
	}
}

// testUnknownSchema checks that the registry's not-found response is recognized. Any other error is
// retried.
func testUnknownSchema(t *testing.T, registry *registry) {
	client, err := schemas.New(schemas.Options{URL: registry.confluent})
	rig.Check(t, err)
	if _, err := client.Fetch(t.Context(), decode.SchemaID{Number: 1 << 30}); !errors.Is(err, decode.ErrUnknownSchema) {
		t.Errorf("got %v, want %v", err, decode.ErrUnknownSchema)
	}
}

func produce(t *testing.T, broker, topic string, records []decode.Record) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	rig.Check(t, err)
	defer client.Close()
	for _, r := range records {
		record := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader(h))
		}
		rig.Check(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
}

// checkRow compares a line of a scan with the values of an event.
func checkRow(t *testing.T, topic, line string, want []schema.Value) {
	row := parseJSON(t, []byte(line)).(map[string]any)
	for i, c := range serializers.Table().Columns {
		got, wanted := fmt.Sprint(row[c.Name]), string(schema.AppendText(nil, c.Type, want[i]))
		switch {
		case want[i].Null:
			wanted = fmt.Sprint(nil)
		case c.Type.Kind == schema.JSON:
			wanted = fmt.Sprint(parseJSON(t, want[i].Bytes))
		default:
			if v, err := schema.ParseValue(c.Type, got); err == nil {
				got = string(schema.AppendText(nil, c.Type, v))
			}
		}
		if got != wanted {
			t.Errorf("%s: id %d: %s: got %q, want %q", topic, want[0].Int, c.Name, got, wanted)
		}
	}
}

func parseJSON(t *testing.T, text []byte) (tree any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	rig.Check(t, d.Decode(&tree))
	return tree
}
