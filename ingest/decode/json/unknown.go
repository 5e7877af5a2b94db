package json

// Lists the fields that no column takes, for tables that follow their records.

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// listedMax bounds the fields that are listed of one object. Half of them may be nulls. The other
// half is more than records may add to a table, so no field is lost in silence.
const listedMax = 2048

// unnamed stands for a field whose name is no text.
var unnamed = []decode.Field{{Type: schema.Type{Kind: schema.JSON}}}

// Fields implements decode.FieldLister. It needs Options.Evolve.
func (d *Decoder) Fields() []decode.Field { return d.listed }

// noteUnknown makes the decoder notice fields that no column takes, in n and below it. A column
// that takes a whole object takes all its fields.
func (n *fieldTree) noteUnknown() {
	n.notes = true
	for _, f := range n.fields {
		if f.child != nil && len(f.columns) == 0 {
			f.child.noteUnknown()
		}
	}
}

// list reads the object at i a second time. Only records that change the table pay for that.
func (d *Decoder) list(s []byte, i int, n *fieldTree) (fields []decode.Field) {
	listed := map[string]int{}
	for name, at := range fieldsOf(s, i) {
		if at >= len(s) || len(fields) == listedMax {
			break
		}
		f := decode.Field{Optional: true}
		if x, known := n.index[string(name)]; known {
			if f.Type, f.Fields = d.listKnown(s, at, &n.fields[x]); !f.Type.Valid() {
				continue
			}
		} else if !n.notes || d.deleted != nil && string(name) == deletedField {
			continue
		} else if f.Type.Kind = d.kindAt(s, at); !f.Type.Valid() && len(fields) >= listedMax/2 {
			continue
		}
		f.Name = string(name)
		if before, twice := listed[f.Name]; twice {
			fields[before] = f
		} else {
			listed[f.Name], fields = len(fields), append(fields, f)
		}
	}
	return fields
}

// listKnown looks at a field that leads to columns. It returns no type if they need no change.
func (d *Decoder) listKnown(s []byte, i int, f *field) (t schema.Type, below []decode.Field) {
	if f.child == nil {
		if slices.Contains(f.columns, d.Fault.Column) {
			t = wideFor(d.table[d.Fault.Column].Type, valueAt(s, i))
		}
		return t, nil
	}
	if s[i] == '"' {
		s, _, _ = innerText(s, i)
		i = decode.Space(s, 0)
	}
	if i < len(s) && s[i] == '{' {
		if below = d.list(s, i, f.child); len(below) > 0 {
			t.Kind = schema.JSON
		}
	}
	return t, below
}

// wideFor is the wide form of t if that takes the number, else no type.
func wideFor(t schema.Type, value []byte) schema.Type {
	text := string(bytes.Trim(value, `" `))
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return t.Wide()
	}
	v, err := strconv.ParseFloat(text, 64)
	if err == nil && (t.Kind == schema.Float32 || v == math.Trunc(v) && math.Abs(v) < 1<<63) {
		return t.Wide()
	}
	return schema.Type{}
}

// valueAt is the text of the value at i; nil if it has no end.
func valueAt(s []byte, i int) []byte {
	next, fault := skipUnwanted(s, i, 1)
	if fault != "" {
		return nil
	}
	return s[i:next]
}

// kindAt is the kind of column for the value at i; 0 if the value does not tell. Text stays text:
// one value that looks like a time says nothing of the next.
func (d *Decoder) kindAt(s []byte, i int) schema.Kind {
	switch v := valueAt(s, i); {
	case v == nil, d.Options.EmptyAsNull && string(v) == `""`:
		return 0
	case v[0] == '"':
		return schema.String
	case v[0] == '{', v[0] == '[':
		return schema.JSON
	case string(v) == "true", string(v) == "false":
		return schema.Bool
	case namedLength(v, 0) == len(v):
		return schema.Float64
	case !decode.IsNumber(v):
		return 0
	case bytes.ContainsAny(v, ".eE"):
		return schema.Float64
	default:
		if _, err := strconv.ParseInt(string(v), 10, 64); err != nil {
			return schema.String // it keeps all digits
		}
		return schema.Int64
	}
}
