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
	"strings"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/internal/recordformat"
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

// Path returns the path under which a connector rescues the field of a column, or nil.
func Path(o *decode.Options, column int) []string {
	path := o.Path(column)
	if recordformat.Of(o.Format).Delimited && path != nil {
		return []string{strings.Join(path, ".")} // a line is flat
	}
	return path
}

// IgnoresCase reports whether a format can match a field to a column whose name differs in case.
func IgnoresCase(o *decode.Options) bool {
	format := recordformat.Of(o.Format)
	return format.Delimited || o.Edition2() && format.FoldsCase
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

// Converter converts rescued values for one column. It is not safe for concurrent use.
type Converter struct {
	format decode.Format
	rows   *batch.Builder
}

// NewConverter returns a converter that reads values as the connector with the options does.
func NewConverter(o *decode.Options, column int) (*Converter, error) {
	c := o.Schema.Columns[column]
	c.Nullable, c.Default, c.IsVersion = true, nil, false
	rest := schema.Column{Name: c.Name + "_rest", Type: schema.Type{Kind: schema.JSON}, Nullable: true}
	own := decode.Options{
		Schema: &schema.Schema{Columns: []schema.Column{c, rest}}, Fields: map[string]string{c.Name: "v"}, Rescue: rest.Name,
		TimestampUnit: o.TimestampUnit, TimeZone: o.TimeZone, EmptyAsNull: o.EmptyAsNull, Edition: o.Edition,
	}
	if form, ok := o.Times[c.Name]; ok {
		own.Times = map[string]decode.TimeForm{c.Name: form}
	}
	format, err := json.New(own)
	return &Converter{format, batch.NewBuilder(own.Schema.Columns, 1)}, err
}

// Convert returns the column's value for some JSON, and reports whether it fits. rest has the fields
// that its structs lack, by the part of their keys that follows the column's path.
func (c *Converter) Convert(value []byte) (v schema.Value, rest map[string][]byte, fits bool) {
	c.rows.Reset()
	if _, err := decode.Decode(c.format, &decode.Record{Value: slices.Concat([]byte(`{"v":`), value, []byte("}"))}, c.rows); err != nil {
		return schema.Null, nil, false
	}
	row, rest := c.rows.View(), map[string][]byte{}
	for key, value := range batch.Members(row.Columns[1].Value(0)) {
		rest[key[1:]] = value
	}
	v = row.Columns[0].Value(0)
	v.Bytes = bytes.Clone(v.Bytes)
	return v, rest, rest[""] == nil
}
