package fastpath

// The columns of a table in an expression, and the properties inside them.

import (
	"regexp"
	"slices"

	"nyala/connector/internal/gateway/dialect"
	"nyala/store/schema"
)

// operand is a scalar that a node reads: a column, or a property such as geo.city or props->>'plan'.
type operand struct {
	path     string         // in the node's syntax
	spelling string         // differs between the expressions for one path, as it does for GROUP BY
	root     *schema.Column // the table's column
	end      *schema.Column // where the path leads

	isJSON bool // its last step was ->, so DuckDB holds it as JSON
	isText bool // its last step was ->>, so no step can follow
}

func (o *operand) isColumn() bool { return o.path == o.root.Name }

// isProperty reports whether the operand is a member of a JSON value. For DuckDB that is text, whereas a
// node compares and groups it by its JSON type. The two agree for strings.
func (o *operand) isProperty() bool { return o.end.Type.Kind == schema.JSON }

func (o *operand) typ() dialect.Type { return typeOf(o.end) }

// These names mean the same in a node's syntax, and as a step of DuckDB's operators for JSON.
var (
	plainName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	plainKey  = regexp.MustCompile(`^[A-Za-z_][\w -]*$`)
)

// operandOf returns nil if an expression is anything else.
func (s *selection) operandOf(e tree) *operand {
	o := s.pathOf(e)
	if o == nil || o.isJSON || o.end.Type.Nested() || (o.isProperty() && !o.isText) {
		return nil
	}
	return o
}

// pathOf is operandOf for a value of any type.
func (s *selection) pathOf(e tree) *operand {
	if inner, to := e.cast(); inner != nil {
		o := s.operandOf(inner)
		if o == nil || !o.isText || to != string(dialect.Text) {
			return nil
		}
		o.spelling += "::text"
		return o
	}

	name, arguments := e.scalarCall()
	children := e.list("children")
	switch {
	case e.is("COLUMN_REF"):
		return s.namedPath(e)
	case e.is("STRUCT_EXTRACT") && len(children) == 2:
		return s.pathOf(children[0]).subscript(schema.Struct, s.stringOf(children[1]))
	case e.is("ARRAY_EXTRACT") && len(children) == 2:
		return s.pathOf(children[0]).subscript(schema.Map, s.stringOf(children[1]))
	case (name == "->@" || name == "->>@") && len(arguments) == 2:
		return s.pathOf(arguments[0]).members(name, []string{s.stringOf(arguments[1])}, name == "->>@")
	case (name == "|>@" || name == "|>>@") && len(arguments) == 2:
		return s.pathOf(arguments[0]).members(name, s.stringsOf(arguments[1]), name == "|>>@")
	}
	return nil
}

// namedPath reads a name such as main.events.geo.city.
func (s *selection) namedPath(e tree) *operand {
	column, names := s.columnOf(e)
	if column == nil || !plainName.MatchString(column.Name) {
		return nil
	}

	o := &operand{path: column.Name, spelling: column.Name, root: column, end: column}
	for _, field := range names[1:] {
		o = o.subscript(schema.Struct, field)
	}
	return o
}

// columnOf returns the table's column that an expression names, or nil. names starts with that column.
func (s *selection) columnOf(e tree) (_ *schema.Column, names []string) {
	if !e.is("COLUMN_REF") {
		return nil, nil
	}

	// DuckDB takes as many parts as it can for the table's name.
	all := e.names()
	for n := min(len(s.qualifiers), len(all)-1); n >= 0; n-- {
		column := columnNamed(s.table.columns, all[n])
		if column != nil && slices.EqualFunc(all[:n], s.qualifiers[len(s.qualifiers)-n:], isSameName) {
			return column, all[n:]
		}
	}
	return nil, nil
}

// subscript follows a struct's field or a map's key. Like members, it accepts and may return nil.
func (o *operand) subscript(kind schema.Kind, name string) *operand {
	if o == nil || o.isJSON || o.isText || o.end.Type.Kind != kind {
		return nil
	}
	if field := columnNamed(o.end.Fields, name); kind == schema.Struct && field != nil {
		name = field.Name
	}
	return o.step(".", name)
}

// members follows the keys of an operator for JSON, to which DuckDB also converts a struct or a map.
func (o *operand) members(operator string, keys []string, asText bool) *operand {
	if o == nil || o.isText || len(keys) == 0 {
		return nil
	}
	for _, key := range keys {
		// A json value inside a nested column is text, so DuckDB converts it to a JSON string.
		if o.isProperty() && o.root.Type.Nested() {
			return nil
		}
		o = o.step(operator, key)
		if o == nil {
			return nil
		}
	}

	// DuckDB prints other types in its own way.
	isString := o.end.Type.Kind == schema.String || o.root.Type.Kind == schema.JSON
	if asText && !isString {
		return nil
	}
	o.isJSON, o.isText = !asText, asText
	return o
}

func (o *operand) step(operator, name string) *operand {
	if !plainKey.MatchString(name) {
		return nil
	}

	next := *o
	next.path += "['" + name + "']"
	next.spelling += operator + name

	//nyala:allow kinds the others have no keys
	switch o.end.Type.Kind {
	case schema.JSON:
		return &next
	case schema.Map:
		next.end = o.end.Element()
		return &next
	case schema.Struct:
		next.end = columnNamed(o.end.Fields, name)
		if next.end != nil && next.end.Name == name {
			return &next
		}
	}
	return nil
}

// stringOf returns the value of a string literal, and "" for another expression.
func (s *selection) stringOf(e tree) string {
	if c, ok := s.literalOf(e); ok && c.typ == dialect.Text {
		return c.text
	}
	return ""
}

// stringsOf returns the values of a list of string literals.
func (s *selection) stringsOf(e tree) (values []string) {
	if inner, to := e.cast(); to == "VARCHAR[]" {
		e = inner
	}
	name, elements := e.scalarCall()
	if name != "list_value" {
		return nil
	}
	for _, element := range elements {
		values = append(values, s.stringOf(element))
	}
	return values
}
