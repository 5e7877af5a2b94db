package erase

// Searches for values in dead letters and rescued values, which could not be decoded.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"nyala/connector/read/query"
	"nyala/store/schema"
	"nyala/store/where"
)

// record holds the parts of a dead letter that may have a value.
type record [][]byte

// search reports whether a record contains the values of a request.
type search = func(record) bool

func (r record) has(s search) bool { return s != nil && s(r) }

// wordBytes is the length below which a text matches only as a word, as numbers always do.
const wordBytes = 8

var escapes = regexp.MustCompile(`(\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+`)

// recordOf returns the parts and the values of the headers, each also without JSON's escapes.
func recordOf(headers []byte, parts ...[]byte) record {
	var list []struct {
		Key   string
		Value []byte
	}
	if json.Unmarshal(headers, &list) != nil {
		parts = append(parts, headers)
	}
	for _, h := range list {
		parts = append(parts, []byte(h.Key), h.Value)
	}
	for _, p := range parts {
		if bytes.IndexByte(p, '\\') >= 0 {
			parts = append(parts, escapes.ReplaceAllFunc(p, func(escaped []byte) []byte {
				var text string
				_ = json.Unmarshal([]byte(`"`+string(escaped)+`"`), &text) // the pattern matches only valid escapes
				return []byte(text)
			}))
		}
	}
	return parts
}

// isBinary reports whether data is not text, so that numbers in it cannot be recognized.
func isBinary(data []byte) bool {
	return !utf8.Valid(data) || slices.ContainsFunc(data, func(b byte) bool { return b < ' ' && (b < '\t' || b > '\r') })
}

// searchesOf returns the searches for the values of a plan's conditions, and for any long one of them.
func searchesOf(plan *query.Plan) (values, long search) {
	values = where.OnValues(plan.Condition(), plan.Schema, func(t schema.Type, v schema.Value) search {
		found := searchValue(t, v)
		if max(len(v.Bytes), len(fmt.Sprint(v.Int))) >= wordBytes {
			long = anyOf(long, found)
		}
		return found
	})
	return values, long
}

// searchValue returns the search for a value of a condition, or nil if records spell such values in
// too many ways.
func searchValue(t schema.Type, v schema.Value) search {
	text := schema.AppendText(nil, t, v)
	switch t.Kind {
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return func(r record) bool { return slices.ContainsFunc(r, func(p []byte) bool { return hasWord(p, text) }) }
	case schema.String, schema.JSON:
		return searchText(v.Bytes)
	case schema.Binary:
		return anyOf(searchText(v.Bytes), searchText(text))
	case schema.UUID:
		hex := bytes.ReplaceAll(text, []byte("-"), nil)
		return anyOf(searchText(v.Bytes), searchText(text), searchText(bytes.ToUpper(text)),
			searchText(hex), searchText(bytes.ToUpper(hex)))
	case schema.Bool, schema.Float32, schema.Float64, schema.Decimal, schema.Date, schema.Timestamp, schema.List, schema.Map,
		schema.Struct:
	}
	return nil
}

// searchText returns nil for an empty text, which every record contains.
func searchText(text []byte) search {
	if len(text) == 0 {
		return nil
	}
	return func(r record) bool {
		return slices.ContainsFunc(r, func(p []byte) bool {
			return bytes.Contains(p, text) && (len(text) >= wordBytes || hasWord(p, text) || isBinary(p))
		})
	}
}

// anyOf combines the searches that are not nil. It returns nil if there are none.
func anyOf(searches ...search) search {
	searches = slices.DeleteFunc(searches, func(s search) bool { return s == nil })
	if len(searches) == 0 {
		return nil
	}
	return func(r record) bool { return slices.ContainsFunc(searches, func(s search) bool { return s(r) }) }
}

// hasWord reports whether data has word with no letter or digit next to it. A part of a time or a
// decimal, such as 42 in 10:42:00 or 1.42, is not a word.
func hasWord(data, word []byte) bool {
	digit := func(i int) bool { return i >= 0 && i < len(data) && data[i]-'0' < 10 }
	continues := func(i, step int) bool {
		if i < 0 || i >= len(data) {
			return false
		}
		b := data[i]
		if b == '.' || b == ':' || b == '-' {
			return digit(i-step) && digit(i+step)
		}
		return digit(i) || (b|0x20)-'a' < 26
	}
	for from := 0; ; from++ {
		i := bytes.Index(data[from:], word)
		if i < 0 {
			return false
		}
		from += i
		if !continues(from-1, -1) && !continues(from+len(word), 1) {
			return true
		}
	}
}
