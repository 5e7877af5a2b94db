package where

// The syntax tree, and its formatting.

import (
	"cmp"
	"net/url"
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
	ILike        Op = "ilike"    // case-insensitive like
	Contains     Op = "contains" // an element of a list, or a key of a map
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
	tuple  []Operand // the columns of the row comparison that this And or Or is the expansion of
}

// Operand is a column's name or a value, as text.
type Operand struct {
	Text    string
	Null    bool   // the word null
	Literal bool   // it has a suffix such as ::value, and is never a column
	At      int    // byte offset in the condition, for messages
	suffix  string // of a Literal; empty means valueSuffix
	bare    bool   // it was parsed, and has no quotes
}

// String prints a tree so that Parse reads the same tree again.
func (n *Node) String() string {
	var parts []string
	for _, a := range n.Args {
		text := a.String()
		if a.Op == And || a.Op == Or {
			text = "(" + text + ")"
		}
		parts = append(parts, text)
	}
	for _, v := range n.Values {
		parts = append(parts, v.format(false))
	}
	left := n.Left.format(true)
	op := " " + string(n.Op)
	switch n.Op {
	case And, Or:
		return strings.Join(parts, op+" ")
	case Not:
		return "not " + parts[0]
	case Holds:
		return left
	case IsNull, IsNotNull, IsTrue, IsFalse:
		return left + op
	case In:
		return left + " in (" + strings.Join(parts, ", ") + ")"
	}
	return left + op + " " + strings.Join(parts, " and ")
}

// format quotes the operand as a name if it is on the left, and otherwise as a value.
func (o Operand) format(left bool) string {
	switch {
	case o.Null:
		return "null"
	case o.Literal:
		return "'" + url.PathEscape(o.Text) + "'" + cmp.Or(o.suffix, valueSuffix)
	case left && plainName(o.Text), o.isBareScalar(): // quotes would also let it stand for a JSON string
		return o.Text
	case left:
		return `"` + strings.ReplaceAll(o.Text, `"`, `""`) + `"`
	}
	return Quote(o.Text)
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
