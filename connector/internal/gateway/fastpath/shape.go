package fastpath

// The shape of a statement, which stays the same while a dashboard's window of time slides.

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/internal/gateway/dialect"
)

// shape is a statement in DuckDB's dialect in which parameters stand for some literals.
//
// Which literals those are affects only how often DuckDB must parse. Each is looked up or put back
// before it is used, and a parameter in a wrong place is a syntax error.
type shape struct {
	text     string
	literals []dialect.Token // $1 is the first
}

var (
	beforeValue    = strings.Fields("and or not between like")
	afterCondition = strings.Fields("group having window qualify order limit offset select")
)

func shapeOf(sql string) (s shape, _ error) {
	tokens, err := dialect.Tokenize(sql)
	if err != nil {
		return s, err
	}

	isCondition := false
	for i, t := range tokens {
		if t.Kind == dialect.Parameter { // the adapter has replaced all that it understands
			return s, errors.New("it has a parameter in an unusual place")
		}
		if t.Is("where") || slices.ContainsFunc(afterCondition, t.Is) {
			isCondition = t.Is("where")
		}

		// DuckDB would print a number such as 1e2 in a form that has another type.
		isFraction := t.Kind == dialect.Number && strings.ContainsAny(t.Text, ".eE")
		if isFraction || (isCondition && isValue(tokens, i)) {
			s.literals = append(s.literals, t)
			tokens[i].Text = " $" + strconv.Itoa(len(s.literals)) + " " // unlike a string, it could join a word beside it
		}
	}
	s.text = tokens.String()
	return s, nil
}

// isValue reports whether a token is a literal for which a parameter can stand.
func isValue(tokens dialect.Statement, i int) bool {
	t, previous := tokens[i], tokens.At(i-1)
	isLiteral := t.Kind == dialect.Number || (t.Kind == dialect.String && !t.IsBits())
	isPartOfType := tokens.At(i-2).Is("decimal") || (previous.Is(",") && tokens.At(i-4).Is("decimal"))
	return isLiteral && !isPartOfType && (previous.Kind == dialect.Symbol || slices.ContainsFunc(beforeValue, previous.Is))
}

// literal returns the literal for which an expression stands, or the zero Token.
func (s shape) literal(e tree) dialect.Token {
	number, _ := strconv.Atoi(e.text("identifier")) // 0 if it has none
	if !e.is("PARAMETER") {
		return dialect.Token{}
	}
	return dialect.Statement(s.literals).At(number - 1)
}

// withLiterals returns the tokens of a text that has the shape's parameters, with their literals.
func (s shape) withLiterals(sql string) (dialect.Statement, error) {
	tokens, err := dialect.Tokenize(sql)
	for i, t := range tokens {
		if t.Kind == dialect.Parameter {
			tokens[i] = dialect.Statement(s.literals).At(t.ParameterNumber() - 1)
			tokens[i].Space = " "
		}
	}
	return tokens, err
}
