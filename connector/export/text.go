package export

// UUIDs as text, for engines that reject Parquet's UUID type.

import (
	"nyala/store/batch"
	"nyala/store/schema"
)

// uuidLength is the length of a UUID as text: 32 hexadecimal digits and four dashes. The text sorts
// in the same order as the UUID.
const uuidLength = 36

// textSchema returns s with its UUID columns and fields converted to strings.
func textSchema(s *schema.Schema) *schema.Schema {
	out := *s
	out.Columns = schema.Clone(s.Columns)
	for c := range schema.Walk(out.Columns) {
		if c.Type.Kind != schema.UUID {
			continue
		}
		if c.Default != nil && !c.Default.Null {
			c.Default = &schema.Value{Bytes: schema.AppendUUID(nil, c.Default.Bytes)}
		}
		c.Type = schema.Type{Kind: schema.String}
	}
	return &out
}

// textBatch returns b with its UUID columns and fields converted to strings. s describes the nested
// columns.
func textBatch(s *schema.Schema, b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: append([]batch.Column{}, b.Columns...)}
	for i := range out.Columns {
		c := &out.Columns[i]
		if c.Type.Nested() && s.ByID(c.ID).Holds(schema.UUID) {
			*c = textCells(s.ByID(c.ID), c)
		}
		if c.Type.Kind != schema.UUID {
			continue
		}
		in := c.Values
		c.Type, c.Values, c.Offsets = schema.Type{Kind: schema.String}, make([]byte, 0, b.Rows*uuidLength+slackBytes),
			make([]int32, 1, b.Rows+1)
		for row := range b.Rows {
			if !c.IsNull(row) {
				c.Values = schema.AppendUUID(c.Values, in[row*16:row*16+16])
			}
			c.Offsets = append(c.Offsets, int32(len(c.Values)))
		}
	}
	return out
}

func textCells(c *schema.Column, cells *batch.Column) batch.Column {
	out := &batch.NewBuilder([]schema.Column{*c}, cells.Rows).Columns[0]
	for row := range cells.Rows {
		if cells.IsNull(row) {
			out.AppendNull()
			continue
		}
		out.AppendScratch(c.AppendCell(out.Scratch(), cells.Bytes(row), func(dst []byte, t schema.Type, item []byte) []byte {
			if t.Kind == schema.UUID {
				return schema.AppendUUID(dst, item)
			}
			return append(dst, item...)
		}))
	}
	return out.View()
}

// slackBytes is padding after a column's values, because word-sized reads may pass the end.
const slackBytes = 64
