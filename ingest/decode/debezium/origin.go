package debezium

// Several source tables in one topic: the columns that distinguish them.

import (
	"bytes"
	"slices"
	"strings"

	"nyala/ingest/decode"
)

// TableFields are the fields of an event's source that name its table, outermost first.
var TableFields = []string{"name", "db", "keyspace", "schema", "table", "collection"}

// RoutedField is the field that Debezium's topic routing adds to a key. It holds the table's
// original topic name, which ends with the schema, if any, and the table.
const RoutedField = "__dbz__physicalTableIdentifier"

// tableField returns which of TableFields a column takes, from the envelope or from a field or
// header that ExtractNewRecordState added. It returns "" if there is none.
func tableField(o *decode.Options, column int) string {
	name, _ := strings.CutPrefix(o.Add[o.Schema.Columns[column].Name], "headers.")
	if inRow, _ := paths(o, column); len(inRow) == 1 {
		name = inRow[0]
	}
	name, added := strings.CutPrefix(name, flatPrefix)
	name = strings.TrimPrefix(name, "source_")
	if added && slices.Contains(TableFields, name) {
		return name
	}
	return ""
}

// NamesTable reports whether a column takes a part of the name of the source table.
func NamesTable(o *decode.Options, column int) bool {
	name := o.Schema.Columns[column].Name
	return tableField(o, column) != "" || (o.Add[name] == "key" && name == RoutedField)
}

// originColumns computes decode.Event.Origin.
func originColumns(o *decode.Options) (columns []int) {
	for i, c := range o.Schema.Columns {
		add := o.Add[c.Name]
		constantKey := strings.HasPrefix(add, decode.ConstantPrefix) && slices.Contains(o.Schema.Key, i)
		if !o.Unread[i] && (NamesTable(o, i) || add == "topic" || constantKey) {
			columns = append(columns, i)
		}
	}
	return columns
}

// routedOrigin returns the value of each keyOrigin column according to the record's key, or nil
// unless the key has them all.
func (e *events) routedOrigin() (values [][]byte, reason decode.Reason) {
	var names [][]byte
	reason = e.encoding.eachOfKey(e.row.Record.Key, func(name, value []byte, _ bool) {
		if string(name) == RoutedField {
			names = bytes.Split(word(value), []byte("."))
		}
	})
	if reason != "" || len(names) < 3 { // a shorter one comes from key.field.replacement
		return nil, reason
	}
	for _, column := range e.keyOrigin {
		switch tableField(&e.row.Options, column) {
		case "table", "collection":
			values = append(values, names[len(names)-1])
		case "schema":
			values = append(values, names[len(names)-2])
		default:
			return nil, ""
		}
	}
	return values, ""
}

// tombstoneOfOrigin fills a tombstone's key if the primary key has columns that name the source
// table.
//
// It skips a tombstone that does not name its table, because it only repeats the preceding
// delete. requireDeletes rejects the streams in which that does not hold.
func (e *events) tombstoneOfOrigin(key []byte) decode.Reason {
	origin, reason := e.routedOrigin()
	switch {
	case reason != "":
		return reason
	case origin == nil:
		return decode.NoRow
	case len(e.keyOrigin) < len(e.key):
		if reason := e.readKey(key); reason != "" {
			return reason
		}
	}
	for i, column := range e.keyOrigin {
		e.row.ClearColumns(e.keyOrigin[i : i+1])
		if reason := e.row.Took(column, 0, e.row.String(column, origin[i])); reason != "" {
			return reason
		}
	}
	return ""
}

// requireDeletes rejects a flattened row whose only delete would be a tombstone that is skipped or
// names another table.
func (e *events) requireDeletes() decode.Reason {
	if len(e.keyOrigin) == 0 || e.history || e.row.Record.Key == nil {
		return ""
	}
	if s := e.encoding.currentShape(); s.isEnvelope() || s.has[flatDeleted] {
		return ""
	}
	origin, reason := e.routedOrigin()
	for i, column := range e.keyOrigin {
		if reason == "" && (origin == nil || !bytes.Equal(origin[i], e.row.Last(column).Bytes)) {
			e.row.Fault.Got = "a flattened row whose tombstone would not name its source table"
			reason = e.row.Stop(decode.BadKey, column, 0,
				"the field __deleted: set delete.tombstone.handling.mode=rewrite for ExtractNewRecordState")
		}
	}
	return reason
}
