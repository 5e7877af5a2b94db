package dialect

// The adaptation of a statement to DuckDB. docs/reference/sql-dialect.md has the list for users.

import (
	_ "embed"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/pgcatalog"
)

// Setup is the SQL that an engine runs once, before its configuration is locked. It creates macros in
// memory.main, which adapted statements need on their search path.
//
//go:embed setup.sql
var Setup string

// Query is a statement in DuckDB's dialect.
type Query struct {
	SQL         string
	UsesCatalog bool // it needs PostgreSQL's catalog, or the functions that belong to it
	names       names
}

// Adapt returns the query for a statement. arguments has an expression for each parameter: NULL, a string
// literal, or an expression in parentheses. They are not adapted.
func (s Statement) Adapt(arguments []string) Query {
	s = withoutQualifiers(s)
	a := adapter{in: s, around: outline(s), out: slices.Clone(s), calls: map[int][]string{}}
	for i, t := range s {
		switch n := t.ParameterNumber(); {
		case n >= 1 && n <= len(arguments):
			a.replaceApart(i, arguments[n-1])
		case t.Is("similar") && s.At(i+1).Is("to"):
			// DuckDB would take the pattern for a regular expression, in which % and _ are not special.
			return Query{SQL: "SELECT error('SIMILAR TO is not supported: use LIKE, or ~ with a regular expression')"}
		case t.Kind == Symbol && operators[t.Text] != "":
			a.replaceApart(i, operators[t.Text])
		case t.isName():
			a.adaptName(i)
		}
	}
	a.useTimeMacros()
	return Query{SQL: a.String(), UsesCatalog: a.usesCatalog, names: namesIn(s)}
}

// operators maps those to which DuckDB's parser gives another meaning to macros of Setup. DuckDB anchors
// ~ at both ends, binds the arrows more loosely than AND, and does not allow # in an operator.
var operators = map[string]string{"~": "~@", "!~": "!~@", "->": "->@", "->>": "->>@", "#>": "|>@", "#>>": "|>>@"}

// adapter edits a statement. Rules read in and write out, whose tokens keep their indexes. Each rule looks
// at a fixed number of tokens, so the time is linear.
type adapter struct {
	in, out     Statement
	around      []surroundings
	calls       map[int][]string // the functions whose argument starts at a token, innermost first
	usesCatalog bool
}

// String returns the edited statement.
func (a *adapter) String() string {
	var text strings.Builder
	for i, t := range a.out {
		text.WriteString(t.Space)
		if t.Space == "" && a.calls[i] != nil {
			text.WriteString(" ")
		}
		for _, function := range slices.Backward(a.calls[i]) {
			text.WriteString(function + "(")
		}
		text.WriteString(t.Text)
	}
	return strings.TrimLeft(text.String(), " \n")
}

// replaceApart replaces a token with text that must not merge with its neighbours.
func (a *adapter) replaceApart(i int, text string) {
	a.out[i].Text, a.out[i].Space = text, " "
	if i+1 < len(a.out) && !a.in[i+1].isAny(")", ",", "::") {
		a.out[i+1].Space = " "
	}
}

func (a *adapter) adaptName(i int) {
	switch {
	case a.in.At(i - 1).Is("."):
		a.keepCase(i)
	case a.isType(i):
		a.adaptType(i)
	case a.in.At(i + 1).Is("."):
		a.adaptSchema(i)
	case a.in.At(i + 1).Is("("):
		a.adaptCall(i)
	case pgcatalog.HasRelation(a.in[i].name()), a.isCurrentUser(i):
		a.usesCatalog = true
	}
}

// keepCase quotes a word after a dot. The engine lowers the case of other words, but this one may be the key
// of a map or of JSON, where the case matters.
func (a *adapter) keepCase(i int) {
	if t := a.in[i]; t.Kind == Word && t.Text != t.Value() {
		a.out[i].Text = QuoteName(t.Text)
		if a.in.At(i+1).Kind == QuotedName { // two adjacent quotes would be an escape
			a.out[i+1].Space = " "
		}
	}
}

func (a *adapter) isCurrentUser(i int) bool {
	isAlone := len(a.in) == 2 // otherwise, user is more likely a column
	return a.in[i].isAny("current_user", "session_user", "current_role") || isAlone && a.in[i].Is("user")
}

// startsTable reports whether a token starts the name of a table or table function.
func (a *adapter) startsTable(i int) bool {
	previous := a.in.At(i - 1)
	return a.around[i].inFrom && previous.isAny("from", "join", "lateral", ",", "(") || previous.isAny("table", "describe", "summarize")
}

func (a *adapter) adaptSchema(i int) {
	name := a.in[i].name()
	hasThirdPart := a.in.At(i + 3).Is(".")
	switch {
	case name == "information_schema":
		a.replaceWord(i, pgcatalog.InformationSchema)
		a.usesCatalog = true
	case name == "system" && a.startsTable(i) && !hasThirdPart:
		a.replaceWord(i, "nyala.system") // DuckDB has a database of that name
	}
}

// replaceWord replaces a name, whose quotes may have been all that separated it from a word.
func (a *adapter) replaceWord(i int, text string) {
	a.out[i].Text = text
	if a.in[i].Kind != QuotedName {
		return
	}
	a.out[i].Space = " "
	if i+1 < len(a.out) && a.in[i+1].Kind != Symbol {
		a.out[i+1].Space = " "
	}
}

func (a *adapter) adaptCall(i int) {
	end := a.around[i+1].closer
	if end < 0 {
		return
	}
	switch name := a.in[i].name(); name {
	case "generate_series", "unnest", "string_to_array":
		if a.startsTable(i) {
			a.nameColumnAfterAlias(end + 1)
		}
	case "substring":
		if a.in[end-1].Kind == String && a.in[end-2].isAny("from", ",") && a.around[end-2].commas == 0 {
			a.replaceWord(i, substringMatching)
			a.out[end-2] = Token{Kind: Symbol, Text: ","}
		}
	case "any", "all":
		if end == i+3 && a.in[i+2].Text == "'{}'" { // psycopg2 writes an empty list like this
			a.calls[i+2] = append(a.calls[i+2], "empty_array")
			a.out[i+2].Text += ")"
		} else if name == "any" {
			a.searchKeyList(i, end)
		}
	case "percentile_cont":
		a.interpolateAsDouble(end + 1)
	case "json_build_object":
		a.replaceWord(i, "json_object")
	case "format":
		// DuckDB has a format too, whose placeholders are braces.
		pattern := a.in[i+2]
		if pattern.Kind == String && isPostgresFormat(pattern.Text) {
			a.usesCatalog = true
		}
	default:
		a.usesCatalog = a.usesCatalog || pgcatalog.HasFunction(name)
	}
}

// substringMatching is the macro for substring with a regular expression.
const substringMatching = "substring_matching"

func isPostgresFormat(pattern string) bool {
	return strings.Contains(pattern, "%s") || strings.Contains(pattern, "%") && !strings.Contains(pattern, "{")
}

// nameColumnAfterAlias turns the alias s into s(s). In PostgreSQL, a function's alias also names its only
// column, whereas DuckDB would return a struct for it.
func (a *adapter) nameColumnAfterAlias(i int) {
	if a.in.At(i).Is("as") {
		i++
	}
	alias := a.in.At(i)
	isKeyword := alias.isAny(clauses...) || alias.isAny(joinWords...)
	if alias.isName() && !isKeyword && !a.in.At(i+1).Is("(") {
		a.out[i].Text += "(" + alias.Text + ")"
	}
}

// searchKeyList turns = ANY(indkey) into IN indkey, because DuckDB rejects ANY in the condition of an outer
// join. The two agree only for lists without nulls, such as the catalog's keys.
func (a *adapter) searchKeyList(i, end int) {
	isKeyList := slices.Contains([]string{"indkey", "conkey", "confkey"}, a.in[end-1].name()) && a.around[end-1].operand == i+2
	if isKeyList && a.in.At(i-1).Is("=") {
		a.out[i-1], a.out[i], a.out[i+1], a.out[end] = Token{Text: " IN "}, Token{}, Token{}, Token{Space: " "}
	}
}

// interpolateAsDouble converts x in the WITHIN GROUP (ORDER BY x) at i. DuckDB would truncate a percentile
// of decimals to their scale.
func (a *adapter) interpolateAsDouble(i int) {
	if !a.in.At(i).Is("within") || !a.in.At(i+4).Is("by") {
		return
	}
	start, end := i+5, a.around[i+2].closer
	if a.in.At(end - 2).Is("nulls") {
		end -= 2
	}
	if a.in.At(end-1).isAny("asc", "desc") {
		end--
	}
	if start < end {
		a.out[start-1].Text += " ("
		a.out[end].Text = ")::double " + a.out[end].Text
	}
}
