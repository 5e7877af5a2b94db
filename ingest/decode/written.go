package decode

// Formatting typed values as JSON.

import (
	"encoding/base64"
	"math"
	"math/big"
	"slices"
	"strconv"
)

// AppendQuoted appends text, which must be valid UTF-8, as a JSON string.
func AppendQuoted(dst, text []byte) []byte {
	const digits = "0123456789abcdef"
	dst = append(dst, '"')
	from := 0
	for i, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst, from = append(dst, text[from:i]...), i+1
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\b', '\t', '\n', '\f', '\r':
			dst = append(dst, '\\', "btn fr"[c-'\b'])
		default:
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(append(dst, text[from:]...), '"')
}

// AppendFloat appends the shortest representation that round-trips a float of 32 or 64 bits. NaN
// and the infinities are strings.
func AppendFloat(dst []byte, v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		return append(dst, `"NaN"`...)
	case math.IsInf(v, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(v, -1):
		return append(dst, `"-Infinity"`...)
	case size >= 1e21 || (size > 0 && size < 1e-6):
		return strconv.AppendFloat(dst, v, 'e', -1, bits)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, bits)
}

// AppendBase64 appends bytes as a JSON string in base64.
func AppendBase64(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

// DecimalBytesMax bounds the unscaled value of a decimal, because converting it to digits takes
// superlinear time.
const DecimalBytesMax = 1024

// smallInteger reads two's complement, big-endian. ok is false if it does not fit.
func smallInteger(b []byte) (v int64, ok bool) {
	if len(b) > 0 && b[0] >= 0x80 {
		v = -1
	}
	for _, c := range b {
		if v<<8>>8 != v {
			return 0, false
		}
		v = v<<8 | int64(c)
	}
	return v, true
}

// zerosMax is the most zeros that are written after the point; beyond that, an exponent is used.
const zerosMax = 40

// appendDecimal appends unscaled / 10^scale as a number with all its decimal places.
func appendDecimal(dst, unscaled []byte, scale int) []byte {
	first := len(dst) // position of the first digit
	if v, ok := smallInteger(unscaled); ok {
		dst = strconv.AppendInt(dst, v, 10)
	} else {
		n := new(big.Int).SetBytes(unscaled)
		if unscaled[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
		}
		dst = n.Append(dst, 10)
	}
	if dst[first] == '-' {
		first++
	}
	if scale == 0 {
		return dst
	}
	if scale < 0 || scale > len(dst)-first+zerosMax {
		return strconv.AppendInt(append(dst, 'e'), -int64(scale), 10)
	}
	for len(dst)-first <= scale {
		dst = slices.Insert(dst, first, '0')
	}
	return slices.Insert(dst, len(dst)-scale, '.')
}
