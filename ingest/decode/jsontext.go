package decode

// The JSON grammar, and iteration over an object or array. It is shared because a json column
// accepts JSON text from every format, and from keys and headers.

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"

	"nyala/store/batch"
)

// DepthMax bounds the nesting of objects and arrays, and so the recursion of SkipValue. A megabyte
// of brackets is then a bad record instead of a crash.
const DepthMax = 512

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// stringEnds marks the bytes of v that end the plain part of a string. Only the lowest mark is
// certain, because a borrow may mark bytes above it.
func stringEnds(v uint64) uint64 {
	q := v ^ (ones * '"')
	b := v ^ (ones * '\\')
	c := v & (ones * 0xE0) // a zero byte where v has a control character
	return ((q-ones)&^q | (b-ones)&^b | (c-ones)&^c) & highs
}

// firstByte returns the position of the lowest mark.
func firstByte(marks uint64) uint { return uint(bits.TrailingZeros64(marks)) >> 3 }

// scanString finds the end of the plain part of a string: its closing quote, a backslash or a
// control character. i is the first byte after the opening quote. It reads eight bytes at a time
// (the "has zero byte" trick of Hacker's Delight, 6-1). end is -1 if the input ends first. high is
// true if a byte was above 0x7f, so that UTF-8 must be validated.
func scanString(s []byte, i int) (end int, high bool) {
	var seen uint64
	for i+8 <= len(s) {
		v := binary.LittleEndian.Uint64(s[i:])
		m := stringEnds(v)
		if m == 0 {
			seen |= v
			i += 8
			continue
		}
		k := firstByte(m)
		seen |= v & (1<<(8*k) - 1)
		return i + int(k), seen&highs != 0
	}
	for ; i < len(s); i++ {
		ch := s[i]
		if ch == '"' || ch == '\\' || ch < 0x20 {
			return i, seen&highs != 0
		}
		seen |= uint64(ch)
	}
	return -1, true
}

func Space(s []byte, i int) int {
	for i < len(s) && (s[i] == ' ' || s[i] == '\n' || s[i] == '\t' || s[i] == '\r') {
		i++
	}
	return i
}

// RawString reads the string whose opening quote is at i. raw is the text between the quotes, and
// escaped is true if it contains escapes. next is the position after the closing quote. Control
// characters, unknown escapes and invalid UTF-8 are errors.
func RawString(s []byte, i int) (raw []byte, escaped bool, next int, fault Reason) {
	start := i + 1
	end, high := scanString(s, start)
	if end >= 0 && s[end] == '"' {
		if high && !utf8.Valid(s[start:end]) {
			return nil, false, 0, BadUTF8
		}
		return s[start:end], false, end + 1, ""
	}
	for end >= 0 && s[end] == '\\' {
		n := escapeLength(s, end)
		if n == 0 {
			return nil, false, 0, BadSyntax
		}
		var h bool
		end, h = scanString(s, end+n)
		high = high || h
	}
	if end < 0 || s[end] != '"' {
		return nil, false, 0, BadSyntax
	}
	if high && !utf8.Valid(s[start:end]) {
		return nil, false, 0, BadUTF8
	}
	return s[start:end], true, end + 1, ""
}

// StringAt returns the content of the JSON string at s[i]. A string with escapes is unescaped into
// *buf, which is replaced if it is too small; any other is returned in place.
func StringAt(s []byte, i int, buf *[]byte) (content []byte, next int, fault Reason) {
	if i >= len(s) || s[i] != '"' {
		return nil, 0, BadSyntax
	}
	raw, escaped, next, fault := RawString(s, i)
	if fault != "" || !escaped {
		return raw, next, fault
	}
	if cap(*buf) < len(raw) {
		*buf = make([]byte, 0, len(raw))
	}
	content, ok := AppendUnescaped((*buf)[:0], raw)
	if !ok {
		return nil, 0, BadUTF8
	}
	return content, next, ""
}

// escapeLength returns the length of the escape at i, or 0 if it is invalid.
func escapeLength(s []byte, i int) int {
	if i+1 >= len(s) {
		return 0
	}
	switch s[i+1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2
	case 'u':
		if _, ok := hex4(s, i+2); ok {
			return 6
		}
	}
	return 0
}

func hex4(s []byte, i int) (rune, bool) {
	if i+4 > len(s) {
		return 0, false
	}
	var r rune
	for _, c := range s[i : i+4] {
		d := hexDigits[c]
		if d < 0 {
			return 0, false
		}
		r = r<<4 | rune(d)
	}
	return r, true
}

var hexDigits = func() (t [256]int8) {
	for i := range t {
		t[i] = -1
	}
	for i := range 10 {
		t['0'+i] = int8(i)
	}
	for i := range 6 {
		t['a'+i], t['A'+i] = int8(10+i), int8(10+i)
	}
	return t
}()

var shortEscapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// AppendUnescaped resolves the escapes in raw, which RawString has validated. It rejects an
// unpaired surrogate, which has no UTF-8 encoding. encoding/json would replace it, silently
// changing the user's data.
func AppendUnescaped(dst, raw []byte) ([]byte, bool) {
	for i := 0; i < len(raw); {
		if raw[i] != '\\' {
			j := i + 1
			for j < len(raw) && raw[j] != '\\' {
				j++
			}
			dst = append(dst, raw[i:j]...)
			i = j
			continue
		}
		if raw[i+1] != 'u' {
			dst = append(dst, shortEscapes[raw[i+1]])
			i += 2
			continue
		}
		r, n := escapedRune(raw, i)
		if n == 0 {
			return dst, false
		}
		dst, i = utf8.AppendRune(dst, r), i+n
	}
	return dst, true
}

// SkipValue fully validates the value at i and returns the position after it. depth is the number
// of enclosing objects and arrays.
func SkipValue(s []byte, i, depth int) (next int, fault Reason) {
	if i >= len(s) {
		return 0, BadSyntax
	}
	switch c := s[i]; {
	case c == '"':
		raw, escaped, next, fault := RawString(s, i)
		if escaped && fault == "" && !surrogatesPaired(raw) {
			return 0, BadUTF8
		}
		return next, fault
	case c == '{' || c == '[':
		if depth >= DepthMax {
			return 0, TooDeep
		}
		return skipContainer(s, i, depth+1)
	case c == '-' || (c >= '0' && c <= '9'):
		return skipNumber(s, i)
	}
	if n := LiteralLength(s, i); n > 0 {
		return i + n, ""
	}
	return 0, BadSyntax
}

func skipContainer(s []byte, i, depth int) (next int, fault Reason) {
	object := s[i] == '{'
	closer := byte(']')
	if object {
		closer = '}'
	}

	// Only an empty container may close here. Within the loop, a comma must be followed by a value.
	i = Space(s, i+1)
	if i < len(s) && s[i] == closer {
		return i + 1, ""
	}

	for {
		if object {
			if i >= len(s) || s[i] != '"' {
				return 0, BadSyntax
			}
			if i, fault = SkipValue(s, i, depth); fault != "" {
				return 0, fault
			}
			i = Space(s, i)
			if i >= len(s) || s[i] != ':' {
				return 0, BadSyntax
			}
			i = Space(s, i+1)
		}

		if i, fault = SkipValue(s, i, depth); fault != "" {
			return 0, fault
		}
		i = Space(s, i)
		if i >= len(s) {
			return 0, BadSyntax
		}
		if s[i] == closer {
			return i + 1, ""
		}
		if s[i] != ',' {
			return 0, BadSyntax
		}
		i = Space(s, i+1)
	}
}

// LiteralLength returns the length of true, false or null at i, or 0.
func LiteralLength(s []byte, i int) int {
	rest := s[i:]
	switch {
	case len(rest) >= 4 && (string(rest[:4]) == "true" || string(rest[:4]) == "null"):
		return 4
	case len(rest) >= 5 && string(rest[:5]) == "false":
		return 5
	}
	return 0
}

func surrogatesPaired(raw []byte) bool {
	for i, n := 0, 0; i < len(raw); i += n {
		if raw[i] != '\\' {
			n = 1
		} else if raw[i+1] != 'u' {
			n = 2
		} else {
			_, n = escapedRune(raw, i)
			if n == 0 {
				return false
			}
		}
	}
	return true
}

// escapedRune decodes the validated \u escape or surrogate pair at i. n is its length, or 0 for an
// unpaired surrogate.
func escapedRune(raw []byte, i int) (r rune, n int) {
	r, _ = hex4(raw, i+2)
	if !utf16.IsSurrogate(r) {
		return r, 6
	}
	low, _ := hex4(raw, i+8)
	r = utf16.DecodeRune(r, low)
	if r == utf8.RuneError || string(raw[i+6:i+8]) != `\u` {
		return 0, 0
	}
	return r, 12
}

// CopyString appends the string at i if it has no escapes, and returns the position after it, or 0.
// It copies eight bytes at a time while it searches for the end, and keeps the copy if the text is
// valid.
func CopyString(s []byte, i int, builder *batch.ColumnBuilder) (next int) {
	if i >= len(s) || s[i] != '"' {
		return 0
	}

	// The copy goes to the builder's spare capacity, and counts only after AppendScratch. seen
	// collects the bits of all bytes, so that ASCII needs no validation.
	start := i + 1
	tail := builder.Scratch()
	buf := tail[len(tail):cap(tail)]
	var seen uint64
	in := s[start:]
	n := 0
	for n+8 <= len(in) && n+8 <= len(buf) {
		word := binary.LittleEndian.Uint64(in[n:])
		binary.LittleEndian.PutUint64(buf[n:], word)
		ends := stringEnds(word)
		if ends == 0 {
			seen |= word
			n += 8
			continue
		}

		// The bytes after the end of the string must not count as seen.
		before := firstByte(ends)
		seen |= word & (1<<(8*before) - 1)
		n += int(before)
		if in[n] != '"' || (seen&highs != 0 && !utf8.Valid(in[:n])) {
			return 0
		}
		builder.AppendScratch(tail[:len(tail)+n])
		return start + n + 1
	}

	// Fewer than eight bytes are left in the record or in the buffer, so the search starts over.
	end, high := scanString(s, start)
	if end < 0 || s[end] != '"' || (high && !utf8.Valid(s[start:end])) {
		return 0
	}
	builder.AppendBytes(s[start:end])
	return end + 1
}

// Members iterates over an object or array that SkipValue has validated.
type Members struct {
	Name  []byte // the current member's name, with quotes and escapes; nil in an array
	Value []byte
	text  []byte
	at    int // position of the bracket or comma before the next member
}

// MembersOf returns an iterator positioned before the first member. text must start with its
// bracket.
func MembersOf(text []byte) Members { return Members{text: text} }

// Next advances to the next member, and reports whether there is one.
func (m *Members) Next() bool {
	if m.at >= len(m.text) || (m.at > 0 && m.text[m.at] != ',') {
		return false
	}
	if m.text[0] == '{' {
		m.Name = m.take()
		if m.Name == nil {
			return false
		}
	}
	m.Value = m.take()
	return m.Value != nil
}

// take returns the value after the delimiter at m.at, or nil if there is none.
func (m *Members) take() []byte {
	from := Space(m.text, m.at+1)
	to, reason := SkipValue(m.text, from, 0)
	if reason != "" {
		return nil
	}
	m.at = Space(m.text, to)
	return m.text[from:to]
}
