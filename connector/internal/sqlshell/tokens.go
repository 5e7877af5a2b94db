package sqlshell

// The tokens of package dialect, with what the searches of this package need to know about their
// surroundings.

import (
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
)

var sqlClauses = strings.Fields("select from where group having qualify window order limit union except intersect ;")

// token is a literal, a symbol, or a name together with the lookups that follow it, such as e.props['n'].
type token struct {
	kind       dialect.Kind // of its first part
	text       string       // in lower case; a name or a string has its quotes, so that it equals no keyword
	path       []string     // the names between its dots, up to a subscript; in lower case and without quotes
	start, end int          // the indexes of its parts among dialect's tokens

	opener int    // the index of the parenthesis that encloses it, or -1
	inCase int    // likewise for CASE
	closer int    // for an opening parenthesis or CASE, the index of its partner
	clause string // one of sqlClauses, or empty at the start of a parenthesis
	item   int    // one more than the commas before it in that clause
}

type tokens []token

func tokensOf(script dialect.Statement) (all tokens) {
	levels := []token{{opener: -1}} // the surroundings inside each open parenthesis
	inCase := -1
	for start := 0; start < len(script); {
		t := tokenAt(script, start)
		start = t.end

		if last := len(levels) - 1; t.text == ")" && last > 0 {
			all[levels[last].opener].closer = len(all)
			levels = levels[:last]
		}
		level := &levels[len(levels)-1]
		if slices.Contains(sqlClauses, t.text) {
			level.clause, level.item = t.text, 1
		} else if t.text == "," {
			level.item++
		}
		t.opener, t.inCase = level.opener, inCase
		t.clause, t.item = level.clause, level.item
		all = append(all, t)

		last := len(all) - 1
		switch {
		case t.text == "(":
			levels = append(levels, token{opener: last})
		case t.text == "case":
			inCase = last
		case t.text == "end" && inCase >= 0:
			all[inCase].closer = last
			inCase = all[inCase].inCase
		}
	}
	return all
}

// tokenAt returns the token that starts at one of dialect's, without its surroundings.
func tokenAt(script dialect.Statement, start int) token {
	first := script[start]
	t := token{kind: first.Kind, start: start, end: start + 1}
	if first.Kind == dialect.String {
		t.text = strings.ToLower(dialect.Quote(first.Value()))
		return t
	}

	if isName(first) {
		t.path = []string{strings.ToLower(first.Value())}
	}
	for t.path != nil {
		next, second := script.At(t.end), script.At(t.end+1)
		if next.Is("[") && second.Kind == dialect.String && script.At(t.end+2).Is("]") {
			t.end += 3
			continue
		}
		if !next.Is(".") || !isName(second) {
			break
		}
		if !t.hasSubscript() {
			t.path = append(t.path, strings.ToLower(second.Value()))
		}
		t.end += 2
	}
	t.text = strings.ToLower(script[start:t.end].String())
	return t
}

func isName(t dialect.Token) bool { return t.Kind == dialect.Word || t.Kind == dialect.QuotedName }

// hasSubscript reports whether a name has more parts than its path and the dots in that.
func (t token) hasSubscript() bool { return t.path != nil && t.end-t.start > 2*len(t.path)-1 }

// at returns the text of token i, or "" outside the script.
func (t tokens) at(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	return t[i].text
}

// nameAt is like at, but returns a name of one part without its quotes.
func (t tokens) nameAt(i int) string {
	if t.at(i) != "" && t[i].kind == dialect.QuotedName && t[i].end == t[i].start+1 {
		return t[i].path[0]
	}
	return t.at(i)
}

// lastName returns the end of the path of token i, or "" if that token is not a name.
func (t tokens) lastName(i int) string {
	if t.at(i) == "" || t[i].path == nil {
		return ""
	}
	return t[i].path[len(t[i].path)-1]
}

func (t tokens) isAny(i int, texts ...string) bool { return slices.Contains(texts, t.at(i)) }

// mayName reports whether a script may read a table: by its name, with a time after that, or through a string
// as in query_table('events').
func mayName(script dialect.Statement, table string) bool {
	isTable := func(t dialect.Token) bool {
		name, _, _ := strings.Cut(t.Value(), "@")
		return isName(t) && strings.EqualFold(name, table)
	}
	return slices.ContainsFunc(script, func(t dialect.Token) bool {
		if t.Kind != dialect.String {
			return isTable(t)
		}
		inside, _ := dialect.Tokenize(t.Value()) // most strings are not SQL
		return strings.EqualFold(t.Value(), table) || slices.ContainsFunc(inside, isTable)
	})
}
