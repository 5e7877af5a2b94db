package sequences_test

// Tables in which the day is an HBase row, and each id is one of its qualifiers.

import (
	"maps"
	"math"
)

var dayKeys = keyLayout{parts: []any{object{"column": "day", "pattern": "yyyyMMdd"}}, encode: func(int) string { return "20000101" }}

// useQualifiers turns a definition for HBase into one of these.
func (d *definition) useQualifiers() {
	f := *d.format
	f.fields = []string{allColumns[0].path}
	f.changes = []string{"merge", "merge", "merge", "delete cell", "delete"}
	d.format, d.keyLayout, d.ranges, d.columns = &f, &dayKeys, "day", []column{allColumns[0]}
	d.on[optQualifiers], d.on[optWhere] = true, false
}

func qualifierOf(id int) string { return bigEndian(uint64(math.MaxInt64 - id)) }

// withQualifiers adds the settings to a table and to its connector.
func (d *definition) withQualifiers(table, connector object) {
	maps.Copy(table, object{"qualifier_columns": []any{"id"}, "hash": object{"buckets": d.buckets}})
	for _, c := range table["columns"].([]any) {
		if c := c.(object); c["cell"] != nil {
			c["cell"] = "d:"
		}
	}
	connector["hbase"].(object)["qualifier"] = []any{object{"column": "id", "reversed": true}}
}

// deleteFamily applies a delete to every id, also to those that are written later.
func (m *model) deleteFamily(w write) {
	for w.id = 1; w.id < filteredKey; w.id++ {
		m.apply(w)
	}
}
