package dialect

// The adaptation of a statement to DuckDB.

import "slices"

// Query is a statement in DuckDB's dialect.
type Query struct {
	SQL         string
	UsesCatalog bool // it needs PostgreSQL's catalog, or the functions that belong to it
}

// Adapt returns the query for a statement. arguments has an expression for each parameter: NULL, a string
// literal, or an expression in parentheses. They are not adapted.
func (s Statement) Adapt(arguments []string) Query {
	s = slices.Clone(s)
	for i, t := range s {
		if n := t.ParameterNumber(); n >= 1 && n <= len(arguments) {
			s[i].Text, s[i].Space = arguments[n-1], " "
		}
	}
	return Query{SQL: s.String()}
}
