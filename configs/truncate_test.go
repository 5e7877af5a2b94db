package configs

import (
	"strings"
	"testing"
)

const truncating = smallest + `
kafka: {brokers: [b:1]}
tables: [{name: t, columns: [{name: a, type: int8}], primary_key: [a]}]
connectors: [{name: k, topics: [x], table: t, format: debezium-json, write: changes, on_truncate: skip}]
`

func TestOnTruncate(t *testing.T) {
	if c, err := Parse("nyala.yaml", []byte(truncating), nil, nil); err != nil || c.Connectors[0].OnTruncate != TruncateSkip {
		t.Errorf("got %+v %v, want skip", c, err)
	}
	plain := strings.Replace(truncating, "debezium-json", "json", 1)
	if _, err := Parse("nyala.yaml", []byte(plain), nil, nil); err == nil || !strings.Contains(err.Error(), "does not accept on_truncate") {
		t.Errorf("got %v, want the key rejected for json", err)
	}
}
