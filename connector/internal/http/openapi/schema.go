package openapi

// JSON Schemas of Go types.

import (
	"encoding"
	"encoding/json"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
)

// object is a JSON object.
type object = map[string]any

// Enum stands for a string that has one of these values.
type Enum []string

// Duration stands for a string such as 1h30m.
type Duration string

// schemas holds the named struct types of a document.
type schemas object

// ofValue returns the schema of a value's type. The value itself is never null.
func (s schemas) ofValue(v any, request bool) object {
	if values, ok := v.(Enum); ok {
		return object{"type": "string", "enum": values}
	}
	return s.of(reflect.TypeOf(v), request, false)
}

// of returns the schema of a type. If nullable is set, it allows null where Go allows nil. A request's
// objects allow no other fields, while later releases may add fields to a response.
func (s schemas) of(t reflect.Type, request, nullable bool) object {
	kind := t.Kind()
	switch {
	case t == reflect.TypeFor[time.Time](), t == reflect.TypeFor[api.Instant]():
		return object{"type": "string", "format": "date-time"}
	case kind == reflect.Interface, kind != reflect.Pointer && t.Implements(reflect.TypeFor[json.Marshaler]()):
		return object{}
	case nullable && (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map):
		return object{"anyOf": []object{s.of(t, request, false), {"type": "null"}}}
	case kind == reflect.Pointer:
		return s.of(t.Elem(), request, false)
	case kind == reflect.String, t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return object{"type": "string"}
	case kind == reflect.Bool:
		return object{"type": "boolean"}
	case kind >= reflect.Int && kind <= reflect.Int64:
		return object{"type": "integer", "format": map[bool]string{true: "int32", false: "int64"}[t.Bits() < 64]}
	case kind >= reflect.Uint && kind <= reflect.Uint64:
		return object{"type": "integer", "format": "int64", "minimum": 0}
	case kind == reflect.Float32, kind == reflect.Float64:
		return object{"type": "number"}
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return object{"type": "string", "contentEncoding": "base64"}
	case kind == reflect.Slice, kind == reflect.Array:
		return object{"type": "array", "items": s.of(t.Elem(), request, true)}
	case kind == reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem(), request, true)}
	case t.Name() == "":
		return s.ofStruct(t, request)
	}
	name := t.Name()
	if pkg := path.Base(t.PkgPath()); pkg != "api" && !strings.EqualFold(pkg, name) {
		name = strings.ToUpper(pkg[:1]) + pkg[1:] + name
	}
	if s[name] == nil {
		s[name] = object{} // ends the recursion of a type that contains itself
		s[name] = s.ofStruct(t, request)
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (s schemas) ofStruct(t reflect.Type, request bool) object {
	properties, required := object{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		tag := strings.Split(f.Tag.Get("json"), ",")
		if !f.IsExported() || tag[0] == "-" || f.Anonymous {
			continue
		} else if tag[0] == "" {
			tag[0] = f.Name
		}
		optional := slices.Contains(tag[1:], "omitzero") || slices.Contains(tag[1:], "omitempty") && f.Type.Kind() != reflect.Struct
		properties[tag[0]] = s.of(f.Type, request, !optional)
		if !optional {
			required = append(required, tag[0])
		}
	}
	out := object{"type": "object", "properties": properties, "required": required}
	if request {
		out["additionalProperties"] = false
	}
	return out
}
