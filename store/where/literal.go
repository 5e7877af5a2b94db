package where

// The arguments of programs: quoted, percent-encoded values with a suffix. Their text needs no quote
// or backslash, so it cannot change how the rest of a condition is parsed.

import (
	"encoding/base64"
	"errors"
	"net/url"
	"time"
	"unicode/utf8"

	"nyala/store/schema"
)

// The suffix says what the program had. Otherwise its bytes would be compared with a string column
// as base64, and its text would be decoded as base64 for a binary one.
const (
	valueSuffix = "::value" // any value, as rows print it
	textSuffix  = "::utf8"  // text, which a binary column rejects
	bytesSuffix = "::bytes" // the bytes of a binary or string value
)

// literal parses the suffix after a quoted string.
func (p *parser) literal(encoded string, at int) (Operand, error) {
	for _, suffix := range []string{valueSuffix, textSuffix, bytesSuffix} {
		if !p.word(suffix) {
			continue
		}
		text, err := url.PathUnescape(encoded)
		if err != nil || (suffix != bytesSuffix && !utf8.ValidString(text)) {
			return Operand{}, p.fail(at, "want percent-encoded UTF-8 before %s", suffix)
		}
		return Operand{Text: text, Literal: true, At: at, suffix: suffix}, nil
	}
	return Operand{}, p.fail(p.at, "want %s, %s, %s or no suffix: a value takes its column's type", valueSuffix, textSuffix, bytesSuffix)
}

// textFor returns an operand's text as a column of a kind takes it.
func (o Operand) textFor(kind schema.Kind) (string, error) {
	switch {
	case o.suffix == textSuffix && kind == schema.Binary:
		return "", errors.New("want bytes, not text")
	case o.Literal && o.suffix != bytesSuffix && kind == schema.Date:
		return dayIfMidnight(o.Text), nil
	case o.suffix != bytesSuffix:
	case kind == schema.Binary:
		return base64.StdEncoding.EncodeToString([]byte(o.Text)), nil
	case kind != schema.String:
		return "", errors.New("want a value of that type, not bytes")
	case !utf8.ValidString(o.Text):
		return "", errors.New("want bytes that are valid UTF-8")
	}
	return o.Text, nil
}

// dayIfMidnight returns the date of a time that is midnight in its own zone, as a write does. Go has
// no other type for a date.
func dayIfMidnight(text string) string {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || t.Format("15:04:05.999999999") != "00:00:00" {
		return text
	}
	return t.Format(time.DateOnly)
}
