package gateway

// The statements that return settings: SHOW, and a SELECT of set_config. They need no engine, so a driver that sets up a
// connection does not wait for other users' queries.

import (
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/pgvalue"
	"nyala/connector/internal/gateway/sqlstate"
)

func textColumns(names ...string) []column {
	columns := make([]column, len(names))
	for i, name := range names {
		columns[i] = column{name: name, Type: pgvalue.Type{OID: pgtype.TextOID, Modifier: -1}}
	}
	return columns
}

// settingName consumes the name of a setting, and returns it in lower case.
func (r *reader) settingName() string {
	switch {
	case r.accept("time", "zone"):
		return "timezone"
	case r.accept("transaction", "isolation", "level"):
		return isolation
	case r.accept("session", "authorization"):
		return "session_authorization"
	}
	return strings.ToLower(strings.Join(r.names("."), "."))
}

// show returns the result of a statement that starts with SHOW.
func (c *session) show(s dialect.Statement) (columns []column, rows [][]string, _ error) {
	r := &reader{rest: s[1:]}
	name := r.settingName()
	if err := r.end(); err != nil {
		return nil, nil, err
	}
	if name != "all" {
		value, err := c.settings.get(name)
		return textColumns(spellingOf(name)), [][]string{{value}}, err
	}
	for _, name := range slices.Sorted(maps.Keys(c.settings.current)) {
		rows = append(rows, []string{spellingOf(name), c.settings.current[name], ""})
	}
	return textColumns("name", "setting", "description"), rows, nil
}

// settingCall is a call of set_config or current_setting whose arguments are literals or parameters.
type settingCall struct {
	column    string
	arguments []settingArgument // the name, and for set_config, the value and whether it is local
}

type settingArgument struct {
	text      string
	parameter int // its number, or 0
}

type settingCalls []settingCall

// settingCallsIn returns nil unless a statement selects nothing but such calls, of which one changes a setting. An engine
// cannot change the session, so it rejects any other call that would.
func settingCallsIn(s dialect.Statement) (calls settingCalls) {
	r := &reader{rest: s}
	r.expect("select")
	for {
		calls = append(calls, r.settingCall())
		if !r.accept(",") {
			break
		}
	}
	isChange := slices.ContainsFunc(calls, func(call settingCall) bool { return len(call.arguments) > 1 })
	if err := r.end(); err != nil || !isChange {
		return nil
	}
	return calls
}

func (r *reader) settingCall() settingCall {
	r.accept("pg_catalog", ".")
	call := settingCall{column: r.name()}
	count := map[string]int{"current_setting": 1, "set_config": 3}[call.column]
	if count == 0 {
		r.fail(dialect.SyntaxError(r.peek()))
	}

	r.expect("(")
	for i := range count {
		if i > 0 {
			r.expect(",")
		}
		call.arguments = append(call.arguments, r.settingArgument())
	}
	r.expect(")")
	if r.accept("as") {
		call.column = r.name()
	}
	return call
}

func (r *reader) settingArgument() (a settingArgument) {
	switch next := r.peek(); {
	case next.ParameterNumber() > 0:
		a.parameter = r.take(dialect.Parameter).ParameterNumber()
	case r.acceptAny("true", "false"):
		a.text = next.Value()
	default:
		a.text = r.text()
	}
	if r.accept("::") && !r.acceptAny("text", "varchar", "bool", "boolean") {
		r.fail(dialect.SyntaxError(r.peek()))
	}
	return a
}

// parameterTypes completes the types that a client has named.
func (calls settingCalls) parameterTypes(types []uint32) []uint32 {
	types = slices.Clone(types)
	for _, call := range calls {
		for i, a := range call.arguments {
			types = append(types, make([]uint32, max(0, a.parameter-len(types)))...)
			if a.parameter > 0 && types[a.parameter-1] == 0 {
				types[a.parameter-1] = [...]uint32{pgtype.TextOID, pgtype.TextOID, pgtype.BoolOID}[i]
			}
		}
	}
	return types
}

func (calls settingCalls) columns() []column {
	names := make([]string, len(calls))
	for i, call := range calls {
		names[i] = call.column
	}
	return textColumns(names...)
}

// settingValues returns the values of a command's parameters as text. Only a boolean has another binary format.
func settingValues(values [][]byte) ([]string, error) {
	texts := make([]string, len(values))
	for i, value := range values {
		if value == nil {
			return nil, sqlstate.Errorf(sqlstate.InvalidParameterValue, "parameter $%d: got null, want a name or value of a setting", i+1)
		}
		texts[i] = string(value)
		if len(value) == 1 && value[0] <= 1 {
			texts[i] = string('0' + rune(value[0]))
		}
	}
	return texts, nil
}

// callSettings runs the calls from left to right, and returns their results.
func (c *session) callSettings(calls settingCalls, parameters []string) (row []string, _ error) {
	for _, call := range calls {
		values := make([]string, len(call.arguments))
		for i, a := range call.arguments {
			values[i] = a.text
			if a.parameter > 0 {
				values[i] = parameters[a.parameter-1]
			}
		}

		name := strings.ToLower(values[0])
		if len(values) > 1 {
			isLocal, ok := parseBool(values[2])
			if !ok {
				return nil, sqlstate.Errorf(sqlstate.InvalidText, "set_config: got %.100q, want true or false", values[2])
			}
			if err := c.change(name, values[1], isLocal); err != nil {
				return nil, err
			}
		}
		value, err := c.settings.get(name)
		if err != nil {
			return nil, err
		}
		row = append(row, value)
	}
	return row, nil
}
