package json

// Skipping values that map to no column.

import (
	"unicode/utf8"

	"nyala/ingest/decode"
)

// skipUnwanted returns the position after an unmapped value that decode.SkipValue rejects. Programs
// write NaN, unpaired surrogates, \x22 or None, which should not cost the row. It only requires
// terminated strings, balanced brackets and valid UTF-8.
func skipUnwanted(s []byte, i, depth int) (next int, fault decode.Reason) {
	start := i
	var closers [decode.DepthMax]byte // for the open brackets
	open := 0
	for {
		if i = decode.Space(s, i); i >= len(s) {
			return 0, decode.BadSyntax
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
			if depth+open >= decode.DepthMax {
				return 0, decode.TooDeep
			}
			closers[open] = c + 2 // in ASCII, } is { plus 2, and ] is [ plus 2
			open++
			i++
		case '}', ']':
			if open == 0 || closers[open-1] != c {
				return 0, decode.BadSyntax
			}
			open--
			i++
		case ',', ':':
			if open == 0 {
				return 0, decode.BadSyntax
			}
			i++
		default:
			word := i
			for i < len(s) && (s[i] == '+' || s[i] == '-' || s[i] == '.' || s[i] == '_' || s[i]-'0' <= 9 || s[i]|0x20-'a' < 26) {
				i++
			}
			if i == word {
				return 0, decode.BadSyntax
			}
		}
		if i > len(s) {
			return 0, decode.BadSyntax
		}
		if open == 0 {
			if !utf8.Valid(s[start:i]) {
				return 0, decode.BadUTF8
			}
			return i, ""
		}
	}
}
