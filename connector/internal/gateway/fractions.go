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
	quotedFraction = regexp.MustCompile(`^'[-+]?(\d*\.\d+|[\d.]+[eE][-+]?\d+)'$`)
	// roundingType matches DuckDB's error for a comparison of an integer or a decimal with a UUID.
	roundingType = regexp.MustCompile(`^Cannot (compare|mix) values of type (UUID and (type )?)?(DECIMAL|\w*INT|U?INTEGER)\b`)
	comparisons  = strings.Fields("< <= > >= = <> !=")
)

// exactFractions returns a statement in which such strings are numbers if they are compared with an integer or a decimal.
// They stay strings beside text, and beside a float, which parses them more precisely than it converts a decimal.
func (cur *cursor) exactFractions(s dialect.Statement, arguments []string) (dialect.Statement, error) {
	out := slices.Clone(s)
	for _, i := range comparedFractions(s, arguments) {
		// DuckDB reveals the other operand's type only in an error.
		_, err := cur.columnsOf(adapt(withProbe(s, i), arguments))
		if err != nil && resultOf(err) != "invalid" {
			return nil, err
		}
		if !roundingType.MatchString(fmt.Sprint(err)) {
			continue
		}
		number := strings.Trim(literalAt(s, i, arguments), "'")
		literal, err := cur.session.codec.Literal(pgtype.NumericOID, pgtype.TextFormatCode, []byte(number))
		if err != nil {
			return nil, sqlstate.Errorf(sqlstate.NumericValueOutOfRange, "%.50s: %v: cast it to float", number, err)
		}
		out[i] = dialect.Token{Kind: dialect.Number, Text: literal, Space: " "}
	}
	return out, nil
}

// comparedFractions returns the indexes of the quoted fractions that stand beside a comparison, or in a BETWEEN.
func comparedFractions(s dialect.Statement, arguments []string) (indexes []int) {
	for i := range s {
		before, after := s.At(i-1), s.At(i+1)
		startsCondition := slices.ContainsFunc([]string{"(", ",", "select", "where", "having", "on", "when", "or", "not"}, before.Is)
		isLeft := startsCondition && isComparison(after)
		isRight := isComparison(before) || before.Is("between") || before.Is("and")
		if (isLeft || isRight) && !after.Is("::") && quotedFraction.MatchString(literalAt(s, i, arguments)) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func isComparison(t dialect.Token) bool { return slices.ContainsFunc(comparisons, t.Is) }

func literalAt(s dialect.Statement, i int, arguments []string) string {
	if n := s[i].ParameterNumber(); n > 0 {
		return arguments[n-1]
	}
	return s[i].Text
}

// withProbe replaces a fraction with a value that no number can be compared with. DuckDB would cast it for =.
func withProbe(s dialect.Statement, i int) dialect.Statement {
	s = slices.Clone(s)
	s[i] = dialect.Token{Kind: dialect.Number, Text: "(NULL::UUID)", Space: " "}
	for _, neighbour := range []int{i - 1, i + 1} {
		if isComparison(s.At(neighbour)) {
			s[neighbour].Text = "<"
		}
	}
	return s
}
