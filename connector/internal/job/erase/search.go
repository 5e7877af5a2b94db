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

// record holds the parts of a dead letter, or the rescued values of a row, that may contain a value.
type record [][]byte

// search reports whether a record contains the values of a request. The record has no columns, so a
// search looks for the bytes that spell a value.
//
// A nil search means that the values cannot be searched for: a range such as id > 42 has no spelling,
// and a time has too many. That differs from a search that finds nothing, because the record may
// then still have the values.
type search = func(record) bool

// has reports whether s finds its values in r. It is false if they cannot be searched for.
func (r record) has(s search) bool { return s != nil && s(r) }

// wordBytes is the length from which a value is long, and so unlikely to occur by chance. A shorter
// text matches only as a word, as numbers always do.
const wordBytes = 8

// escapes matches a run of JSON's escapes, so that the halves of a surrogate pair are decoded together.
var escapes = regexp.MustCompile(`(\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+`)

// recordOf returns the parts and the keys and values of the headers, each also without JSON's escapes.
func recordOf(headers []byte, parts ...[]byte) record {
	// The headers' values are stored in base64, in which a search would not find them.
	var decoded []struct {
		Key   string
		Value []byte
	}
	if json.Unmarshal(headers, &decoded) != nil {
		parts = append(parts, headers)
	}
	for _, header := range decoded {
		parts = append(parts, []byte(header.Key), header.Value)
	}

	// A part need not be JSON, so its original stays too. The loop does not visit what it appends.
	for _, part := range parts {
		if bytes.IndexByte(part, '\\') >= 0 {
			parts = append(parts, escapes.ReplaceAllFunc(part, unescape))
		}
	}
	return parts
}

// unescape decodes a match of escapes.
func unescape(escaped []byte) []byte {
	var text string
	_ = json.Unmarshal([]byte(`"`+string(escaped)+`"`), &text) // the pattern matches only valid escapes
	return []byte(text)
}

// isBinary reports whether data is not text, so that numbers in it cannot be recognized.
func isBinary(data []byte) bool {
	return !utf8.Valid(data) || slices.ContainsFunc(data, func(b byte) bool { return b < ' ' && (b < '\t' || b > '\r') })
}

// searchesOf returns two searches for a plan's conditions. values joins the searches for their
// values as AND and OR join the conditions. long finds any one value that is long, which is stronger
// evidence. Each is nil if there is nothing that it can search for.
func searchesOf(plan *query.Plan) (values, long search) {
	// Only OnValues visits the values, so the long ones are collected on its way.
	var ofLongValues []search
	values = where.OnValues(plan.Condition(), plan.Schema, func(t schema.Type, v schema.Value) search {
		ofValue := searchValue(t, v)
		if isLong(v) {
			ofLongValues = append(ofLongValues, ofValue)
		}
		return ofValue
	})
	return values, anyOf(ofLongValues...)
}

// isLong reports whether a text, or the spelling of an integer, has at least wordBytes.
func isLong(v schema.Value) bool { return max(len(v.Bytes), len(fmt.Sprint(v.Int))) >= wordBytes }

// searchValue returns the search for a value of a condition, or nil if records spell such values in
// too many ways.
func searchValue(t schema.Type, v schema.Value) search {
	text := schema.AppendText(nil, t, v)
	switch t.Kind {
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		return func(r record) bool {
			return slices.ContainsFunc(r, func(part []byte) bool { return hasWord(part, text) })
		}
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
		return nil
	}
	return nil
}

// searchText returns the search for a text, or nil for an empty one, which every record contains. A
// short text must be a word, except in binary data, where any byte may stand next to a value.
func searchText(text []byte) search {
	if len(text) == 0 {
		return nil
	}
	return func(r record) bool {
		return slices.ContainsFunc(r, func(part []byte) bool {
			return bytes.Contains(part, text) && (len(text) >= wordBytes || hasWord(part, text) || isBinary(part))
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
	for from := 0; ; from++ {
		i := bytes.Index(data[from:], word)
		if i < 0 {
			return false
		}
		from += i
		if !continuesWord(data, from-1) && !continuesWord(data, from+len(word)) {
			return true
		}
	}
}

// continuesWord reports whether data[i] belongs to the word next to it. It does if it is a letter, a
// digit, or a separator between two digits.
func continuesWord(data []byte, i int) bool {
	if i < 0 || i >= len(data) {
		return false
	}
	b := data[i]
	if b == '.' || b == ':' || b == '-' {
		return isDigitAt(data, i-1) && isDigitAt(data, i+1)
	}
	isLetter := (b >= 'a' && b <= 'z') || (b >= 'A' && b <= 'Z')
	return isLetter || isDigitAt(data, i)
}

func isDigitAt(data []byte, i int) bool {
	return i >= 0 && i < len(data) && data[i] >= '0' && data[i] <= '9'
}
