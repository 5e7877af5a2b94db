package decode

// The version of a row or a delete, in a table with a version column.

import (
	"slices"
	"time"

	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// ReadsInDelete reports whether a column is read from a value that is marked as deleted.
func (o *Options) ReadsInDelete(column int) bool {
	return slices.Contains(o.Schema.Key, column) || o.Schema.Columns[column].IsVersion
}

// noVersion rejects a row without a version, which could neither win nor lose against another.
func (row *Row) noVersion(column int) Reason {
	row.Fault.Got = GotNothing
	return row.Stop(MissingValue, column, 0, "a value, because it is the table's version_column")
}

// dropBlankVersion removes a version that may be a placeholder from a delete, which would otherwise
// be ignored as outdated. For a field that the database did not send, Debezium writes zero, 1970 in
// some zone, or the column's default, which for a counter is 0 or 1.
func (row *Row) dropBlankVersion() {
	column := row.Options.Schema.VersionColumn()
	if column < 0 || !row.Options.Changes {
		return
	}
	most := int64(0)
	if row.Columns[column].Type.Kind == schema.Timestamp {
		most = (24 * time.Hour).Microseconds()
	} else if recordformat.Of(row.Options.Format).Debezium {
		most = 1
	}
	if v := row.Last(column).Int; -most <= v && v <= most {
		row.ClearColumns([]int{column})
	}
}
