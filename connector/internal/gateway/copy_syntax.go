package gateway

// The syntax of COPY, and the rules for its options. Both are those of PostgreSQL 15.

import (
	"cmp"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/sqlstate"
)

// copyOptions has the arguments of each option. An option without an argument has an empty list.
type copyOptions map[string][]string

// allColumns is the argument * of force_quote. No name can have a zero byte.
const allColumns = "\x00*"

// copy consumes what follows COPY, and returns the query whose rows it sends.
func (r *reader) copy() (query dialect.Statement, _ *copyFormat) {
	options := copyOptions{}
	if r.accept("(") {
		query = r.enclosed()
	} else {
		if r.accept("binary") {
			options["format"] = []string{"binary"}
		}
		query = r.copiedTable()
	}

	if r.accept("from") {
		r.fail(errReadOnly("COPY FROM"))
	}
	r.expect("to")
	if r.peek().Is("program") || r.peek().Kind == dialect.String {
		r.fail(sqlstate.Errorf(sqlstate.InsufficientPrivilege,
			`COPY cannot write to a file or program on the gateway's machine: write TO STDOUT, or use psql's \copy`))
	}
	if !r.accept("stdin") { // which PostgreSQL takes for the client too
		r.expect("stdout")
	}

	if r.accept("using", "delimiters") || r.accept("delimiters") {
		r.addOption(options, "delimiter", r.text())
	}
	r.accept("with")
	if r.accept("(") {
		r.optionsInParentheses(options)
	} else {
		r.optionsAsKeywords(options)
	}
	if r.end() != nil {
		return nil, nil
	}
	format, err := options.format()
	if err != nil {
		r.fail(err)
	}
	return query, format
}

// copiedTable consumes a table and its optional columns, and returns the query for them.
func (r *reader) copiedTable() dialect.Statement {
	before := r.rest
	r.names(".")
	table, columns := before[:len(before)-len(r.rest)].String(), "*"
	if r.accept("(") {
		before = r.rest
		r.names(",")
		columns = before[:len(before)-len(r.rest)].String()
		r.expect(")")
	}
	if r.err != nil {
		return nil
	}
	query, err := tokensOf("SELECT " + columns + " FROM " + table)
	if err != nil {
		r.fail(err)
	}
	return query
}

func (r *reader) addOption(options copyOptions, name string, arguments ...string) {
	if _, isRepeated := options[name]; isRepeated {
		r.fail(sqlstate.Errorf(sqlstate.SyntaxError, "conflicting or redundant options: COPY has %s twice", name))
	}
	options[name] = arguments
}

// optionsInParentheses consumes the rest of (FORMAT csv, HEADER).
func (r *reader) optionsInParentheses(options copyOptions) {
	for {
		name := r.name()
		switch {
		case r.peek().Is(",") || r.peek().Is(")"):
			r.addOption(options, name)
		case r.accept("*"):
			r.addOption(options, name, allColumns)
		case r.accept("("):
			arguments := []string{r.value()}
			for r.accept(",") {
				arguments = append(arguments, r.value())
			}
			r.expect(")")
			r.addOption(options, name, arguments...)
		default:
			r.addOption(options, name, r.value())
		}
		if !r.accept(",") {
			r.expect(")")
			return
		}
	}
}

// optionsAsKeywords consumes the syntax from before PostgreSQL 9, such as CSV HEADER, which most people still write.
func (r *reader) optionsAsKeywords(options copyOptions) {
	for !r.isDone() {
		name := r.peek().Value()
		switch {
		case r.acceptAny("binary", "csv"):
			r.addOption(options, "format", name)
		case r.acceptAny("header", "freeze"):
			r.addOption(options, name)
		case r.acceptAny("delimiter", "null", "quote", "escape", "encoding"):
			r.accept("as")
			r.addOption(options, name, r.text())
		case r.accept("force", "quote", "*"):
			r.addOption(options, "force_quote", allColumns)
		case r.accept("force", "quote"):
			r.addOption(options, "force_quote", r.names(",")...)
		case r.accept("force", "not", "null"):
			r.addOption(options, "force_not_null", r.names(",")...)
		case r.accept("force", "null"):
			r.addOption(options, "force_null", r.names(",")...)
		default:
			return
		}
	}
}

// format checks the options, and applies them to the defaults.
func (o copyOptions) format() (*copyFormat, error) {
	if err := o.checkNames(); err != nil {
		return nil, err
	}
	name := o.text("format", "text")
	if !slices.Contains([]string{"text", "csv", "binary"}, name) {
		return nil, sqlstate.Errorf(sqlstate.InvalidParameterValue, "COPY format %.100q not recognized: want text, csv or binary", name)
	}
	if _, err := settingRules["client_encoding"].parse(nil, o.text("encoding", "UTF8")); err != nil {
		return nil, sqlstate.Errorf(sqlstate.FeatureNotSupported, "COPY ENCODING: got %.100q, %v", o.text("encoding", ""), err)
	}

	f := &copyFormat{isBinary: name == "binary", isCSV: name == "csv", forcedNames: o["force_quote"]}
	if o.has("header") {
		var ok bool
		if f.hasHeader, ok = parseBool(o.text("header", "true")); !ok {
			return nil, sqlstate.Errorf(sqlstate.SyntaxError, "COPY HEADER: got %.100q, want true or false", o.text("header", ""))
		}
	}
	if err := o.checkFits(f); err != nil {
		return nil, err
	}

	delimiter, null := "\t", `\N`
	if f.isCSV {
		delimiter, null = ",", ""
	}
	quote := o.text("quote", `"`)
	return f, f.setCharacters(o.text("delimiter", delimiter), o.text("null", null), quote, o.text("escape", quote))
}

func (o copyOptions) has(name string) bool {
	_, ok := o[name]
	return ok
}

// text returns the argument of an option, or a default.
func (o copyOptions) text(name, otherwise string) string {
	if len(o[name]) == 0 {
		return otherwise
	}
	return o[name][0]
}

// checkNames rejects an option that does not exist, or that has the wrong number of arguments.
func (o copyOptions) checkNames() error {
	for name, arguments := range o {
		isValid := len(arguments) == 1 && arguments[0] != allColumns
		switch name {
		case "format", "delimiter", "null", "quote", "escape", "encoding":
		case "header":
			isValid = isValid || len(arguments) == 0
		case "force_quote":
			isValid = len(arguments) > 0
		case "freeze", "force_null", "force_not_null":
			return sqlstate.Errorf(sqlstate.FeatureNotSupported, "COPY %s applies only to COPY FROM", strings.ToUpper(name))
		default:
			return sqlstate.Errorf(sqlstate.SyntaxError, "option %.100q not recognized", name)
		}
		if !isValid {
			return sqlstate.Errorf(sqlstate.SyntaxError, "COPY %s requires one value", strings.ToUpper(name))
		}
	}
	return nil
}

// checkFits rejects an option that would have no effect in a format.
func (o copyOptions) checkFits(f *copyFormat) error {
	for _, name := range []string{"delimiter", "null"} {
		if f.isBinary && o.has(name) {
			return sqlstate.Errorf(sqlstate.SyntaxError, "cannot specify %s in BINARY mode", strings.ToUpper(name))
		}
	}
	if f.isBinary && f.hasHeader {
		return sqlstate.Errorf(sqlstate.FeatureNotSupported, "cannot specify HEADER in BINARY mode")
	}
	for _, name := range []string{"quote", "escape", "force_quote"} {
		if !f.isCSV && o.has(name) {
			return sqlstate.Errorf(sqlstate.FeatureNotSupported, "COPY %s is available only in CSV mode", strings.ToUpper(name))
		}
	}
	return nil
}

// setCharacters rejects characters with which the rows could not be read back.
func (f *copyFormat) setCharacters(delimiter, null, quote, escape string) error {
	const invalid, unsupported = sqlstate.InvalidParameterValue, sqlstate.FeatureNotSupported
	unless := func(isValid bool, code sqlstate.Code, rule string) error {
		if isValid {
			return nil
		}
		return sqlstate.Errorf(code, "COPY %s", rule)
	}
	startsEscape := strings.ContainsAny(delimiter, `\.abcdefghijklmnopqrstuvwxyz0123456789`)
	err := cmp.Or(
		unless(len(delimiter) == 1, unsupported, "delimiter must be a single one-byte character"),
		unless(!strings.ContainsAny(delimiter, "\r\n"), invalid, "delimiter cannot be newline or carriage return"),
		unless(!strings.ContainsAny(null, "\r\n"), invalid, "null representation cannot use newline or carriage return"),
		unless(f.isCSV || !startsEscape, invalid, "delimiter cannot be a backslash, a period, a lower-case letter or a digit"),
		unless(len(quote) == 1, unsupported, "quote must be a single one-byte character"),
		unless(!f.isCSV || delimiter != quote, invalid, "delimiter and quote must be different"),
		unless(len(escape) == 1, unsupported, "escape must be a single one-byte character"),
		unless(!strings.Contains(null, delimiter), unsupported, "delimiter must not appear in the NULL specification"),
		unless(!f.isCSV || !strings.Contains(null, quote), unsupported, "quote must not appear in the NULL specification"),
	)
	if err != nil {
		return err
	}
	f.delimiter, f.quote, f.escape, f.null = delimiter[0], quote[0], escape[0], null
	return nil
}
