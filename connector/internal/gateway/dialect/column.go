package dialect

// The names of a result's columns.

import (
	"cmp"
	"strings"

	"nyala/connector/internal/utctime"
)

const unnamed = "?column?"

// ColumnName is like the function, but keeps a name that only looks like an expression. Superset writes
// sum(total) AS "sum(total)", and the columns of a star or a pivot can have any names.
func (q Query) ColumnName(duckdbName string) string {
	name := ColumnName(duckdbName)
	isFromStar := q.names.hasStar && !q.names.words[name]
	if q.names.quoted[duckdbName] || q.names.words["pivot"] || isFromStar {
		return duckdbName
	}
	return name
}

// names is what a statement reveals about the names of its columns.
type names struct {
	words, quoted map[string]bool
	hasStar       bool
}

func namesIn(s Statement) names {
	n := names{words: map[string]bool{}, quoted: map[string]bool{}, hasStar: s.At(0).isAny("from", "table")}
	for i, t := range s {
		switch {
		case t.Kind == Word:
			n.words[t.Value()] = true
		case t.Kind == QuotedName:
			n.quoted[t.Value()] = true
		case t.Is("*") && s.At(i-1).isAny("select", "distinct", ",", "."):
			n.hasStar = true
		}
	}
	return n
}

// ColumnName returns PostgreSQL's name for a column that DuckDB has named after its expression, such as
// sum for sum(x). It returns other names unchanged.
func ColumnName(duckdbName string) string {
	tokens, err := tokenize(macrosAsCasts.Replace(duckdbName))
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

// macrosAsCasts restores the casts in DuckDB's name of a column, as far as ColumnName reads it.
var macrosAsCasts = strings.NewReplacer(utctime.DateCast+"(", "CAST(", decimalText+"(", "CAST(")

// functionNames has the functions that DuckDB or Adapt has renamed.
var functionNames = map[string]string{
	"count_star":       "count",
	"like_escape":      unnamed,
	"ilike_escape":     unnamed,
	"not_like_escape":  unnamed,
	"not_ilike_escape": unnamed,
	"quantile_cont":    "percentile_cont",
	"quantile_disc":    "percentile_disc",
	substringMatching:  "substring",
}
