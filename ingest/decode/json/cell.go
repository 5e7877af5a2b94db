package json

// Converting one JSON value to its column.

import (
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// cell appends the value at i, which is not null, to one column.
func (d *Decoder) cell(s []byte, i, column, depth int) (next int, reason decode.Reason) {
	// The fast paths report no errors. Whatever they decline is read again by slowCell.
	builder := &d.Columns[column]
	//nyala:allow kinds the other kinds take the general path
	switch builder.Type.Kind {
	case schema.Int64:
		if v, next, ok := decode.FastInt(s, i); ok {
			builder.AppendInt(v)
			d.Filled++
			return next, ""
		}
	case schema.Int8, schema.Int16, schema.Int32:
		if v, next, ok := decode.FastInt(s, i); ok && decode.Fits(builder.Type.Kind, v) {
			builder.AppendInt(v)
			d.Filled++
			return next, ""
		}
	case schema.Timestamp:
		if v, next, ok := decode.FastInt(s, i); ok {
			if v, ok = d.WholeTime(column, v); ok {
				builder.AppendInt(v)
				d.Filled++
				return next, ""
			}
		}
	case schema.Float64:
		if v, next, ok := decode.FastFloat(s, i); ok {
			builder.AppendFloat(v)
			d.Filled++
			return next, ""
		}
	case schema.String:
		if !d.emptyNull(s, i, column) {
			next = decode.CopyString(s, i, builder)
			if next > 0 {
				d.Filled++
				return next, ""
			}
		}
	}

	if next, reason = d.slowCell(s, i, column, depth); reason != "" {
		return d.misfit(reason, s, i, depth, column)
	}
	return next, ""
}

// slowCell appends any value that the column accepts, and otherwise returns the reason.
func (d *Decoder) slowCell(s []byte, i, column, depth int) (next int, reason decode.Reason) {
	builder := &d.Columns[column]
	switch {
	case i >= len(s):
		return 0, d.Stop(decode.BadSyntax, column, i, "a value")
	case builder.Type.Kind == schema.JSON:
		if next, reason = decode.SkipValue(s, i, depth); reason == "" {
			builder.AppendBytes(s[i:next])
		}
	case s[i] == '"':
		if d.emptyNull(s, i, column) {
			d.Null(column)
			return i + 2, ""
		}
		var text []byte
		if text, next, reason = decode.StringAt(s, i, &d.scratch); reason == "" {
			reason = d.Text(column, text)
		}
		if reason == decode.BadType && len(text) == 0 && d.table[column].Nullable {
			d.Refuse(reason, builder.Type.String()+"; empty_as_null treats empty text as null")
		}
	case builder.Type.Kind == schema.Float32 || builder.Type.Kind == schema.Float64:
		// NaN and Infinity are not JSON, so SkipValue would reject them.
		if n := decode.NamedLength(s, i); n > 0 {
			next, reason = i+n, d.Text(column, s[i:i+n])
			break
		}
		fallthrough
	default:
		if next, reason = decode.SkipValue(s, i, depth); reason == "" {
			reason = d.Unquoted(column, s[i:next])
		}
	}

	if reason != "" {
		return 0, d.Stop(reason, column, i, "")
	}
	d.Filled++
	return next, ""
}

// emptyNull reports whether the string at i is empty and means null.
func (d *Decoder) emptyNull(s []byte, i, column int) bool {
	return d.Options.EmptyAsNull && i+1 < len(s) && s[i+1] == '"' && d.table[column].Nullable
}

// Describe implements decode.Format.
func (d *Decoder) Describe(s []byte, i int) string { return decode.DescribeJSON(s, i) }
