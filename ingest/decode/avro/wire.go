package avro

// Avro's binary encoding: single values, the blocks of arrays and maps, and skipping.

import (
	"encoding/binary"
	"math"
	"math/bits"

	"nyala/ingest/decode"
)

// readLong reads the zigzag varint at an offset. next is negative if it is invalid.
func readLong(s []byte, at int) (v int64, next int) {
	if at+8 <= len(s) {
		// No branch depends on the number's length, which the CPU cannot predict.
		w := binary.LittleEndian.Uint64(s[at:])
		if ends := ^w & 0x8080808080808080; ends != 0 {
			w &= ends ^ (ends - 1)
			w = w&0x007f007f007f007f | w&0x7f007f007f007f00>>1
			w = w&0x00003fff00003fff | w&0x3fff00003fff0000>>2
			w = w&0x000000000fffffff | w&0x0fffffff00000000>>4
			return int64(w>>1) ^ -int64(w&1), at + bits.TrailingZeros64(ends)>>3 + 1
		}
	}
	v, n := binary.Varint(s[at:])
	if n <= 0 {
		return 0, -1
	}
	return v, at + n
}

// ReadBytes reads the bytes or string at an offset. next is negative if they are invalid.
func ReadBytes(s []byte, at int) (b []byte, next int) {
	var n int64
	if at < len(s) && s[at]&0x81 == 0 {
		n, at = int64(s[at]>>1), at+1
	} else {
		n, at = readLong(s, at)
		if at < 0 {
			return nil, -1
		}
	}
	if uint64(n) > uint64(len(s)-at) {
		return nil, -1
	}
	return s[at : at+int(n)], at + int(n)
}

// isScalar reports whether a value of the type fits a single non-json column.
func (t *Type) isScalar() bool { return t.Kind < Record || t.logical.Kind == decode.AsVariableDecimal }

// scalar reads a value of a scalar type. It returns an integer in v, and any other value in b. For
// a variable-scale decimal, v is the scale. next is negative if the value is invalid.
func (t *Type) scalar(s []byte, at int) (v int64, b []byte, next int) {
	switch t.Kind {
	case Long:
		v, next = readLong(s, at)
	case Int, Record:
		v, next = readLong(s, at)
		if next < 0 || v != int64(int32(v)) {
			return 0, nil, -1
		}
		if t.Kind == Record {
			b, next = ReadBytes(s, next)
		}
	case Bytes, String:
		b, next = ReadBytes(s, at)
	case Enum:
		v, next = readLong(s, at)
		if uint64(v) >= uint64(len(t.symbols)) {
			return 0, nil, -1
		}
		b = t.symbols[v]
	default:
		if t.size > len(s)-at || (t.Kind == Boolean && s[at] > 1) {
			return 0, nil, -1
		}
		b, next = s[at:at+t.size], at+t.size
	}
	return v, b, next
}

// floatOf reads a float or a double.
func floatOf(b []byte) float64 {
	if len(b) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(b))
}

// broken rejects a record that has no valid value of type t at an offset.
func (d *Decoder) broken(t *Type, at int) decode.Reason {
	return d.Stop(decode.BadSyntax, -1, at, "an Avro "+kinds[t.Kind].name+wasItThisSchema)
}

const wasItThisSchema = ": was the record written with this schema?"

// Branch reads which branch of a union follows. Any other type is its own branch.
func (d *Decoder) Branch(t *Type, s []byte, at int) (branch *Type, next int, reason decode.Reason) {
	if t.Kind != Union {
		return t, at, ""
	}
	i, next := readLong(s, at)
	if next < 0 || uint64(i) >= uint64(len(t.Branches)) {
		return nil, 0, d.broken(t, at)
	}
	return t.Branches[i], next, ""
}

// readBlock reads a block's item count; 0 marks the end. next is negative if the count is invalid.
func readBlock(s []byte, at int) (items int64, next int) {
	items, next = readLong(s, at)
	if items == math.MinInt64 {
		return 0, -1
	} else if items < 0 {
		_, next = readLong(s, next) // the block's size, unused because each item is validated anyway
		items = -items
	}
	return items, next
}

// eachItem calls read for each item of an array, or each value of a map with its key.
func (d *Decoder) eachItem(t *Type, s []byte, at int, read func(key []byte, at int) (int, decode.Reason)) (next int, reason decode.Reason) {
	for {
		items, next := readBlock(s, at)
		if next < 0 {
			return 0, d.broken(t, at)
		} else if items == 0 {
			return next, ""
		}
		for at = next; items > 0 && read != nil; items-- {
			var key []byte
			next = at
			if t.Kind == Map {
				key, next = ReadBytes(s, at)
				if next < 0 {
					return 0, d.broken(t, at)
				}
			}
			if at, reason = read(key, next); reason != "" {
				return 0, reason
			}
		}
	}
}

// Skip validates the value of type t at an offset, and returns the position after it.
func (d *Decoder) Skip(t *Type, s []byte, at int) (next int, reason decode.Reason) {
	return d.skip(t, s, at, 0)
}

func (d *Decoder) skip(t *Type, s []byte, at, depth int) (next int, reason decode.Reason) {
	t, at, reason = d.Branch(t, s, at)
	switch {
	case reason != "":
		return 0, reason
	case t.isScalar():
		_, _, next = t.scalar(s, at)
		if next < 0 {
			return 0, d.broken(t, at)
		}
		return next, ""
	case depth >= decode.DepthMax:
		return 0, d.Stop(decode.TooDeep, -1, at, "")
	case t.Kind == Record:
		for i := 0; i < len(t.solid) && reason == ""; i++ {
			at, reason = d.skip(t.solid[i], s, at, depth+1)
		}
		return at, reason
	case t.Kind == Array && t.items.empty:
		return d.eachItem(t, s, at, nil) // only the blocks' counts need reading
	}
	return d.eachItem(t, s, at, func(_ []byte, at int) (int, decode.Reason) { return d.skip(t.items, s, at, depth+1) })
}
