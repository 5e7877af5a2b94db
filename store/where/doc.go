// Package where parses and evaluates row filters. Parse builds a syntax tree from the text. Bind
// resolves the tree's columns and values against a table. Split extracts the predicates that can be
// pushed down to tablets. The remainder is evaluated on the rows that they return.
//
//	condition  = and {"or" and}
//	and        = not {"and" not}
//	not        = "not" not | "(" condition ")" | test
//	test       = operand ("=" | "!=" | "<" | "<=" | ">" | ">=") operand
//	           | column ["not"] "in" "(" operand {"," operand} ")"
//	           | column ["not"] "between" operand "and" operand
//	           | column ["not"] ("like" | "ilike") operand
//	           | column ["not"] "contains" operand                  a list or a map
//	           | column "is" ["not"] ("null" | "true" | "false")
//	           | column                                             a column of type bool or json
//	           | columns ("=" | "!=" | "<" | "<=" | ">" | ">=") row
//	           | columns ["not"] "in" "(" row {"," row} ")"
//	columns    = "(" column "," column {"," column} ")"
//	row        = "(" operand "," operand {"," operand} ")"
//	column     = name | path | "size(" path ")"
//	path       = name {"." name | "[" string "]"}                   the first is nested or json
//
// The syntax is insensitive to case and whitespace. It also accepts common variants: == <> ≥ ≤ =>
// =<, a list in square brackets or without brackets, `isnull`, a leading `where`, and a trailing
// semicolon. Strings use single or double quotes, including typographic ones, and a quote inside a
// string is doubled. A simple string needs no quotes. A quoted operand is a column or a value,
// depending on the table's columns. A percent-encoded string with a suffix, as in 'it%27s'::value,
// is always a value (literal.go).
//
// A Path is evaluated on cells, and is therefore always part of the remainder. Reads use paths as
// derived columns, too.
//
// A JSON value compares by its own type, and the order of different types is unknown (json.go).
// Semantics selects the earlier meaning for the conditions in old logs and settings.
//
// Nulls follow SQL's three-valued logic: a comparison with null is neither true nor false, and a
// row matches only if the condition is true. The one exception is `= null`. In SQL it is never
// true, but here it means `is null`, because that is what users intend. Within a row it is
// never true, as in SQL.
package where
