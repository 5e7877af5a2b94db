package jsonpath

// Numbers of any length, which are compared digit by digit because a float64 would round them.

import (
	"bytes"
	"cmp"
	"strconv"
)

// exponentMax is where exponents saturate, so that adding a number's length cannot overflow.
const exponentMax = 1 << 60

// A number is written without an exponent if that takes at most this many zeros.
const zerosMax = 20

// number is sign × 0.DIGITS × 10^point. The digits neither start nor end with 0. They are in two
// parts, so that they can alias the text on both sides of its decimal point.
type number struct {
	sign       int // 0 for zero, which has no digits
	head, tail []byte
	point      int64
}

// numberOf parses a JSON number. It also accepts +1, 01, 1. and .1, which people write.
func numberOf(text []byte) number {
	n := number{sign: 1}
	if bytes.HasPrefix(text, []byte("-")) {
		n.sign = -1
	}
	text = bytes.TrimLeft(text, "+-")
	if i := bytes.IndexAny(text, "eE"); i >= 0 {
		exponent, _ := strconv.ParseInt(string(text[i+1:]), 10, 64) // it saturates
		text, n.point = text[:i], max(-exponentMax, min(exponent, exponentMax))
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	n.head, n.tail = bytes.TrimLeft(whole, "0"), bytes.TrimRight(fraction, "0")
	n.point += int64(len(n.head))
	switch {
	case len(n.head) == 0 && len(n.tail) == 0:
		return number{}
	case len(n.tail) == 0:
		n.head = bytes.TrimRight(n.head, "0")
	case len(n.head) == 0:
		digits := bytes.TrimLeft(n.tail, "0")
		n.point -= int64(len(n.tail) - len(digits))
		n.tail = digits
	}
	return n
}

func (n number) digits() int { return len(n.head) + len(n.tail) }

func (n number) digit(i int) byte {
	if i < len(n.head) {
		return n.head[i]
	}
	return n.tail[i-len(n.head)]
}

func (n number) compare(o number) int {
	if n.sign != o.sign {
		return cmp.Compare(n.sign, o.sign)
	}
	order := cmp.Compare(n.point, o.point)
	for i := 0; order == 0 && i < min(n.digits(), o.digits()); i++ {
		order = cmp.Compare(n.digit(i), o.digit(i))
	}
	return n.sign * cmp.Or(order, cmp.Compare(n.digits(), o.digits()))
}

// AppendNumber appends the spelling that a JSON number shares with all that equal it, such as 120
// for 120.0 and 1.2e2.
func AppendNumber(dst, text []byte) []byte {
	n := numberOf(text)
	if n.sign < 0 {
		dst = append(dst, '-')
	}
	if n.point < -zerosMax || n.point > int64(n.digits())+zerosMax {
		return strconv.AppendInt(append(n.appendDigits(dst, 1), 'e'), n.point-1, 10)
	}
	return n.appendDigits(dst, int(n.point))
}

// appendDigits appends the digits with a decimal point at a position, which may be outside them.
func (n number) appendDigits(dst []byte, point int) []byte {
	for i := min(0, point-1); i < max(n.digits(), point); i++ {
		if i == point {
			dst = append(dst, '.')
		}
		if i < 0 || i >= n.digits() {
			dst = append(dst, '0')
		} else {
			dst = append(dst, n.digit(i))
		}
	}
	return dst
}
