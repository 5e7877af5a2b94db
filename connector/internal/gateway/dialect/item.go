package dialect

// A statement as a tree of brackets, in which a clause or an argument can be found without parsing
// what precedes it.

import (
	"slices"
	"strings"

	"nyala/connector/internal/gateway/sqlstate"
)

// depthMax bounds the nesting of brackets and of operators. DuckDB has the same limit.
const depthMax = 1000

var (
	closers    = map[string]string{"(": ")", "[": "]", "{": "}"}
	errTooDeep = sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "the statement is nested more than %d levels deep", depthMax)
)

// item is a token, or a group. The token of a group is its opening bracket.
type item struct {
	Token
	inside items
}

// items are the tokens and groups of one level.
type items []item

// nest returns the outermost level of a statement.
func nest(s Statement) (items, error) {
	// All open levels share one stack, so that each level is copied only once, with its final size.
	stack := make(items, 0, len(s))
	var openers []int

	for _, t := range s {
		if !t.isAny(")", "]", "}") {
			if t.isAny("(", "[", "{") {
				openers = append(openers, len(stack))
			}
			if len(openers) > depthMax {
				return nil, errTooDeep
			}
			stack = append(stack, item{Token: t})
			continue
		}

		last := len(openers) - 1
		if last < 0 || closers[stack[openers[last]].Text] != t.Text {
			return nil, SyntaxError(t)
		}
		opener := openers[last]
		stack[opener].inside = slices.Clone(stack[opener+1:])
		stack = stack[:opener+1]
		openers = openers[:last]
	}

	if len(openers) > 0 {
		return nil, SyntaxError(Token{})
	}
	return stack, nil
}

// SyntaxError returns the error for an unexpected token. The zero Token is the end of the statement.
func SyntaxError(at Token) error {
	if at.Text == "" {
		return sqlstate.Errorf(sqlstate.SyntaxError, "syntax error at end of input")
	}
	return sqlstate.Errorf(sqlstate.SyntaxError, "syntax error at or near %.100q", at.Text)
}

func (it item) isGroup() bool { return it.isAny("(", "[", "{") }

// at returns the zero item if the index is outside the level.
func (s items) at(i int) item {
	if i < 0 || i >= len(s) {
		return item{}
	}
	return s[i]
}

// isKeyword reports whether an item is one of some keywords, and not a name that is spelled like it
// or a part of IS DISTINCT FROM.
func (s items) isKeyword(i int, keywords ...string) bool {
	if !s.at(i).isAny(keywords...) {
		return false
	}
	isDistinctFrom := s[i].Is("from") && s.at(i-1).Is("distinct") && s.at(i-2).isAny("is", "not")
	return !isDistinctFrom && !s.at(i-1).isAny("as", ".")
}

// cut splits a level at the first of some keywords. after starts with that keyword, or is empty.
func (s items) cut(keywords ...string) (before, after items) {
	for i := range s {
		if s.isKeyword(i, keywords...) {
			return s[:i], s[i:]
		}
	}
	return s, nil
}

// list returns the parts between commas.
func (s items) list() (parts []items) {
	if len(s) == 0 {
		return nil
	}
	start := 0
	for i, it := range s {
		if it.Is(",") {
			parts = append(parts, s[start:i])
			start = i + 1
		}
	}
	return append(parts, s[start:])
}

// walk calls visit for each item of all levels.
func (s items) walk(visit func(level items, i int)) {
	for i, it := range s {
		visit(s, i)
		it.inside.walk(visit)
	}
}

// names reports whether a name occurs on any level.
func (s items) names(name string) (found bool) {
	s.walk(func(level items, i int) { found = found || strings.EqualFold(level[i].name(), name) })
	return found
}

// String returns the items as the client wrote them.
func (s items) String() string {
	var text strings.Builder
	s.write(&text)
	return text.String()
}

func (s items) write(text *strings.Builder) {
	for i, it := range s {
		if i > 0 {
			text.WriteString(" ")
		}
		text.WriteString(it.Text)
		if it.isGroup() {
			it.inside.write(text)
			text.WriteString(closers[it.Text])
		}
	}
}

// reader consumes a level from its start.
type reader struct{ rest items }

func (r *reader) isDone() bool { return len(r.rest) == 0 }

func (r *reader) peek(i int) item { return r.rest.at(i) }

// take returns the zero item at the end.
func (r *reader) take() item {
	first := r.peek(0)
	r.rest = r.rest[min(1, len(r.rest)):]
	return first
}

// accept consumes some keywords or symbols if all of them follow, in that order.
func (r *reader) accept(texts ...string) bool {
	for i, text := range texts {
		if !r.peek(i).Is(text) {
			return false
		}
	}
	r.rest = r.rest[len(texts):]
	return true
}

// takeAll consumes keywords for as long as they are among the given ones, and returns their text.
func (r *reader) takeAll(keywords ...string) string {
	start := r.rest
	for r.peek(0).isAny(keywords...) {
		r.take()
	}
	return r.since(start).String()
}

func (r *reader) takeRest() items {
	rest := r.rest
	r.rest = nil
	return rest
}

// since returns what has been consumed since rest was start.
func (r *reader) since(start items) items { return start[:len(start)-len(r.rest)] }

// spaced joins the texts that are not empty.
func spaced(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " ")
}

func (t Token) isAny(texts ...string) bool { return slices.ContainsFunc(texts, t.Is) }

func (t Token) isName() bool { return t.Kind == Word || t.Kind == QuotedName }

// name returns the value of a word or quoted name, and "" for other tokens.
func (t Token) name() string {
	if !t.isName() {
		return ""
	}
	return t.Value()
}
