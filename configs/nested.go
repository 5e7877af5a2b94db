package configs

// Parsing and printing of lists, maps and structs.

import (
	"cmp"
	"fmt"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

const fieldSection = "tables[].columns[].fields[]"

// Fields are the fields of a struct. They are always nullable, and have no default.
type Fields []Column

// Schema returns the column as package schema defines it, without ids. Its type is zero if it is
// unknown.
func (c Column) Schema() schema.Column {
	out, _ := schema.ParseColumnType(c.Type.String())
	out.Name, out.Nullable, out.Default, out.Bloom = c.Name, c.Nullable, c.DefaultValue(), c.Bloom
	out.Merge, out.By, out.Round, out.From, out.IsWriteTime = c.Merge, c.By, c.Round, c.From, c.Set == SetWriteTime
	for _, f := range c.fields() {
		field, in := f.Schema(), out.Innermost()
		field.Source, field.From = cmp.Or(f.From, f.RenamedFrom), ""
		in.Fields = append(in.Fields, field)
	}
	return out
}

func (c Column) fields() Fields {
	if c.Fields == nil {
		return nil
	}
	return *c.Fields
}

// EachField calls visit for every field inside a column, with its path, such as items.sku.
func (c Column) EachField(visit func(path string, f Column)) {
	for _, f := range c.fields() {
		visit(c.Name+"."+f.Name, f)
		f.EachField(func(path string, inner Column) { visit(c.Name+"."+path, inner) })
	}
}

// holds reports whether the column, or anything inside it, is of a kind.
func (c Column) holds(kind schema.Kind) bool {
	if c.Type.Of == "" && c.Fields == nil {
		return c.Type.kind() == kind
	}
	s := c.Schema()
	return s.Holds(kind)
}

var tooDeep = yamldoc.Problemf("got more than %d levels of lists, maps and structs", schema.DepthMax).
	WithHint("use json for the inner levels")

// parseNestedType parses a type that starts with list, map or struct.
func parseNestedType(v yamldoc.Value) (Type, error) {
	c, err := schema.ParseColumnType(v.Text)
	switch {
	case strings.Count(v.Text, "<") > schema.DepthMax:
		return Type{}, tooDeep
	case err != nil:
		return Type{}, yamldoc.Problem{Message: "unknown type " + yamldoc.Quote(v.Text),
			Hint: "write list<T> or map<string,T> with a T such as int64, or struct with fields: [{name: zip, type: int32}]"}
	case c.Element() != nil:
		return Type{Kind: c.Type.String(), Of: c.Element().TypeText()}, nil
	}
	return Type{Kind: c.Type.String()}, nil
}

// readFields reads the fields of the struct that a column or a field holds. depth counts the lists,
// maps and structs around it.
func (s *section) readFields(c *columnSettings, depth int) {
	items, ok := s.Elements("fields")
	n, own := s.Node("fields"), c.Schema()
	isStruct := own.Innermost().Type.Kind == schema.Struct
	depth += strings.Count(c.Type.String(), "<")
	switch {
	case !isStruct && n != nil && c.Type.Kind != "":
		s.Report(n.At, s.Object("fields"), yamldoc.Problemf("type %s has no fields", c.Type).WithHint("use struct or list<struct>"))
		return
	case depth > schema.DepthMax, isStruct && depth == schema.DepthMax:
		s.Report(c.typeAt, s.Object("type"), tooDeep)
		return
	case !isStruct:
		return
	case n == nil:
		s.ReportMissing("fields", "a struct needs them, such as fields: [{name: zip, type: int32}]")
	case ok && len(items) == 0:
		s.Report(n.At, s.Object("fields"),
			yamldoc.Problem{Message: "got no field, want at least one", Hint: "use json for an object without known fields"})
	}
	var fields Fields
	taken := map[string]string{"null": "NULL"} // by folded name
	read := map[string]string{}                // by name in records
	for i, n := range items {
		f, ok := s.readField(n, i+1, depth+1)
		source := cmp.Or(f.From, f.RenamedFrom, f.Name)
		switch other, clash := taken[strings.ToLower(f.Name)]; {
		case !ok:
		case clash:
			s.Report(f.nameAt, s.Label, yamldoc.Problemf("SQL engines would mistake field %q for %s", f.Name, other).
				WithHint(fmt.Sprintf("choose another name, and add from: %s", scalarText(f.Name))))
		case read[source] != "":
			s.Report(f.nameAt, s.Label, yamldoc.Problemf("fields %s and %s both come from %q", read[source], f.Name, source).
				WithHint("give one of them another from; to reuse the former name of a field, replace its renamed_from with from"))
		default:
			taken[strings.ToLower(f.Name)], read[source], fields = "field "+yamldoc.Quote(f.Name), f.Name, append(fields, f.Column)
		}
	}
	c.Fields = &fields
}

func (s *section) readField(n *yamldoc.Node, number, depth int) (f columnSettings, ok bool) {
	in := s.section(n, fieldSection, fmt.Sprintf("%s, field %s", s.Label, yamldoc.Peek(n, "name", fmt.Sprintf("number %d", number))), s.At)
	name := yamldoc.Required(in.Section, "name", "every field needs one", parseColumnName)
	kind := yamldoc.Required(in.Section, "type", "use a type such as int64, string or timestamp", parseType)
	if nullable := yamldoc.Optional(in.Section, "nullable", true, parseBool); !nullable.Value {
		in.Report(nullable.At, in.Object("nullable"), yamldoc.Problem{Message: "a field is always nullable", Hint: "remove it"})
	}
	f.Column = Column{Name: name.Value, Type: kind.Value, Nullable: true, From: yamldoc.Optional(in.Section, "from", "", anyText).Value,
		RenamedFrom: yamldoc.Optional(in.Section, "renamed_from", "", parseColumnName).Value}
	f.nameAt, f.typeAt = name.At, kind.At
	in.readFields(&f, depth)
	return f, name.OK
}

// readEmptyDefault reads the only default that a nested column can have.
func (s *section) readEmptyDefault(n *yamldoc.Node, c Column) any {
	want := string(schema.AppendText(nil, c.Type.parsed(), schema.Value{}))
	switch {
	case n.Kind == yamldoc.KindList && len(n.Items) == 0 && want == "[]",
		n.Kind == yamldoc.KindMapping && len(n.Entries) == 0 && want == "{}",
		n.Kind == yamldoc.KindText && n.Text == want:
		return schema.Value{}
	}
	s.Report(n.At, s.Object("default"), yamldoc.Problemf("the default of a %s must be %s", c.Type.Kind, want))
	return nil
}

// column prints a column or a field, with a line for each of its own fields.
func (p *printer) column(indent int, c Column, isField bool, before, after string) {
	pairs := []string{"name", scalarText(c.Name), "type", c.Type.String()}
	if c.Nullable && !isField {
		pairs = append(pairs, "nullable", "true")
	}
	if c.Default != nil {
		pairs = append(pairs, "default", formatDefault(c))
	}
	if c.Merge != "" {
		pairs = append(pairs, "merge", c.writtenMerge())
	}
	if c.By != "" {
		pairs = append(pairs, "by", scalarText(c.By))
	}
	if c.Round.IsSet() {
		pairs = append(pairs, "round", formatRounding(c.Round))
	}
	if c.Set != "" {
		pairs = append(pairs, "set", c.Set)
	}
	pairs = append(pairs, boundPairs(c.Past, c.Future)...)
	if c.Bloom {
		pairs = append(pairs, "bloom", "true")
	}
	if c.Cell != "" {
		pairs = append(pairs, "cell", scalarText(c.Cell))
	}
	if c.From != "" {
		pairs = append(pairs, "from", scalarText(c.From))
	}
	if c.RenamedFrom != "" {
		pairs = append(pairs, "renamed_from", scalarText(c.RenamedFrom))
	}
	if c.Fields == nil {
		p.line(indent, before+flowMapping(pairs...)+after)
		return
	}
	p.line(indent, before+strings.TrimSuffix(flowMapping(pairs...), "}")+", fields: [")
	for i, f := range *c.Fields {
		end := ","
		if i == len(*c.Fields)-1 {
			end = "]}" + after
		}
		p.column(indent+2, f, true, "", end)
	}
}
