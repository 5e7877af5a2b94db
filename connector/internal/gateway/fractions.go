package gateway

// Comparisons with a quoted fraction. DuckDB rounds a string to the other operand's type, so price > '10.005' would omit
// a price of 10.01. Many drivers send all their numbers as such strings.

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// roundingType matches DuckDB's error for a comparison of an integer or a decimal with a UUID.
var roundingType = regexp.MustCompile(`^Cannot (compare|mix) values of type (UUID and (type )?)?(DECIMAL|\w*INT|U?INTEGER)\b`)

// exactQuery returns the described query, in which such strings are numbers if they are compared with an integer or a decimal.
// They stay strings beside text, and beside a float, which parses them more precisely than it converts a decimal.
func (cur *cursor) exactQuery(arguments []string) (dialect.Query, error) {
	var exact dialect.Statement // nil until a fraction is replaced
	for _, fraction := range cur.tokens.ComparedFractions(arguments) {
		// DuckDB reveals the other operand's type only in an error.
		_, err := cur.columnsOf(adapt(fraction.Probe(cur.tokens), arguments))
		if err != nil && resultOf(err) != "invalid" {
			return dialect.Query{}, err
		}
		if !roundingType.MatchString(fmt.Sprint(err)) { //nyala:allow prose the error has no field for the types
			continue
		}

		literal, err := cur.session.codec.Literal(pgtype.NumericOID, pgtype.TextFormatCode, []byte(fraction.Number))
		if err != nil {
			return dialect.Query{}, sqlstate.Errorf(sqlstate.NumericValueOutOfRange, "%.50s: %v: cast it to float", fraction.Number, err)
		}
		if exact == nil {
			exact = slices.Clone(cur.tokens)
		}
		exact[fraction.At] = dialect.Token{Kind: dialect.Number, Text: literal, Space: " "}
	}

	if exact == nil {
		return cur.query, nil
	}
	return adapt(exact, arguments), nil
}
