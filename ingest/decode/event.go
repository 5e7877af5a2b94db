package decode

// Change events: their source table, the former key of an update, and the description of those that
// are not Debezium's.

import (
	"bytes"
	"slices"

	"nyala/internal/mirror"
	"nyala/store/schema"
)

// Event is the change event metadata of a Row. Envelopes and Debezium's formats use it.
type Event struct {
	// Origin lists the columns that name the source table of a record. No update changes them. The
	// format sets it once.
	Origin []int
	// Infinities enables the forms in event_times.go. The format sets it once.
	Infinities bool
	// Skips reports whether a field of the row is never rescued. The format sets it once; it may be nil.
	Skips func(name, value []byte) bool
	// Former tells Decode to read an update as the delete of its row's former key. The caller sets
	// it for a record that has set Moved.
	Former bool

	// These describe the last decoded record. Decode resets them.
	Moved     bool           // it is an update that may have changed the primary key
	Truncated []schema.Value // for a truncation: its values in Origin, null where absent
}

// SourceCheck compares change events with the source that their table mirrors.
type SourceCheck interface {
	// Active reports whether Admits must be called.
	Active() bool
	// Admits reports whether a record is to be decoded. If not, the format returns NoRow, and the
	// check's owner knows the outcome.
	Admits(*mirror.Event, *Record) bool
}

// ChecksSource reports whether a format must pass its events to Options.Check.
func (o *Options) ChecksSource() bool { return o.Check != nil && o.Check.Active() }

// Last returns a column's value from the current record, or null. It is valid until the column
// changes.
func (row *Row) Last(column int) schema.Value {
	if row.Columns[column].Rows() == row.Above {
		return schema.Null
	}
	values := row.Columns[column].View()
	return values.Value(row.Above)
}

// noteTruncated sets Event.Truncated.
func (row *Row) noteTruncated(r *Record) Reason {
	for i := range row.added {
		if a := &row.added[i]; slices.Contains(row.Event.Origin, a.column) {
			if reason := row.add(a, r); reason != "" {
				return reason
			}
		}
	}
	for _, column := range row.Event.Origin {
		v := row.Last(column)
		v.Bytes = bytes.Clone(v.Bytes)
		row.Event.Truncated = append(row.Event.Truncated, v)
	}
	return ""
}

// ChangeEnvelope is configs.Envelope, as the catalog stores it. Package translate/envelope applies it.
type ChangeEnvelope struct {
	Like     string   `json:"like,omitempty"`
	Op       string   `json:"op,omitempty"`
	Row      string   `json:"row,omitempty"`
	Before   string   `json:"before,omitempty"`
	Key      string   `json:"key,omitempty"`
	Types    string   `json:"types,omitempty"`
	Table    []string `json:"table,omitempty"`
	Only     string   `json:"only,omitempty"`
	Upsert   []string `json:"upsert,omitempty"`
	Merge    []string `json:"merge,omitempty"`
	Delete   []string `json:"delete,omitempty"`
	Truncate []string `json:"truncate,omitempty"`
	Skip     []string `json:"skip,omitempty"`

	BeforePrefix string `json:"before_prefix,omitempty"`
}

// EnvelopeLike returns the built-in envelope whose fields the JSON object at i has, or "".
func EnvelopeLike(s []byte, i int) string {
	has := map[string]bool{}
	for name, at := range FieldsOf(s, i) {
		has[string(name)] = true
		if string(name) == "metadata" && at < len(s) && s[at] == '{' {
			for inner := range FieldsOf(s, at) {
				has["metadata."+string(inner)] = true
			}
		}
	}
	namesTable := has["database"] && has["table"]
	switch {
	case has["isDdl"] && has["type"]:
		return "canal"
	case namesTable && has["type"] && has["ts"] && (has["data"] || has["sql"]):
		return "maxwell"
	case has["metadata.record-type"] && has["metadata.operation"]:
		return "dms"
	case has["op_type"] && has["table"] && (has["before"] || has["after"]):
		return "goldengate"
	case has["operationType"] && has["ns"] && has["_id"]:
		return "mongodb"
	}
	return ""
}
