package dialect

// Statements, and their parameters.

import (
	"errors"
	"strconv"
	"strings"
)

// Statement is the tokens between two semicolons.
type Statement []Token

// Split returns the statements of a text, without the empty ones.
func Split(text string) (statements []Statement, _ error) {
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	start := 0
	for i := range len(tokens) + 1 {
		if i < len(tokens) && !tokens[i].Is(";") {
			continue
		}
		if i > start {
			statements = append(statements, tokens[start:i:i])
		}
		start = i + 1
	}
	return statements, nil
}

// Tokenize returns all tokens of a text, including the semicolons between its statements.
func Tokenize(text string) (Statement, error) { return tokenize(text) }

// Check returns why DuckDB may silently give a wrong result for a statement on live tables, or nil. Both the
// gateway and nyala sql call it.
func (s Statement) Check() error {
	for i, t := range s {
		if t.Is("at") && s.At(i+1).Is("(") && s.At(i+2).Is("timestamp") {
			return errors.New("AT (TIMESTAMP) can silently return older rows of a live table, or none: " +
				`add the time to the table's name, as in "events@2026-11-20T10:00:00Z"`)
		}
	}
	return nil
}

// At returns a token, or the zero Token if the index is outside the statement.
func (s Statement) At(i int) Token {
	if i < 0 || i >= len(s) {
		return Token{}
	}
	return s[i]
}

// String returns the statement without its comments.
func (s Statement) String() string {
	var text strings.Builder
	for i, t := range s {
		if i > 0 {
			text.WriteString(t.Space)
		}
		text.WriteString(t.Text)
	}
	return text.String()
}

// Parameters returns the highest number of a parameter, or 0.
func (s Statement) Parameters() (highest int) {
	for _, t := range s {
		highest = max(highest, t.ParameterNumber())
	}
	return highest
}

// ParameterNumber returns 3 for $3, and 0 for a token that is not a parameter.
func (t Token) ParameterNumber() int {
	if t.Kind != Parameter {
		return 0
	}
	number, _ := strconv.Atoi(t.Text[1:]) // saturates on overflow
	return number
}
