package nyala

// Conditions with placeholders.

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"reflect"
	"regexp"
	"strings"
)

// Condition selects rows. The zero Condition selects all.
type Condition struct {
	text string
	err  error // returned by the read that uses it
}

// Column is an argument of Where that names a column, or a field as in geo.country.
type Column string

var (
	placeholder = regexp.MustCompile("'[^']*'|\"[^\"]*\"|`[^`]*`|[‘’‚‛][^‘’‛]*[‘’‛]|[“”„‟«»][^“”‟«»]*[“”‟«»]|\\?")
	columnName  = regexp.MustCompile(`^[\pL\pM\pN_.]+$`)
	jsonScalar  = regexp.MustCompile(`^(-?\d+(\.\d+)?([eE][+-]?\d+)?|true|false)$`)
)

// Where returns a condition in which each ? outside quotes stands for an argument. An argument is
// always a value, unless it is a Column. A slice is a list, as in Where("id in ?", ids). It must
// not be empty. After =, nil means is null.
func Where(text string, args ...any) (c Condition) {
	n := 0
	c.text = placeholder.ReplaceAllStringFunc(text, func(found string) string {
		if found != "?" {
			return found
		}
		n++
		if n > len(args) {
			return ""
		}
		found, err := literal(args[n-1])
		if err != nil {
			c.err = cmp.Or(c.err, fmt.Errorf("nyala: condition %q: argument %d: %w", text, n, err))
		}
		return found
	})
	if n != len(args) {
		c.err = fmt.Errorf("nyala: condition %q: got %d arguments for %d placeholders", text, len(args), n)
	}
	return c
}

func literal(arg any) (string, error) {
	if name, ok := arg.(Column); ok {
		if !columnName.MatchString(string(name)) {
			return "", fmt.Errorf("%q is not the name of a column", name)
		}
		return `"` + string(name) + `"`, nil
	}
	v := reflect.Indirect(reflect.ValueOf(arg))
	if v.IsValid() && !inspect(reflect.TypeOf(arg)).marshals {
		switch k := v.Kind(); {
		case k == reflect.Slice && isBytes(v.Type()):
			if !v.IsNil() {
				return marked(v.Bytes(), "bytes"), nil
			}
		case k == reflect.Slice, k == reflect.Array:
			return list(v)
		case v.CanFloat() && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)):
			arg = nonFinite(v.Float())
		}
	}
	text, err := encodeJSON(arg)
	switch k := v.Kind(); {
	case err != nil:
		return "", err
	case (k == reflect.Slice || k == reflect.Array) && text[0] != '"' && !isBytes(v.Type()):
		return list(v)
	case text[0] == 'n':
		return "null", nil
	case k == reflect.String && text[0] == '"' && jsonScalar.Match(unquote(text)):
		return "'" + string(unquote(text)) + "'", nil // with ::value, it would not match a string in a json column
	}
	return marked(unquote(text), "value"), nil // text is not marked utf8, because a binary column takes it as base64
}

func marked(value []byte, mark string) string {
	return "'" + strings.ReplaceAll(url.QueryEscape(string(value)), "+", "%20") + "'::" + mark
}

func list(v reflect.Value) (text string, err error) {
	if v.Len() == 0 {
		return "", fmt.Errorf("the list is empty")
	}
	items := make([]string, v.Len())
	for i := 0; i < len(items) && err == nil; i++ {
		items[i], err = literal(v.Index(i).Interface())
	}
	return "(" + strings.Join(items, ", ") + ")", err
}
