package gateway

// Comparisons with a quoted fraction. DuckDB rounds a string to the other operand's type, so price > '10.005' would omit
// a price of 10.01. Many drivers send all their numbers as such strings.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

var (
	fractionPattern = regexp.MustCompile(`^[-+]?(\d*\.\d+|[\d.]+[eE][-+]?\d+)$`)
	// roundingType matches DuckDB's error for a comparison of an integer or a decimal with a UUID.
	roundingType = regexp.MustCompile(`^Cannot (compare|mix) values of type (UUID and (type )?)?(DECIMAL|\w*INT|U?INTEGER)\b`)
	comparisons  = strings.Fields("< <= > >= = <> !=")
)

// fraction is a string or an argument that looks like a number with a fraction.
type fraction struct {
	number        string
	at            int // the index of its token
	before, after int // those of its neighbours, outside any parentheses around it
}

// exactFractions returns a statement in which such strings are numbers if they are compared with an integer or a decimal.
// They stay strings beside text, and beside a float, which parses them more precisely than it converts a decimal.
func (cur *cursor) exactFractions(s dialect.Statement, arguments []string) (dialect.Statement, error) {
	out := slices.Clone(s)
	for i := range s {
		f, ok := fractionAt(s, i, arguments)
		if !ok || !f.isCompared(s) {
			continue
		}
		// DuckDB reveals the other operand's type only in an error.
		_, err := cur.columnsOf(adapt(f.probe(s), arguments))
		if err != nil && resultOf(err) != "invalid" {
			return nil, err
		}
		if !roundingType.MatchString(fmt.Sprint(err)) { //nyala:allow prose the error has no field for the types
			continue
		}
		literal, err := cur.session.codec.Literal(pgtype.NumericOID, pgtype.TextFormatCode, []byte(f.number))
		if err != nil {
			return nil, sqlstate.Errorf(sqlstate.NumericValueOutOfRange, "%.50s: %v: cast it to float", f.number, err)
		}
		out[i] = dialect.Token{Kind: dialect.Number, Text: literal, Space: " "}
	}
	return out, nil
}

func fractionAt(s dialect.Statement, i int, arguments []string) (_ fraction, ok bool) {
	t := s[i]
	if n := t.ParameterNumber(); n > 0 && strings.HasPrefix(arguments[n-1], "'") {
		t = dialect.Token{Kind: dialect.String, Text: arguments[n-1]}
	}
	if t.Kind != dialect.String {
		return fraction{}, false
	}
	f := fraction{number: strings.TrimSpace(t.Value()), at: i, before: i - 1, after: i + 1}
	for s.At(f.before).Is("(") && s.At(f.after).Is(")") && !isCall(s, f.before) {
		f.before, f.after = f.before-1, f.after+1
	}
	return f, fractionPattern.MatchString(f.number)
}

// isCall reports whether the parenthesis at i follows the name of a function, or IN.
func isCall(s dialect.Statement, i int) bool {
	name := s.At(i - 1)
	isName := name.Kind == dialect.Word || name.Kind == dialect.QuotedName
	return isName && !slices.ContainsFunc(beforeParentheses, name.Is)
}

var beforeParentheses = strings.Fields("select where having qualify on when then else and or not between from")

// isCompared reports whether the fraction stands beside a comparison, or in a BETWEEN.
func (f fraction) isCompared(s dialect.Statement) bool {
	before, after := s.At(f.before), s.At(f.after)
	isRight := isComparison(before) || before.Is("between") || before.Is("and") || before.Is("from")
	isLeft := isComparison(after) || after.Is("between") || after.Is("not") || after.Is("is")
	return (isLeft || isRight) && !after.Is("::")
}

func isComparison(t dialect.Token) bool { return slices.ContainsFunc(comparisons, t.Is) }

// probe returns a statement that has, instead of the fraction, a value that no number can be compared with. DuckDB would
// cast that value for a test of equality, so the comparison becomes <.
func (f fraction) probe(s dialect.Statement) dialect.Statement {
	s = slices.Clone(s)
	s[f.at] = dialect.Token{Kind: dialect.Number, Text: "(NULL::UUID)", Space: " "}
	for _, operator := range [][]string{{"is", "distinct", "from"}, {"is", "not", "distinct", "from"}, {"="}, {"<>"}, {"!="}} {
		for _, start := range []int{f.before + 1 - len(operator), f.after} {
			if start < 0 || start+len(operator) > len(s) {
				continue
			}
			if tokens := s[start : start+len(operator)]; slices.EqualFunc(tokens, operator, dialect.Token.Is) {
				clear(tokens)
				tokens[0] = dialect.Token{Kind: dialect.Symbol, Text: "<", Space: " "}
			}
		}
	}
	return s
}
