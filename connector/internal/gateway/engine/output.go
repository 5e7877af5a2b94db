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

// blockBytes bounds a block of several rows. A larger row is a block of its own.
const blockBytes = 64 << 10

// splitOutput is a bufio.SplitFunc. A token is either a block of complete rows with their line
// breaks, or other output without its last line break. It omits the unfinished line of a process
// that was killed.
func splitOutput(data []byte, _ bool) (advance int, token []byte, _ error) {
	for {
		length, isRow := measure(data[advance:])
		if advance > 0 && (!isRow || advance+length > blockBytes) {
			return advance, data[:advance], nil
		}
		if length == 0 {
			return 0, nil, nil
		}
		if !isRow {
			return length, data[:length-1], nil
		}
		advance += length
	}
}

// isBlock reports whether a token of splitOutput has rows.
func isBlock(token []byte) bool { return len(token) > 0 && token[len(token)-1] == '\n' }

// measure returns the length of the row or other line that starts some output, or 0 if that is not
// complete. COPY does not end its last row's line before an error, but the error's quotes cannot be
// those of a row.
func measure(data []byte) (length int, isRow bool) {
	isRow = len(data) > 0 && data[0] == ','
	for at, end := 0, -1; ; {
		if end < at {
			next := bytes.IndexByte(data[at:], '\n')
			if next < 0 {
				return 0, false
			}
			end = at + next
		}
		opening := bytes.IndexByte(data[at:end], '"')
		if opening < 0 || !isRow {
			return end + 1, isRow
		}

		at += opening
		if data[at-1] != ',' {
			return end + 1, false
		}
		quoted := lengthOfQuoted(data[at:])
		if quoted == 0 {
			return 0, false
		}
		at += quoted
		isRow = data[at] == ',' || data[at] == '\n'
	}
}

// lengthOfQuoted returns the length of a value with its quotes, or 0 if no byte follows it yet.
func lengthOfQuoted(data []byte) int {
	for at := 1; ; at++ {
		quote := bytes.IndexByte(data[at:], '"')
		at += quote + 1
		if quote < 0 || at == len(data) {
			return 0
		}
		if data[at] != '"' {
			return at
		}
	}
}

// CutRow appends the values of the first row in a block from Lease.Next, and returns the other
// rows. Null is nil. The values may share memory with the block.
func CutRow(row [][]byte, block []byte) (_ [][]byte, rest []byte) {
	at := 0
	for block[at] == ',' {
		at++
		start := at
		if block[at] == '"' {
			at += lengthOfQuoted(block[at:])
			row = append(row, unescape(block[start+1:at-1:at-1]))
			continue
		}

		for block[at] != ',' && block[at] != '\n' {
			at++
		}
		if at == start {
			row = append(row, nil)
		} else {
			row = append(row, block[start:at:at])
		}
	}
	return row, block[at+1:]
}

// AppendRow is the inverse of CutRow.
func AppendRow(block []byte, row [][]byte) []byte {
	for _, value := range row {
		block = append(block, ',')
		if value == nil || (len(value) > 0 && !bytes.ContainsAny(value, ",\"\n")) {
			block = append(block, value...)
			continue
		}
		block = append(block, '"')
		block = append(block, bytes.ReplaceAll(value, []byte(`"`), []byte(`""`))...)
		block = append(block, '"')
	}
	return append(block, '\n')
}

func unescape(value []byte) []byte {
	if bytes.IndexByte(value, '"') < 0 {
		return value
	}
	return bytes.ReplaceAll(value, []byte(`""`), []byte(`"`))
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
	line = line[max(0, bytes.Index(line, []byte(`{"exception_type":`))):] // in a row, the quotes would be doubled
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
	case e.Message == "division by zero": //nyala:allow prose dialect's macro raises it, and error() takes no type
		return sqlstate.DivisionByZero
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
