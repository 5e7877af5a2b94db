package decode

// Records, and the reasons of bad records.

import "fmt"

// Record is one record of a Kafka partition. The decoder keeps none of its bytes.
type Record struct {
	Topic     string
	Partition int32
	Offset    int64
	Timestamp int64  // milliseconds since 1970
	Key       []byte // nil: none
	Value     []byte // nil: a tombstone
	Headers   []Header
}

// Header is the value of the last header of that name, or nil.
func (r *Record) Header(name string) []byte {
	for i := len(r.Headers) - 1; i >= 0; i-- {
		if r.Headers[i].Key == name {
			return r.Headers[i].Value
		}
	}
	return nil
}

// Header is a record's header.
type Header struct {
	Key   string
	Value []byte
}

// Reason is why a record is bad. It is a short word that never changes, for metrics and for
// grouping dead letters.
type Reason string

// The reasons.
const (
	BadSyntax    Reason = "bad_syntax"    // not written in the format
	BadUTF8      Reason = "bad_utf8"      // invalid UTF-8 or half a surrogate pair
	TooDeep      Reason = "too_deep"      // objects and arrays nested deeper than 512
	BadType      Reason = "bad_type"      // a value of a kind or form that the column does not take
	OutOfRange   Reason = "out_of_range"  // a number beyond the column's type
	Inexact      Reason = "inexact"       // a number with more places than the column's type keeps
	MissingValue Reason = "missing_value" // no value for a column that must have one
	UnknownField Reason = "unknown_field" // a field no column takes, where those are refused
	NoValue      Reason = "no_value"      // a record without a value where it means nothing
	BadKey       Reason = "bad_key"       // a deletion that does not name its row
	Envelope     Reason = "envelope"      // the row is inside an envelope that is not opened

	UnknownSchema Reason = "unknown_schema" // the registry has no schema of the record's id
	BadSchema     Reason = "bad_schema"     // the record's schema is of another format, or invalid
	TooLarge      Reason = "too_large"      // the record, or what it becomes, is beyond a bound
)

// Reasons lists all reasons.
var Reasons = []Reason{
	BadSyntax, BadUTF8, TooDeep, BadType, OutOfRange, Inexact, MissingValue, UnknownField, NoValue, BadKey, Envelope,
	UnknownSchema, BadSchema, TooLarge,
}

// BadRecord says why a record cannot be a row.
type BadRecord struct {
	Reason Reason
	Column string // empty when it is not about one column
	Got    string // kind and length of what was found
	Want   string
	At     int // byte position in the record's value (or key)
}

func (e *BadRecord) Error() string {
	column := ""
	if e.Column != "" {
		column = "column " + e.Column + ": "
	}
	return fmt.Sprintf("decode: %s: %sgot %s at byte %d, want %s", e.Reason, column, e.Got, e.At, e.Want)
}
