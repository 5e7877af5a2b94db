package infer

// Nested objects, which become columns, and the types of lists, maps and structs.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/evolve"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// An object is not flattened if it has more than nestedMax fields, is at the depth depthMax, or would
// give the table more than flatColumnsMax columns.
const nestedMax, depthMax, flatColumnsMax = 64, 5, 200

// leavesMax bounds the leaves of all nested columns, well below the limit for a table.
const leavesMax = 2000

// dataName matches the keys of maps, such as ids, dates and URLs.
var dataName = regexp.MustCompile(`^$|^\d|\d{3}|[^\pL\pM\pN_.-]`)

// place is the position of an object in the record.
type place struct {
	prefix  string   // starts the paths of its level of a batch
	names   []string // lead to it from there
	pending int      // the fields after it in the objects around it, each of which needs a column
}

// flatten adds the columns for the fields of an object, except for one.
func (d *draft) flatten(f, except *field, at place) {
	for i, inner := range f.fields {
		if inner == except {
			continue
		}
		within := place{at.prefix, append(slices.Clip(at.names), inner.name), at.pending + len(f.fields) - i - 1}
		path, err := evolve.Path(within.names...)
		c := &column{from: inner}
		d.guess(c, strings.Join(within.names, "."))
		switch {
		case err != nil:
			d.leftOut = append(d.leftOut, "A field has no column: "+err.Error())
		case !c.Type.Valid() || !configs.IsPath(path) || !d.knowsType(inner):
			d.leftOut = append(d.leftOut, fmt.Sprintf("Field %q will get a column when it first has a value.", at.prefix+path))
		case d.flattens(c, within):
			d.flatten(c.from, nil, within)
		default:
			if c.Type == jsonType && (d.events || c.from.form() != object || c.from.open().isMap()) {
				d.nest(c)
			}
			c.Name, c.Field, d.columns = d.names.For(within.names...), at.prefix+path, append(d.columns, c)
		}
	}
}

// knowsType reports whether a field's type can be told. The JSON of Avro and Protobuf has lost it.
func (d *draft) knowsType(f *field) bool {
	return f.origin != observed || isJSON(d.format) || isDebezium(d.format) || recordformat.Of(d.format).Delimited
}

// flattens reports whether a column's objects become columns. If they are JSON in a string, it
// points the column to their fields. The table of a change stream keeps the columns of its source.
func (d *draft) flattens(c *column, at place) bool {
	f := c.from
	if c.Type.Kind == schema.String && isJSON(d.format) {
		f = f.parsed()
	} else if c.Type != jsonType {
		return false
	}
	if d.events || d.unflattened || len(at.names) >= depthMax {
		return false
	}
	if f.form() != object && f.form() != noValue {
		return false
	}
	if opened := f.open(); opened.isMap() || len(d.columns)+len(f.fields)+at.pending > flatColumnsMax {
		return false
	}
	// Without a column below it, a later field would turn the entire object into one column.
	if !slices.ContainsFunc(f.fields, func(c *field) bool { return d.knowsType(c) && (c.kind.Valid() || c.values != nil) }) {
		return false
	}
	c.from = f
	return true
}

// parsed returns a field with the objects that f's strings contain. It is empty unless all do.
func (f *field) parsed() *field {
	inside := &field{}
	for _, v := range f.values {
		v = content(v)
		if end, fault := decode.SkipValue(v, 0, 0); fault != "" || end < len(v) || v[0] != '{' {
			return &field{}
		}
		inside.add(v)
	}
	return inside
}

// isMap reports whether an opened object has too many fields for columns, or their names look like
// data.
func (f *field) isMap() bool {
	return f.keyed || len(f.fields) > nestedMax ||
		slices.ContainsFunc(f.fields, func(c *field) bool { return c.origin == observed && dataName.MatchString(c.name) })
}

// nest makes a json column a list, a map or a struct, as its newest schema says or else its values.
func (d *draft) nest(c *column) {
	f, typed := c.from, c.Column
	if len(f.schemas) > 0 {
		typed = evolve.Typed(decode.Field{Type: jsonType, Inner: f.schemas[len(f.schemas)-1]}, flatColumnsMax)
	}
	if f.origin == observed {
		typed = d.typeOf(f, 0)
	} else if f.origin == unchecked && (!f.fitsNested(typed) || typed.Type == jsonType) {
		typed = d.typeOf(f, 0)
	}
	// Engines see the values of a map<string,json> as text with JSON's quotes, so props['plan'] = 'pro'
	// would silently match nothing. They reject that lookup in a json column.
	if typed.Type.Kind == schema.Map && typed.Element().Type == jsonType {
		return
	}
	if n := schema.Leaves(typed); n <= flatColumnsMax && d.leaves+n <= leavesMax {
		c.Type, c.Fields, d.leaves = typed.Type, typed.Fields, d.leaves+n
	}
}

// typeOf returns the type of a field's arrays or objects. It is json from the level on at which they
// disagree or are empty. depth counts the types around it.
func (d *draft) typeOf(f *field, depth int) schema.Column {
	inside := func(inner *field) schema.Column {
		c := &column{from: inner}
		d.guess(c, "")
		if c.Type == jsonType || inner.form() == mixed {
			return d.typeOf(inner, depth+1)
		}
		return c.Column
	}
	switch form := f.form(); {
	case depth == schema.DepthMax || form != array && form != object:
	case form == array:
		if element := inside(f.open().each()); element.Type.Valid() {
			return schema.ListOf(element)
		}
	case f.open().isMap():
		all := &field{name: f.name}
		for _, entry := range f.fields {
			all.values = append(all.values, entry.values...)
		}
		if value := inside(all); value.Type.Valid() {
			return schema.MapOf(value)
		}
	default:
		c, names := schema.StructOf(), evolve.FieldNames(nil)
		for _, inner := range f.fields {
			if field := inside(inner); field.Type.Valid() {
				c.Fields = append(c.Fields, names.Field(inner.name, field))
			}
		}
		if len(c.Fields) > 0 {
			return c
		}
	}
	return schema.Column{Type: jsonType}
}
