package transform

// Dropped fields: the columns that would take them, and json columns that contain them.

import (
	"nyala/ingest/decode"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// droppedColumns returns the indexes of the columns whose fields are dropped.
func droppedColumns(o *decode.Options) map[int]bool {
	columns := map[int]bool{}
	for i := range o.Schema.Columns {
		if !recordformat.Of(o.Format).Opaque && o.Dropped(o.Path(i)) { // a raw value is not a field
			columns[i] = true
		}
	}
	return columns
}

// remover removes dropped fields from json columns.
type remover struct {
	removals []removal
	text     []byte // scratch
	json     decode.Cutter
}

// removal is one dropped field within a column.
type removal struct {
	column int
	path   []string // relative to the column's value
}

// scratchMax bounds the memory that a cutter keeps between records.
const scratchMax = 64 << 10

// newRemover returns nil if there is nothing to remove.
func newRemover(o *decode.Options) *remover {
	var removals []removal
	for i, column := range o.Schema.Columns {
		for _, path := range o.DropsInside(i) {
			if column.Type.Kind == schema.JSON { // the converter of a nested column removes its own
				removals = append(removals, removal{column: i, path: path})
			}
		}
	}
	if removals == nil {
		return nil
	}
	return &remover{removals: removals}
}

// apply removes the fields from the last row.
func (c *remover) apply(rows *batch.Builder) {
	for _, removal := range c.removals {
		k := &rows.Columns[removal.column]
		if v, kept := last(k); len(v.Bytes) > 0 && !kept {
			c.text = c.without(c.text[:0], v.Bytes, removal.path)
			replace(k, schema.Value{Bytes: c.text})
		}
	}
	if cap(c.text) > scratchMax {
		c.text = nil
	}
}

// without appends valid JSON without the field at a path.
func (c *remover) without(dst, value []byte, path []string) []byte {
	return c.json.Without(dst, value, path)
}
