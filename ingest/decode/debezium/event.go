package debezium

// What an event does to the table, whatever its encoding is.

import (
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// encoding reads the parts of the record at hand into columns. For a deletion it reads the primary
// key's columns only: the others hold zeros and nulls that need not fit the table.
type encoding interface {
	// readRow reads after, or before for a deletion, or a flattened row. found is false if that is
	// no record.
	readRow(value []byte, deletion bool) (found bool, reason decode.Reason)
	// readEnvelope reads the columns that the envelope has, and that readRow has not found.
	readEnvelope(value []byte, deletion bool) decode.Reason
	// readKey reads a record's key.
	readKey(key []byte) decode.Reason
}

// events makes rows of events.
type events struct {
	row      *decode.Row
	encoding encoding
	key      []int // the primary key's columns that come from the record
	withheld []int // columns for which the record at hand has the placeholder
}

func newEvents(row *decode.Row, e encoding) events {
	unread := func(column int) bool { return row.Options.Path(column) == nil }
	return events{row: row, encoding: e, key: slices.DeleteFunc(row.KeyColumns(), unread)}
}

// oldKeyHeader is on the insert that follows the delete when a row's key changes.
const oldKeyHeader = "__debezium.oldkey"

// change fills the row of an event whose op is given.
func (e *events) change(value, op []byte) (batch.Op, decode.Reason) {
	e.withheld = e.withheld[:0]
	switch string(op) {
	case "c":
		return batch.Upsert, e.upsert(value, true)
	case "r", "u":
		return batch.Upsert, e.upsert(value, false)
	case "d":
		return batch.Delete, e.delete(value)
	case "t":
		return batch.Truncate, ""
	case "m":
		return 0, decode.NoRow
	}
	e.row.Fault.Got = fmt.Sprintf("an unknown op of %d bytes", len(op))
	return 0, e.row.Stop(decode.Envelope, -1, 0, "one of c, r, u, d, t and m")
}

var opDelete, opUpdate = []byte("d"), []byte("u")

// flatOp is the op of a flattened row, from its fields __deleted and __op, which it may lack.
func (e *events) flatOp(deleted, op []byte) []byte {
	if len(op) == 0 {
		op = e.row.Record.Header("__op")
	}
	switch {
	case string(deleted) == "true":
		return opDelete
	case len(op) == 0:
		return opUpdate
	}
	return op
}

func (e *events) upsert(value []byte, created bool) decode.Reason {
	found, reason := e.encoding.readRow(value, false)
	if reason != "" {
		return reason
	}
	if !found {
		e.row.Fault.Got = "an event whose after is no record"
		return e.row.Stop(decode.Envelope, -1, 0, "the row's fields in after; for MongoDB add the transform ExtractNewDocumentState")
	}
	for _, column := range e.withheld {
		// The value is in the row of the old key, which is deleted, and may be in another tablet.
		if created || e.row.Record.Header(oldKeyHeader) != nil || slices.Contains(e.key, column) {
			e.row.Fault.Got = unavailable + " for a key, or in a row whose key is new"
			return e.row.Stop(decode.MissingValue, column, 0, "the value: set REPLICA IDENTITY FULL for the source's table, then update this row there")
		}
		e.row.Keep(column)
	}
	return e.encoding.readEnvelope(value, false)
}

// withhold tells whether a column's value is the placeholder, and notes it.
func (e *events) withhold(column int, value []byte) bool {
	if !isUnavailable(value) && !(e.row.Options.Corrected() && isOtherUnavailable(value)) {
		return false
	}
	if !slices.Contains(e.withheld, column) {
		e.withheld = append(e.withheld, column)
	}
	return true
}

// delete takes the row's key from the value, or else from the record's key.
func (e *events) delete(value []byte) decode.Reason {
	_, reason := e.encoding.readRow(value, true)
	if reason == "" {
		reason = e.encoding.readEnvelope(value, true)
	}
	key := e.row.Record.Key
	if reason == "" && key != nil && slices.ContainsFunc(e.key, e.doubtful) {
		e.row.ClearColumns(e.key)
		if reason = e.encoding.readKey(key); reason != "" && e.row.Fault.Got == "" {
			e.row.Fault.Got = fmt.Sprintf("the record's key of %d bytes", len(key))
		}
	}
	if reason != "" {
		return reason
	}
	return e.wholeKey("a delete without this column", "the whole primary key: use the source's key, or set REPLICA IDENTITY FULL for the source's table")
}

// doubtful tells whether the database may not have sent a column of a deleted row. Debezium writes
// 1970 for such a time if it cannot be null. Tables with ranges often have one in their key.
func (e *events) doubtful(column int) bool {
	if e.lacks(column) {
		return true
	}
	k := &e.row.Columns[column]
	if k.Type.Kind != schema.Timestamp && k.Type.Kind != schema.Date {
		return false
	}
	values := k.View()
	return values.Value(e.row.Above).Int == 0
}

func (e *events) lacks(column int) bool { return e.row.Columns[column].Rows() == e.row.Above }

// tombstone fills the key of the row that a record without a value deletes.
func (e *events) tombstone(key []byte) decode.Reason {
	if key == nil {
		e.row.Fault.Got = "a tombstone without a key"
		return e.row.Stop(decode.BadKey, -1, 0, "a key: name its columns in Debezium's message.key.columns")
	}
	if len(e.key) == 0 {
		return ""
	}
	if reason := e.encoding.readKey(key); reason != "" {
		return reason
	}
	return e.wholeKey("a tombstone whose key lacks this column", "the whole primary key: use the source's key, or add the column to Debezium's message.key.columns")
}

func (e *events) wholeKey(got, want string) decode.Reason {
	if i := slices.IndexFunc(e.key, e.lacks); i >= 0 {
		e.row.Fault.Got = got
		return e.row.Stop(decode.BadKey, e.key[i], 0, want)
	}
	return ""
}
