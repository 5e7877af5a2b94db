package engine

// The lines that DuckDB prints: rows and errors.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"nyala/connector/internal/gateway/sqlstate"
)

// parseRow appends the values of a JSON array of strings and nulls that has no white space. Null is nil. Unlike
// encoding/json, it does not copy a value that has no escapes.
func parseRow(row [][]byte, line []byte) (_ [][]byte, ok bool) {
	for separator := byte('['); len(line) > 0 && line[0] == separator; separator = ',' {
		var value []byte
		value, line, ok = parseValue(line[1:])
		if !ok {
			return row, false
		}
		row = append(row, value)
	}
	return row, ok && string(line) == "]"
}

func parseValue(text []byte) (value, rest []byte, ok bool) {
	if len(text) == 0 || text[0] != '"' {
		rest, ok = bytes.CutPrefix(text, []byte("null"))
		return nil, rest, ok
	}
	end, hasEscapes := 1, false
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			hasEscapes = true
			end++
		}
	}
	if end >= len(text) {
		return nil, nil, false
	}
	if !hasEscapes {
		return text[1:end:end], text[end+1:], true
	}
	var unescaped string
	err := json.Unmarshal(text[:end+1], &unescaped)
	return []byte(unescaped), text[end+1:], err == nil
}

// exception is an error of DuckDB, as the setting errors_as_json prints it.
type exception struct {
	Type    string `json:"exception_type"`
	Subtype string `json:"error_subtype"`
	Entry   string `json:"type"` // what the catalog lacks
	Message string `json:"exception_message"`
}

// parseError returns nil if a line is not an error. COPY does not end its last row's line before an error.
func parseError(line []byte) error {
	line = line[max(0, bytes.Index(line, []byte(`{"exception_type":`))):] // in a row, the quotes would be escaped
	var e exception
	if json.Unmarshal(line, &e) != nil || e.Type == "" {
		return nil
	}
	return &sqlstate.Error{Code: e.code(), Message: fmt.Sprintf("%.4000s", strings.TrimSpace(e.Message))}
}

func (e exception) code() sqlstate.Code {
	switch {
	case e.Subtype == "COLUMN_NOT_FOUND":
		return sqlstate.UndefinedColumn
	case e.Subtype == "NO_MATCHING_FUNCTION", strings.HasSuffix(e.Entry, "Function"):
		return sqlstate.UndefinedFunction
	case strings.Contains(e.Message, "does not have a reachable state"): //nyala:allow prose a purge or rebuild has no type of its own
		return sqlstate.SnapshotTooOld
	case e.Entry == "Table":
		return sqlstate.UndefinedTable
	}
	return cmp.Or(exceptionCodes[e.Type], sqlstate.DataException)
}

var exceptionCodes = map[string]sqlstate.Code{
	"Binder":          sqlstate.SyntaxOrAccessRule,
	"Catalog":         sqlstate.UndefinedObject,
	"Conversion":      sqlstate.InvalidText,
	"FATAL":           sqlstate.InternalError,
	"HTTP":            sqlstate.IOError,
	"INTERNAL":        sqlstate.InternalError,
	"IO":              sqlstate.IOError,
	"Not implemented": sqlstate.FeatureNotSupported,
	"Out of Memory":   sqlstate.OutOfMemory,
	"Out of Range":    sqlstate.NumericValueOutOfRange,
	"Parser":          sqlstate.SyntaxError,
	"Permission":      sqlstate.InsufficientPrivilege,
	"Syntax":          sqlstate.SyntaxError,
}
