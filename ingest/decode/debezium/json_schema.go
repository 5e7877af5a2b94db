package debezium

// The schemas that Kafka Connect's JsonConverter writes into each record.

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// connectType is a Kafka Connect schema, or a part of one. nil is the type of a value without a
// schema.
type connectType struct {
	field    string      // its name in the enclosing struct
	kind     schema.Kind // JSON for a struct, an array and a map
	optional bool
	isMap    bool
	preset   string // its default, as JSON
	logical  decode.Logical
	fields   []*connectType // for a struct
	byName   map[string]*connectType
	items    *connectType   // for an array, or the values of a map
	listed   []decode.Field // rowFields sets it once
}

// connectKinds maps small integers to int32, as Avro does, because only that can be widened later.
var connectKinds = map[string]schema.Kind{
	"boolean": schema.Bool, "int8": schema.Int32, "int16": schema.Int32, "int32": schema.Int32, "int64": schema.Int64,
	"float": schema.Float32, "double": schema.Float64, "string": schema.String, "bytes": schema.Binary,
	"struct": schema.JSON, "array": schema.JSON, "map": schema.JSON,
}

// Bounds on schemas. PostgreSQL's widest table needs about 600 KB.
const (
	schemaBytesMax = 1 << 20 // for one schema, and for a decoder's entire cache
	schemaDepthMax = 32
	schemasMax     = 16 // in a decoder's cache
)

// member returns the type of a struct's field, or of any member of an array or map.
func (t *connectType) member(name []byte) *connectType {
	switch {
	case t == nil:
		return nil
	case t.items != nil:
		return t.items
	}
	return t.byName[string(name)]
}

// rowFields lists the fields of a row, always as the same slice.
func (t *connectType) rowFields() []decode.Field {
	if t.listed == nil {
		t.listed = withAliases(withoutAdded(t.list()))
	}
	return t.listed
}

func (t *connectType) list() []decode.Field {
	if len(t.fields) == 0 || t.logical.Kind != decode.Plain {
		return nil
	}
	fields := make([]decode.Field, len(t.fields))
	for i, f := range t.fields {
		fields[i] = f.asField()
		fields[i].Fields = f.list()
	}
	return fields
}

// asField returns the field of this type, without those inside it.
func (t *connectType) asField() decode.Field {
	f := decode.Field{Name: t.field, Type: t.logical.ColumnType(t.kind), Optional: t.optional}
	if t.kind == schema.JSON && t.logical.Kind == decode.Plain {
		f.Inner = t
	}
	return f
}

// Children implements decode.Composite.
func (t *connectType) Children() (kind schema.Kind, children []decode.Field) {
	if t.items != nil && t.isMap {
		return schema.Map, []decode.Field{t.items.asField()}
	} else if t.items != nil {
		return schema.List, []decode.Field{t.items.asField()}
	}
	for _, f := range t.fields {
		children = append(children, f.asField())
	}
	return schema.Struct, children
}

// parseType reads a schema that is valid JSON.
func parseType(text []byte, depth int) (t *connectType, err error) {
	if text[0] != '{' || depth > schemaDepthMax {
		return nil, fmt.Errorf("a schema that is not an object, or has more than %d levels", schemaDepthMax)
	}

	t = &connectType{}
	var name []byte
	parameters := map[string]string{}
	for c := enter(text, 0); err == nil && c.next(); {
		value := c.value()
		switch string(c.name) {
		case "type":
			t.kind = connectKinds[string(word(value))]
		case "field":
			t.field = string(word(value))
		case "optional":
			t.optional = value[0] == 't'
		case "default":
			t.preset = string(value)
		case "name":
			name = word(value)
		case "parameters":
			for p := enter(value, 0); value[0] == '{' && p.next(); {
				if string(p.name) == "scale" || string(p.name) == "connect.decimal.precision" {
					parameters[string(p.name)] = string(word(p.value()))
				}
			}
		case "items", "values":
			t.isMap = string(c.name) == "values"
			t.items, err = parseType(value, depth+1)
		case "fields":
			err = t.parseFields(value, depth)
		}
	}

	if err == nil && t.kind == 0 {
		err = errors.New("a schema with a type that Kafka Connect does not have")
	}

	// The name and the parameters may come in any order, so they are interpreted after the loop.
	t.logical = decode.ConnectLogical(string(name), parameters)
	return t, err
}

func (t *connectType) parseFields(text []byte, depth int) error {
	t.fields = nil
	for c := enter(text, 0); text[0] == '[' && c.next(); {
		f, err := parseType(c.value(), depth+1)
		if err != nil {
			return err
		}
		if f.field == "" {
			return errors.New("a schema with a field that has no name")
		}
		t.fields = append(t.fields, f)
	}
	t.byName = make(map[string]*connectType, len(t.fields))
	for _, f := range t.fields {
		t.byName[f.field] = f
	}
	return nil
}

// connectSchemas caches recent schemas by their text. The schema is most of a record, and comparing
// it is much faster than parsing it.
type connectSchemas struct {
	known []knownSchema // oldest first
	bytes int           // total size of their texts
}

type knownSchema struct {
	text []byte
	root *connectType
}

// find returns the cached schema that text starts with, or nil.
func (s *connectSchemas) find(text []byte) *knownSchema {
	for i := len(s.known) - 1; i >= 0; i-- {
		if bytes.HasPrefix(text, s.known[i].text) {
			return &s.known[i]
		}
	}
	return nil
}

// parse returns the schema of a text that is valid JSON.
func (s *connectSchemas) parse(text []byte) (*connectType, error) {
	if known := s.find(text); known != nil {
		return known.root, nil
	}
	if len(text) > schemaBytesMax {
		return nil, fmt.Errorf("a schema of more than %d bytes", schemaBytesMax)
	}
	root, err := parseType(text, 1)
	if err != nil {
		return nil, err
	}
	for s.bytes += len(text); len(s.known) == schemasMax || s.bytes > schemaBytesMax; {
		s.bytes -= len(s.known[0].text)
		s.known = slices.Delete(s.known, 0, 1)
	}
	s.known = append(s.known, knownSchema{text: bytes.Clone(text), root: root})
	return root, nil
}
