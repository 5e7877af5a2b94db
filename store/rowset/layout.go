package rowset

// Maps a schema's columns to Parquet's leaves and levels.

import (
	"slices"
	"strings"

	"nyala/store/schema"
)

// layout is a schema as Parquet stores it. A row group has one column chunk for each leaf.
type layout struct {
	columns []node // by position in the schema
	leaves  []*node
}

// node is a column, or anything inside a nested one.
type node struct {
	*schema.Column
	parent      *node // nil for a column
	children    []node
	first, next int   // its leaves
	def         uint8 // the lowest definition level at which it is not null
	rep         uint8 // the number of lists and maps around it
	legacyWidth uint8 // the size of a value in a portable file that has it in a legacy form, or 0
}

func layoutOf(columns []schema.Column) (l layout) {
	l.columns = l.add(columns, nil, 0, 0)
	return l
}

func (l *layout) add(columns []schema.Column, parent *node, def, rep uint8) []node {
	nodes := make([]node, len(columns))
	for i := range nodes {
		n := &nodes[i]
		*n = node{Column: &columns[i], parent: parent, first: len(l.leaves), def: def + oneIf(columns[i].Nullable), rep: rep}
		repeated := oneIf(n.Element() != nil)
		if n.Type.Nested() {
			n.children = l.add(n.Fields, n, n.def+repeated, rep+repeated)
		} else {
			l.leaves = append(l.leaves, n)
		}
		n.next = len(l.leaves)
	}
	return nodes
}

// path returns the nodes from n's column down to n.
func (n *node) path() []*node {
	if n.parent == nil {
		return []*node{n}
	}
	return append(n.parent.path(), n)
}

// repeatedGroups names the group that Parquet puts between a list or a map and its children.
var repeatedGroups = map[schema.Kind]string{schema.List: "list", schema.Map: "key_value"}

// pathInSchema returns the names from the root of Parquet's schema down to n.
func (n *node) pathInSchema() []string {
	if n.parent == nil {
		return []string{n.Name}
	}
	names := n.parent.pathInSchema()
	if group, ok := repeatedGroups[n.parent.Type.Kind]; ok {
		names = append(names, group)
	}
	return append(names, n.Name)
}

func (n *node) fullName() string { return strings.Join(n.pathInSchema(), ".") }

// levelBytes is what a level counts towards the size of a row group. Other readers allocate a value
// for each level, although an empty struct in a list takes only one byte of a cell.
const levelBytes = 4

// repeats returns the number of levels that a value has beyond one in each leaf.
func (n *node) repeats(cell []byte) (levels int64) {
	var item []byte
	if n.Type.Kind == schema.Struct {
		for i := range n.children {
			if f := &n.children[i]; f.children != nil {
				item, cell = schema.FieldOf(cell, f.ID)
				levels += f.repeats(item)
			}
		}
		return levels
	}
	for first := true; len(cell) > 0 && n.children != nil; first = false {
		for i := range n.children {
			item, cell = schema.NextItem(cell)
			levels += n.children[i].repeats(item)
		}
		if !first {
			levels += int64(n.next - n.first)
		}
	}
	return levels
}

// nested returns the nested columns.
func (l *layout) nested() []node {
	return slices.DeleteFunc(slices.Clone(l.columns), func(n node) bool { return n.children == nil })
}

// retyped returns s with every type that matches, at any depth, replaced by to.
func retyped(s *schema.Schema, matches func(schema.Type) bool, to schema.Type) *schema.Schema {
	out := *s
	out.Columns = schema.Clone(s.Columns)
	for c := range schema.Walk(out.Columns) {
		if matches(c.Type) {
			c.Type = to
		}
	}
	return &out
}
