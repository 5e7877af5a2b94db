// Package jsonpath finds values in JSON text without decoding the rest of it, and compares them.
//
// Its functions expect valid JSON, which is all that a json column stores. On other text their
// results are unspecified, but they return and do not panic.
package jsonpath

import (
	"bytes"
	"iter"
)

// Member returns the text of an object's member, without the space around it. The result aliases
// value. If the object repeats the name, the last member counts. ok is false if value is not an
// object, or has no such member.
func Member(value []byte, name string) (raw []byte, ok bool) {
	for key, member := range Members(value) {
		if string(key) == name {
			raw, ok = member, true
		}
	}
	return raw, ok
}

// Members yields the names of an object's members without their escapes, and their values as Member returns
// them. It yields nothing if value is not an object.
func Members(value []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, raw []byte) bool) {
		rest, isObject := cutByte(value, '{')
		for more := isObject; more; rest, more = cutByte(rest, ',') {
			var key, member []byte
			key, rest = cutValue(rest)
			rest, _ = cutByte(rest, ':')
			member, rest = cutValue(rest)
			if name, isText := Text(key); isText && !yield(name, member) {
				return
			}
		}
	}
}

// cutByte removes c and the space before it from the start of text, if it is there.
func cutByte(text []byte, c byte) (rest []byte, found bool) {
	text = skipSpace(text)
	if len(text) == 0 || text[0] != c {
		return text, false
	}
	return text[1:], true
}

// cutValue splits text after its first value, and drops the space before that value.
func cutValue(text []byte) (value, rest []byte) {
	text = skipSpace(text)
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = closingQuote(text, i)
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && endsValue(c):
			return text[:i], text[i:]
		}
	}
	return text, nil
}

// closingQuote returns the offset of the quote that ends a string, or len(text) if there is none.
func closingQuote(text []byte, opening int) int {
	for at := opening; ; {
		n := bytes.IndexByte(text[at+1:], '"')
		if n < 0 {
			return len(text)
		}
		at += 1 + n
		backslashes := 0
		for text[at-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return at
		}
	}
}

func endsValue(c byte) bool { return c == ',' || c == ':' || c == '}' || c == ']' || isSpace(c) }

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

func skipSpace(text []byte) []byte {
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	return text
}
