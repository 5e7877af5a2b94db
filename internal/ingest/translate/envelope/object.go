package envelope

// JSON objects as lists of members.

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"nyala/ingest/decode"
)

// Object is a valid JSON object. It is nil for any other value. Of two members with one name, the
// last counts.
type Object []Member

// Member has an unescaped name, and a value as JSON.
type Member struct{ Name, Value []byte }

// Open returns the event in a record's value, which may be in a string or in Kafka Connect's payload.
// text is its JSON. Both are nil if the value is not a JSON object.
func Open(value []byte) (event Object, text []byte) { return open(value, standardized) }

// open is Open with the function that validates JSON.
func open(value []byte, valid func([]byte) []byte) (event Object, text []byte) {
	text = objectIn(valid(value), valid)
	event = parse(text)
	if len(event) == 2 && event.get("schema") != nil && event.get("payload") != nil {
		text = objectIn(event.get("payload"), valid)
		event = parse(text)
	}
	return event, text
}

func validated(text []byte) []byte {
	text = bytes.TrimSpace(text)
	if end, fault := decode.SkipValue(text, 0, 0); fault != "" || end < len(text) {
		return nil
	}
	return text
}

// objectText returns the object that a valid value is or has in a string, or nil.
func objectText(v []byte) []byte { return objectIn(v, validated) }

func objectIn(v []byte, valid func([]byte) []byte) []byte {
	if len(v) > 0 && v[0] == '"' {
		v = valid(Content(v))
	}
	if len(v) == 0 || v[0] != '{' {
		return nil
	}
	return v
}

func parse(v []byte) (o Object) {
	v = objectText(v)
	if v != nil {
		o = make(Object, 0, 16)
	}
	for m := decode.MembersOf(v); m.Next(); {
		o = append(o, Member{Content(m.Name), m.Value})
	}
	return o
}

// Elements returns the elements of an array, nothing for nil, and any other value alone.
func Elements(v []byte) (all [][]byte) {
	if v != nil && v[0] != '[' {
		return [][]byte{v}
	}
	for m := decode.MembersOf(v); m.Next(); {
		all = append(all, m.Value)
	}
	return all
}

// Content returns the text of a JSON string, and any other value unchanged.
func Content(v []byte) []byte {
	if len(v) > 0 && v[0] == '"' {
		v, _, _ = decode.StringAt(v, 0, new([]byte))
	}
	return v
}

func (o Object) index(name string) int {
	i := len(o) - 1
	for i >= 0 && string(o[i].Name) != name {
		i--
	}
	return i
}

// get returns the value at a path, or nil if it is absent or null.
func (o Object) get(path ...string) []byte {
	switch i := o.index(path[0]); {
	case i < 0 || o[i].Value[0] == 'n':
		return nil
	case len(path) > 1:
		return parse(o[i].Value).get(path[1:]...)
	default:
		return o[i].Value
	}
}

// At is get for a path as the configuration writes it.
func (o Object) At(path string) []byte {
	switch {
	case path == "":
		return nil
	case strings.Contains(path, `\`):
		return o.get(decode.SplitPath(path)...)
	case !strings.Contains(path, "."):
		return o.get(path)
	}
	return o.get(strings.Split(path, ".")...) // much faster
}

func (o Object) names() map[string]bool {
	names := make(map[string]bool, len(o))
	for _, m := range o {
		names[string(m.Name)] = true
	}
	return names
}

// equals ignores the order of the members.
func (o Object) equals(other Object) bool {
	values := func(o Object) map[string]string {
		byName := make(map[string]string, len(o))
		for _, m := range o {
			byName[string(m.Name)] = string(m.Value)
		}
		return byName
	}
	return maps.Equal(values(o), values(other))
}

// or returns o with those members of other that it lacks.
func (o Object) or(other Object) Object {
	if len(other) == 0 {
		return o
	}
	has := o.names()
	return append(slices.Clip(o), slices.DeleteFunc(slices.Clone(other), func(m Member) bool { return has[string(m.Name)] })...)
}

// appendObject appends one object with the members of all parts.
func appendObject(dst []byte, parts ...Object) []byte {
	dst = append(dst, '{')
	for _, o := range parts {
		for _, m := range o {
			dst = append(append(append(decode.AppendQuoted(dst, m.Name), ':'), m.Value...), ',')
		}
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), '}')
}

var null = []byte("null")
