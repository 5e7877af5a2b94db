package decode

// Reading JSON whose unmapped values need not be valid.

import (
	"iter"
	"unicode/utf8"
)

// SkipLoose returns the position after an unmapped value that SkipValue rejects. Programs
// write NaN, unpaired surrogates, \x22 or None, which should not cost the row. It only requires
// terminated strings, balanced brackets and valid UTF-8.
func SkipLoose(s []byte, i, depth int) (next int, fault Reason) {
	start := i
	var closers [DepthMax]byte // for the open brackets
	open := 0

	for {
		i = Space(s, i)
		if i >= len(s) {
			return 0, BadSyntax
		}
		switch c := s[i]; c {
		case '"':
			for i++; i < len(s) && s[i] != '"'; i++ {
				if s[i] == '\\' {
					i++
				}
			}
			i++
		case '{', '[':
			if depth+open >= DepthMax {
				return 0, TooDeep
			}
			closers[open] = c + 2 // in ASCII, } is { plus 2, and ] is [ plus 2
			open++
			i++
		case '}', ']':
			if open == 0 || closers[open-1] != c {
				return 0, BadSyntax
			}
			open--
			i++
		case ',', ':':
			if open == 0 {
				return 0, BadSyntax
			}
			i++
		default:
			word := i
			for i < len(s) && inBareWord(s[i]) {
				i++
			}
			if i == word {
				return 0, BadSyntax
			}
		}

		// Only a string without its closing quote leads past the end.
		if i > len(s) {
			return 0, BadSyntax
		}
		if open == 0 {
			if !utf8.Valid(s[start:i]) {
				return 0, BadUTF8
			}
			return i, ""
		}
	}
}

// FieldsOf yields the names of the object at i, and the positions of their values. It stops at the
// first syntax error.
func FieldsOf(s []byte, i int) iter.Seq2[[]byte, int] {
	return func(yield func([]byte, int) bool) {
		for {
			i = Space(s, i+1)
			if i >= len(s) || s[i] != '"' {
				return
			}
			name, escaped, next, fault := RawString(s, i)
			if escaped {
				name, _ = AppendUnescaped(nil, name)
			}
			next = Space(s, next)
			if fault != "" || next >= len(s) || s[next] != ':' {
				return
			}
			at := Space(s, next+1)
			if !yield(name, at) {
				return
			}
			if i, fault = SkipLoose(s, at, 1); fault != "" {
				return
			}
			i = Space(s, i)
			if i >= len(s) || s[i] != ',' {
				return
			}
		}
	}
}

// inBareWord reports whether a byte may be part of an unquoted value, such as -Infinity.
func inBareWord(b byte) bool {
	return b == '+' || b == '-' || b == '.' || b == '_' || b-'0' <= 9 || b|0x20-'a' < 26
}
