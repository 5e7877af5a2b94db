package gateway

// Statements that wrap a query.

import (
	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// wrapping is what COPY, DECLARE or EXPLAIN does with the query inside it. Such a statement is prepared, bound and run as that
// query, so it has the query's parameters, checks and limits. The zero value is a statement that wraps nothing.
type wrapping struct {
	copy        *copyFormat
	declaration *declaration
	explanation *explanation
}

// hidesColumns reports whether the statement is described as one without a result.
func (w wrapping) hidesColumns() bool { return w.copy != nil || w.declaration != nil }

func (w wrapping) size() int {
	switch {
	case w.copy != nil:
		return overheadBytes + len(w.copy.null) + sizeOfTexts(w.copy.forcedNames)
	case w.declaration != nil:
		return overheadBytes + len(w.declaration.name)
	}
	return 0
}

// commandTokensMax bounds a statement that is not a query, because all sessions may hold the tokens of one at once.
const commandTokensMax = 10_000

const showTables = "SELECT table_name AS name FROM information_schema.tables WHERE table_schema = 'main' ORDER BY name"

// prepare returns the statement for any tokens. The client has named the types of some parameters.
func prepare(tokens dialect.Statement, types []uint32) (*statement, error) {
	var w wrapping
	r := &reader{rest: tokens}
	switch {
	case r.accept("copy"):
		tokens, w.copy = r.copy()
	case r.accept("declare"):
		tokens, w.declaration = r.declare()
	case r.accept("explain"):
		tokens, w.explanation = r.explain()
	case len(tokens) == 2 && r.accept("show", "tables"):
		tokens, r.err = tokensOf(showTables)
	default:
		types = settingCallsIn(tokens).parameterTypes(types)
	}
	if r.err != nil {
		return nil, r.err
	}

	s, err := newStatement(tokens, types)
	if err != nil {
		return nil, err
	}
	if w != (wrapping{}) && !s.isQuery {
		return nil, dialect.SyntaxError(tokens.At(0))
	}
	if !s.isQuery && len(tokens) > commandTokensMax {
		return nil, sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "the command is too long: got %d words and symbols, want at most %d",
			len(tokens), commandTokensMax)
	}
	s.wrapping = w
	return s, nil
}
