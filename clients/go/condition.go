package nyala

// Conditions with placeholders.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"unicode/utf8"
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
	encoded, err := encode(nil, arg)
	text, v := strings.TrimSpace(string(encoded)), reflect.Indirect(reflect.ValueOf(arg))
	switch k := v.Kind(); {
	case err != nil:
		return "", err
	case k == reflect.String && !utf8.ValidString(v.String()): // JSON replaces such bytes, which would match another text
		return "", fmt.Errorf("the text is not valid UTF-8")
	case k == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8: // bytes, or a json.RawMessage
	case (k == reflect.Slice || k == reflect.Array) && text[0] != '"':
		return list(v)
	}
	if text == "null" {
		return text, nil
	} else if text[0] == '"' {
		err = json.Unmarshal(encoded, &text)
	}
	return "'" + strings.ReplaceAll(url.QueryEscape(text), "+", "%20") + "'::value", err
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
