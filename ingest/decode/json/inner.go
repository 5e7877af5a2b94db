package json

// Support for formats that wrap a row's JSON in an envelope, have JSON in a string, or need the
// names in an object.

import (
	"iter"

	"nyala/ingest/decode"
	"nyala/offsets/assert"
)

// FieldsAt returns what Fields would list if the object at an offset were the record.
func (d *Decoder) FieldsAt(s []byte, at int) []decode.Field { return d.list(s, at, &d.root) }

// NewPart creates a decoder for decode.Row.ValueBy, from options that the row has accepted.
func NewPart(o decode.Options) *Decoder {
	d, err := New(o)
	assert.That(err == nil, "json: options that were valid: %v", err)
	return d
}

// IsObject reports whether a string's content starts like a JSON object.
func IsObject(text []byte) bool {
	i := decode.Space(text, 0)
	return i < len(text) && text[i] == '{'
}

// InText follows the paths that lead into one string field. The zero value is ready to use.
type InText struct{ decoder *Decoder }

// Read fills the columns below the field from its content. field is the same in all calls.
func (t *InText) Read(row *decode.Row, field *decode.PathTree, text []byte) decode.Reason {
	if t.decoder == nil {
		paths := map[int][]string{}
		collectPaths(paths, field, len(field.Path))
		t.decoder = NewPart(row.Options.Part(paths))
	}
	return row.ValueBy(t.decoder, text)
}

func collectPaths(paths map[int][]string, field *decode.PathTree, depth int) {
	for _, inner := range field.Inside {
		for _, column := range inner.Columns {
			paths[column] = inner.Path[depth:]
		}
		collectPaths(paths, inner, depth)
	}
}

// Members yields an object's names and the positions of their values, up to the first syntax error.
func Members(text []byte) iter.Seq2[[]byte, int] { return decode.FieldsOf(text, decode.Space(text, 0)) }
