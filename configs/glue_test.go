package configs

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const glueFile = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
node:
  destinations:
    - {to: s3://lake, catalog: {glue: {database: Lake, region: EU-West-1, endpoint: glue.example.com}}}
tables: [{name: events, columns: [{name: at, type: timestamp}], primary_key: [at]}]
exports: [{table: events, to: s3://lake/own, catalog: {glue: {database: tracking}}}]
`

func TestGlueIsACatalogOfExportsAndDestinations(t *testing.T) {
	c, err := Parse("nyala.yaml", []byte(glueFile), nil, nil)
	var printed strings.Builder
	if err != nil || c.Print(&printed) != nil {
		t.Fatal(err)
	}
	if again, err := Parse("nyala.yaml", []byte(printed.String()), nil, nil); err != nil || !reflect.DeepEqual(again, c) {
		t.Errorf("it is read back differently: %v\n%s", err, &printed)
	}
	if stored := c.StoredDefinition(); strings.Contains(stored, "glue") {
		t.Errorf("the cluster stores %s", stored)
	}

	for to, want := range map[string]Glue{
		"s3://lake/own":   {Database: "tracking"},
		"s3://lake/other": {Database: "lake", Region: "eu-west-1", Endpoint: "https://glue.example.com"},
		"s3://other":      {},
	} {
		if got := c.CatalogOf(Export{Table: "events", To: to}); got != (Catalog{Glue: want}) {
			t.Errorf("%s has the catalog %+v, want %+v", to, got, want)
		}
	}
}

func TestWrongGlueSettingsAreRejected(t *testing.T) {
	for _, c := range []struct{ catalog, want string }{
		{"glue: {database: a}, url: 'https://catalog'", "url: has no effect with glue"},
		{"glue: {database: a}, namespace: a", "namespace: has no effect with glue"},
		{"glue: {region: eu-west-1}", "database is missing"},
		{"glue: tracking", "a mapping"},
		{"database: tracking", "the glue of an export's catalog"},
		{"glue: {database: lake.tracking}", "such as tracking"},
		{"glue: {database: " + strings.Repeat("a", 253) + "}", "252"},
		{"glue: {database: a, region: example.com/}", "such as eu-west-1"},
		{"glue: {database: a, endpoint: 'https://me:hunter2@glue'}", "without path or keys"},
		{"glue: {database: a, secret_key: hunter2}", "secret_key"},
	} {
		_, err := Parse("nyala.yaml", []byte(strings.Replace(glueFile, "glue: {database: tracking}", c.catalog, 1)), nil, nil)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", c.catalog, got, c.want)
		}
	}
}
