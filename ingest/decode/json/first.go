package json

// Decoding a JSON value under FirstRules. The behaviour of this file must never change;
// decode/first.go explains why.

import (
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// firstCell appends any value that a column accepts under FirstRules, and otherwise returns the
// reason.
func (d *Decoder) firstCell(s []byte, i, column, depth int) (next int, reason decode.Reason) {
	builder := &d.Columns[column]
	switch {
	case builder.Type.Kind == schema.JSON:
		if next, reason = decode.SkipValue(s, i, depth); reason == "" {
			builder.AppendBytes(s[i:next])
		}
	case i >= len(s):
		return 0, d.Stop(decode.BadSyntax, column, i, "a value")
	case s[i] == '"':
		var text []byte
		if text, next, reason = decode.StringAt(s, i, &d.scratch); reason == "" {
			reason = d.Text(column, text)
		}
	case s[i] == '-' || (s[i] >= '0' && s[i] <= '9'):
		if next, reason = decode.SkipValue(s, i, depth); reason == "" {
			reason = d.Number(column, s[i:next])
		}
	case builder.Type.Kind == schema.Bool && (s[i] == 't' || s[i] == 'f') && decode.LiteralLength(s, i) > 0:
		builder.AppendBool(s[i] == 't')
		next = i + decode.LiteralLength(s, i)
	default:
		// No column takes this value. It is still validated, so that bad syntax is reported as
		// such.
		if _, reason = decode.SkipValue(s, i, depth); reason == "" {
			reason = decode.BadType
		}
	}

	if reason != "" {
		return 0, d.Stop(reason, column, i, "")
	}
	d.Filled++
	return next, ""
}
