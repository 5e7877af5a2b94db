package iceberg

// A table's columns in Iceberg's types.

import (
	"fmt"

	"nyala/store/schema"
)

// Schema is one version of a table's columns, in the JSON form of the table metadata.
type Schema struct {
	Type   string            `json:"type"` // always "struct"
	ID     int               `json:"schema-id"`
	Key    []schema.ColumnID `json:"identifier-field-ids,omitempty"`
	Fields []Field           `json:"fields"`
}

// Field is a column. Engines find it in Parquet files by its ID.
type Field struct {
	ID       schema.ColumnID `json:"id"`
	Name     string          `json:"name"`
	Required bool            `json:"required"`
	Type     string          `json:"type"`
}

// SchemaOf converts s, using its version as the schema id. An added column is never required:
// format 2 has no defaults, so engines return null for files that lack the column.
func SchemaOf(s *schema.Schema) Schema {
	out := Schema{Type: "struct", ID: int(s.Version)}
	for _, c := range s.Columns {
		out.Fields = append(out.Fields, Field{ID: c.ID, Name: c.Name, Required: !c.Nullable && c.Since == 0, Type: typeName(c.Type)})
	}
	for _, k := range s.Key {
		out.Key = append(out.Key, s.Columns[k].ID)
	}
	return out
}

func typeName(t schema.Type) string {
	switch t.Kind {
	case schema.Bool:
		return "boolean"
	case schema.Int8, schema.Int16, schema.Int32:
		return "int"
	case schema.Int64:
		return "long"
	case schema.Float32:
		return "float"
	case schema.Float64:
		return "double"
	case schema.Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	case schema.Timestamp:
		return "timestamptz"
	case schema.JSON:
		return "string"
	}
	return t.Kind.String() // string, binary, uuid and date have the same names
}
