package iceberg

// A table's columns in Iceberg's types.

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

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
	Type     string          `json:"type"` // a name, or the JSON object of a list, map or struct
}

// fieldJSON is a Field whose type is written as JSON.
type fieldJSON struct {
	ID       schema.ColumnID `json:"id"`
	Name     string          `json:"name"`
	Required bool            `json:"required"`
	Type     json.RawMessage `json:"type"`
}

// MarshalJSON implements json.Marshaler.
func (f Field) MarshalJSON() ([]byte, error) {
	return json.Marshal(fieldJSON{f.ID, f.Name, f.Required, typeJSON(f.Type)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (f *Field) UnmarshalJSON(text []byte) error {
	var in fieldJSON
	err := json.Unmarshal(text, &in)
	*f = Field{in.ID, in.Name, in.Required, strings.Trim(string(in.Type), `"`)}
	return err
}

func typeJSON(t string) []byte {
	if strings.HasPrefix(t, "{") {
		return []byte(t)
	}
	return []byte(`"` + t + `"`)
}

var nestedID = regexp.MustCompile(`"(?:id|element-id|value-id)": *(\d+)`)

// lastID returns the highest id of the field and of those inside it.
func (f Field) lastID() schema.ColumnID {
	last := f.ID
	for _, match := range nestedID.FindAllStringSubmatch(f.Type, -1) {
		id, _ := strconv.ParseUint(match[1], 10, 32) // too large a number is the largest
		last = max(last, schema.ColumnID(id))
	}
	return last
}

// SchemaOf converts s, using its version as the schema id. An added column is never required:
// format 2 has no defaults, so engines return null for files that lack the column.
func SchemaOf(s *schema.Schema) Schema {
	out := Schema{Type: "struct", ID: int(s.Version), Fields: fieldsOf(s.Columns)}
	for _, k := range s.Key {
		out.Key = append(out.Key, s.Columns[k].ID)
	}
	return out
}

func fieldsOf(columns []schema.Column) (fields []Field) {
	for _, c := range columns {
		fields = append(fields, Field{ID: c.ID, Name: c.Name, Required: !c.Nullable && c.Since == 0, Type: typeName(&c)})
	}
	return fields
}

func typeName(c *schema.Column) string {
	t, in := c.Type, c.Element()
	switch t.Kind {
	case schema.List:
		return fmt.Sprintf(`{"type":"list","element-id":%d,"element-required":false,"element":%s}`, in.ID, typeJSON(typeName(in)))
	case schema.Map:
		return fmt.Sprintf(`{"type":"map","key-id":%d,"key":"string","value-id":%d,"value-required":false,"value":%s}`,
			c.Fields[0].ID, in.ID, typeJSON(typeName(in)))
	case schema.Struct:
		fields, _ := json.Marshal(fieldsOf(c.Fields)) // it has nothing that could fail
		return fmt.Sprintf(`{"type":"struct","fields":%s}`, fields)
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
	case schema.String, schema.Binary, schema.UUID, schema.Date:
	}
	return t.Kind.String() // string, binary, uuid and date have the same names
}
