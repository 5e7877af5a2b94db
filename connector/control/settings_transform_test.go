package control

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector/catalog"
)

const ordersFile = `cluster: {name: c, nodes: [{id: n1, peer: localhost:1, http: localhost:2, data: d}]}
kafka: {brokers: [localhost:9092]}
tables: [{name: orders, columns: [{name: id, type: int64}, {name: at, type: timestamp}, {name: email, type: string}], primary_key: [id]}]
connectors:
- name: orders
  topics: [orders]
  table: orders
  `

func TestDecodingChecks(t *testing.T) {
	for _, c := range [][3]string{
		{`where: "email = 'é' and idd > 1"`, "8:27", `table orders has no column "idd"`},
		{`where: email = x and id = x`, "8:29", "column id is of type int64"},
		{"where: |\n    id > 1\n    and at > '5m ago'", "10:14", "want a fixed time"},
		{`where: id >`, "8:10", "where"},
		{"format: raw", "8:11", "fields: {COLUMN: value}"},
		{"format: protobuf\n  schema: message M { int id = 1; }", "9:11", "unknown type int"},
		{"format: protobuf\n  schema: message M {}\n  message: N", "9:11", `no message "N", want one of M`},
	} {
		_, err := configs.Parse("n.yaml", []byte(ordersFile+c[0]), nil, nil, DecodingChecks())
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "n.yaml:"+c[1]+":") || !strings.Contains(got, c[2]) {
			t.Errorf("got\n%s\nwant %q at %s", got, c[2], c[1])
		}
	}
}

func TestAConstantTakesEveryTimeThatADefaultTakes(t *testing.T) {
	for _, at := range []string{"2026-01-31 12:00:00+01:00", "2026-01-31T12:00Z", "2026-01-31 12:00:00 UTC"} {
		if _, err := configs.Parse("n.yaml", []byte(ordersFile+"constants: {at: '"+at+"'}"), nil, nil, DecodingChecks()); err != nil {
			t.Error(err)
		}
	}
}

// TestEachTransformIsPartOfTheSettings: each transform creates a new version, which waits until all
// nodes support it.
func TestEachTransformIsPartOfTheSettings(t *testing.T) {
	const secret = "hunter2-hunter2-hunter2!"
	seen := map[string]bool{}
	for _, line := range []string{
		"", "where: id > 1", "drop_fields: [a]", "constants: {at: 2026-01-31T12:00:00Z}", "cloudevents: true", "format: csv",
		"format: csv\n  csv: {header: true}",
		"hash_columns: [email]\n  hash_secret: " + secret, "hash_columns: [email]\n  hash_secret: " + secret + "2",
	} {
		c, err := configs.Parse("n.yaml", []byte(ordersFile+line), nil, nil, DecodingChecks())
		if err != nil {
			t.Fatal(err)
		}
		s := settingsOf(c.Connectors[0])
		text := s.text()
		if seen[text] {
			t.Errorf("%s: got %s", line, text)
		}
		seen[text] = true
		var dump strings.Builder
		command, err := catalog.Encode(1, catalog.ChangeSettings{Connector: "orders", Version: 2, Settings: text})
		if err == nil {
			err = catalog.DumpCommand(command, &dump)
		}
		if got := dump.String(); err != nil || strings.Contains(got, secret) ||
			strings.Contains(got, base64.StdEncoding.EncodeToString([]byte(secret))) {
			t.Errorf("got the dump %s, %v", got, err)
		}
	}
}
