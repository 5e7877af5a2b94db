package avro

// Records, arrays and maps as the text of json columns.

import (
	"strconv"
	"unicode/utf8"

	"nyala/ingest/decode"
)

// The text of a row has at most textGrowth times the bytes of its record, and textExtra more.
const (
	textGrowth = 10
	textExtra  = 1 << 20
)

// textWriter writes one value as JSON. A union is its value alone, without the name of its branch.
type textWriter struct {
	d     *Decoder
	s     []byte // the record
	out   []byte
	limit int // of len(out)
}

// jsonCell appends a record, an array or a map to a json column.
func (d *Decoder) jsonCell(t *Type, s []byte, at, column int) (next int, reason decode.Reason) {
	k := &d.Columns[column]
	start := len(k.Scratch())
	w := textWriter{d, s, k.Scratch(), start + textGrowth*(len(d.Record.Key)+len(d.Record.Value)) + textExtra - d.Expanded}
	if next, reason = w.value(t, at, 1); reason != "" {
		d.Fault.Column = column
		return 0, reason
	}
	if d.Withheld == nil || !d.Withheld(column, w.out[start:]) {
		k.AppendScratch(w.out)
		d.Filled++
		d.Expanded += len(w.out) - start
	}
	return next, ""
}

func (w *textWriter) value(t *Type, at, depth int) (next int, reason decode.Reason) {
	t, at, reason = w.d.Branch(t, w.s, at)
	switch {
	case reason != "":
		return 0, reason
	case len(w.out) > w.limit:
	case t.isScalar():
		next, reason = w.scalar(t, at)
	case depth >= decode.DepthMax:
		return 0, w.d.Stop(decode.TooDeep, -1, at, "")
	case t.Kind == Record:
		next, reason = w.record(t, at, depth)
	default:
		next, reason = w.items(t, at, depth)
	}
	if reason == "" && len(w.out) > w.limit {
		w.d.Fault.Got = "a value that is much longer as JSON"
		return 0, w.d.Stop(decode.TooLarge, -1, at, "at most ten times the record's size and 1 MiB")
	}
	return next, reason
}

func (w *textWriter) record(t *Type, at, depth int) (next int, reason decode.Reason) {
	w.out = append(w.out, '{')
	for i := 0; i < len(t.Fields) && reason == ""; i++ {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		w.out = append(w.out, t.Fields[i].label...)
		at, reason = w.value(t.Fields[i].Type, at, depth+1)
	}
	w.out = append(w.out, '}')
	return at, reason
}

func (w *textWriter) items(t *Type, at, depth int) (next int, reason decode.Reason) {
	brackets := "[]"
	if t.Kind == Map {
		brackets = "{}"
	}
	w.out = append(w.out, brackets[0])
	first := len(w.out)
	next, reason = w.d.eachItem(t, w.s, at, func(key []byte, at int) (int, decode.Reason) {
		if len(w.out) > first {
			w.out = append(w.out, ',')
		}
		if t.Kind == Map {
			if !utf8.Valid(key) {
				return 0, w.d.Stop(decode.BadUTF8, -1, at-len(key), "")
			}
			w.out = append(decode.AppendQuoted(w.out, key), ':')
		}
		return w.value(t.items, at, depth+1)
	})
	w.out = append(w.out, brackets[1])
	return next, reason
}

func (w *textWriter) scalar(t *Type, at int) (next int, reason decode.Reason) {
	v, b, next := t.scalar(w.s, at)
	if next < 0 {
		return 0, w.d.broken(t, at)
	}
	switch t.Kind {
	case Null:
		w.out = append(w.out, "null"...)
	case Boolean:
		w.out = strconv.AppendBool(w.out, b[0] == 1)
	case Int, Long:
		w.out = t.logical.AppendInt(w.out, v)
	case Float, Double:
		w.out = decode.AppendFloat(w.out, floatOf(b), 8*len(b))
	case Bytes, Fixed:
		w.out = t.logical.AppendBytes(w.out, b)
	case Record:
		w.out = decode.Logical{Kind: decode.AsDecimal, Scale: int(v)}.AppendBytes(w.out, b)
	default:
		if !utf8.Valid(b) {
			return 0, w.d.Stop(decode.BadUTF8, -1, at, "")
		}
		w.out = decode.AppendQuoted(w.out, b)
	}
	return next, ""
}
