package infer

// The fields that a JSON Schema declares.

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// property is the part of a JSON Schema that determines a column's type.
type property struct {
	Type         any // a name, or a list of them
	Format       string
	OneOf, AnyOf []property
}

var (
	kindsOfTypes = map[string]schema.Kind{
		"boolean": schema.Bool, "integer": schema.Int64, "number": schema.Float64, "string": schema.String, "object": schema.JSON,
		"array": schema.JSON,
	}
	kindsOfFormats = map[string]schema.Kind{"date-time": schema.Timestamp, "date": schema.Date, "uuid": schema.UUID}
)

// jsonSchemaFields lists the properties in name order. A property whose type is declared in another
// way, such as by a reference, gets no type, so its values decide.
func jsonSchemaFields(s *decode.WriterSchema) (fields []decode.Field) {
	var object struct{ Properties map[string]json.RawMessage }
	if json.Unmarshal([]byte(s.Text), &object) != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		f, p := decode.Field{Name: name}, property{}
		if json.Unmarshal(object.Properties[name], &p) == nil {
			if kinds := p.kinds(); len(kinds) == 1 {
				f.Type.Kind = kinds[0]
			}
		}
		fields = append(fields, f)
	}
	return fields
}

// kinds returns one kind for each alternative except null, and 0 for an unknown one.
func (p property) kinds() (kinds []schema.Kind) {
	alternatives := slices.Concat(p.OneOf, p.AnyOf)
	switch t := p.Type.(type) {
	case string:
		if t == "null" {
			return nil
		} else if t == "string" {
			return []schema.Kind{cmp.Or(kindsOfFormats[p.Format], schema.String)}
		}
		return []schema.Kind{kindsOfTypes[t]}
	case []any:
		for _, name := range t {
			alternatives = append(alternatives, property{Type: name, Format: p.Format})
		}
	}
	if len(alternatives) == 0 {
		return []schema.Kind{0}
	}
	for _, a := range alternatives {
		kinds = append(kinds, a.kinds()...)
	}
	return kinds
}
