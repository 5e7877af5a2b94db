package decode

// The fields of a record or of its schema, for tables that follow their records.

import "nyala/store/schema"

// Field is a field of a record, and the column that would hold it.
type Field struct {
	Name     string
	Type     schema.Type // zero: unknown, as of a null in JSON
	Optional bool
	Fields   []Field // of a nested record, whose Type is json
}

// FieldLister is a Format that can list the fields of the value that it decoded last, also of one
// that it refused. With Options.Evolve the table is compared with them after each record.
//
// A format with schemas returns the same slice for the same schema, so that it is compared once. A
// format without lists only the fields that no column takes, and numbers that are too large for
// their columns. A slice is never changed once it was returned. The list depends on the record and
// the options alone, as all that decides about a record does.
type FieldLister interface {
	Fields() []Field
}
