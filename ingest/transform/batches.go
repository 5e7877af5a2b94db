package transform

// Batches, whose elements are transformed one by one.

import (
	"bytes"
	"fmt"
	"iter"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Elements is Decode for each element of a batch. The Format must be a *decode.Batches. A record
// that is empty or cannot be split yields one error.
func (d *Decoder) Elements(r *decode.Record, rows *batch.Builder) iter.Seq2[batch.Op, error] {
	return func(yield func(batch.Op, error) bool) {
		batches := d.Format.(*decode.Batches)
		defer d.release(batches)
		if d.events != nil {
			var err error
			if r, err = d.events.Open(r, d.Format.AsRow().Options.Changes); err != nil {
				yield(0, err)
				return
			}
		}
		for r.Element = 0; r.Element < max(batches.Len(), 1); r.Element++ {
			op, err := d.decodeOpened(r, rows)
			if bad, ok := err.(*decode.BadRecord); ok && batches.Len() > 0 {
				bad.Got += fmt.Sprintf(" for element %d", r.Element)
			}
			if !yield(op, err) {
				return
			}
		}
	}
}

// Len returns the number of elements in the batch that Elements is reading.
func (d *Decoder) Len() int { return d.Format.(*decode.Batches).Len() }

// Rowless returns the number of its enclosing elements that have no rows.
func (d *Decoder) Rowless() int { return d.Format.(*decode.Batches).Rowless() }

// common holds the long values that the rows of a batch share. They are transformed once, and
// copied only into the rows that are kept. Otherwise the time would be quadratic in the record's size.
// A nil common holds none.
type common struct {
	columns []int
	values  map[int]commonValue // by column; each is kept while its column is deferred
}

type commonValue struct {
	tested []byte // as the filter sees it
	stored schema.Value
}

// commonBytesMin is the length from which that saves time.
const commonBytesMin = 128

// noteCommon takes the long common values from the last row, before it is transformed.
func (d *Decoder) noteCommon(rows *batch.Builder) {
	for _, column := range d.common.columns {
		v, kept := last(&rows.Columns[column])
		if kept || len(v.Bytes) < commonBytesMin || d.common.has(column) {
			continue
		}
		text := bytes.Clone(v.Bytes)
		for i := 0; d.remover != nil && i < len(d.remover.removals); i++ {
			if removal := d.remover.removals[i]; removal.column == column {
				text = d.remover.without(nil, text, removal.path)
			}
		}
		stored := d.hasher.hide(d.hasher.hidingOf(column), batch.Upsert, schema.Value{Bytes: text})
		stored.Bytes = bytes.Clone(stored.Bytes)
		d.common.values[column] = commonValue{tested: text, stored: stored}
		d.Format.(*decode.Batches).Defer(column)
	}
}

func (c *common) has(column int) bool { return c != nil && c.values[column].tested != nil }

// tested returns what the filter sees in place of a column's value.
func (c *common) tested(column int, v schema.Value) schema.Value {
	if len(v.Bytes) > 0 && c.has(column) {
		v.Bytes = c.values[column].tested
	}
	return v
}

// fill puts the values into the last row, unless the filter has emptied their columns.
func (c *common) fill(rows *batch.Builder) {
	for column, value := range c.values {
		if v, _ := last(&rows.Columns[column]); len(v.Bytes) > 0 {
			replace(&rows.Columns[column], value.stored)
		}
	}
}

func (d *Decoder) release(batches *decode.Batches) {
	if d.common != nil {
		clear(d.common.values)
	}
	batches.Release()
	if d.events != nil {
		d.events.Release()
	}
	if d.filter != nil {
		if probe, ok := d.filter.probe.(*decode.Batches); ok {
			probe.Release()
		}
		if d.filter.fields != nil {
			d.filter.fields.release()
		}
	}
	if d.counter != nil {
		d.counter.release()
	}
}
