package pgvalue

// The binary format of the common types. pgtype would need several allocations for each value,
// which takes most of the time of a large result.

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"strconv"

	"github.com/jackc/pgx/v5/pgtype"
)

// PostgreSQL counts from the year 2000.
const (
	epochDays   = 10_957
	epochMicros = epochDays * 24 * 60 * 60 * 1_000_000
)

// appendBinary converts DuckDB's text. It leaves other types and unusual values to pgtype.
func appendBinary(out []byte, oid uint32, text []byte) (_ []byte, ok bool) {
	switch oid {
	case pgtype.BoolOID:
		if string(text) == "true" {
			return append(out, 1), true
		}
		return append(out, 0), string(text) == "false"
	case pgtype.Int2OID:
		n, ok := parseInteger(text)
		return binary.BigEndian.AppendUint16(out, uint16(n)), ok && n == int64(int16(n))
	case pgtype.Int4OID:
		n, ok := parseInteger(text)
		return binary.BigEndian.AppendUint32(out, uint32(n)), ok && n == int64(int32(n))
	case pgtype.Int8OID:
		n, ok := parseInteger(text)
		return binary.BigEndian.AppendUint64(out, uint64(n)), ok
	case pgtype.Float4OID:
		f, err := strconv.ParseFloat(string(text), 32)
		return binary.BigEndian.AppendUint32(out, math.Float32bits(float32(f))), err == nil
	case pgtype.Float8OID:
		f, err := strconv.ParseFloat(string(text), 64)
		return binary.BigEndian.AppendUint64(out, math.Float64bits(f)), err == nil
	case pgtype.NumericOID:
		return appendNumeric(out, text)
	case pgtype.UUIDOID:
		start := len(out)
		for group := range bytes.SplitSeq(text, []byte("-")) {
			out, _ = hex.AppendDecode(out, group) // the length shows a failure
		}
		return out, len(out) == start+16
	}
	return nil, false
}

// parseInteger is strconv.ParseInt without a copy of the text.
func parseInteger(text []byte) (n int64, ok bool) {
	digits, isNegative := bytes.CutPrefix(text, []byte("-"))
	if len(digits) == 0 || len(digits) > 18 { // a longer one may overflow
		n, err := strconv.ParseInt(string(text), 10, 64)
		return n, err == nil
	}

	for _, digit := range digits {
		if digit-'0' > 9 {
			return 0, false
		}
		n = 10*n + int64(digit-'0')
	}
	if isNegative {
		n = -n
	}
	return n, true
}

// appendNumeric writes the number of groups, the weight of the first one, the sign, the scale and
// the groups. A group has four decimal digits, and the point lies between two groups.
func appendNumeric(out, text []byte) (_ []byte, ok bool) {
	text, isNegative := bytes.CutPrefix(text, []byte("-"))
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if len(text) == 0 || len(text) > 80 {
		return nil, false
	}

	var space [24]uint16
	weight := (len(whole)+3)/4 - 1
	groups := space[:weight+1+(len(fraction)+3)/4]
	position := -len(whole) & 3 // the first group may have fewer digits
	for _, digits := range [][]byte{whole, fraction} {
		for _, digit := range digits {
			if digit-'0' > 9 {
				return nil, false
			}
			groups[position/4] += uint16(digit-'0') * [4]uint16{1000, 100, 10, 1}[position%4]
			position++
		}
	}

	// PostgreSQL omits the zeros at both ends.
	for len(groups) > 0 && groups[0] == 0 {
		groups = groups[1:]
		weight--
	}
	for len(groups) > 0 && groups[len(groups)-1] == 0 {
		groups = groups[:len(groups)-1]
	}
	sign := 0
	if len(groups) == 0 {
		weight = 0
	} else if isNegative {
		sign = 0x4000
	}

	for _, field := range [...]int{len(groups), weight, sign, len(fraction)} {
		out = binary.BigEndian.AppendUint16(out, uint16(field))
	}
	for _, group := range groups {
		out = binary.BigEndian.AppendUint16(out, group)
	}
	return out, true
}

var errTooEarly = errors.New("the time is too early for PostgreSQL's binary format")

// appendBinaryTime converts days or microseconds since 1970. The lowest number would mean -infinity.
func appendBinaryTime(out []byte, oid uint32, count int64) ([]byte, error) {
	if oid == pgtype.DateOID {
		if count <= math.MinInt32+epochDays {
			return out, errTooEarly
		}
		return binary.BigEndian.AppendUint32(out, uint32(count-epochDays)), nil
	}
	if count <= math.MinInt64+epochMicros {
		return out, errTooEarly
	}
	return binary.BigEndian.AppendUint64(out, uint64(count-epochMicros)), nil
}
