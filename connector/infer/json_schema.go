package infer

// The fields that a JSON Schema declares.

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

var (
	kindsOfTypes = map[string]schema.Kind{
		"boolean": schema.Bool, "integer": schema.Int64, "number": schema.Float64, "string": schema.String, "object": schema.JSON,
		"array": schema.JSON,
	}
	kindsOfFormats = map[string]schema.Kind{"date-time": schema.Timestamp, "date": schema.Date, "uuid": schema.UUID}
)

// stepsMax bounds the subschemas that are visited, because references can repeat and form cycles.
const stepsMax = 20_000

// jsonSchema is a schema with the ones that it refers to.
type jsonSchema struct {
	documents map[string]any // by the name of the reference; the schema itself is ""
	steps     int
}

// node is a subschema.
type node struct {
	keywords map[string]any // nil if it is unknown
	document string
	refs     []string // the references that lead to it
}

func (n node) child(v any) node {
	n.keywords, _ = v.(map[string]any)
	return n
}

// declare adds the fields of a JSON Schema, in name order. A property without a single type gets
// none, so its values decide.
func (s *shape) declare(w *decode.WriterSchema) {
	j := &jsonSchema{documents: map[string]any{}}
	for _, r := range append([]*decode.WriterSchema{{Text: w.Text}}, w.References...) {
		var document any
		if json.Unmarshal([]byte(r.Text), &document) == nil {
			j.documents[r.Name] = document
		}
	}
	n := j.resolve(node{}.child(j.documents[""]))
	if s.rows != "" {
		n = j.resolve(n.child(n.keywords["items"]))
	}
	j.declare(&s.field, n)
}

// declare describes f by a resolved node, including the properties that it inherits by allOf.
func (j *jsonSchema) declare(f *field, n node) {
	if kind := (schema.Type{Kind: n.kind()}); kind.Valid() {
		if f.unchecked && f.kind != kind {
			kind = commonType(f.kind, kind)
		}
		f.kind, f.declared, f.unchecked = kind, true, true
	}
	for _, part := range withoutNull(n.keywords["allOf"]) {
		j.declare(f, j.resolve(n.child(part)))
	}
	properties := n.child(n.keywords["properties"]).keywords
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		j.declare(f.child(name), j.resolve(n.child(properties[name])))
	}
	if items := n.child(n.keywords["items"]); items.keywords != nil {
		j.declare(f.each(), j.resolve(items))
	}
}

// resolve follows references, and lists with a single alternative other than null.
func (j *jsonSchema) resolve(n node) node {
	if j.steps++; j.steps > stepsMax {
		return node{}
	}
	if ref, ok := n.keywords["$ref"].(string); ok {
		name, pointer, _ := strings.Cut(ref, "#")
		n.document = cmp.Or(name, n.document)
		if ref = n.document + "#" + pointer; slices.Contains(n.refs, ref) {
			return node{}
		}
		n.refs = append(slices.Clip(n.refs), ref)
		n = n.child(j.documents[n.document])
		for _, step := range strings.Split(pointer, "/")[1:] {
			n = n.child(n.keywords[pointerEscapes.Replace(step)])
		}
		return j.resolve(n)
	}
	for _, keyword := range []string{"oneOf", "anyOf", "allOf"} {
		if list := withoutNull(n.keywords[keyword]); len(list) == 1 && n.keywords["type"] == nil && n.keywords["properties"] == nil {
			return j.resolve(n.child(list[0]))
		}
	}
	return n
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// withoutNull returns the elements of a list of type names or of subschemas, except null.
func withoutNull(v any) []any {
	list, _ := v.([]any)
	return slices.DeleteFunc(slices.Clone(list), func(t any) bool { return t == "null" || node{}.child(t).keywords["type"] == "null" })
}

// kind returns the column kind for a resolved node, or 0.
func (n node) kind() schema.Kind {
	name, _ := n.keywords["type"].(string)
	if list := withoutNull(n.keywords["type"]); len(list) == 1 {
		name, _ = list[0].(string)
	}
	if format, _ := n.keywords["format"].(string); name == "string" {
		return cmp.Or(kindsOfFormats[format], schema.String)
	}
	return kindsOfTypes[name]
}
