package json

// What a JSON Schema declares about a field.

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Declared returns the field that a JSON Schema has at a path, which leads through arrays without a
// step. Its type is zero if the schema is invalid or does not declare one.
func Declared(s *decode.WriterSchema, path []string) decode.Field {
	d := &documents{map[string]any{}}
	for _, r := range append([]*decode.WriterSchema{{Text: s.Text}}, s.References...) {
		var root any
		if json.Unmarshal([]byte(r.Text), &root) == nil {
			d.byName[r.Name] = root
		}
	}
	at := d.alternatives("#")
	for _, name := range path {
		at = d.alternatives(slices.Concat(at.below("items"), at.list())...)
		at = d.alternatives(append(at.below("properties", name), at.others(name)...)...)
	}
	return at.field("")
}

// documents holds a schema, under the empty name, and those that it refers to.
type documents struct{ byName map[string]any }

// keywords returns the subschema at a reference such as name#/properties/x, or nil.
func (d *documents) keywords(ref string) map[string]any {
	name, pointer, _ := strings.Cut(ref, "#")
	node := d.byName[name]
	for _, key := range strings.Split(pointer, "/")[1:] {
		if list, ok := node.([]any); ok {
			if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(list) {
				node = list[i]
			}
		} else {
			object, _ := node.(map[string]any)
			node = object[pointerUnescapes.Replace(key)]
		}
	}
	object, _ := node.(map[string]any)
	return object
}

var (
	pointerUnescapes = strings.NewReplacer("~1", "/", "~0", "~")
	pointerEscapes   = strings.NewReplacer("/", "~1", "~", "~0")
)

// subschemas are all those that may describe one value. It is comparable, so that a recursive type is
// recognized.
type subschemas struct {
	*documents
	refs string // sorted, and separated by NUL
}

// alternatives follows references and combinations from some subschemas.
func (d *documents) alternatives(refs ...string) subschemas {
	seen := map[string]bool{} // true for those that say something by themselves
	for ; len(refs) > 0; refs = refs[1:] {
		ref := refs[0]
		n := d.keywords(ref)
		if _, had := seen[ref]; had || n == nil {
			continue
		}
		seen[ref] = (n["type"] != nil && n["type"] != "null") ||
			n["properties"] != nil || n["items"] != nil || n["additionalProperties"] != nil
		if target, ok := n["$ref"].(string); ok {
			own, _, _ := strings.Cut(ref, "#")
			name, pointer, _ := strings.Cut(target, "#")
			refs = append(refs, cmp.Or(name, own)+"#"+pointer)
		}
		for _, keyword := range []string{"oneOf", "anyOf", "allOf"} {
			branches, _ := n[keyword].([]any)
			for i := range branches {
				refs = append(refs, ref+"/"+keyword+"/"+strconv.Itoa(i))
			}
		}
	}
	maps.DeleteFunc(seen, func(_ string, says bool) bool { return !says })
	return subschemas{d, strings.Join(slices.Sorted(maps.Keys(seen)), "\x00")}
}

func (s subschemas) list() []string {
	return strings.FieldsFunc(s.refs, func(r rune) bool { return r == 0 })
}

// below returns a reference below each subschema.
func (s subschemas) below(keys ...string) []string {
	refs := s.list()
	for i := range refs {
		for _, key := range keys {
			refs[i] += "/" + pointerEscapes.Replace(key)
		}
	}
	return refs
}

// others returns the additionalProperties of the subschemas that lack a property.
func (s subschemas) others(name string) (refs []string) {
	for _, ref := range s.list() {
		if s.keywords(ref + "/properties")[name] == nil {
			refs = append(refs, ref+"/additionalProperties")
		}
	}
	return refs
}

// types returns the allowed types other than null. A string with a known format has that instead.
func (s subschemas) types() (names []string) {
	for _, ref := range s.list() {
		n := s.keywords(ref)
		list, _ := n["type"].([]any)
		if n["type"] == nil && n["properties"] != nil { // many schemas omit it
			list = []any{"object"}
		}
		for _, t := range append(list, n["type"]) {
			if format, _ := n["format"].(string); t == "string" && declaredKinds[format] > schema.String {
				t = format
			}
			if name, _ := t.(string); name != "" && name != "null" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

var declaredKinds = map[string]schema.Kind{
	"boolean": schema.Bool, "integer": schema.Int64, "number": schema.Float64, "string": schema.String,
	"date-time": schema.Timestamp, "date": schema.Date, "uuid": schema.UUID,
}

func (s subschemas) field(name string) decode.Field {
	f := decode.Field{Name: name, Optional: true}
	types := s.types()
	switch {
	case len(types) == 0:
	case len(types) == 1 && declaredKinds[types[0]] != 0:
		f.Type.Kind = declaredKinds[types[0]]
	case len(types) == 2 && slices.Contains(types, "integer") && slices.Contains(types, "number"):
		f.Type.Kind = schema.Float64
	default:
		f.Type.Kind = schema.JSON
		f.Inner = s
	}
	return f
}

// AllowsFractions reports whether a result of Declared may be a number that is not whole.
func AllowsFractions(f decode.Field) bool {
	s, several := f.Inner.(subschemas)
	return f.Type.Kind == schema.Float64 || (several && slices.Contains(s.types(), "number"))
}

// Children implements decode.Composite.
func (s subschemas) Children() (kind schema.Kind, children []decode.Field) {
	switch types := strings.Join(s.types(), " "); {
	case types == "array":
		return schema.List, []decode.Field{s.alternatives(s.below("items")...).field("")}
	case types != "object":
		return 0, nil
	}
	var names []string
	for _, ref := range s.below("properties") {
		names = slices.AppendSeq(names, maps.Keys(s.keywords(ref)))
	}
	if values := s.alternatives(s.below("additionalProperties")...); names == nil && values.refs != "" {
		return schema.Map, []decode.Field{values.field("")}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		children = append(children, s.alternatives(s.below("properties", name)...).field(name))
	}
	return schema.Struct, children
}
