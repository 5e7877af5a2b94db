package decode

// The fields of a record or of its schema, for tables that follow their records.

import (
	"fmt"
	"strings"

	"nyala/store/schema"
)

// Field is a field of a record, and the column that would hold it.
type Field struct {
	Name     string
	Aliases  []string    // its former names, by its schema; they count in edition 2
	Type     schema.Type // zero: unknown, as of a null in JSON
	Optional bool
	Fields   []Field // of a nested record, whose Type is json
}

// String is the field on one line, with its aliases after its name.
func (f Field) String() string {
	return fmt.Sprintf("{%s %v %t %v}", strings.Join(append([]string{f.Name}, f.Aliases...), "|"), f.Type, f.Optional, f.Fields)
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
