package envelope

// MySQL's column types, and their values as Canal writes them: all are text.

import (
	"bytes"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/translate"
	"nyala/store/schema"
)

// mysqlKinds lacks the types that are strings, among them time, enum and set.
var mysqlKinds = [...]list{
	schema.Int32:     {"tinyint", "smallint", "mediumint", "int", "integer", "year"},
	schema.Int64:     {"bigint", "bit"},
	schema.Float32:   {"float"},
	schema.Float64:   {"double", "real"},
	schema.Decimal:   {"decimal", "numeric"},
	schema.Date:      {"date"},
	schema.Timestamp: {"datetime", "timestamp"},
	schema.JSON:      {"json"},
	schema.Binary: {"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob", "geometry", "point", "linestring", "polygon",
		"multipoint", "multilinestring", "multipolygon", "geometrycollection", "geomcollection"},
}

// mysqlField returns the field for a type such as "int(10) unsigned". TiCDC leaves the sizes out.
func mysqlField(name, declared string) decode.Field {
	words := append(strings.FieldsFunc(strings.ToLower(declared), func(r rune) bool { return strings.ContainsRune("(,) ", r) }), "", "", "")
	f := decode.Field{Name: name, Type: schema.Type{Kind: schema.String}, Optional: true}
	if i := slices.IndexFunc(mysqlKinds[:], func(names list) bool { return slices.Contains(names, words[0]) }); i >= 0 {
		f.Type.Kind = schema.Kind(i)
	}
	precision, sized := decode.ParseWhole([]byte(words[1]))
	scale, _ := decode.ParseWhole([]byte(words[2]))
	switch unsigned := slices.Contains(words, "unsigned"); {
	case unsigned && (words[0] == "int" || words[0] == "integer"):
		f.Type.Kind = schema.Int64
	case unsigned && words[0] == "bigint", words[0] == "bit" && (!sized || precision == 64):
		f.Unsigned = true
	case f.Type.Kind != schema.Decimal:
	case !sized:
		f.Type.Precision, f.Type.Scale = schema.DecimalDigitsMax, 18
	case 0 <= scale && scale <= precision && 0 < precision && precision <= schema.DecimalDigitsMax:
		f.Type.Precision, f.Type.Scale = uint8(precision), uint8(scale)
	default:
		f.Type.Kind = schema.String
	}
	return f
}

// types are the column types that an event declares.
type types struct {
	text   string // of the event's declaration, which the next event usually repeats
	fields []decode.Field
	kinds  map[string]schema.Kind // of the fields whose text may need converting
}

// read replaces the types unless they are the same. A string column takes the text as it is.
func (t *types) read(text []byte, takesText func(name string) bool) {
	if string(text) == t.text {
		return
	}
	*t = types{text: string(text), kinds: map[string]schema.Kind{}}
	for _, m := range parse(text) {
		f := mysqlField(string(m.Name), string(Content(m.Value)))
		t.fields = append(t.fields, f)
		if !takesText(f.Name) {
			t.kinds[f.Name] = f.Type.Kind
		}
	}
}

// convert rewrites the values that the JSON decoder would misread.
func (t *types) convert(row Object) Object {
	for i := 0; i < len(row) && t.fields != nil; i++ {
		m := &row[i]
		switch kind := t.kinds[string(m.Name)]; {
		case m.Value[0] != '"':
		case kind == schema.Binary: // each character is a byte
			raw, highest := []byte(nil), rune(0)
			for _, r := range string(Content(m.Value)) {
				raw, highest = append(raw, byte(r)), max(highest, r)
			}
			if highest <= 0xff { // other text is not base64 either, so the decoder rejects it
				m.Value = translate.AppendBinary(nil, raw)
			}
		case kind == schema.JSON:
			if inside := validated(Content(m.Value)); inside != nil {
				m.Value = inside
			}
		case (kind == schema.Date || kind == schema.Timestamp) && bytes.HasPrefix(m.Value, []byte(`"0000-00-00`)):
			m.Value = null
		}
	}
	return row
}
