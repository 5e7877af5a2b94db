package schema

// Nested columns: lists, maps and structs.

import (
	"fmt"
	"iter"
	"slices"
	"strings"
)

// DepthMax bounds how many lists, maps and structs enclose a value.
const DepthMax = 8

// Nested reports whether t is a list, a map or a struct. Its children are in Column.Fields.
func (t Type) Nested() bool { return t.Kind >= List && t.Kind <= Struct }

// ListOf returns an unnamed list column. Like MapOf and StructOf, it assigns no ids.
func ListOf(element Column) Column {
	element.Name, element.Nullable = "element", true
	return Column{Type: Type{Kind: List}, Fields: []Column{element}}
}

// MapOf returns an unnamed map column. Keys are always strings.
func MapOf(value Column) Column {
	value.Name, value.Nullable = "value", true
	return Column{Type: Type{Kind: Map}, Fields: []Column{{Name: "key", Type: Type{Kind: String}}, value}}
}

// StructOf returns an unnamed struct column, whose fields are all nullable.
func StructOf(fields ...Column) Column {
	c := Column{Type: Type{Kind: Struct}, Fields: slices.Clone(fields)}
	for i := range c.Fields {
		c.Fields[i].Nullable = true
	}
	return c
}

// Element returns the element of a list or the value of a map, and otherwise nil.
func (c *Column) Element() *Column {
	if c.Type.Kind != List && c.Type.Kind != Map {
		return nil
	}
	return &c.Fields[len(c.Fields)-1]
}

// Innermost returns what c holds inside all of its lists and maps: a struct or a leaf.
func (c *Column) Innermost() *Column {
	for c.Element() != nil {
		c = c.Element()
	}
	return c
}

// FieldNamed returns the position of a struct's field, or -1.
func (c *Column) FieldNamed(name string) int { return (&Schema{Columns: c.Fields}).Position(name) }

// Holds reports whether c, or anything inside it, is of a kind.
func (c *Column) Holds(kind Kind) bool {
	return c.Type.Kind == kind || slices.ContainsFunc(c.Fields, func(f Column) bool { return f.Holds(kind) })
}

// TypeText returns the type as a configuration writes it, such as list<struct> or decimal(10,2).
func (c *Column) TypeText() string {
	switch c.Type.Kind {
	case List:
		return "list<" + c.Element().TypeText() + ">"
	case Map:
		return "map<string," + c.Element().TypeText() + ">"
	case Bool, Int8, Int16, Int32, Int64, Float32, Float64, Decimal, String, Binary, UUID, Date, Timestamp, JSON, Struct:
	}
	return c.Type.String()
}

// FullTypeText is TypeText with the fields of each struct: list<struct<sku string, qty int32>>.
func (c *Column) FullTypeText() string {
	var fields []string
	for _, f := range c.Innermost().Fields {
		fields = append(fields, f.Name+" "+f.FullTypeText())
	}
	return strings.Replace(c.TypeText(), "struct", "struct<"+strings.Join(fields, ", ")+">", 1)
}

// ParseColumnType is the inverse of TypeText. It returns an unnamed column without ids. A struct in
// it has no fields yet.
func ParseColumnType(text string) (Column, error) {
	if strings.Count(text, "<") > DepthMax {
		return Column{}, fmt.Errorf("schema: a type may have at most %d levels", DepthMax)
	}
	name, inner, opened := strings.Cut(strings.TrimSpace(text), "<")
	inner, closed := strings.CutSuffix(inner, ">")
	key, value, _ := strings.Cut(inner, ",")
	name = strings.TrimSpace(name)
	switch {
	case name == "struct" && !opened:
		return StructOf(), nil
	case name == "list" && closed:
		element, err := ParseColumnType(inner)
		return ListOf(element), err
	case name == "map" && closed && strings.TrimSpace(key) == "string":
		element, err := ParseColumnType(value)
		return MapOf(element), err
	case name == "list", name == "map", name == "struct":
		return Column{}, fmt.Errorf("schema: type %q: want list<T>, map<string,T> or struct", text)
	}
	t, err := ParseType(text)
	return Column{Type: t}, err
}

// Lookup returns the column or the field at a path such as items.sku, or nil. It also reports
// whether one of that name was dropped before.
func (s *Schema) Lookup(path string) (c *Column, dropped bool) {
	name, rest, inside := strings.Cut(path, ".")
	if p := s.Position(name); p >= 0 {
		c = &s.Columns[p]
	}
	if inside && c != nil {
		return (&Schema{Columns: c.Innermost().Fields, Dropped: c.Innermost().Dropped}).Lookup(rest)
	}
	return c, slices.ContainsFunc(s.Dropped, func(d Former) bool { return d.Name == name })
}

// Walk yields the columns and everything inside them, each before its children. The pointers refer
// to the slices' own elements.
func Walk(columns []Column) iter.Seq[*Column] {
	return func(yield func(*Column) bool) { walk(columns, yield) }
}

func walk(columns []Column, yield func(*Column) bool) bool {
	for i := range columns {
		if !yield(&columns[i]) || !walk(columns[i].Fields, yield) {
			return false
		}
	}
	return true
}

// Leaves returns the number of Parquet columns that store the columns.
func Leaves(columns ...Column) (n int) {
	for c := range Walk(columns) {
		if !c.Type.Nested() {
			n++
		}
	}
	return n
}

// HasNested reports whether any of the columns is a list, a map or a struct.
func HasNested(columns []Column) bool {
	for i := range columns {
		if columns[i].Type.Nested() {
			return true
		}
	}
	return false
}

// Clone returns a copy of the columns whose children can be changed too.
func Clone(columns []Column) []Column {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Fields = Clone(columns[i].Fields)
	}
	return columns
}

// Numbered returns a copy of the columns with the ids after last, and the highest of them. The
// columns come first, so that their ids do not depend on their children.
func Numbered(columns []Column, last ColumnID) ([]Column, ColumnID) {
	columns = slices.Clone(columns)
	for i := range columns {
		last++
		columns[i].ID = last
	}
	for i := range columns {
		columns[i].Fields, last = Numbered(columns[i].Fields, last)
	}
	return columns, last
}

// RecordName returns the name that a struct's field has in records.
func (c *Column) RecordName() string {
	if c.Source != "" {
		return c.Source
	}
	return c.Name
}

// validateNested checks a column's children, and adds their ids to ids. depth counts the nested
// types around c.
func (c *Column) validateNested(ids map[ColumnID]bool, depth int) error {
	fields := len(c.Fields)
	switch kind := c.Type.Kind; {
	case !c.Type.Nested() && fields > 0, kind == List && fields != 1, kind == Struct && fields == 0,
		kind == Map && (fields != 2 || c.Fields[0].Type.Kind != String):
		return fmt.Errorf("a %s cannot have these %d fields", c.Type, fields)
	case kind == Struct && !slices.ContainsFunc(c.Fields, func(field Column) bool { return field.Since == 0 }):
		return fmt.Errorf("a struct must keep one of its original fields") // or engines misread older files
	case fields > 0 && depth >= DepthMax:
		return fmt.Errorf("a type may have at most %d levels", DepthMax)
	case fields > 0 && c.Default != nil && len(c.Default.Bytes) > 0:
		return fmt.Errorf("the default of a %s must be empty", c.Type)
	}

	// Names must differ only among siblings, but ids in the entire schema.
	names := make(map[string]bool, fields)
	for i := range c.Fields {
		field := &c.Fields[i]
		isKey := c.Type.Kind == Map && i == 0
		switch folded := strings.ToLower(field.Name); {
		case folded == "" || folded == "null" || names[folded]: // engines misread these
			return fmt.Errorf("field name %q is empty, null, or a duplicate if case is ignored", field.Name)
		case field.ID == 0 || ids[field.ID] || (i > 0 && field.ID < c.Fields[i-1].ID): // a cell is sorted by id
			return fmt.Errorf("field %s: id %d is zero, a duplicate or out of order", field.Name, field.ID)
		case !field.Type.Valid() || field.Nullable == isKey || field.Default != nil ||
			field.IsVersion || field.Bloom || field.Merge != "" || field.Widened != 0:
			return fmt.Errorf("field %s: want a valid type that is nullable and has no default", field.Name)
		case field.hasRules():
			return fmt.Errorf("field %s: only a column can have round, by, from or a write time", field.Name)
		default:
			names[folded], ids[field.ID] = true, true
		}

		if err := field.validateNested(ids, depth+1); err != nil {
			return fmt.Errorf("field %s: %w", field.Name, err)
		}
	}
	return nil
}
