// Package where reads conditions on rows as people type them. Parse makes a tree of the text. Bind
// finds the columns and values of the tree in a table. Split takes out the predicates that each
// tablet evaluates itself. The rest is evaluated on the rows that come.
//
//	condition  = and {"or" and}
//	and        = not {"and" not}
//	not        = "not" not | "(" condition ")" | test
//	test       = operand ("=" | "!=" | "<" | "<=" | ">" | ">=") operand
//	           | column ["not"] "in" "(" operand {"," operand} ")"
//	           | column ["not"] "between" operand "and" operand
//	           | column ["not"] ("like" | "ilike") operand
//	           | column "is" ["not"] ("null" | "true" | "false")
//	           | column                                             a column of type bool
//
// Letter case and spaces do not matter. Other common spellings work too: == <> ≥ ≤ => =<, a list in
// square brackets or in none, `isnull`, `where` at the beginning, a semicolon at the end. Texts
// have single or double quotes, also typographic ones, and a quote inside is doubled. A plain text
// needs no quotes. A quoted operand may be a column or a value: the table's columns decide.
//
// Nulls work as in SQL: a comparison with null is neither true nor false, and rows fit only if the
// condition is true. There is one exception. `= null` is never true in SQL; here it means `is
// null`, for that is what people mean.
package where
