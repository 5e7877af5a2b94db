package gateway

// The parameters of a prepared statement. Many drivers name no types for them, and encode each value by the
// type that the server describes.

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// parametersOf returns the type of each parameter, of which the client has named some. The others are 0.
func parametersOf(s dialect.Statement, named []uint32) []uint32 {
	types := make([]uint32, max(len(named), s.Parameters()))
	for i, oid := range named {
		if oid != pgtype.UnknownOID {
			types[i] = oid
		}
	}
	return types
}

// bind returns the arguments for the values of a query's parameters.
func (c *session) bind(s *statement, f formats, values [][]byte) ([]dialect.Argument, error) {
	// A text needs no type yet, because the query converts it as it would a quoted literal.
	for i, oid := range s.parameters {
		if oid == 0 && f.of(i) == pgtype.BinaryFormatCode {
			if err := c.describeWithoutArguments(s); err != nil {
				return nil, err
			}
			break
		}
	}
	return c.arguments(s, f, values)
}

func (c *session) arguments(s *statement, f formats, values [][]byte) (arguments []dialect.Argument, err error) {
	arguments = make([]dialect.Argument, len(values))
	for i, oid := range s.parameters {
		if arguments[i], err = c.codec.Argument(oid, f.of(i), values[i]); err != nil {
			return nil, sqlstate.Errorf(sqlstate.InvalidParameterValue, "parameter $%d: %v", i+1, err)
		}
	}
	return arguments, nil
}

// describeWithoutArguments sets the types of all parameters of a query, and its columns unless it has some.
func (c *session) describeWithoutArguments(s *statement) error {
	arguments, err := c.arguments(s, nil, make([][]byte, len(s.parameters)))
	if err != nil {
		return err
	}
	cur := c.newCursor(s)
	columns, err := cur.describeByAnyPath(arguments)
	inferred := cur.query.Parameters

	// DuckDB rejects a null in a few places, such as the fraction of a percentile.
	if resultOf(err) == "invalid" && inferred != nil {
		arguments = dialect.Examples(arguments, inferred)
		if again, errAgain := cur.describe(arguments); errAgain == nil {
			columns, err = again, nil
		}
	}
	if err != nil {
		cur.finish(err)
		return err
	}
	cur.close()

	for i, oid := range s.parameters {
		if oid == 0 {
			s.parameters[i] = c.codec.ParameterOID(inferred[i])
		}
	}
	if s.columns != nil {
		return nil
	}
	return c.recordColumns(s, columns, arguments)
}

// needsDescription reports whether a query's columns, or the types of its parameters, are not known yet.
func (s *statement) needsDescription() bool {
	return s.isQuery && (s.columns == nil || slices.Contains(s.parameters, 0))
}

func sizeOfArguments(arguments []dialect.Argument) (size int) {
	for _, argument := range arguments {
		size += overheadBytes
		if argument.Text != nil {
			size += len(*argument.Text)
		}
	}
	return size
}
