package gateway

// Reading the statements that the session itself interprets.

import (
	"strings"

	"nyala/connector/internal/gateway/dialect"
)

// reader consumes a statement from its start. After its first error, it behaves as if the statement had ended, so that a
// parser needs to check for an error only once.
type reader struct {
	rest dialect.Statement
	err  error
}

func (r *reader) peek() dialect.Token { return r.rest.At(0) }

func (r *reader) isDone() bool { return len(r.rest) == 0 }

func (r *reader) fail(err error) {
	if r.err == nil {
		r.rest, r.err = nil, err
	}
}

// end returns the first error, or one for the tokens that are left.
func (r *reader) end() error {
	if !r.isDone() {
		r.fail(dialect.SyntaxError(r.peek()))
	}
	return r.err
}

// accept consumes a sequence of keywords or symbols if it comes next, and reports whether it did.
func (r *reader) accept(words ...string) bool {
	for i, word := range words {
		if !r.rest.At(i).Is(word) {
			return false
		}
	}
	r.rest = r.rest[len(words):]
	return true
}

// acceptAny is accept for one of several keywords.
func (r *reader) acceptAny(words ...string) bool {
	for _, word := range words {
		if r.accept(word) {
			return true
		}
	}
	return false
}

func (r *reader) expect(word string) {
	if !r.accept(word) {
		r.fail(dialect.SyntaxError(r.peek()))
	}
}

// take consumes a token of one of some kinds.
func (r *reader) take(kinds ...dialect.Kind) dialect.Token {
	next := r.peek()
	for _, kind := range kinds {
		if next.Kind == kind {
			r.rest = r.rest[1:]
			return next
		}
	}
	r.fail(dialect.SyntaxError(next))
	return dialect.Token{}
}

// name consumes a name. Like all strings that a reader returns, it shares no memory with the statement.
func (r *reader) name() string {
	return strings.Clone(r.take(dialect.Word, dialect.QuotedName).Value())
}

// names consumes names with a separator between them.
func (r *reader) names(separator string) []string {
	names := []string{r.name()}
	for r.accept(separator) {
		names = append(names, r.name())
	}
	return names
}

// text consumes a string literal.
func (r *reader) text() string {
	if r.peek().IsBits() {
		r.fail(dialect.SyntaxError(r.peek()))
	}
	return strings.Clone(r.take(dialect.String).Value())
}

// number consumes a number and its sign.
func (r *reader) number() string {
	if r.accept("-") {
		return "-" + r.take(dialect.Number).Text
	}
	r.accept("+")
	return strings.Clone(r.take(dialect.Number).Text)
}

func (r *reader) hasNumber() bool {
	return r.peek().Kind == dialect.Number || r.peek().Is("-") || r.peek().Is("+")
}

// value consumes the value of an option or a setting, which is a string, a number or a name.
func (r *reader) value() string {
	switch {
	case r.peek().Kind == dialect.String:
		return r.text()
	case r.hasNumber():
		return r.number()
	}
	return r.name()
}

// enclosed consumes the tokens up to the parenthesis that closes the one before them.
func (r *reader) enclosed() dialect.Statement {
	depth := 1
	for i, t := range r.rest {
		if t.Is("(") {
			depth++
		} else if t.Is(")") {
			depth--
		}
		if depth == 0 {
			inside := r.rest[:i:i]
			r.rest = r.rest[i+1:]
			return inside
		}
	}
	r.fail(dialect.SyntaxError(dialect.Token{}))
	return nil
}

// parseBool accepts what PostgreSQL accepts for a setting.
func parseBool(text string) (value, ok bool) {
	switch strings.ToLower(text) {
	case "on", "true", "t", "yes", "y", "1":
		return true, true
	case "off", "false", "f", "no", "n", "0":
		return false, true
	}
	return false, false
}
