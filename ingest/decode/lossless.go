package decode

// Lossless conversions: with rescue, a value fits a column only if it converts back.
//
// Every format converts through Row.Text and Row.Number, also the leaves of nested columns, so the
// checks are there. The fast paths take only values that always convert back.
//
// Another notation of the same value fits, such as 12.50, 1e3, a UUID in upper case, or a time with
// an offset. So does a time with nanoseconds, although it is truncated: many clocks write them, and
// their column would be null in every row.

import (
	"bytes"
	"math"
	"strconv"

	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// Lossless reports whether a value fits a column only if it converts back. That also holds for a
// column whose values cannot be rescued, such as a key: a dead letter can be replayed, but the row
// of "7" is lost once "007" has replaced it.
//
// A table that declares its source must equal that, so it is lossless even without rescue.
func (o *Options) Lossless() bool {
	return o.Rescue != "" || o.partOfRescued || o.Source.Table != "" || o.Source.Key != nil
}

const wantPlainNumber = " without leading zeros, a plus sign, spaces or other characters that it would lose"

// losesCharacters reports whether a string's content is a number whose column would not keep how it
// is written. Such text is usually a code, such as 01234, +49 or 12E3.
func (row *Row) losesCharacters(column int, text []byte) bool {
	number := bytes.Trim(text, " \t\r\n")
	if !isWrittenNumber(number) {
		return false
	}
	// A version only orders rows, and GoldenGate pads its positions with zeros.
	if s := row.Options.Schema; s != nil && s.Columns[column].IsVersion {
		return false
	}
	if isDecorated(text) {
		return true
	}
	// CSV has no other way to write the number 1e3.
	return isInteger(row.Columns[column].Type.Kind) && bytes.ContainsAny(number, "eE") && !recordformat.Of(row.Options.Format).Delimited
}

// isDecorated reports whether the text of a number has a plus sign, leading zeros or spaces.
func isDecorated(text []byte) bool {
	if text[0] == '+' || text[0] <= ' ' || text[len(text)-1] <= ' ' {
		return true
	}
	unsigned := bytes.TrimPrefix(text, []byte("-"))
	return digits(unsigned, 0) > 1 && unsigned[0] == '0'
}

// losslessFloat appends a number to a float column, unless that would change its digits.
func (row *Row) losslessFloat(column int, text []byte) Reason {
	k := &row.Columns[column]
	bits := 8 * k.Type.Width()
	v, reason := parseFloat(text, bits)
	if reason != "" {
		return reason
	}
	if !convertsBack(text, v, bits) {
		return row.Refuse(Inexact, "a number whose digits "+k.Type.String()+" can keep")
	}
	k.AppendFloat(v)
	return ""
}

// convertsBack reports whether v, which is the float of that size nearest to a number, has its digits.
func convertsBack(text []byte, v float64, bits int) bool {
	var buffer, short [32]byte
	written := appendSignificant(buffer[:0], text)
	safeDigits, smallestNormal := 15, 0x1p-1022
	if bits == 32 {
		safeDigits, smallestNormal = 6, 0x1p-126
	}
	if len(written) <= safeDigits && math.Abs(v) >= smallestNormal {
		return true
	}
	if bits == 32 { // it also stands for the double with its shortest digits, such as 0.1
		if double, _ := parseFloat(strconv.AppendFloat(short[:0], v, 'e', -1, 32), 64); printsAs(double, written) {
			return true
		}
	}
	return printsAs(v, written)
}

// printsAs reports whether a double has these significant digits, in its shortest form or when it is
// rounded to as many.
func printsAs(v float64, written []byte) bool {
	var text, own [32]byte
	for _, places := range [...]int{-1, len(written) - 1} {
		printed := appendSignificant(own[:0], strconv.AppendFloat(text[:0], v, 'e', places, 64))
		if bytes.Equal(bytes.TrimRight(printed, "0"), bytes.TrimRight(written, "0")) {
			return true
		}
	}
	return false
}

// appendSignificant appends the digits of a number's mantissa, from the first that is not zero.
func appendSignificant(dst, text []byte) []byte {
	_, mantissa, _, _ := splitNumber(text, 0)
	whole, fraction, _ := bytes.Cut(bytes.TrimLeft(mantissa, "0."), []byte("."))
	return append(append(dst, whole...), fraction...)
}

// WideFor is the function WideFor, but widens no column that would still lose characters of the value.
func (o *Options) WideFor(t schema.Type, value []byte) schema.Type {
	wide := WideFor(t, value)
	if wide.Valid() && wide != t && o.Lossless() && !TakesAll(wide, [][]byte{value}) {
		return schema.Type{}
	}
	return wide
}
