package envelope

// MySQL's column types, and their values as Canal writes them: all are text.

import (
	"bytes"
	"encoding/base64"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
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
	widths map[string]int         // of the fields of type binary(n)
	enums  map[string]enum

	labels bool // whether enums is filled; set once
}

// read replaces the types unless they are the same. A string column takes the text as it is.
// kindOf returns the kind of a field's column, or 0.
func (t *types) read(text []byte, kindOf func(name string) schema.Kind) {
	if string(text) == t.text {
		return
	}
	*t = types{text: string(text), kinds: map[string]schema.Kind{}, widths: map[string]int{}, enums: map[string]enum{},
		labels: t.labels}
	for _, m := range parse(text) {
		f := mysqlField(string(m.Name), string(Content(m.Value)))
		t.fields = append(t.fields, f)
		column := kindOf(f.Name)
		if column != schema.String {
			t.kinds[f.Name] = f.Type.Kind
		}
		name, arguments, _ := strings.Cut(string(Content(m.Value)), "(")
		switch name := strings.ToLower(name); name {
		case "binary":
			if width, err := strconv.ParseUint(strings.TrimSuffix(arguments, ")"), 10, 8); err == nil && column != schema.String {
				t.widths[f.Name] = int(width)
			}
		case "enum", "set":
			if t.labels && (column == 0 || column == schema.String) {
				t.enums[f.Name] = enum{labelsOf(arguments), name == "set"}
			}
		}
	}
}

// convert rewrites the values that the JSON decoder would misread.
func (t *types) convert(row Object) Object {
	for i := 0; i < len(row) && t.fields != nil; i++ {
		m := &row[i]
		switch kind := t.kinds[string(m.Name)]; {
		case m.Value[0] != '"':
		case t.enums[string(m.Name)].labels != nil:
			m.Value = t.enums[string(m.Name)].text(m.Value)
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

// pad restores the final zero bytes of each binary(n) in a converted row, which the binary log omits.
// It also returns the fields that it has changed.
func (t *types) pad(row Object) (_ Object, fields []string) {
	for i := 0; i < len(row) && len(t.widths) > 0; i++ {
		m := row[i]
		width := t.widths[string(m.Name)]
		if width == 0 || m.Value[0] != '"' {
			continue
		}
		if raw, err := base64.StdEncoding.AppendDecode(nil, Content(m.Value)); err == nil && len(raw) < width {
			if fields == nil {
				row = slices.Clone(row)
			}
			row[i].Value = translate.AppendBinary(nil, append(raw, make([]byte, width-len(raw))...))
			fields = append(fields, string(m.Name))
		}
	}
	return row, fields
}

// enum is an enum or a set. The binary log has a label's position from 1, or a bit for each label.
type enum struct {
	labels []string
	isSet  bool
}

var (
	quotedLabel  = regexp.MustCompile(`(?:'[^']*')+`)
	labelEscapes = strings.NewReplacer(`''`, `'`, `\\`, `\`)
)

func labelsOf(list string) (labels []string) {
	for _, quoted := range quotedLabel.FindAllString(list, -1) {
		labels = append(labels, labelEscapes.Replace(quoted[1:len(quoted)-1]))
	}
	return labels
}

// text returns the JSON of what MySQL shows for a number. Any other value stays as it is.
func (e enum) text(value []byte) []byte {
	n, ok := decode.ParseWhole(Content(value))
	highest := uint64(n)
	if e.isSet {
		highest = uint64(bits.Len64(highest))
	}
	if !ok || highest > uint64(len(e.labels)) {
		return value
	}
	var chosen []string
	for i, label := range e.labels[:highest] {
		if uint64(i+1) == highest || (e.isSet && n>>i&1 == 1) {
			chosen = append(chosen, label)
		}
	}
	return decode.AppendQuoted(nil, []byte(strings.Join(chosen, ",")))
}
