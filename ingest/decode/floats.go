package decode

// Floats for columns of exact numbers.

import (
	"math"
	"slices"
	"strings"

	"nyala/store/schema"
)

// NeedsAllDigits reports whether a float is an integer that a column must get exactly. The shortest
// text that identifies the float may be another integer.
func NeedsAllDigits(column schema.Kind, v float64) bool {
	return v == math.Trunc(v) && (isInteger(column) || column == schema.Decimal || column == schema.Timestamp)
}

// MayHaveFloatTwin reports whether a float64 column can take the values that do not fit a column.
// Avro promotes integers to floats, but Iceberg does not, so the column cannot change its type. A
// column that a condition tests has no twin: its null would silently drop the row.
func (o *Options) MayHaveFloatTwin(column int) bool {
	c := &o.Schema.Columns[column]
	return isInteger(c.Type.Kind) && c.Nullable && !c.IsVersion && !o.Probe && !slices.Contains(o.Tested, column) &&
		strings.HasSuffix(o.Format, "avro") && o.Since(FourthRules)
}

// hasFloatTwin reports whether schema evolution has added such a column.
func (row *Row) hasFloatTwin(column int) bool {
	o := &row.Options
	for i := len(o.Schema.Columns) - 1; i >= 0 && o.MayHaveFloatTwin(column); i-- {
		if c := &o.Schema.Columns[i]; c.Type.Kind == schema.Float64 && c.Field != "" && slices.Equal(o.Path(i), o.Path(column)) {
			return true
		}
	}
	return false
}
