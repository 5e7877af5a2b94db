package configs

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const withSource = `tables:
  - {name: t, created_from: db, created_as: db_shop_t, source: {table: shop.t, key: [id], shared: true, labels: true},
     columns: [{name: id, type: int64}], primary_key: [id]}
connectors: [{name: all, topics_regex: '^db$', table: "{topic}", create_tables: true,
              envelope: {like: canal, before_prefix: BI_}}]
`

func TestSourceIsStored(t *testing.T) {
	c, err := ParseStoredDefinition(withSource)
	if err == nil {
		c, err = ParseStoredDefinition(c.StoredDefinition())
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Tables[0].Source; !reflect.DeepEqual(got, TableSource{"shop.t", []string{"id"}, true, true}) {
		t.Errorf("got %v", got)
	}
	if k := c.Connectors[0]; k.Name != "all.db_shop_t" || k.Envelope.BeforePrefix != "BI_" {
		t.Errorf("got %+v", k)
	}
}

func TestSourceWithoutEffectIsRejected(t *testing.T) {
	const rest = "cluster: {name: c, nodes: [{id: n1, peer: 'n:1', http: 'n:2', data: d}]}\nkafka: {brokers: ['k:1']}\n"
	for _, c := range [][3]string{
		{"table: shop.t, ", "", "shared needs table"},
		{"created_from: db, ", "", "without created_from"},
		{"canal", "maxwell", "only Canal's"},
		{"like: canal", "op: o, row: r, types: t, upsert: [u]", "does not locate"},
		{"envelope: {like: canal, before_prefix: BI_}", "format: json", "reads change events"},
	} {
		_, err := Parse("n.yaml", []byte(rest+strings.Replace(withSource, c[0], c[1], 1)), nil, nil)
		if !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("got %v, want %s", err, c[2])
		}
	}
}
