package transform

// Counting: the columns with merge: count.

import (
	"fmt"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// counter gives each counted column the value 1 if the record has a value in the column's field. To the
// table, such a column is a sum.
type counter struct {
	*fieldReader
	columns []int
}

// newCounter returns nil if no column is counted. It adds the counted fields to the known ones of o.
func newCounter(o *decode.Options, newFormat func(decode.Options) (decode.Format, error)) (_ *counter, err error) {
	c := &counter{}
	for _, name := range o.Counted {
		if i := o.Schema.Position(name); i >= 0 && o.FieldPath(i) != nil {
			c.columns = append(c.columns, i)
			ignoreField(o, o.FieldPath(i))
		}
	}
	if c.columns == nil {
		return nil, nil
	}

	if c.fieldReader, err = newFieldReader(*o, withNullable(o.Schema, nil), c.columns, newFormat); err != nil {
		return nil, &decode.SettingError{Setting: "format", Err: fmt.Errorf("merge: count cannot be used: %w", err)}
	}
	return c, nil
}

// apply counts the last row. On error the row is removed.
func (c *counter) apply(r *decode.Record, rows *batch.Builder, absences *decode.Absences) error {
	if err := c.read(r); err != nil {
		rows.Truncate(rows.Rows() - 1)
		return err
	}
	for _, column := range c.columns {
		// A sum takes an empty string for null, and the count must agree with it.
		if v := c.value(column); len(v) > 0 && string(v) != `""` {
			replace(&rows.Columns[column], schema.Value{Int: 1})
			absences.Filled(column) // the format has not read the field, so it took the column for absent
		}
	}
	return nil
}
