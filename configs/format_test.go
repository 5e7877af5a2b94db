package configs

import (
	"fmt"
	"strings"
	"testing"
)

func fileWithFormat(registry, connector string) string {
	if registry != "" {
		registry = "  schema_registry: " + registry + "\n"
	}
	return "cluster: {name: c, nodes: [{id: n1, peer: 'a:1', http: 'a:2', data: d}], replicas: 1}\nkafka:\n  brokers: ['k:1']\n" +
		registry +
		"tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id]}]\nconnectors:\n  - {name: c, topics: [t], table: t, " +
		connector + "}\n"
}

func TestFormatAndRegistryErrors(t *testing.T) {
	for _, c := range [][3]string{
		{"", "format: avro", "avro cannot be read without its schemas"},
		{"", "schema_file: secret", "the format json does not accept schema_file"},
		{"", "format: avro, schema: order.avsc", "for a file name"},
		{"", "format: avro, schema: {type: record}", "want the schema as text"},
		{"", "format: avro, schema_file: nowhere", "cannot be read"},
		{"", "format: avro, schema: '{}', schema_file: secret", "got both schema and schema_file"},
		{"", "format: avro, schema: '{}', message: M", "does not accept message"},
		{"https://u:hunter2@r", "format: avro", "want a mapping"},
		{"{url: 'https://u:hunter2@r'}", "format: avro", "use the keys username and password"},
		{"{url: 'r:8081'}", "format: avro", "want http:// or https://"},
		{"{url: 'http://a,http://b'}", "format: avro", "several URLs"},
		{"{url: http://r, ca_file: ca.pem}", "format: avro", "want https"},
		{"{url: http://r, password: hunter2}", "format: avro", "username is missing"},
		{"{url: http://r, username: u}", "format: avro", "password is missing"},
	} {
		_, faults := fullEnv(t).parse(t, "etc/nyala.yaml", fileWithFormat(c[0], c[1]))
		if got := fmt.Sprint(faults); len(faults) != 1 || !strings.Contains(got, c[2]) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %s", c, got)
		}
	}
}

func TestSchemaFileAsEditorsSaveIt(t *testing.T) {
	w := testEnv{files: map[string]string{"etc/a.avsc": "\ufeff{\r\n}\r\n"}}
	c, faults := w.parse(t, "etc/nyala.yaml", fileWithFormat("", "format: avro, schema_file: a.avsc"))
	if faults != nil || c.Connectors[0].Schema.Text != "{\n}" {
		t.Fatalf("got %+v, %v", c, faults)
	}
}
