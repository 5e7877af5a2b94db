package schema

// Decimals: their two sizes, and their conversions to and from bytes and text.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
)

// The highest precisions.
const (
	Decimal64DigitsMax = 18 // of a decimal that is stored as an int64
	DecimalDigitsMax   = 38
)

// IsDecimal128 reports whether t is a decimal that is stored in 16 bytes.
// The bytes are big-endian two's complement, as in Parquet, so pages need no conversion.
func (t Type) IsDecimal128() bool { return t.Precision > Decimal64DigitsMax }

// HasDecimal128 reports whether a column's type is IsDecimal128.
func (s *Schema) HasDecimal128() bool {
	return slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Type.IsDecimal128() })
}

// Decimal128 returns the 16 bytes of a decimal.
func (v Value) Decimal128() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:], uint64(v.High+v.Int>>63))
	binary.BigEndian.PutUint64(b[8:], uint64(v.Int))
	return b
}

// CompareDecimal128 orders two results of Decimal128.
func CompareDecimal128(a, b []byte) int {
	return cmp.Or(cmp.Compare(int8(a[0]), int8(b[0])), bytes.Compare(a, b))
}

// DecimalOfBytes reads at most 16 bytes of big-endian two's complement.
func DecimalOfBytes(unscaled []byte) Value {
	var b [16]byte
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		b = Value{Int: -1}.Decimal128()
	}
	copy(b[16-len(unscaled):], unscaled)
	return decimalOfHalves(binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:]))
}

func decimalOfHalves(high, low uint64) Value {
	return Value{Int: int64(low), High: int64(high + low>>63)}
}

func appendDigit(high, low uint64, digit byte) (uint64, uint64) {
	over, low := bits.Mul64(low, 10)
	low, carry := bits.Add64(low, uint64(digit), 0)
	return high*10 + over + carry, low
}

// decimalLimits has the least and the greatest decimal of each precision.
var decimalLimits = func() (limits [DecimalDigitsMax + 1][2]Value) {
	for p := range limits {
		nines := bytes.Repeat([]byte("9"), p)
		limits[p][0], _ = DecimalOfDigits(nines, p, p, true)
		limits[p][1], _ = DecimalOfDigits(nines, p, p, false)
	}
	return limits
}()

// FitsDecimal reports whether an unscaled value is within the precision of the decimal type t.
func (t Type) FitsDecimal(v Value) bool {
	limits := &decimalLimits[t.Precision]
	return Compare(t, limits[0], v) <= 0 && Compare(t, v, limits[1]) <= 0
}

// parseDecimal reads a plain or exponential decimal number exactly as an unscaled value: "-1.50"
// with scale 2 is -150. A number with more digits than the type has is an error, never rounded.
func parseDecimal(text []byte, precision, scale uint8) (Value, error) {
	mantissa := text
	negative := len(mantissa) > 0 && mantissa[0] == '-'
	if negative {
		mantissa = mantissa[1:]
	}

	exponent := 0
	if i := bytes.IndexAny(mantissa, "eE"); i >= 0 {
		e, err := strconv.Atoi(string(mantissa[i+1:]))
		if err != nil || e < -1000 || e > 1000 {
			return Value{}, fmt.Errorf("bad exponent")
		}
		exponent, mantissa = e, mantissa[:i]
	}

	// The digits are collected without the point, because the exponent and the scale only move it.
	var digits []byte
	point := -1
	for _, c := range mantissa {
		switch {
		case c >= '0' && c <= '9':
			digits = append(digits, c)
		case c == '.' && point < 0 && len(digits) > 0:
			point = len(digits)
		default:
			return Value{}, fmt.Errorf("bad character %q", c)
		}
	}
	if len(digits) == 0 || point == len(digits) {
		return Value{}, fmt.Errorf("want digits")
	}
	if point < 0 {
		point = len(digits)
	}
	return DecimalOfDigits(digits, point+exponent+int(scale), int(precision), negative)
}

// DecimalOfDigits returns the first n digits as the unscaled number. Later ones must be zero.
func DecimalOfDigits(digits []byte, n, precision int, neg bool) (Value, error) {
	lead := 0
	for lead < len(digits) && digits[lead] == '0' {
		lead++
	}
	if lead == len(digits) {
		return Value{}, nil
	}
	if n-lead > precision {
		return Value{}, fmt.Errorf("more than %d digits", precision)
	}
	var high, low uint64
	for i := range max(n, len(digits)) {
		d := byte('0')
		if i < len(digits) {
			d = digits[i]
		}
		if i < n {
			high, low = appendDigit(high, low, d-'0')
		} else if d != '0' {
			return Value{}, fmt.Errorf("more decimal places than the type has")
		}
	}
	if neg {
		var borrow uint64
		low, borrow = bits.Sub64(0, low, 0)
		high = -high - borrow
	}
	return decimalOfHalves(high, low), nil
}

func appendDecimal(dst []byte, v Value, scale int) []byte {
	first := len(dst) // position of the first digit
	if v.High == 0 {
		dst = strconv.AppendInt(dst, v.Int, 10)
	} else {
		n := big.NewInt(v.High)
		dst = n.Add(n.Lsh(n, 64), big.NewInt(v.Int)).Append(dst, 10)
	}
	if scale == 0 {
		return dst
	}
	if dst[first] == '-' {
		first++
	}
	for len(dst)-first <= scale {
		dst = slices.Insert(dst, first, '0')
	}
	return slices.Insert(dst, len(dst)-scale, '.')
}
