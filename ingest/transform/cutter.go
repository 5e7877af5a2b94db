package transform

// Dropped fields: the columns that would take them, and json columns that contain them.

import (
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// droppedColumns returns the indexes of the columns whose fields are dropped.
func droppedColumns(o *decode.Options) map[int]bool {
	columns := map[int]bool{}
	for i := range o.Schema.Columns {
		if o.Format != "raw" && o.Dropped(o.Path(i)) { // a raw value is not a field
			columns[i] = true
		}
	}
	return columns
}

// cutter removes dropped fields from json columns.
type cutter struct {
	cuts []cut
	text []byte // scratch
	json decode.Cutter
}

// cut is one dropped field within a column.
type cut struct {
	column int
	path   []string // relative to the column's value
}

// scratchMax bounds the memory that a cutter keeps between records.
const scratchMax = 64 << 10

// newCutter returns nil if there is nothing to cut.
func newCutter(o *decode.Options) *cutter {
	var cuts []cut
	for i, column := range o.Schema.Columns {
		for _, path := range o.DropsInside(i) {
			if column.Type.Kind == schema.JSON { // the converter of a nested column cuts by itself
				cuts = append(cuts, cut{i, path})
			}
		}
	}
	if cuts == nil {
		return nil
	}
	return &cutter{cuts: cuts}
}

// apply removes the fields from the last row.
func (c *cutter) apply(rows *batch.Builder) {
	for _, cut := range c.cuts {
		k := &rows.Columns[cut.column]
		if v, kept := last(k); len(v.Bytes) > 0 && !kept {
			c.text = c.without(c.text[:0], v.Bytes, cut.path)
			replace(k, schema.Value{Bytes: c.text})
		}
	}
	if cap(c.text) > scratchMax {
		c.text = nil
	}
}

// without appends valid JSON without the field at a path.
func (c *cutter) without(dst, value []byte, path []string) []byte {
	return c.json.Without(dst, value, path)
}
