package dialect

// The strings and names in quotes, with their prefixes and escapes.

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// quotePrefix reports whether a text starts with a string in single quotes or with a quoted name. It
// returns what precedes the quote, in lower case.
func quotePrefix(text string) (prefix string, ok bool) {
	switch lower := text[0] | 0x20; {
	case text[0] == '\'', text[0] == '"':
		return "", true
	case lower == 'u':
		return "u&", strings.HasPrefix(text[1:], "&'") || strings.HasPrefix(text[1:], `&"`)
	case strings.HasPrefix(text[1:], "'") && strings.IndexByte("benx", lower) >= 0:
		return string(lower), true
	}
	return "", false
}

// firstQuoted is firstToken for a text that has a quotePrefix.
func firstQuoted(text, prefix string) (_ Token, length int, _ error) {
	value, rest, err := readQuoted(text[len(prefix):], prefix == "e")
	if err == nil && prefix == "u&" {
		value, rest, err = resolveUnicode(value, rest)
	}
	if err != nil {
		return Token{}, 0, err
	}

	// An escape can produce bytes that the protocol would not have let through.
	hasEscapes := prefix == "e" || prefix == "u&"
	if hasEscapes && (!utf8.ValidString(value) || strings.Contains(value, "\x00")) {
		return Token{}, 0, errors.New("invalid escape: the result is not UTF-8, or has a zero byte")
	}

	length = len(text) - len(rest)
	switch {
	case text[len(prefix)] == '"':
		return Token{Kind: QuotedName, Text: QuoteName(value)}, length, nil
	case prefix == "b", prefix == "x":
		return Token{Kind: String, Text: text[:1] + Quote(value)}, length, nil
	}
	return Token{Kind: String, Text: Quote(value)}, length, nil
}

// readQuoted returns the value of the string or name whose quote starts a text, and the text after it.
func readQuoted(text string, hasBackslashes bool) (value, rest string, _ error) {
	quote := text[:1]
	var read []byte
	for rest = text[1:]; ; {
		plain := lengthOfRun(rest, func(c byte) bool { return c != quote[0] && (c != '\\' || !hasBackslashes) })
		read, rest = append(read, rest[:plain]...), rest[plain:]

		switch {
		case rest == "", rest == `\`:
			return "", "", errOpenQuote
		case rest[0] == '\\':
			var err error
			if read, rest, err = appendEscape(read, rest); err != nil {
				return "", "", err
			}
		case strings.HasPrefix(rest[1:], quote):
			read, rest = append(read, quote...), rest[2:]
		default:
			// A string continues at a quote on a later line, with the same rules for backslashes.
			space, next, _ := skipSpace(rest[1:]) // the next token reports the error
			if quote != "'" || space != "\n" || !strings.HasPrefix(next, quote) {
				return string(read), rest[1:], nil
			}
			rest = next[1:]
		}
	}
}

// appendEscape appends the value of the escape whose backslash starts a text, and returns the text after it.
func appendEscape(value []byte, text string) (_ []byte, rest string, _ error) {
	letter := text[1]
	if letter == 'u' || letter == 'U' {
		r, rest, err := readCharacter(text, backslashCode)
		return utf8.AppendRune(value, r), rest, err
	}
	if code, digits := leadingNumber(text[1:], 8, 3); digits > 0 {
		return append(value, byte(code)), text[1+digits:], nil
	}
	if code, digits := leadingNumber(text[2:], 16, 2); letter == 'x' && digits > 0 {
		return append(value, byte(code)), text[2+digits:], nil
	}
	if i := strings.IndexByte("bfnrt", letter); i >= 0 {
		letter = "\b\f\n\r\t"[i]
	}
	return append(value, letter), text[2:], nil
}

// resolveUnicode replaces the escapes in the value of a U& token. It also reads the UESCAPE clause, if the
// text after the token starts with one.
func resolveUnicode(escaped, after string) (value, rest string, _ error) {
	escape, rest, err := readEscapeClause(after)
	if err != nil {
		return "", "", err
	}
	code := func(text string) (rune, string) {
		if strings.HasPrefix(text, escape+"+") {
			return hexCode(text, escape+"+", 6)
		}
		return hexCode(text, escape, 4)
	}

	var resolved []byte
	for {
		plain, tail, found := strings.Cut(escaped, escape)
		resolved = append(resolved, plain...)
		if !found {
			return string(resolved), rest, nil
		}
		if strings.HasPrefix(tail, escape) {
			resolved, escaped = append(resolved, escape...), tail[1:]
			continue
		}
		var r rune
		if r, escaped, err = readCharacter(escaped[len(plain):], code); err != nil {
			return "", "", err
		}
		resolved = utf8.AppendRune(resolved, r)
	}
}

// readEscapeClause returns the character of UESCAPE '!', or a backslash if the text starts otherwise.
func readEscapeClause(text string) (escape, rest string, err error) {
	_, rest, _ = skipSpace(text) // the next token reports the error
	word := rest[:lengthOfWord(rest)]
	if !strings.EqualFold(word, "uescape") {
		return `\`, text, nil
	}
	_, rest, err = skipSpace(rest[len(word):])
	if strings.HasPrefix(rest, "'") {
		escape, rest, err = readQuoted(rest, false)
	}
	if err == nil && (len(escape) != 1 || strings.ContainsAny(escape, "0123456789abcdefABCDEF+'\" \t\n\r\f")) {
		err = errors.New("invalid Unicode escape character: want one such as UESCAPE '!'")
	}
	return escape, rest, err
}

// readCharacter reads the one Unicode escape, or the two for a surrogate pair, that start a text. code
// reads one escape, and returns -1 if there is none.
func readCharacter(text string, code func(string) (rune, string)) (r rune, rest string, _ error) {
	r, rest = code(text)
	if utf16.IsSurrogate(r) {
		var second rune
		second, rest = code(rest)
		if pair := utf16.DecodeRune(r, second); pair != utf8.RuneError {
			r = pair
		}
	}
	if !utf8.ValidRune(r) {
		return 0, "", fmt.Errorf("invalid Unicode escape at %.10q", text)
	}
	return r, rest, nil
}

func backslashCode(text string) (_ rune, rest string) {
	if strings.HasPrefix(text, `\U`) {
		return hexCode(text, `\U`, 8)
	}
	return hexCode(text, `\u`, 4)
}

// hexCode returns the number that has exactly so many digits after a prefix, or -1.
func hexCode(text, prefix string, digits int) (_ rune, rest string) {
	text, hasPrefix := strings.CutPrefix(text, prefix)
	code, found := leadingNumber(text, 16, digits)
	if !hasPrefix || found < digits {
		return -1, ""
	}
	return rune(code), text[digits:]
}

// leadingNumber returns the longest number of up to digitsMax digits that starts a text.
func leadingNumber(text string, base, digitsMax int) (number uint64, digits int) {
	for digits = min(len(text), digitsMax); digits > 0; digits-- {
		if number, err := strconv.ParseUint(text[:digits], base, 32); err == nil {
			return number, digits
		}
	}
	return 0, 0
}
