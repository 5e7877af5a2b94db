package decode

// The conversions of text and numbers under FirstRules.

import (
	"encoding/base64"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// The behaviour of this file must never change: records that were decoded under these rules are
// read again after an upgrade. It can be deleted once no release with an upgrade path uses them.

// firstNumber appends a number. text must be a JSON number.
func (row *Row) firstNumber(column int, text []byte) Reason {
	k := &row.Columns[column]
	if k.Type.Kind == schema.Timestamp {
		v, reason := exact(text, microScale[row.times[column].unit])
		return appendInt(k, v, reason)
	}
	return appendNumber(k, text)
}

// firstText appends the content of a string.
func (row *Row) firstText(column int, text []byte) Reason {
	builder := &row.Columns[column]
	switch kind := builder.Type.Kind; kind {
	case schema.String:
		builder.AppendBytes(text)
		return ""
	case schema.Binary:
		return firstBase64(builder, text)
	case schema.UUID:
		var u [16]byte
		if !ParseUUID(&u, text) {
			return BadType
		}
		builder.AppendFixed16(u)
		return ""
	case schema.Date:
		v, reason := parseDate(text)
		return appendInt(builder, v, reason)
	case schema.Timestamp:
		if !IsNumber(text) {
			v, truncated, reason := parseTimestamp(text)
			if truncated {
				reason = Inexact
			}
			return appendInt(builder, v, reason)
		}
	case schema.Float32, schema.Float64:
		if v, ok := namedFloat(text); ok {
			builder.AppendFloat(v)
			return ""
		}
	case schema.Bool:
		return BadType
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Decimal, schema.JSON, schema.List, schema.Map,
		schema.Struct:
	}

	// What remains can only be a number in quotes, which is converted like one without.
	if !IsNumber(text) {
		return BadType
	}
	return row.firstNumber(column, text)
}

func firstBase64(k *batch.ColumnBuilder, text []byte) Reason {
	// FirstRules reject line breaks, which package base64 would skip.
	if slices.ContainsFunc(text, func(c byte) bool { return c == '\n' || c == '\r' }) {
		return BadType
	}
	grown, err := strictBase64.AppendDecode(k.Scratch(), text)
	if err != nil {
		return BadType
	}
	k.AppendScratch(grown)
	return ""
}

var strictBase64 = base64.StdEncoding.Strict()
