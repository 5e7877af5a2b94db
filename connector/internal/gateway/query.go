package gateway

// From a statement's text to the query that an engine runs.

import (
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// argumentBytesMax bounds the arguments in a query, which may repeat each parameter.
const argumentBytesMax = 8 << 20

var queryStarts = strings.Fields("select with from values table pivot unpivot describe summarize (")

// queryTokens returns the tokens of a query, or why it cannot run with some arguments.
func (c *session) queryTokens(text string, arguments []string) (dialect.Statement, error) {
	tokens, err := tokensOf(text)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(queryStarts, tokens.At(0).Is) { // DESCRIBE would take any other word for a table
		return nil, syntaxError(tokens.At(0))
	}
	size := 0
	for i, t := range tokens {
		if n := t.ParameterNumber(); n > 0 {
			size += len(arguments[n-1])
		}
		if t.Is("at") && tokens.At(i+1).Is("(") && tokens.At(i+2).Is("timestamp") {
			return nil, sqlstate.Errorf(sqlstate.FeatureNotSupported, "AT (TIMESTAMP) is not supported, because it can silently return "+
				`older rows or none: add the time to the table's name, as in "events@2026-11-20T10:00:00Z"`)
		}
	}
	if size > argumentBytesMax {
		return nil, sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "with its parameters, the statement is longer than %d MiB",
			argumentBytesMax>>20)
	}
	return tokens, nil
}

// adapt returns a query in a form that DESCRIBE accepts.
func adapt(tokens dialect.Statement, arguments []string) dialect.Query {
	query := tokens.Adapt(arguments)
	if tokens[0].Is("describe") || tokens[0].Is("summarize") {
		query.SQL = "FROM (" + query.SQL + ")"
	}
	return query
}
