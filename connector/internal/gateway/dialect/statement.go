package dialect

// Statements, and their parameters.

import (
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
