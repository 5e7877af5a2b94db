package infer

// Nested objects, which become columns, and the types of arrays and maps.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/evolve"
	"nyala/store/schema"
)

// An object is not flattened if it has more than nestedMax fields, is at the depth depthMax, or would
// give the table more than flatColumnsMax columns.
const nestedMax, depthMax, flatColumnsMax = 64, 5, 200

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
	fractions := isJSON(d.format) && slices.ContainsFunc(f.fields, (*field).isFloat)
	for i, inner := range f.fields {
		if inner == except {
			continue
		}
		within := place{at.prefix, append(slices.Clip(at.names), inner.name), at.pending + len(f.fields) - i - 1}
		path, err := evolve.Path(within.names...)
		c := &column{from: inner}
		switch c.guess(strings.Join(within.names, "_"), fractions); {
		case err != nil:
			d.leftOut = append(d.leftOut, "A field has no column: "+err.Error())
		case !c.Type.Valid() || !configs.IsPath(path) || !d.knowsType(inner):
			d.leftOut = append(d.leftOut, fmt.Sprintf("Field %q will get a column when it first has a value.", at.prefix+path))
		case d.flattens(c, within):
			d.flatten(c.from, nil, within)
		default:
			c.Name, c.Field, d.columns = d.names.For(within.names...), at.prefix+path, append(d.columns, c)
		}
	}
}

// knowsType reports whether a field's type can be told. The JSON of Avro and Protobuf has lost it.
func (d *draft) knowsType(f *field) bool {
	return f.declared || isJSON(d.format) || d.format == configs.FormatDebeziumJSON || d.format == configs.FormatDebeziumAvro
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
	if d.events || len(at.names) >= depthMax || f.form() != object && f.form() != noValue || f.open().isMap() ||
		len(d.columns)+len(f.fields)+at.pending > flatColumnsMax {
		return false
	}
	// Without a column below it, a later field would turn the entire object into one column.
	if !slices.ContainsFunc(f.fields, func(inner *field) bool { return d.knowsType(inner) && (inner.declared || inner.values != nil) }) {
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
	return len(f.fields) > nestedMax || slices.ContainsFunc(f.fields, func(c *field) bool { return !c.declared && dataName.MatchString(c.name) })
}
