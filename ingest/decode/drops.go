package decode

// Dropped fields: finding those within a field, and removing them from JSON.

import (
	"bytes"
	"slices"
	"strings"
)

// Drops are the paths of dropped fields, relative to an object in a record.
type Drops [][]string

// anyCaseMark starts a name in Drops that matches in any letter case.
const anyCaseMark = "\x00"

// InAnyCase returns paths of hashed fields in the form that also matches Email for email. Only Drops
// and Cutter understand the result.
func (d Drops) InAnyCase() (marked Drops) {
	for _, path := range d {
		names := make([]string, len(path))
		for i, name := range path {
			names[i] = anyCaseMark + name
		}
		marked = append(marked, names)
	}
	return marked
}

// matches reports whether a name in Drops stands for that of a field.
func matches(dropped, name string) bool {
	if unmarked, anyCase := strings.CutPrefix(dropped, anyCaseMark); anyCase {
		return strings.EqualFold(unmarked, name)
	}
	return dropped == name
}

// Below returns the drops within a field of the object, or reports that the field itself is
// dropped. The field matches by its name or any alias.
func (d Drops) Below(name string, aliases []string) (within Drops, dropped bool) {
	for _, path := range d {
		switch {
		case len(path) == 0: // the object itself is dropped
			return nil, true
		case !matches(path[0], name) && !slices.ContainsFunc(aliases, func(alias string) bool { return matches(path[0], alias) }):
		case len(path) == 1:
			return nil, true
		default:
			within = append(within, path[1:])
		}
	}
	return within, false
}

// Inside returns the drops within the field at a path.
func (d Drops) Inside(path []string) Drops {
	for _, name := range path {
		d, _ = d.Below(name, nil)
	}
	return d
}

// Cutter removes fields from JSON. The zero value is ready to use.
type Cutter struct{ name []byte }

// removerScratchMax bounds the memory that a Cutter keeps between calls.
const removerScratchMax = 64 << 10

// Without appends value, which must be valid JSON, without the field at path. The path applies to
// every element of an array.
func (c *Cutter) Without(dst, value []byte, path []string) []byte {
	if value[0] == '"' {
		return c.withoutInText(dst, value, path)
	}
	if value[0] != '{' && value[0] != '[' {
		return append(dst, value...)
	}
	dst = append(dst, value[0])
	for m := MembersOf(value); m.Next(); {
		switch {
		case m.Name == nil:
			dst = c.Without(dst, m.Value, path)
		case !matches(path[0], string(c.unquote(m.Name))):
			dst = append(append(append(dst, m.Name...), ':'), m.Value...)
		case len(path) > 1:
			dst = c.Without(append(append(dst, m.Name...), ':'), m.Value, path[1:])
		default:
			continue
		}
		dst = append(dst, ',')
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), value[0]+2) // in ASCII, } is { plus 2, and ] is [ plus 2
}

// withoutInText follows a path into an object that is encoded in a string, as column paths do.
func (c *Cutter) withoutInText(dst, value []byte, path []string) []byte {
	text := bytes.TrimSpace(c.unquote(value))
	if end, reason := SkipValue(text, 0, 0); reason != "" || end != len(text) || text[0] != '{' {
		return append(dst, value...)
	}
	return AppendQuoted(dst, c.Without(nil, bytes.Clone(text), path))
}

// unquote returns the content of a valid string. The result is valid until the next call.
func (c *Cutter) unquote(quoted []byte) []byte {
	name, _ := AppendUnescaped(c.name[:0], quoted[1:len(quoted)-1])
	if cap(name) <= removerScratchMax {
		c.name = name
	}
	return name
}

// TextWithout returns text without the dropped fields if it is a JSON object or array, and
// otherwise unchanged.
func (c *Cutter) TextWithout(text []byte, drops Drops) []byte {
	value := bytes.TrimSpace(text)
	if end, reason := SkipValue(value, 0, 0); reason != "" || end != len(value) || (value[0] != '{' && value[0] != '[') {
		return text
	}
	for _, path := range drops {
		value = c.Without(nil, value, path)
	}
	return value
}
