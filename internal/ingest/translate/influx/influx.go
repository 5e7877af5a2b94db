// Package influx translates InfluxDB's line protocol. Each line is a row with its measurement, its
// time, a map of its tags, and its fields.
package influx

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/influxdata/line-protocol/v2/lineprotocol"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/store/batch"
	"nyala/store/schema"
)

// common are the columns of every line.
var common = []decode.Field{translate.Field("measurement", schema.String), translate.Field("time", schema.Timestamp),
	translate.Nested("tags", schema.Map, translate.Field("tag", schema.String))}

// reserved matches the fields that get the prefix field_. Those that have it get another, so no two
// names become the same.
var reserved = regexp.MustCompile(`^(field_)*(measurement|time|tags)$`)

// Bounds on a line's fields, and on the cached signatures.
const fieldsMax, signatureBytesMax = 10_000, 256 << 10

type translator struct {
	types map[string][]decode.Field // by signature
	bytes int                       // of its keys
}

// line is the last line that was read. Its buffers are reused within a record.
type line struct {
	row       []byte
	signature []byte // for each field its kind, its name and a newline
	tags      int
	time      int64 // 0 if it has none
}

// New creates the decoder.
func New(o decode.Options) (decode.Format, error) {
	return translate.New(o, &translator{types: map[string][]decode.Field{}})
}

// Recognize reports whether a value starts with a line, and returns its time or 0. A log line such
// as "INFO status=200" is valid too, so a line needs a tag or a time since 2001.
func Recognize(value []byte) (at int64, ok bool) {
	var l line
	d := lineprotocol.NewDecoderWithBytes(value)
	if !d.Next() {
		return 0, false
	}
	err := l.read(d, 0)
	return l.time, err == nil && (l.tags > 0 || l.time >= 1e9)
}

// Translate implements translate.Translator.
func (t *translator) Translate(r *decode.Record, out *translate.Rows) error {
	var l line
	d := lineprotocol.NewDecoderWithBytes(r.Value)
	for n := 1; out.Err() == nil && d.Next(); n++ {
		if err := l.read(d, r.Timestamp); err != nil {
			// The library's messages quote the values, which may be sensitive.
			bad := &decode.BadRecord{Reason: decode.BadSyntax, Got: fmt.Sprintf("an invalid time in point %d", n),
				Want: "measurement,tag=value field=value time"}
			if syntax, ok := errors.AsType[*lineprotocol.DecodeError](err); ok {
				bad.Got = fmt.Sprintf("invalid line protocol in line %d, column %d", syntax.Line, syntax.Column)
			}
			errors.As(err, &bad)
			return bad
		}
		out.Add(batch.Upsert, l.row, t.typesOf(l.signature))
	}
	return nil
}

// read reads a line. recorded is the record's timestamp.
func (l *line) read(d *lineprotocol.Decoder, recorded int64) error {
	measurement, err := d.Measurement()
	if err != nil {
		return err
	}
	*l = line{row: append(l.row[:0], `{"measurement":`...), signature: l.signature[:0]}
	for l.row = append(decode.AppendQuoted(l.row, measurement), `,"tags":{`...); ; l.tags++ {
		key, value, err := d.NextTag()
		if err != nil {
			return err
		} else if key == nil {
			break
		}
		l.row = append(decode.AppendQuoted(append(decode.AppendQuoted(l.row, key), ':'), value), ',')
	}
	l.row = append(bytes.TrimSuffix(l.row, []byte{','}), '}')
	if err := l.readFields(d); err != nil {
		return err
	}
	text, err := d.TimeBytes()
	l.row = append(l.row, `,"time":`...)
	if text != nil {
		l.time, err = strconv.ParseInt(string(text), 10, 64)
		l.row = strconv.AppendInt(l.row, l.time, 10) // the column applies the connector's unit
	} else if recorded > 0 {
		l.row = append(time.UnixMilli(recorded).UTC().AppendFormat(append(l.row, '"'), time.RFC3339Nano), '"')
	} else {
		l.row = append(l.row, "null"...)
	}
	l.row = append(l.row, '}')
	return err
}

func (l *line) readFields(d *lineprotocol.Decoder) error {
	for range fieldsMax + 1 {
		key, v, err := d.NextField()
		if err != nil || key == nil {
			return err
		} else if reserved.Match(key) {
			key = append([]byte("field_"), key...)
		}
		l.signature = append(append(append(l.signature, byte(v.Kind())+'a'), key...), '\n')
		l.row = append(decode.AppendQuoted(append(l.row, ','), key), ':')
		switch v.Kind() {
		case lineprotocol.String:
			l.row = decode.AppendQuoted(l.row, v.BytesV())
		case lineprotocol.Int:
			l.row = strconv.AppendInt(l.row, v.IntV(), 10)
		case lineprotocol.Uint:
			l.row = strconv.AppendUint(l.row, v.UintV(), 10)
		case lineprotocol.Float:
			l.row = decode.AppendFloat(l.row, v.FloatV(), 64)
		default:
			l.row = strconv.AppendBool(l.row, v.BoolV())
		}
	}
	return &decode.BadRecord{Reason: decode.TooLarge, Got: fmt.Sprintf("a line with more than %d fields", fieldsMax), Want: "fewer"}
}

var kinds = [...]schema.Kind{lineprotocol.String: schema.String, lineprotocol.Int: schema.Int64, lineprotocol.Uint: schema.Int64,
	lineprotocol.Float: schema.Float64, lineprotocol.Bool: schema.Bool}

func (t *translator) typesOf(signature []byte) []decode.Field {
	types := t.types[string(signature)]
	if types != nil {
		return types
	}
	types = slices.Clone(common)
	for text := range bytes.Lines(signature) {
		kind := lineprotocol.ValueKind(text[0] - 'a')
		f := translate.Field(string(text[1:len(text)-1]), kinds[kind])
		f.Unsigned = kind == lineprotocol.Uint
		types = append(types, f)
	}
	t.bytes += len(signature)
	if t.bytes > signatureBytesMax {
		t.types, t.bytes = map[string][]decode.Field{}, len(signature)
	}
	t.types[string(signature)] = types
	return types
}
