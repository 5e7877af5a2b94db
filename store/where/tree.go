package where

// The syntax tree, and its formatting.

import (
	"strings"
	"unicode"
)

// Op is the operator of a Node.
type Op string

// The operators of a tree.
const (
	And          Op = "and"
	Or           Op = "or"
	Not          Op = "not"
	Equal        Op = "="
	NotEqual     Op = "!="
	Less         Op = "<"
	LessEqual    Op = "<="
	Greater      Op = ">"
	GreaterEqual Op = ">="
	In           Op = "in"
	Between      Op = "between"
	Like         Op = "like"
	ILike        Op = "ilike" // case-insensitive like
	IsNull       Op = "is null"
	IsNotNull    Op = "is not null" // Parse returns it as Not of IsNull
	IsTrue       Op = "is true"
	IsFalse      Op = "is false"
	Holds        Op = "" // a bool column on its own
)

// Node is a condition that is not yet bound to a table.
type Node struct {
	Op     Op
	Args   []*Node   // two or more for And and Or, and one for Not
	Left   Operand   // for all other operators
	Values []Operand // what Left is compared with: one or more for In, and two for Between
}

// Operand is a column's name or a value, as text.
type Operand struct {
	Text string
	Null bool // the word null
	At   int  // byte offset in the condition, for messages
}

// String prints a tree so that Parse reads the same tree again.
func (n *Node) String() string {
	var out strings.Builder
	n.print(&out)
	return out.String()
}

func (n *Node) print(out *strings.Builder) {
	switch n.Op {
	case And, Or:
		for i, a := range n.Args {
			if i > 0 {
				out.WriteString(" " + string(n.Op) + " ")
			}
			a.printWithin(out)
		}
		return
	case Not:
		out.WriteString("not ")
		n.Args[0].printWithin(out)
		return
	}
	n.Left.print(out, true)
	if n.Op != Holds {
		out.WriteString(" " + string(n.Op))
	}
	for i, v := range n.Values {
		switch {
		case n.Op == In && i == 0:
			out.WriteString(" (")
		case n.Op == In:
			out.WriteString(", ")
		case i > 0:
			out.WriteString(" and ")
		default:
			out.WriteByte(' ')
		}
		v.print(out, false)
	}
	if n.Op == In {
		out.WriteByte(')')
	}
}

func (n *Node) printWithin(out *strings.Builder) {
	if n.Op != And && n.Op != Or {
		n.print(out)
		return
	}
	out.WriteByte('(')
	n.print(out)
	out.WriteByte(')')
}

func (o Operand) print(out *strings.Builder, left bool) {
	switch {
	case o.Null:
		out.WriteString("null")
	case left && plainName(o.Text):
		out.WriteString(o.Text)
	case left:
		out.WriteString(`"` + strings.ReplaceAll(o.Text, `"`, `""`) + `"`)
	default:
		out.WriteString(Quote(o.Text))
	}
}

// Quote formats text as a string literal.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// plainName reports whether a name needs no quotes.
func plainName(s string) bool {
	for _, r := range s {
		if r != '_' && r != '.' && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return false
		}
	}
	return s != "" && !unicode.IsDigit(rune(s[0])) && !reserved[strings.ToLower(s)]
}

// reserved lists the names that are ambiguous as unquoted columns.
var reserved = map[string]bool{
	"not": true, "where": true, "null": true, "and": true, "or": true, "in": true, "is": true, "isnull": true, "notnull": true,
	"between": true, "like": true, "ilike": true,
}
