package pgcatalog

// Nyala's tables in PostgreSQL's terms: OIDs and types.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"nyala/connector/api"
)

// Table is a table that a token may read.
type Table struct {
	Schema     string // main or system
	Name       string
	Columns    []api.ExportColumn
	PrimaryKey []string
}

// relation is a table as load.sql reads it.
type relation struct {
	OID        int         `json:"oid"` // even; the next one is its primary key's
	Schema     string      `json:"nspname"`
	Name       string      `json:"relname"`
	PrimaryKey []string    `json:"keys"`
	Attributes []attribute `json:"attributes"`
}

type attribute struct {
	Name      string `json:"attname"`
	NotNull   bool   `json:"attnotnull"`
	Type      string `json:"typname"`
	Precision int    `json:"digits"` // 0 unless it is a decimal
	Scale     int    `json:"scale"`
}

// PostgreSQL reserves the OIDs below firstOID. All of ours fit a signed 32-bit integer.
const firstOID, tableOIDs = 16384, 1_000_000_000

// describe derives each OID from the table's name, because a client may get it from one gateway and
// use it at another. Only if two names collide does the later one's depend on the other table.
func describe(tables []Table) []relation {
	sorted := slices.SortedFunc(slices.Values(tables), func(a, b Table) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Name, b.Name))
	})
	described, taken := []relation{}, map[int]bool{}
	for _, t := range sorted {
		oid := firstOID + 2*int(xxhash.Sum64String(t.Schema+"."+t.Name)%tableOIDs)
		for taken[oid] {
			oid += 2
		}
		taken[oid] = true

		r := relation{OID: oid, Schema: t.Schema, Name: t.Name, PrimaryKey: append([]string{}, t.PrimaryKey...)}
		for _, c := range t.Columns {
			r.Attributes = append(r.Attributes, describeColumn(c))
		}
		described = append(described, r)
	}
	return described
}

// typeNames has the types in which the gateway sends columns, except for decimals, nested values and
// text.
var typeNames = map[string]string{
	"bool":      "bool",
	"int8":      "int4",
	"int16":     "int4",
	"int32":     "int4",
	"int64":     "int8",
	"float32":   "float4",
	"float64":   "float8",
	"binary":    "bytea",
	"date":      "date",
	"timestamp": "timestamptz",
	"uuid":      "uuid",
}

func describeColumn(c api.ExportColumn) attribute {
	a := attribute{Name: c.Name, NotNull: !c.Nullable, Type: cmp.Or(typeNames[c.Type], "text")}
	if _, err := fmt.Sscanf(c.Type, "decimal(%d,%d)", &a.Precision, &a.Scale); err == nil {
		a.Type = "numeric"
	} else if c.Fields != nil {
		a.Type = "json"
	}
	return a
}
