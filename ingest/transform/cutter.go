package transform

// Dropped fields: the columns that would take them, and json columns that hold them.

import (
	"bytes"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// droppedColumns are the columns whose fields are dropped, by position.
func droppedColumns(o *decode.Options) map[int]bool {
	columns := map[int]bool{}
	for i := range o.Schema.Columns {
		if o.Format != "raw" && o.Dropped(o.Path(i)) { // a raw value is no field
			columns[i] = true
		}
	}
	return columns
}

// cutter cuts dropped fields out of json columns.
type cutter struct {
	cuts       []cut
	text, name []byte // scratch
}

// cut is one dropped field within a column.
type cut struct {
	column int
	path   []string // from the column's value
}

// scratchMax bounds the memory that a cutter keeps between records.
const scratchMax = 64 << 10

// newCutter returns nil if there is nothing to cut.
func newCutter(o *decode.Options) *cutter {
	var cuts []cut
	for i, column := range o.Schema.Columns {
		above := o.Path(i)
		if above == nil || column.Type.Kind != schema.JSON {
			continue
		}
		if o.Format == "raw" {
			above = nil // the column has the whole value
		}
		for _, path := range o.DroppedPaths() {
			if len(path) > len(above) && slices.Equal(path[:len(above)], above) {
				cuts = append(cuts, cut{i, path[len(above):]})
			}
		}
	}
	if cuts == nil {
		return nil
	}
	return &cutter{cuts: cuts}
}

// apply cuts the fields out of the last row.
func (c *cutter) apply(rows *batch.Builder) {
	for _, cut := range c.cuts {
		k := &rows.Columns[cut.column]
		if v, kept := last(k); len(v.Bytes) > 0 && !kept {
			c.text = c.without(c.text[:0], v.Bytes, cut.path)
			replace(k, schema.Value{Bytes: c.text})
		}
	}
	if cap(c.text)+cap(c.name) > scratchMax {
		c.text, c.name = nil, nil
	}
}

// without appends valid JSON without the field at a path. The path goes into every element of an array.
func (c *cutter) without(dst, value []byte, path []string) []byte {
	if value[0] == '"' {
		return c.withoutInText(dst, value, path)
	}
	if value[0] != '{' && value[0] != '[' {
		return append(dst, value...)
	}
	dst = append(dst, value[0])
	for m := decode.MembersOf(value); m.Next(); {
		switch {
		case m.Name == nil:
			dst = c.without(dst, m.Value, path)
		case string(c.unquote(m.Name)) != path[0]:
			dst = append(append(append(dst, m.Name...), ':'), m.Value...)
		case len(path) > 1:
			dst = c.without(append(append(dst, m.Name...), ':'), m.Value, path[1:])
		default:
			continue
		}
		dst = append(dst, ',')
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), value[0]+2) // in ASCII, } and ] are two behind { and [
}

// withoutInText follows a path into an object that is the text of a string, as paths of columns do.
func (c *cutter) withoutInText(dst, value []byte, path []string) []byte {
	text := bytes.TrimSpace(c.unquote(value))
	if end, reason := decode.SkipValue(text, 0, 0); reason != "" || end != len(text) || text[0] != '{' {
		return append(dst, value...)
	}
	return decode.AppendQuoted(dst, c.without(nil, bytes.Clone(text), path))
}

// unquote is the content of a valid string. It is valid until the next call.
func (c *cutter) unquote(quoted []byte) []byte {
	c.name, _ = decode.AppendUnescaped(c.name[:0], quoted[1:len(quoted)-1])
	return c.name
}
