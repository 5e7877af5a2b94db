// Package rescued reads the cells of a rescue column back: a rebuild moves their values into columns,
// and a purge searches them. Package decode writes the cells.
//
// The package has no goroutines and does no I/O.
package rescued

import (
	"bytes"
	stdjson "encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Field is one member of a cell.
type Field struct {
	Key   string
	Path  []string // the key's names, without the indexes of lists and the number of a duplicate
	Steps []string // its names and indexes, such as [2]; nil for a value that a duplicate has replaced
	Value []byte   // valid JSON
}

var index, duplicate = regexp.MustCompile(`\[\d+\]`), regexp.MustCompile(`#\d+$`)

// Fields returns the members of a cell, sorted by key.
func Fields(cell schema.Value) (fields []Field) {
	members := batch.Members(cell)
	for _, key := range slices.Sorted(maps.Keys(members)) {
		path := duplicate.ReplaceAllString(key, "")
		f := Field{Key: key, Path: decode.SplitPath(index.ReplaceAllString(path, "")), Value: members[key]}
		if path == key {
			f.Steps = decode.SplitPath(index.ReplaceAllString(key, ".$0"))
		}
		if string(f.Value) != "null" {
			fields = append(fields, f)
		}
	}
	return fields
}

// Object returns the object or array that a valid value is, or the object that it has in a string.
// Otherwise it returns nil.
func Object(value []byte) []byte {
	if value[0] == '{' || value[0] == '[' {
		return value
	}
	text := bytes.TrimSpace(Text(value))
	if end, fault := decode.SkipValue(text, 0, 0); fault == "" && end == len(text) && text[0] == '{' {
		return text
	}
	return nil
}

// Text returns the content of a JSON string, or nil for another value.
func Text(value []byte) []byte {
	text, _, _ := decode.StringAt(value, 0, new([]byte))
	return text
}

// Graft returns JSON with fields added at their steps, and reports whether all had a place.
func Graft(text []byte, fields []Field) (_ []byte, placed bool) {
	if slices.ContainsFunc(fields, func(f Field) bool { return len(f.Steps) == 0 }) {
		return fields[0].Value, len(fields) == 1
	}
	var elements []stdjson.RawMessage
	members, below := map[string]stdjson.RawMessage{}, map[string][]Field{}
	if text[0] == '[' && stdjson.Unmarshal(text, &elements) == nil {
		for i, element := range elements {
			members[fmt.Sprintf("[%d]", i)] = element
		}
	} else if text[0] == '{' {
		members = batch.Members(schema.Value{Bytes: text})
	}
	for _, f := range fields {
		step := f.Steps[0]
		f.Steps = f.Steps[1:]
		below[step] = append(below[step], f)
	}
	for step, fields := range below {
		if members[step] == nil && (text[0] != '{' || len(fields[0].Steps) > 0) {
			return nil, false
		}
		members[step], placed = Graft(members[step], fields)
		if !placed {
			return nil, false
		}
	}
	if elements == nil {
		return batch.ObjectOf(members).Bytes, true
	}
	text = nil
	for i := range elements {
		text = append(append(text, ','), members[fmt.Sprintf("[%d]", i)]...)
	}
	text[0] = '['
	return append(text, ']'), true
}
