package rebuild

// Nested columns. The new table has other ids, so each cell is renumbered, or converted through its JSON.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

// asDefined returns a column as a definition would list it.
func asDefined(c schema.Column) schema.Column {
	out := schema.Column{Name: c.Name, Type: c.Type, Nullable: c.Nullable, Default: c.Default, Source: c.Source, Bloom: c.Bloom,
		Cell: c.Cell, Merge: c.Merge, By: c.By, Round: c.Round, From: c.From, IsWriteTime: c.IsWriteTime}
	for _, f := range c.Fields {
		out.Fields = append(out.Fields, asDefined(f))
	}
	return out
}

// inheritFields is mapColumns for the inside of a column. source is empty if there is none.
func (p *Plan) inheritFields(c, source *schema.Column, path string, former catalog.FormerColumns) {
	c, source = c.Innermost(), source.Innermost()
	if c.Type.Kind != schema.Struct {
		return
	}
	ignore := func(name string) {
		c.Dropped = append(c.Dropped, schema.Former{Column: schema.Column{Name: name}, Until: 1})
	}
	for _, d := range source.Dropped {
		ignore(d.RecordName())
	}
	for _, dropped := range former.Dropped {
		if name, ok := strings.CutPrefix(dropped, path+"."); ok && !strings.Contains(name, ".") {
			if at := source.FieldNamed(name); at >= 0 {
				name = source.Fields[at].RecordName()
			}
			ignore(name)
		}
	}
	for _, f := range source.Fields {
		switch {
		case c.FieldNamed(f.Name) >= 0, slices.Contains(former.Dropped, path+"."+f.Name):
		case f.Field != "":
			c.Fields = append(c.Fields, asDefined(f))
		default:
			p.reject([]string{"columns"}, "add it, or use dropped_columns or renamed_from", "field %s.%s is missing", path, f.Name)
		}
	}
	for i := range c.Fields {
		f, from := &c.Fields[i], &schema.Column{}
		if at := source.FieldNamed(f.Name); at >= 0 {
			from = &source.Fields[at]
			f.Source = from.Source // it has followed the definition
			inherit(f, from)
		}
		p.inheritFields(f, from, path+"."+f.Name, former)
	}
}

// changesInside reports whether anything inside a column gets a type that does not hold its values.
func changesInside(was, c *schema.Column) bool {
	if !c.Type.Holds(was.Type) || was.Type.Kind == schema.Float32 && c.Type != was.Type {
		return true
	}
	return slices.ContainsFunc(was.Fields, func(old schema.Column) bool {
		f := sameField(c, &old)
		return f != nil && changesInside(&old, f)
	})
}

// holdsCells reports whether each value inside a column stays the same, unless its field is dropped.
func holdsCells(was, c *schema.Column) bool {
	for i := range was.Fields {
		old := &was.Fields[i]
		dropped := slices.ContainsFunc(c.Dropped, func(d schema.Former) bool { return d.RecordName() == old.RecordName() })
		if f := sameField(c, old); f == nil && !dropped || f != nil && !holdsCells(old, f) {
			return false
		}
	}
	return !changesInside(was, c)
}

// appendRenumbered appends a cell with the ids of the new column, for which holdsCells is true.
func appendRenumbered(dst []byte, was, c *schema.Column, cell []byte) []byte {
	appendItem := func(was, c *schema.Column, item []byte) {
		out, start := schema.BeginItem(dst)
		dst = schema.EndItem(appendRenumbered(out, was, c, item), start)
	}
	if !c.Type.Nested() {
		return append(dst, cell...)
	}
	if c.Type.Kind != schema.Struct {
		was.EachItem(cell, func(child *schema.Column, item []byte) {
			if item == nil {
				dst = schema.AppendNullItem(dst)
			} else {
				appendItem(child, sameField(c, child), item)
			}
		})
		return dst
	}
	for i := range c.Fields {
		if source := sameField(was, &c.Fields[i]); source != nil {
			if item, _ := schema.FieldOf(cell, source.ID); item != nil {
				dst = schema.AppendFieldID(dst, c.Fields[i].ID)
				appendItem(source, &c.Fields[i], item)
			}
		}
	}
	return dst
}

// sameField returns the child of c that has the same name in records as field, or nil.
func sameField(c, field *schema.Column) *schema.Column {
	for i := range c.Fields {
		if c.Fields[i].RecordName() == field.RecordName() {
			return &c.Fields[i]
		}
	}
	return nil
}

// appendNested appends a value to a column if either of them is nested. text is the value's JSON.
func (c *converter) appendNested(column int, text []byte) error {
	to := &c.columns[column]
	c.decoder.ClearFault()
	if to.Type.Nested() && string(text) == "null" && to.Nullable {
		c.rows.Columns[column].AppendNull()
	} else if c.decoder.BareText(column, text) != "" {
		return fmt.Errorf("column %s: got %s, want %s", to.Name,
			cmp.Or(c.decoder.Fault.Got, valueText(schema.Type{Kind: schema.JSON}, schema.Value{Bytes: text})), to.FullTypeText())
	}
	return nil
}

// recordJSON returns a value as JSON, as a record most likely had it. Text is taken to be JSON.
func recordJSON(c *schema.Column, v schema.Value) []byte {
	if c.Type.Kind == schema.String {
		return v.Bytes
	}
	return c.AppendRecordJSON(nil, v)
}
