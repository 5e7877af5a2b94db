package nyala

// Writes JSON strings and floats as encoding/json does, and splits text that json.Valid has accepted.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// mayEscape has the bytes that can start an escaped character. 0xe2 starts U+2028 and U+2029.
var mayEscape = func() (set [256]bool) {
	for c := range set {
		set[c] = c < ' ' || c == '"' || c == '\\' || c == 0xe2
	}
	return set
}()

// appendString quotes valid UTF-8. It escapes no HTML, because a json column stores text as written.
func appendString(out []byte, text string) []byte {
	out = append(out, '"')
	copied := 0
	for i := range len(text) {
		if !mayEscape[text[i]] {
			continue
		}
		r, size := utf8.DecodeRuneInString(text[i:])
		if r >= utf8.RuneSelf && r != '\u2028' && r != '\u2029' {
			continue
		}
		out, copied = append(out, text[copied:i]...), i+size
		if short := strings.IndexRune("\"\\\b\f\n\r\t", r); short >= 0 {
			out = append(out, '\\', `"\bfnrt`[short])
		} else {
			out = fmt.Appendf(out, `\u%04x`, r)
		}
	}
	return append(append(out, text[copied:]...), '"')
}

// appendFloat appends the shortest text of a finite float.
func appendFloat(out []byte, f float64, bits int) []byte {
	size := math.Abs(f)
	if size == 0 || bits == 64 && size >= 1e-6 && size < 1e21 || bits == 32 && float32(size) >= 1e-6 && float32(size) < 1e21 {
		return strconv.AppendFloat(out, f, 'f', -1, bits)
	}
	out = strconv.AppendFloat(out, f, 'e', -1, bits)
	if last := len(out) - 1; bytes.HasSuffix(out[:last], []byte("e-0")) {
		return append(out[:last-1], out[last])
	}
	return out
}

func isNumber(value []byte) bool { return value[0] == '-' || isDigit(value[0]) }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// unquote returns the content of a string, and any other value as it is. It may share its memory.
func unquote(value []byte) []byte {
	if value[0] != '"' {
		return value
	} else if bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1]
	}
	var text string
	_ = json.Unmarshal(value, &text) // it is valid
	return []byte(text)
}

// checkEscapes reports whether JSON has an escaped surrogate without its partner, and whether it has
// the escape with which encoding/json replaces invalid UTF-8.
func checkEscapes(text []byte) (loneSurrogate, replacement bool) {
	code := func(digits []byte) rune {
		n, _ := strconv.ParseUint(string(digits), 16, 16) // they are valid
		return rune(n)
	}
	for {
		_, escape, found := bytes.Cut(text, []byte(`\`))
		if !found {
			return false, replacement
		}
		text = escape[1:]
		if escape[0] != 'u' {
			continue
		}
		r := code(text[:4])
		replacement = replacement || r == utf8.RuneError
		if utf16.IsSurrogate(r) {
			if !bytes.HasPrefix(text[4:], []byte(`\u`)) || utf16.DecodeRune(r, code(text[6:10])) == utf8.RuneError {
				return true, replacement
			}
			text = text[10:]
		}
	}
}

// members yields the quoted names and the values of an object.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for name, rest := cutValue(object[1:]); name != nil; name, rest = cutValue(rest) {
			var value []byte
			value, rest = cutValue(rest)
			if !yield(name, value) {
				return
			}
		}
	}
}

// elements returns the values of an array.
func elements(array []byte) (values [][]byte) {
	for value, rest := cutValue(array[1:]); value != nil; value, rest = cutValue(rest) {
		values = append(values, value)
	}
	return values
}

// cutValue returns the next name or value inside an object or array, or nil at its end.
func cutValue(text []byte) (value, rest []byte) {
	for text[0] <= ' ' || text[0] == ',' || text[0] == ':' {
		text = text[1:]
	}
	end := 0
	switch text[0] {
	case '}', ']':
		return nil, nil
	case '"':
		end = stringLength(text)
	case '{', '[':
		end = nestedLength(text)
	default:
		for text[end] > ' ' && text[end] != ',' && text[end] != '}' && text[end] != ']' {
			end++
		}
	}
	return text[:end:end], text[end:]
}

func stringLength(text []byte) int {
	for end := 0; ; {
		end += 1 + bytes.IndexByte(text[end+1:], '"')
		backslashes := 0
		for text[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end + 1
		}
	}
}

func nestedLength(text []byte) int {
	end := 1
	for depth := 1; depth > 0; end++ {
		switch text[end] {
		case '"':
			end += stringLength(text[end:]) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
	}
	return end
}
