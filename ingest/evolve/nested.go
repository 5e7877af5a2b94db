package evolve

// Nested columns: their type from a record's schema, and the changes inside them.

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Typed returns the unnamed column for a field, without ids. It has a list, map or struct wherever the
// field's schema has one. A recursive type, one that is too deep, and a struct with a field that has no
// usable name are json at that level. So is the entire column if it would have more than leavesMax leaves.
func Typed(f decode.Field, leavesMax int) schema.Column {
	return typedWithin(f, leavesMax, schema.DepthMax)
}

func typedWithin(f decode.Field, leavesMax, depthMax int) schema.Column {
	t := typing{left: leavesMax, depthMax: depthMax}
	c := t.column(f, nil)
	if t.left >= 0 {
		return c
	}
	return schema.Column{Type: f.ColumnType()}
}

type typing struct {
	left, depthMax int
}

// column is Typed for a field inside the types above.
func (t *typing) column(f decode.Field, above []decode.Composite) schema.Column {
	var kind schema.Kind
	var children []decode.Field
	if f.Inner != nil && t.left > 0 && len(above) < t.depthMax && !slices.Contains(above, f.Inner) {
		kind, children = f.Inner.Children()
	}
	above = append(above, f.Inner)
	switch {
	case kind == schema.List:
		return schema.ListOf(t.column(children[0], above))
	case kind == schema.Map:
		return schema.MapOf(t.column(children[0], above))
	case len(children) == 0 || slices.ContainsFunc(children, hasNoName):
		t.left--
		if !f.Type.Valid() {
			return schema.Column{Type: schema.Type{Kind: schema.JSON}}
		}
		return schema.Column{Type: f.ColumnType()}
	}
	c := schema.StructOf()
	names := FieldNames(nil)
	seen := map[string]bool{}
	for _, child := range children {
		if t.left >= 0 && !seen[child.Name] {
			c.Fields = append(c.Fields, names.Field(child.Name, t.column(child, above)))
			seen[child.Name] = true
		}
	}
	return c
}

func hasNoName(f decode.Field) bool {
	return f.Name == "" || len(f.Name) > pathMax || !utf8.ValidString(f.Name)
}

// FieldNames returns the names that a new field of a struct cannot have.
func FieldNames(fields []schema.Column) Names {
	names := Names{"null": true}
	for _, f := range fields {
		names[strings.ToLower(f.Name)] = true
	}
	return names
}

// Field returns c as the field of a struct that has this name in records.
func (n Names) Field(name string, c schema.Column) schema.Column {
	c.Name, c.Nullable = n.For(name), true
	if c.Name != name {
		c.Source = name
	}
	return c
}

// grow applies a change inside a nested column.
func (c *change) grow(g decode.Growth) error {
	c.begin()
	to := c.next.ByID(g.ID)
	switch {
	case !to.Type.Nested():
		c.next.EvolveField(to, g.Field.Type)
	case hasNoName(g.Field):
		return noName(g.Field.Name)
	case c.added >= ColumnsMax:
		return errTooMany
	default:
		field := FieldNames(to.Fields).Field(g.Field.Name, c.column(g.Field, schema.DepthMax-depthOf(c.next.Columns, g.ID)))
		field.Field = g.Field.Name
		c.added += schema.Leaves(field)
		c.next.AddField(to, field)
	}
	c.changed = true
	return nil
}

// column returns the unnamed column for a field, with at most depthMax levels.
func (c *change) column(f decode.Field, depthMax int) schema.Column {
	if !c.typed {
		depthMax = 0
	}
	return typedWithin(f, ColumnsMax-c.added, depthMax)
}

// Retype gives a new json column or field of s the nested type of its source.
func Retype(s *schema.Schema, c *schema.Column, f decode.Field) {
	typed := typedWithin(f, ColumnsMax+1-evolvedLeaves(s.Columns), schema.DepthMax+1-depthOf(s.Columns, c.ID))
	c.Type = typed.Type
	c.Fields, _ = schema.Numbered(typed.Fields, s.LastID())
}

// depthOf returns the level of an id within the columns, from 1, or 0 if none of them has it.
func depthOf(columns []schema.Column, id schema.ColumnID) int {
	for i := range columns {
		if inside := depthOf(columns[i].Fields, id); inside > 0 || columns[i].ID == id {
			return inside + 1
		}
	}
	return 0
}

// evolvedLeaves counts the leaves that records have added.
func evolvedLeaves(columns []schema.Column) (n int) {
	for _, c := range columns {
		if c.Field != "" {
			n += schema.Leaves(c)
		} else {
			n += evolvedLeaves(c.Fields)
		}
	}
	return n
}

var errTooMany = fmt.Errorf("got more new fields than the %d columns that records may add to a table: "+
	"add their columns to the configuration, or set rescue", ColumnsMax)
