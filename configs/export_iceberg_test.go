package configs

import (
	"maps"
	"testing"
)

const withIcebergKeys = `deletes: rewrite,
  properties: {comment: "views, of 'all' {pages}: $${x}\n", read.split.target-size: 268435456, 'a: b': true, empty: ''}`

func TestIcebergSettingsSurviveTheStoredDefinition(t *testing.T) {
	c, err := parseExports("{table: events, to: /lake, " + withIcebergKeys + "}")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"comment": "views, of 'all' {pages}: ${x}\n", "read.split.target-size": "268435456",
		"a: b": "true", "empty": ""}
	if e := c.Exports[0]; !e.RewriteDeletes || !maps.Equal(e.PropertyMap(), want) {
		t.Errorf("got %+v", e.Iceberg)
	}

	again, err := ParseStoredDefinition(c.StoredDefinition())
	if err != nil || again.Exports[0] != c.Exports[0] {
		t.Errorf("it is read back differently: %v\n%s", err, c.StoredDefinition())
	}
}
