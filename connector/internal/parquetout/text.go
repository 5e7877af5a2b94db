package parquetout

// UUIDs as text, for engines that reject Parquet's UUID type.

import (
	"encoding/hex"
	"fmt"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	// uuidLength is the length of a UUID as text: 32 hexadecimal digits and four dashes. The text
	// sorts in the same order as the UUID.
	uuidLength = 36
	uuidBytes  = 16

	// slackBytes is padding after a column's values, because word-sized reads may pass the end.
	slackBytes = 64
)

var textType = schema.Type{Kind: schema.String}

// TextSchema returns s with its UUID columns and fields converted to strings.
func TextSchema(s *schema.Schema) *schema.Schema {
	out := *s
	out.Columns = schema.Clone(s.Columns)
	for c := range schema.Walk(out.Columns) {
		if c.Type.Kind != schema.UUID {
			continue
		}
		if c.Default != nil && !c.Default.Null {
			c.Default = &schema.Value{Bytes: schema.AppendUUID(nil, c.Default.Bytes)}
		}
		c.Type = textType
	}
	return &out
}

// TextBatch returns b with its UUID columns and fields converted to strings. s describes the nested
// columns.
func TextBatch(s *schema.Schema, b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i := range out.Columns {
		c := &out.Columns[i]
		if c.Type.Kind == schema.UUID {
			*c = textValues(c)
		} else if c.Type.Nested() && s.ByID(c.ID).Holds(schema.UUID) {
			*c = textCells(s.ByID(c.ID), c)
		}
	}
	return out
}

// textColumn converts the values of a column that holds UUIDs. The result may share their nulls.
func textColumn(c *schema.Column, values *batch.Column) batch.Column {
	if c.Type.Nested() {
		return textCells(c, values)
	}
	return textValues(values)
}

func textValues(uuids *batch.Column) batch.Column {
	out := *uuids
	out.Type = textType
	out.Values = make([]byte, 0, (uuids.Rows-uuids.Nulls)*uuidLength+slackBytes)
	out.Offsets = make([]int32, 1, uuids.Rows+1)
	for row := range uuids.Rows {
		if !uuids.IsNull(row) {
			out.Values = schema.AppendUUID(out.Values, uuids.Values[row*uuidBytes:][:uuidBytes])
		}
		out.Offsets = append(out.Offsets, int32(len(out.Values)))
	}
	return out
}

func textCells(c *schema.Column, cells *batch.Column) batch.Column {
	return mapCells(c, cells, func(dst []byte, t schema.Type, item []byte) []byte {
		if t.Kind == schema.UUID {
			return schema.AppendUUID(dst, item)
		}
		return append(dst, item...)
	})
}

// mapCells returns the cells of a nested column, with each value replaced by what leaf appends.
func mapCells(c *schema.Column, cells *batch.Column, leaf func(dst []byte, t schema.Type, item []byte) []byte) batch.Column {
	out := &batch.NewBuilder([]schema.Column{*c}, cells.Rows).Columns[0]
	for row := range cells.Rows {
		if cells.IsNull(row) {
			out.AppendNull()
		} else {
			out.AppendScratch(c.AppendCell(out.Scratch(), cells.Bytes(row), leaf))
		}
	}
	return out.View()
}

// uuidColumn is the inverse of textColumn.
func uuidColumn(c *schema.Column, texts *batch.Column) (_ batch.Column, err error) {
	if c.Type.Nested() {
		cells := mapCells(c, texts, func(dst []byte, t schema.Type, item []byte) []byte {
			if t.Kind != schema.UUID || err != nil {
				return append(dst, item...)
			}
			var uuid [uuidBytes]byte
			uuid, err = parseUUID(item)
			return append(dst, uuid[:]...)
		})
		return cells, err
	}

	out := &batch.NewBuilder([]schema.Column{*c}, texts.Rows).Columns[0]
	for row := range texts.Rows {
		if texts.IsNull(row) {
			out.AppendNull()
			continue
		}
		uuid, err := parseUUID(texts.Bytes(row))
		if err != nil {
			return batch.Column{}, err
		}
		out.AppendFixed16(uuid)
	}
	return out.View(), nil
}

// parseUUID parses what schema.AppendUUID appends.
func parseUUID(text []byte) (uuid [uuidBytes]byte, _ error) {
	if len(text) == uuidLength {
		digits := make([]byte, 0, 2*uuidBytes)
		for _, group := range [...][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
			digits = append(digits, group...)
		}
		if _, err := hex.Decode(uuid[:], digits); err == nil {
			return uuid, nil
		}
	}
	return uuid, fmt.Errorf("got %.40q, want a uuid: %w", text, rowset.ErrCorrupt)
}
