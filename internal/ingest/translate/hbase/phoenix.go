package hbase

// The encodings of Apache Phoenix, whose bytes sort like their values.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// phoenixTimestampBytes is the length of a TIMESTAMP: milliseconds, and then the nanoseconds within one.
const phoenixTimestampBytes = 12

// IsPhoenixEmptyCell reports whether a cell has the name of the one that Phoenix adds to each row,
// so that a row without values exists.
func IsPhoenixEmptyCell(cell string) bool {
	_, qualifier, _ := strings.Cut(cell, ":")
	return qualifier == "_0" || qualifier == `\x00\x00\x00\x00`
}

// PhoenixSalt returns the byte that precedes a key in a table with SALT_BUCKETS.
func PhoenixSalt(key []byte, buckets int) byte {
	bucket := int(HashCode(1, key)) % buckets
	return byte(max(bucket, -bucket))
}

// HashCode continues Java's hashCode over some bytes.
func HashCode(hash int32, v []byte) int32 {
	for _, b := range v {
		hash = 31*hash + int32(int8(b))
	}
	return hash
}

// cutPhoenix splits off a value of variable length. 0xFF ends a descending value that is not null.
// 0x00 ends any other, but is omitted at the end of the key.
func cutPhoenix(key []byte, descending bool) (value, rest []byte, want string) {
	if descending && len(key) > 0 && key[0] != 0 {
		value, rest, found := bytes.Cut(key, []byte{0xff})
		if !found || len(value) == 0 {
			return nil, nil, `a descending value, and then \xFF`
		}
		return value, rest, ""
	}
	value, rest, found := bytes.Cut(key, []byte{0})
	if found && len(rest) == 0 {
		return nil, nil, `no separator \x00 at the end`
	}
	return value, rest, ""
}

// withSignFlipped converts one of Phoenix's integers or times to what Bytes.toBytes writes.
func withSignFlipped(v []byte) []byte { return append([]byte{v[0] ^ 0x80}, v[1:]...) }

// plainFloat does the same for a float of 4 or 8 bytes. Phoenix flips the sign of a positive one and
// all bits of a negative one, and then adds 1.
func plainFloat(v []byte) []byte {
	v = binary.BigEndian.AppendUint64(nil, uint64(integerOf(v)-1))[8-len(v):]
	if v[0] < 0x80 {
		return Inverted(v)
	}
	return withSignFlipped(v)
}

// phoenixTimestamp reads a TIMESTAMP whose sign is already restored.
func phoenixTimestamp(v []byte) (time.Time, bool) {
	nanos := time.Duration(binary.BigEndian.Uint32(v[8:]))
	return timeOf(integerOf(v[:8]), decode.Milliseconds).Add(nanos), nanos < time.Millisecond
}

// phoenixDecimal returns a DECIMAL as a JSON number. It is an exponent and digits in base 100, of
// which neither the first nor the last is zero. A negative number has their complements, and a
// terminator unless it has the most digits.
func phoenixDecimal(v []byte) (number string, ok bool) {
	const zero, exponentBias, terminator, digitsMax = 0x80, 0xc1, 102, 20
	if len(v) < 2 || len(v) > 1+digitsMax {
		return "0", len(v) == 1 && v[0] == zero
	}
	sign := ""
	exponent := v[0]
	digits := v[1:]
	if v[0] < zero {
		sign, exponent = "-", ^v[0]
		if digits, ok = bytes.CutSuffix(digits, []byte{terminator}); (!ok && len(digits) < digitsMax) || len(digits) == 0 {
			return "", false
		}
	}
	var text []byte
	for i, b := range digits {
		if sign != "" {
			b = terminator - b
		}
		digit := b - 1
		if digit > 99 || (digit == 0 && (i == 0 || i == len(digits)-1)) {
			return "", false
		}
		text = append(text, '0'+digit/10, '0'+digit%10)
	}
	return fmt.Sprintf("%s%se%d", sign, bytes.TrimLeft(text, "0"), 2*(int(exponent)-exponentBias-len(digits)+1)), true
}

// appendPhoenix is appendValue for a cell of Phoenix. The UNSIGNED types keep their sign bits.
func appendPhoenix(dst, v []byte, t schema.Type, unsigned bool) (_ []byte, want string) {
	isFloat := t.Kind == schema.Float32 || t.Kind == schema.Float64
	switch n := len(v); {
	case n == 0:
		return append(dst, "null"...), ""
	case t.Kind == schema.Decimal:
		number, ok := phoenixDecimal(v)
		if !ok {
			return nil, "a DECIMAL of Phoenix"
		}
		return append(dst, number...), ""
	case t.Kind == schema.Bool, !t.Integral() && !isFloat:
		return appendValue(dst, v, t, false)
	case isTime(t) && n != 8 && n != phoenixTimestampBytes:
		return nil, "a DATE, TIME or TIMESTAMP of Phoenix"
	case !isTime(t) && (n > t.Width() || n&(n-1) != 0 || (isFloat && n < 4)): // the column may have been widened
		return nil, fmt.Sprintf("a number of %d bytes, as Phoenix writes it", t.Width())
	case unsigned && v[0] >= 0x80:
		return nil, "one of Phoenix's UNSIGNED types, because hbase.unsigned lists the cell"
	case unsigned:
	case isFloat:
		v = plainFloat(v)
	default:
		v = withSignFlipped(v)
	}
	switch {
	case isFloat:
		return decode.AppendFloat(dst, floatOf(v), 8*len(v)), ""
	case len(v) == phoenixTimestampBytes:
		at, ok := phoenixTimestamp(v)
		if !ok {
			return nil, "a TIMESTAMP of Phoenix"
		}
		return appendTime(dst, at, t)
	case t.Kind == schema.Date:
		return appendTime(dst, timeOf(integerOf(v), decode.Milliseconds), t)
	}
	return strconv.AppendInt(dst, integerOf(v), 10), ""
}

// PhoenixKindOf is KindOf for a cell of Phoenix. It returns schema.Binary for a DECIMAL, whose
// scale is unknown, and for the bytes that are valid in several types.
func PhoenixKindOf(v []byte) schema.Kind {
	_, isDecimal := phoenixDecimal(v)
	switch n := len(v); {
	case n == 0, isDecimal && ':' <= v[0] && v[0] <= '@': // the usual negative decimals look like text
		return schema.Binary
	case KindOf(v) == schema.String:
		return schema.String
	case n == phoenixTimestampBytes && v[0] == 0x80 && v[1] == 0:
		return schema.Timestamp
	case n != 2 && n != 4 && n != 8, n > 2 && IsZero(plainFloat(v)): // 0.0 has the bytes of the integer 1
		return schema.Binary
	case v[0] == 0x7f || v[0] == 0x80:
		return map[int]schema.Kind{2: schema.Int16, 4: schema.Int32, 8: schema.Int64}[n]
	case n > 2 && !isDecimal && v[0] > 0x80 && usual(floatOf(plainFloat(v))): // a negative one may be UNSIGNED
		return map[int]schema.Kind{4: schema.Float32, 8: schema.Float64}[n]
	}
	return schema.Binary
}
