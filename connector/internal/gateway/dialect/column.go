package dialect

// The names of a result's columns.

import (
	"cmp"
	"slices"
	"strings"
)

const unnamed = "?column?"

// ColumnName is like the function, but keeps a name that only looks like an expression. Superset writes
// sum(total) AS "sum(total)", and the columns of a star or a pivot can have any names.
func (s Statement) ColumnName(duckdbName string) string {
	name, quoted := ColumnName(duckdbName), QuoteName(duckdbName)
	if name == duckdbName || slices.ContainsFunc(s, func(t Token) bool { return t.Text == quoted || t.Is("pivot") }) {
		return duckdbName
	}
	hasCall := slices.ContainsFunc(s, func(t Token) bool { return t.Is(name) })
	if !hasCall && s.hasStar() {
		return duckdbName
	}
	return name
}

func (s Statement) hasStar() bool {
	for i, t := range s {
		if t.Is("*") && s.At(i-1).isAny("select", "distinct", ",", ".") {
			return true
		}
	}
	return s.At(0).isAny("from", "table")
}

// ColumnName returns PostgreSQL's name for a column that DuckDB has named after its expression, such as
// sum for sum(x). It returns other names unchanged.
func ColumnName(duckdbName string) string {
	tokens, err := tokenize(duckdbName)
	if err != nil {
		return duckdbName
	}
	s := Statement(tokens)
	casts := 0
	for s.At(0).Text == "CAST" && s.At(1).Is("(") {
		s = s[2:]
		casts++
	}
	for s.At(0).isName() && s.At(1).Is(".") {
		s = s[2:]
	}
	first, second := s.At(0), s.At(1)
	switch {
	case first.Text == "CASE" && second.Text == "WHEN":
		return "case"
	case first.isName() && second.Is("(") && second.Space == "" && strings.HasSuffix(duckdbName, ")"):
		return cmp.Or(functionNames[first.name()], first.name())
	case casts > 0 && first.isName() && first.Text != "NULL":
		return first.name()
	case casts > 0, first.Kind == String, first.Is("("), first.Kind == Symbol && second.Is("("):
		return unnamed
	case len(tokens) == 1 && (first.Kind == Number || first.Text == "NULL"):
		return unnamed
	}
	return duckdbName
}

// functionNames has the functions that DuckDB or Adapt has renamed.
var functionNames = map[string]string{
	"count_star":      "count",
	"quantile_cont":   "percentile_cont",
	"quantile_disc":   "percentile_disc",
	substringMatching: "substring",
}
