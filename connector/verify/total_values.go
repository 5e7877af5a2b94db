package verify

// The values that follow a digest in its bucket, if columns have merge rules.
//
// They start with their length in 4 bytes. Each has a tag, which is all of a null or kept value. A float
// then has 8 bytes, another number two varints, and a text its length in one byte and its bytes.

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	valueTag = iota
	nullTag
	keptTag
)

const (
	lengthBytes = 4
	textMax     = 128 // the rest of a longer text is replaced with its hash, which bounds the memory of a row
	hashBytes   = 8
)

// hasValues reports whether values follow the digest, in a run with totals.
func (d *digest) hasValues() bool { return d.part == 0 && (d.kind <= rowKind || d.kind == earlierKind) }

// encode returns the values of a row of b, which are valid until the next call. It returns nil if t is nil.
func (t *totals) encode(b *batch.Batch, row int) []byte {
	if t == nil {
		return nil
	}
	out := binary.LittleEndian.AppendUint32(t.encoded[:0], 0)
	for i := range t.columns {
		switch c, k := &t.columns[i], &b.Columns[t.columns[i].position]; {
		case k.IsKept(row):
			out = append(out, keptTag)
		case k.IsNull(row):
			out = append(out, nullTag)
		default:
			out = c.appendValue(append(out, valueTag), k.Value(row), t.run.hash.seeds[0])
		}
	}
	binary.LittleEndian.PutUint32(out, uint32(len(out)-lengthBytes))
	t.encoded = out
	return out
}

func (c *totalColumn) isFloat() bool {
	return c.Type.Kind == schema.Float32 || c.Type.Kind == schema.Float64
}

func (c *totalColumn) appendValue(out []byte, v schema.Value, seed maphash.Seed) []byte {
	switch {
	case c.isFloat():
		return binary.LittleEndian.AppendUint64(out, math.Float64bits(v.Float))
	case c.Type.Integral(), c.Type.Kind == schema.Decimal:
		return binary.AppendVarint(binary.AppendVarint(out, v.Int), v.High)
	case c.Type.Nested(): // its text has no dropped fields, and can be shortened
		v.Bytes = c.AppendText(nil, v)
	}
	if len(v.Bytes) <= textMax {
		return append(append(out, byte(len(v.Bytes))), v.Bytes...)
	}
	out = append(append(out, textMax+hashBytes), v.Bytes[:textMax]...)
	return binary.LittleEndian.AppendUint64(out, maphash.Bytes(seed, v.Bytes[textMax:]))
}

// parse reads one value with its tag. A kept value is null.
func (c *totalColumn) parse(b []byte) (v schema.Value, kept bool, rest []byte) {
	switch tag, b := b[0], b[1:]; {
	case tag != valueTag:
		return schema.Null, tag == keptTag, b
	case c.isFloat():
		return schema.Value{Float: math.Float64frombits(binary.LittleEndian.Uint64(b))}, false, b[8:]
	case c.Type.Integral(), c.Type.Kind == schema.Decimal:
		low, n := binary.Varint(b)
		high, m := binary.Varint(b[n:])
		return schema.Value{Int: low, High: high}, false, b[n+m:]
	default:
		return schema.Value{Bytes: b[1 : 1+b[0]]}, false, b[1+b[0]:]
	}
}

// tied reports whether two parsed values differ only in their hashed parts.
func tied(a, b schema.Value) bool {
	return min(len(a.Bytes), len(b.Bytes)) > textMax && bytes.HasPrefix(a.Bytes, b.Bytes[:textMax]) && !bytes.Equal(a.Bytes, b.Bytes)
}

// text formats a parsed value, or a sum of such.
func (c *totalColumn) text(v schema.Value) string {
	shown, more := c.Type, ""
	if shown.Nested() {
		shown = schema.Type{Kind: schema.String}
	} else if v.High != 0 {
		shown.Kind, shown.Precision = schema.Decimal, schema.DecimalDigitsMax
	}
	if len(v.Bytes) > textMax {
		v.Bytes, more = v.Bytes[:textMax], "…"
	}
	return strings.ToValidUTF8(string(schema.AppendText(nil, shown, v)), "") + more
}
