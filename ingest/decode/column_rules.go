package decode

// Applies a column's round and from. Connectors, direct writes, loads, replays and rebuilds all pass
// here, so that a column has the same value whichever way its row came.

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"nyala/internal/jsonpath"
	"nyala/internal/rounding"
	"nyala/store/batch"
	"nyala/store/schema"
)

// columnRules has what a Row needs for such columns.
type columnRules struct {
	rounded  []int // the columns with round that are not promoted
	promoted []promotedColumn
	// values converts promoted values. It is not the record's own Row, because it must neither rescue a
	// value nor let a struct evolve.
	values  Row
	json    []byte // scratch for the JSON of a typed value
	unquote []byte // scratch
}

// promotedColumn is a column with schema.Column.From.
type promotedColumn struct {
	position, source int
	steps            []schema.OriginStep
	// shared is the JSON of its last value, if records are batches. The next rows use it while their source
	// has only a placeholder (Batches.Defer).
	shared []byte
}

// newColumnRules returns nil if there is nothing to do. It must run after the row's times are compiled.
func newColumnRules(row *Row) (*columnRules, error) {
	o, r := &row.Options, &columnRules{}
	for i := range o.Schema.Columns {
		switch c := &o.Schema.Columns[i]; {
		case o.Unread[i]:
		case c.From != "":
			origin, err := o.Schema.OriginOf(c.From)
			if err != nil {
				return nil, fmt.Errorf("decode: column %s: from: %w", c.Name, err)
			}
			r.promoted = append(r.promoted, promotedColumn{position: i, source: o.Schema.SourceOf(c), steps: origin.Steps})
		case c.Round.IsSet():
			r.rounded = append(r.rounded, i)
		}
	}
	if r.rounded == nil && r.promoted == nil {
		return nil, nil
	}
	r.values = Row{Options: Options{Schema: o.Schema, Rules: o.Rules, EmptyAsNull: o.EmptyAsNull}, times: row.times}
	r.values.nesting = newNesting(&r.values)
	return r, nil
}

// ApplyColumnRules is for a caller that has appended a complete row to Columns without Decode. It fills
// the promoted columns, whatever they have, and rounds the times. After an error, the row is incomplete.
func (row *Row) ApplyColumnRules() error {
	row.ClearFault()
	if row.rules == nil || row.applyColumnRules(false) == "" {
		return nil
	}
	return fmt.Errorf("column %s: got %s, want %s", row.Options.Schema.Columns[row.Fault.Column].Name, row.Fault.Got, row.Fault.Want)
}

// applyColumnRules changes the last row, which is complete.
func (row *Row) applyColumnRules(deletion bool) Reason {
	for _, column := range row.rules.rounded {
		roundLast(&row.Columns[column], row.times[column].rounder)
	}
	for i := 0; i < len(row.rules.promoted) && !deletion; i++ {
		if reason := row.promote(&row.rules.promoted[i]); reason != "" {
			return reason
		}
	}
	return ""
}

// roundLast rounds the last value of a timestamp or date column.
func roundLast(k *batch.ColumnBuilder, r *rounding.Rounder) {
	if k.LastIsNull() || k.KeepsLast() {
		return
	}
	var rounded int64
	if k.Type.Kind == schema.Date {
		rounded = r.Date(int64(k.LastInt32()))
	} else {
		rounded = max(r.Time(k.LastInt64()), timeMin)
	}
	k.Truncate(k.Rows() - 1)
	k.AppendInt(rounded)
}

// promote fills a column from its source. If the row keeps its stored source, it keeps the column too.
//
// A direct write may have a value for the column, so that a row can be read and written back. It must be
// the right one, or it would be lost silently.
func (row *Row) promote(p *promotedColumn) Reason {
	k, c := &row.Columns[p.position], &row.Options.Schema.Columns[p.position]
	keeps, given := row.Columns[p.source].KeepsLast(), schema.Null
	if row.Options.CurrentNames && !k.KeepsLast() {
		given = lastValue(k)
		given.Bytes = bytes.Clone(given.Bytes)
		if keeps {
			return row.rejectGiven(p, "a value without column "+row.Options.Schema.Columns[p.source].Name)
		}
	}
	k.Truncate(k.Rows() - 1)
	if reason := row.appendPromoted(p); reason != "" {
		return reason
	}
	if c.Round.IsSet() {
		roundLast(k, row.times[p.position].rounder)
	}
	if keeps {
		k.KeepLast()
	}
	if !given.Null && schema.Compare(c.Type, given, lastValue(k)) != 0 {
		return row.rejectGiven(p, "another value than "+c.From+" has")
	}
	return ""
}

func (row *Row) rejectGiven(p *promotedColumn, got string) Reason {
	row.Fault.Got = got
	return row.Stop(BadType, p.position, 0, "no value, because the column is filled from "+row.Options.Schema.Columns[p.position].From)
}

// appendPromoted appends what the source has at the column's path, converted like a field of JSON.
func (row *Row) appendPromoted(p *promotedColumn) Reason {
	r, k, value := row.rules, &row.Columns[p.position], p.shared
	if !slices.Contains(row.deferred, p.source) {
		value = r.find(&row.Options.Schema.Columns[p.source], lastValue(&row.Columns[p.source]), p.steps)
		if row.Options.Rows != "" {
			p.shared = append(p.shared[:0], value...)
		}
	}
	defer r.release()
	r.values.Columns, r.values.Above = row.Columns, k.Rows()
	r.values.ClearFault()
	if reason := r.convert(p.position, value); reason != "" {
		c := &row.Options.Schema.Columns[p.position]
		row.Fault.Got = cmp.Or(r.values.Fault.Got, kindOfJSON(value)) + " in " + c.From
		return row.Stop(reason, p.position, 0, cmp.Or(r.values.Fault.Want, r.values.Fault.hint, c.TypeText()))
	}
	if k.Rows() == r.values.Above {
		k.AppendNull()
	} else if k.Type.Layout() == schema.Bytes {
		row.Expanded += len(value)
	}
	return ""
}

// find returns the JSON of what a value of column c has at a path. It is empty if there is none.
func (r *columnRules) find(c *schema.Column, v schema.Value, steps []schema.OriginStep) []byte {
	if v.Null {
		return nil
	}
	item := v.Bytes
	for _, step := range steps {
		switch kind := c.Type.Kind; {
		case kind == schema.Struct:
			item, _ = schema.FieldOf(item, step.Field)
			c = &c.Fields[slices.IndexFunc(c.Fields, func(f schema.Column) bool { return f.ID == step.Field })]
		case kind == schema.Map:
			item, c = entryOf(item, step.Key), c.Element()
		default:
			item, _ = jsonpath.Member(item, step.Key)
		}
		if item == nil {
			return nil
		}
	}
	if c.Type.Kind == schema.JSON {
		return item
	}
	r.json = c.AppendRecordJSON(r.json[:0], schema.ItemValue(c.Type, item))
	return r.json
}

// entryOf returns the item that the cell of a map has for a key, or nil.
func entryOf(cell []byte, key string) []byte {
	for len(cell) > 0 {
		var name, item []byte
		name, cell = schema.NextItem(cell)
		item, cell = schema.NextItem(cell)
		if string(name) == key {
			return item
		}
	}
	return nil
}

// convert appends a JSON value to a column, or nothing if it is absent or means null.
func (r *columnRules) convert(column int, value []byte) Reason {
	switch k := &r.values.Columns[column]; {
	case len(value) == 0, string(value) == "null":
		return ""
	case k.Type.Kind == schema.JSON:
		k.AppendBytes(value)
		return ""
	case value[0] != '"':
		return r.values.Unquoted(column, value)
	}
	text, _, reason := StringAt(value, 0, &r.unquote)
	if reason != "" {
		return reason
	}
	return r.values.String(column, text)
}

// release drops the references to a chunk and to large values, which an idle decoder must not keep.
func (r *columnRules) release() {
	r.values.Columns = nil
	if max(cap(r.json), cap(r.unquote)) > removerScratchMax {
		r.json, r.unquote = nil, nil
	}
}

// kindOfJSON describes a value without showing it, because it may be sensitive.
func kindOfJSON(value []byte) string {
	switch value[0] {
	case '"':
		return fmt.Sprintf("a string of %d bytes", len(value)-2)
	case '{':
		return "an object"
	case '[':
		return "an array"
	case 't', 'f':
		return "true or false"
	}
	return "a number"
}

func lastValue(k *batch.ColumnBuilder) schema.Value {
	values := k.View()
	return values.Value(values.Rows - 1)
}
