package hbase

// Qualifiers that are data, which fill the last columns of the primary key.

import (
	"errors"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// qualifiers reads one family into a table with qualifier columns.
type qualifiers struct {
	cell   string  // of the values: the family and a colon
	layout *Layout // nil in a probe that reads none of the columns
	zero   []byte  // the JSON members of a family delete
}

// newQualifiers returns nil for any other table.
func newQualifiers(o *decode.Options) (q *qualifiers, err error) {
	s := o.Schema
	if (s.Qualifiers == 0) != (len(o.HBase.Qualifier) == 0) {
		return nil, &decode.SettingError{Setting: "hbase", Err: errors.New("qualifier and the table's qualifier_columns need each other")}
	} else if s.Qualifiers == 0 {
		return nil, nil
	}
	q, read := &qualifiers{cell: s.Family()}, false
	for _, position := range s.QualifierColumns() {
		c := &s.Columns[position]
		unusable := fmt.Errorf("column %s is a part of the qualifier, which the delete of a row does not have", c.Name)
		if !o.Probe && slices.Contains(o.Tested, position) {
			return nil, &decode.SettingError{Setting: "where", Err: unusable}
		}
		if slices.Contains(o.Hashed, c.Name) {
			return nil, &decode.SettingError{Setting: "hash_columns", Err: unusable}
		}
		q.zero = append(decode.AppendQuoted(q.zero, []byte(c.Name)), ':')
		q.zero = append(c.AppendJSON(q.zero, schema.ZeroQualifier(c.Type)), ',')
		read = read || o.Path(position) != nil
	}
	if read {
		q.layout, err = NewLayout("qualifier", o.HBase.Qualifier, o)
	}
	return q, err
}

// cellOf returns the name that a record has in the cell versions, and whether it is of the family.
func (q *qualifiers) cellOf(r *Record) (cell string, ofFamily bool) {
	switch {
	case q == nil || escape(r.Family)+":" != q.cell:
		return r.Cell(), false
	case r.deletesFamily():
		return batch.AllQualifiers, true
	}
	return q.cell, true
}

// append appends a JSON member and a comma for each column.
func (q *qualifiers) append(dst []byte, r *Record) ([]byte, error) {
	if r.deletesFamily() || q.layout == nil {
		return append(dst, q.zero...), nil
	}
	return q.layout.Append(dst, r.Qualifier)
}
