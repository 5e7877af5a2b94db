package where

// Paths: values inside nested and json columns, which act as columns.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/internal/jsonpath"
	"nyala/store/schema"
)

const (
	wordSyntax = `[\pL\pM\pN_-]+`
	keySyntax  = `\[(?:'(?:[^']|'')*'|"(?:[^"]|"")*"|` + wordSyntax + `)\]` // a shell may have removed the quotes
	stepSyntax = `(?:\.` + wordSyntax + `|` + keySyntax + `)`
	pathSyntax = `(?:\$|` + wordSyntax + `)` + stepSyntax + `*` // in a connector, $ is the record
)

var (
	keyPattern  = regexp.MustCompile(`^` + keySyntax)
	stepPattern = regexp.MustCompile(`^` + stepSyntax)
	pathPattern = regexp.MustCompile(`^(?:(?i:size)\(\s*(` + pathSyntax + `)\s*\)|` + pathSyntax + `)`)
)

// derivedID is above the id of any column of a table, and is still valid as a Parquet field id.
const derivedID = 1 << 30

// Path is a column, or a value that is derived from a nested or json column. It follows fields by id,
// so it also applies to the cells of other schema versions. It is immutable.
//
// A path that crosses lists, such as items.sku, is one flat list of the values that it reaches.
type Path struct {
	schema.Column                   // of its values; a derived one is named as it was written, and has no id
	IDs           []schema.ColumnID // of the table's column, and of each node down to the path's end, or to its JSON value

	steps  []step // up to the first list that it crosses
	spread []step // from that list on
	size   int64  // for size(...): the items that count as one, which is 2 in a map; otherwise 0
	each   bool   // see Elements
}

// step leads from a nested value to a field, to the value of a key, or to all elements or keys. From a
// JSON value, it leads to a member.
type step struct {
	from  schema.Kind
	all   bool
	field schema.ColumnID
	key   string
}

// PathOf returns the path that is a complete column.
func PathOf(c *schema.Column) *Path { return &Path{Column: *c, IDs: []schema.ColumnID{c.ID}} }

// RecordNames returns the names of the fields that lead from the column to the path's end, as a record
// has them.
func (p *Path) RecordNames(s *schema.Schema) (names []string) {
	for _, step := range slices.Concat(p.steps, p.spread) {
		if step.from == schema.Struct {
			names = append(names, s.ByID(step.field).RecordName())
		} else if !step.all {
			names = append(names, step.key)
		}
	}
	return names
}

// IsPath reports whether text starts at a nested or json column. Other text with dots or brackets may
// be a value.
func IsPath(table string, s *schema.Schema, text string) bool {
	return (&binder{table: table, s: s}).isPath(text)
}

// rootOf returns the column at which text starts, or nil, and the steps after it.
func rootOf(table string, s *schema.Schema, text string) (root *schema.Column, steps string, size bool) {
	if m := pathPattern.FindStringSubmatch(text); m != nil && m[0] == text && m[1] != "" {
		text, size = m[1], true
	}
	for _, text := range []string{text, strings.TrimPrefix(text, table+".")} {
		end := strings.IndexAny(text+".", ".[")
		if i, err := Column(table, s, text[:end]); err == nil && (root == nil || !root.Type.Nested()) {
			root, steps = &s.Columns[i], text[end:]
		}
	}
	return root, steps, size
}

// Resolve finds a column as Column does, or else a path: geo.country, props['plan'] or size(tags).
func Resolve(table string, s *schema.Schema, text string) (*Path, error) {
	// A column's name may contain dots and brackets, so the entire text is tried as a name first.
	i, err := Column(table, s, text)
	if err == nil {
		return PathOf(&s.Columns[i]), nil
	}

	column, rest, size := rootOf(table, s, text)
	if column == nil {
		return nil, err
	} else if !column.Type.Nested() && column.Type.Kind != schema.JSON {
		return nil, fmt.Errorf("%w; %s is of type %s, and only a list, a map, a struct or json has paths", err, column.Name, column.Type)
	}

	path := PathOf(column)
	for rest != "" {
		next := stepPattern.FindString(rest)
		if next == "" {
			return nil, fmt.Errorf("path %s: got %q, want .field or ['key']", text, rest)
		}
		if column, err = path.descend(column, next); err != nil {
			return nil, fmt.Errorf("path %s: %w", text, err)
		}
		rest = rest[len(next):]
	}

	// The path is read as a column, so it gets the type of its result. It is always nullable,
	// because any step may be missing in a row.
	switch {
	case size && column.Element() == nil && path.spread == nil:
		return nil, fmt.Errorf("path %s: got a %s, want a list or a map", text, column.Type)
	case size:
		path.Column = schema.Column{Type: schema.Type{Kind: schema.Int64}}
		path.size = 1
		if path.spread == nil {
			path.size = int64(len(column.Fields))
		}
	case path.spread != nil:
		path.Column = schema.ListOf(*column)
	default:
		path.Column = schema.Column{Type: column.Type, Fields: column.Fields}
	}
	path.Name, path.Nullable = text, true
	return path, nil
}

// descend adds the step that is written as text, and returns its destination.
func (p *Path) descend(c *schema.Column, text string) (*schema.Column, error) {
	name := strings.TrimSuffix(text[1:], "]")
	if quote := name[:1]; quote == "'" || quote == `"` {
		name = strings.ReplaceAll(name[1:len(name)-1], quote+quote, quote)
	} else if c.Type.Kind == schema.List && strings.Trim(name, "-0123456789") == "" {
		return nil, fmt.Errorf("a list has no index: use contains in a condition, or each in group_by")
	} else if c.Type.Kind == schema.JSON && text[0] == '[' && strings.Trim(name, "-0123456789") == "" {
		return nil, fmt.Errorf("a JSON array has no index here: use SQL, or write ['%s'] for the key of an object", name)
	}
	c = p.crossLists(c)
	//nyala:allow kinds the other kinds are rejected
	switch c.Type.Kind {
	case schema.Map:
		return p.add(step{from: schema.Map, key: name}, c.Element()), nil
	case schema.JSON:
		return p.add(step{from: schema.JSON, key: name}, c), nil
	case schema.Struct:
		if i := slices.IndexFunc(c.Fields, func(f schema.Column) bool { return strings.EqualFold(f.Name, name) }); i >= 0 {
			return p.add(step{from: schema.Struct, field: c.Fields[i].ID}, &c.Fields[i]), nil
		}
		return nil, fmt.Errorf("the struct has no field %q, want one of %s", name, strings.Join(schema.Names(c.Fields), ", "))
	}
	return nil, fmt.Errorf("got %s after a value of type %s, which has no fields or keys", text, c.Type)
}

func (p *Path) crossLists(c *schema.Column) *schema.Column {
	for c.Type.Kind == schema.List {
		c = p.add(step{from: schema.List, all: true}, c.Element())
	}
	return c
}

func (p *Path) add(s step, to *schema.Column) *schema.Column {
	if s.from != schema.JSON {
		p.IDs = append(slices.Clip(p.IDs), to.ID)
	}
	if s.all || p.spread != nil {
		p.spread = append(slices.Clip(p.spread), s)
	} else {
		p.steps = append(p.steps, s)
	}
	return to
}

// Elements returns the path to the innermost elements of a list, or to the keys of a map. Its Column
// describes one of them, and its Value is the list of all.
func (p *Path) Elements() (*Path, error) {
	if p.Element() == nil {
		return nil, fmt.Errorf("%s is of type %s, want a list or a map", p.Name, p.TypeText())
	}
	out := *p
	c := &p.Column
	if p.spread != nil {
		c = c.Element()
	}
	c = out.crossLists(c)
	if c.Type.Kind == schema.Map {
		c = out.add(step{from: schema.Map, all: true}, &c.Fields[0])
	} else if c.Type.Nested() {
		return nil, fmt.Errorf("the elements of %s are structs: name a field, as in %[1]s.%s", p.Name, c.Fields[0].Name)
	}
	out.Column = schema.Column{Name: p.Name, Type: c.Type, Nullable: true}
	out.each = true
	return &out, nil
}

// Derived reports whether p is not a column of the table.
func (p *Path) Derived() bool { return len(p.IDs) > 1 || len(p.steps) > 0 || p.size > 0 }

// entersJSON reports whether p leads to a member of a JSON value.
func (p *Path) entersJSON() bool {
	fromJSON := func(s step) bool { return s.from == schema.JSON }
	return slices.ContainsFunc(p.steps, fromJSON) || slices.ContainsFunc(p.spread, fromJSON)
}

// ColumnAt returns p as a column of a result. A derived one gets its id from its position.
func (p *Path) ColumnAt(position int) schema.Column {
	c := p.Column
	if p.Derived() {
		c.ID = derivedID + schema.ColumnID(position)
	}
	return c
}

// End returns the id of the innermost node that p needs.
func (p *Path) End() schema.ColumnID { return p.IDs[len(p.IDs)-1] }

// Equal reports whether two paths have the same values.
func (p *Path) Equal(o *Path) bool {
	return p.IDs[0] == o.IDs[0] && p.size == o.size && slices.Equal(p.steps, o.steps) && slices.Equal(p.spread, o.spread)
}

// CheckScalar returns an error for a nested value, which says what to write instead.
func (p *Path) CheckScalar() error {
	if !p.Type.Nested() {
		return nil
	}
	instead := fmt.Sprintf("size(%s), `%[1]s contains VALUE` in a condition, or each(%[1]s) in group_by", p.Name)
	if p.Type.Kind == schema.Map {
		instead = p.Name + "['KEY'], " + instead
	} else if p.Type.Kind == schema.Struct {
		instead = "a field, such as " + p.Name + "." + p.Fields[0].Name
	}
	return fmt.Errorf("%s is a %s, which cannot be compared or aggregated: use %s", p.Name, p.TypeText(), instead)
}

// Value returns the path's value in a row, given that of its table's column. A missing step gives null.
// The result aliases root or scratch.
func (p *Path) Value(root schema.Value, scratch *[]byte) schema.Value {
	item := p.start(root)
	switch {
	case item == nil:
		return schema.Null
	case p.spread != nil:
		list := (*scratch)[:0]
		reaches(p.spread, item, func(element []byte) bool {
			if element == nil {
				list = schema.AppendNullItem(list)
			} else {
				list = schema.AppendItem(list, element)
			}
			return false
		})
		item = list
		*scratch = list
	case p.size == 0:
		return schema.ItemValue(p.Type, item)
	}
	if p.size == 0 {
		return schema.Value{Bytes: item}
	}
	n := int64(0)
	for ; len(item) > 0; n++ {
		_, item = schema.NextItem(item)
	}
	return schema.Value{Int: n / p.size}
}

// satisfies reports whether the path's value passes a test, or after Elements whether any of them does.
func (p *Path) satisfies(root schema.Value, test func(schema.Type, schema.Value) bool) bool {
	if !p.each {
		return test(p.Type, p.Value(root, new([]byte)))
	}
	return reaches(p.spread, p.start(root), func(item []byte) bool { return test(p.Type, schema.ItemValue(p.Type, item)) })
}

// start returns the item after p.steps, or nil for null.
func (p *Path) start(root schema.Value) (item []byte) {
	item = root.Bytes
	if item == nil && !root.Null {
		item = []byte{}
	}
	for _, s := range p.steps {
		item = s.follow(item)
	}
	return item
}

func (s step) follow(cell []byte) (value []byte) {
	if s.from == schema.Struct {
		value, _ = schema.FieldOf(cell, s.field)
		return value
	}
	if s.from == schema.JSON {
		value, _ = jsonpath.Member(cell, s.key)
		if jsonpath.KindOf(value) == jsonpath.Null {
			return nil
		}
		return value
	}
	for len(cell) > 0 {
		key, rest := schema.NextItem(cell)
		value, cell = schema.NextItem(rest)
		if string(key) == s.key {
			return value
		}
	}
	return nil
}

// reaches calls found for each item at the end of the steps, until it returns true.
func reaches(steps []step, item []byte, found func(item []byte) bool) bool {
	switch {
	case len(steps) == 0:
		return found(item)
	case !steps[0].all:
		return reaches(steps[1:], steps[0].follow(item), found)
	}
	for len(item) > 0 {
		var element []byte
		element, item = schema.NextItem(item)
		if steps[0].from == schema.Map {
			_, item = schema.NextItem(item)
		}
		if reaches(steps[1:], element, found) {
			return true
		}
	}
	return false
}

// CutList cuts a list of columns, paths or functions of them at its first comma outside parentheses
// and keys. It trims the first element.
func CutList(list string) (first, rest string) {
	for i, depth := 0, 0; i < len(list); i++ {
		switch list[i] {
		case '[':
			i += max(0, len(keyPattern.FindString(list[i:]))-1)
		case '(':
			depth++
		case ')':
			depth--
		case ',':
			if depth <= 0 {
				return strings.TrimSpace(list[:i]), list[i+1:]
			}
		}
	}
	return strings.TrimSpace(list), ""
}

// IsWellFormed reports whether text has the syntax of a path.
func IsWellFormed(text string) bool { return text != "" && pathPattern.FindString(text) == text }
