package pgcatalog

// The tables and views of pg_catalog and information_schema, with their columns.

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

//go:embed relations.txt
var relationsText string

// Column is a column of a system table.
type Column struct {
	Name string
	Type string // its name in pg_type, such as oid or _int2. A type that the gateway lacks is replaced with text or _text

	notNull bool
}

// StoredAs returns the column's type as DuckDB describes it.
func (c Column) StoredAs() string { return storedAs[c.Type] }

// Columns returns the columns of a relation in pg_catalog, or nil if it does not exist. The caller must not change them.
func Columns(relation string) []Column { return relations()["pg_catalog."+relation] }

// HasRelation reports whether pg_catalog has a table or view.
func HasRelation(name string) bool { return Columns(name) != nil }

// storedAs has the DuckDB type for each type of a column. An OID and a reference such as regproc are numbers. A vector is a
// list, whose subscripts start at 1 in DuckDB, although they start at 0 in PostgreSQL.
var storedAs = map[string]string{
	"bool": "BOOLEAN", "int2": "SMALLINT", "int4": "INTEGER", "int8": "BIGINT", "float4": "FLOAT", "float8": "DOUBLE",
	"numeric": "DECIMAL(38,0)", "timestamptz": "TIMESTAMP WITH TIME ZONE", "interval": "INTERVAL",
	"text": "VARCHAR", "varchar": "VARCHAR", "name": "VARCHAR", "char": "VARCHAR",
	"oid": "INTEGER", "regproc": "INTEGER", "regtype": "INTEGER",
	"int2vector": "SMALLINT[]", "oidvector": "INTEGER[]",
	"_int2": "SMALLINT[]", "_oid": "INTEGER[]", "_text": "VARCHAR[]",
}

// defaults has the values of the columns that cannot be null, so that load.sql can omit most of them.
var defaults = map[string]string{"bool": "false", "char": "''", "int2": "0", "int4": "0", "oid": "0", "regproc": "0"}

// relations has the columns by the relation's qualified name.
var relations = sync.OnceValue(func() map[string][]Column {
	all := map[string][]Column{}
	for line := range strings.Lines(relationsText) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		for _, field := range fields[1:] {
			all[fields[0]] = append(all[fields[0]], parseColumn(field))
		}
	}
	return all
})

func parseColumn(field string) Column {
	var c Column
	field, c.notNull = strings.CutSuffix(field, "!")
	c.Name, c.Type, _ = strings.Cut(field, ":")
	switch {
	case storedAs[c.Type] != "":
		return c
	case strings.HasPrefix(c.Type, "_"):
		c.Type = "_text"
	default:
		c.Type = "text"
	}
	return c
}

var engineSchemas = strings.NewReplacer("pg_catalog.", "pg.", "information_schema.", "pg_information.")

// tableDefinitions has the statement that creates each relation's table, by the table's name in the
// database memory. If views.sql defines the relation, its table is in pg_private.
var tableDefinitions = sync.OnceValue(func() map[string]string {
	views := linesByName(viewsSQL, "CREATE VIEW memory.")
	definitions := map[string]string{}
	for qualified, columns := range relations() {
		table := engineSchemas.Replace(qualified)
		if views[table] != "" {
			_, name, _ := strings.Cut(table, ".")
			table = "pg_private." + name
		}

		parts := make([]string, len(columns))
		for i, c := range columns {
			parts[i] = fmt.Sprintf("%q %s", c.Name, c.StoredAs())
			if c.notNull && defaults[c.Type] != "" {
				parts[i] += " DEFAULT " + defaults[c.Type]
			}
		}
		definitions[table] = fmt.Sprintf("CREATE OR REPLACE TABLE memory.%s(%s);\n", table, strings.Join(parts, ", "))
	}
	return definitions
})

// createTables returns the SQL that creates the schemas and an empty table for each relation.
func createTables() string {
	const schemas = "CREATE SCHEMA memory.pg;\nCREATE SCHEMA memory.pg_information;\nCREATE SCHEMA memory.pg_private;\n"
	return schemas + strings.Join(slices.Sorted(maps.Values(tableDefinitions())), "")
}
