package otlp

// The translator, which writes a record's rows.

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/store/batch"
	"nyala/store/schema"
)

// depthMax bounds the arrays and maps around a value. JSON has four levels for each.
const depthMax = 64

type translator struct {
	format string
	// typed has the fields whose columns hold JSON. In the others, arrays and maps are JSON in a string.
	typed        map[string]bool
	tolerates    tolerance
	readsLogTime bool // a column reads LogTime
}

// New creates the decoder for Logs, Traces or Metrics.
func New(o decode.Options) (decode.Format, error) {
	t := &translator{format: o.Format, typed: map[string]bool{}, tolerates: toleranceOf(&o)}
	t.readsLogTime = o.RescueTree().Inside[LogTime] != nil
	for i := range o.Schema.Columns {
		if path := o.Path(i); len(path) == 1 && o.Schema.Columns[i].Holds(schema.JSON) {
			t.typed[path[0]] = true
		}
	}
	return translate.New(o, t)
}

// FormatOf returns the format that finds rows in a value, or "".
func FormatOf(value []byte) string {
	if format := formatOf(value, tolerance{}); format != "" {
		return format
	}
	return formatOf(value, tolerance{text: true})
}

func formatOf(value []byte, accepts tolerance) string {
	for _, format := range []string{Logs, Traces, Metrics} {
		if w := (&translator{format: format}).walk(value, nil, accepts); w.err == nil && w.rows > 0 && w.known {
			return format
		}
	}
	return ""
}

// Translate implements translate.Translator. It tolerates nothing at first, because a record of another
// signal consists of invalid elements.
func (t *translator) Translate(r *decode.Record, out *translate.Rows) error {
	w := t.walk(r.Value, out, tolerance{})
	if w.err == nil {
		return nil
	} else if w.err.Reason == decode.TooLarge {
		return w.err
	}
	if other := formatOf(r.Value, tolerance{}); other != "" {
		return &decode.BadRecord{Reason: decode.BadSyntax, Got: "a record of " + other, Want: t.format + ": use one topic per signal"}
	}
	if t.tolerates != (tolerance{}) {
		*out = translate.Rows{}
		if again := t.walk(r.Value, out, t.tolerates); again.err == nil && again.readable {
			return nil
		}
	}
	return w.err
}

// walk is the state of one record. After an error, all its loops end.
type walk struct {
	*translator
	*signal
	out     *translate.Rows // nil: the rows are only counted
	err     *decode.BadRecord
	isJSON  bool
	accepts tolerance
	// The record has a message that should have signal.mark, and one that has it.
	needsMark, marked bool
	known             bool // a row has no unknown fields
	readable          bool // a row is a valid element
	rows              int

	row     []byte // the members of the open levels, each followed by a comma
	unknown []byte // likewise, the elements of unknownColumn
	asJSON  bool   // the current column is in translator.typed
}

func (t *translator) walk(value []byte, out *translate.Rows, accepts tolerance) *walk {
	w := &walk{translator: t, signal: signals()[t.format], out: out, accepts: accepts, row: append(make([]byte, 0, 2048), '{')}
	w.level(w.root, w.wireOf(value))
	if w.needsMark && !w.marked && !w.isJSON {
		w.fail(decode.BadSyntax, "a record without "+w.mark)
	}
	return w
}

var wants = map[decode.Reason]string{decode.TooDeep: fmt.Sprintf("at most %d levels of arrays and maps", depthMax),
	decode.TooLarge: "smaller batches from the producer", decode.BadUTF8: "valid UTF-8"}

func (w *walk) fail(reason decode.Reason, got string) {
	if w.err == nil {
		w.err = &decode.BadRecord{Reason: reason, Got: got, Want: cmp.Or(wants[reason], w.format+" in Protobuf or JSON")}
	}
}

func (w *walk) ok() bool {
	if w.err == nil && len(w.row)+len(w.unknown) > translate.BytesMax {
		w.fail(decode.TooLarge, fmt.Sprintf("a row of more than %d bytes", translate.BytesMax))
	}
	return w.err == nil
}

// level adds the rows of a message that is a row or encloses some.
func (w *walk) level(m *message, data []byte) {
	var s slots
	row := len(w.row)
	unknown := len(w.unknown)
	before := w.rows
	w.needsMark = w.needsMark || m.name == "Span" || m.name == "Metric"
	w.members(m, data, &s, true)
	if !m.encloses {
		w.logTime(m, &s)
		w.addRow()
		w.readable = w.readable || w.err == nil
	}
	for _, f := range m.fields {
		own := len(w.row)
		if f.form == rows && f.list {
			for v := range w.each(f, s.of[f.number].b) {
				w.element(f, v.b)
			}
		} else if f.form == rows && s.has(f) {
			w.key(typeColumn)
			w.row = append(append(append(w.row, '"'), f.column...), `",`...)
			w.level(f.message, s.of[f.number].b)
			w.row = w.row[:own]
		}
	}
	if w.rows == before && len(w.unknown) > unknown { // such as a new type of metric, or another signal in JSON
		w.fail(decode.BadSyntax, m.name+" with an unknown field and no rows")
	}
	w.row, w.unknown = w.row[:row], w.unknown[:unknown]
}

// LogTime is a field with the time of a log record, or else its observed time, which the protocol
// recommends as its single time. Rows have it only if a column reads it.
const LogTime = "time_or_observed"

func (w *walk) logTime(m *message, s *slots) {
	if w.readsLogTime && m.name == "LogRecord" {
		own, observed := m.byName["time_unix_nano"], m.byName["observed_time_unix_nano"]
		w.key(LogTime)
		w.single(own, value{n: cmp.Or(s.of[own.number].n, s.of[observed.number].n)}, 0)
		w.row = append(w.row, ',')
	}
}

func (w *walk) addRow() {
	w.rows++
	w.known = w.known || len(w.unknown) == 0
	if w.out == nil || !w.ok() {
		return
	}
	if len(w.unknown) > 0 {
		w.key(unknownColumn)
		w.row = append(append(append(w.row, '['), w.unknown[:len(w.unknown)-1]...), "],"...)
	}
	w.close('}')
	w.out.Add(batch.Upsert, w.row, w.signal.columns)
	if w.out.Err() != nil {
		errors.As(w.out.Err(), &w.err)
	}
}

func (w *walk) key(name string) { w.row = append(append(append(w.row, '"'), name...), `":`...) }

// close ends an object or an array.
func (w *walk) close(bracket byte) { w.row = append(bytes.TrimSuffix(w.row, []byte{','}), bracket) }

// members writes a message's fields, except those that lead to rows. isTop means that they are columns.
func (w *walk) members(m *message, data []byte, s *slots, isTop bool) {
	w.scan(m, data, s)
	for i, f := range m.fields {
		v := s.of[f.number]
		if f.form == inline {
			w.members(f.message, v.b, &slots{}, isTop)
		}
		if f.form == inline || f.form == rows || (f.optional && !s.has(f)) {
			continue
		} else if isTop && f.message != nil {
			w.asJSON = w.typed[f.column]
		}
		w.key(f.column)
		w.field(f, v, 0)
		w.row = append(w.row, ',')
		switch {
		case f.column == "value_int":
			w.key("value")
			w.row = append(decode.AppendFloat(w.row, float64(int64(v.n)), 64), ',')
		case f.name == spanEnd && v.n != 0 && s.of[m.fields[i-1].number].n != 0:
			w.key(durationColumn)
			w.row = append(strconv.AppendInt(w.row, int64(v.n-s.of[m.fields[i-1].number].n), 10), ',')
		case f.name == "Resource.attributes":
			w.service(f, v.b)
		}
	}
}

// service writes the column for the last attribute service.name.
func (w *walk) service(f *field, data []byte) {
	var name []byte
	unknown := len(w.unknown)
	for v := range w.each(f, data) {
		if key, value := w.entry(f, v.b); string(key) == "service.name" {
			name = value
		}
	}
	w.key("service_name")
	w.asJSON = false
	w.anyValue(f.message.byNumber[2].message, name, 0)
	w.row, w.unknown = append(w.row, ','), w.unknown[:unknown] // the attributes have noted them
}

func (w *walk) entry(f *field, data []byte) (key, value []byte) {
	var s slots
	w.scan(f.message, data, &s)
	return s.of[1].b, s.of[2].b
}

// field writes a field's value. depth counts the arrays and maps around it.
func (w *walk) field(f *field, v value, depth int) {
	if !f.list {
		w.single(f, v, depth)
		return
	}
	brackets := "[]"
	if f.form == attributes {
		brackets = "{}"
	}
	w.row = append(w.row, brackets[0])
	for v := range w.each(f, v.b) {
		w.single(f, v, depth)
		w.row = append(w.row, ',')
	}
	w.close(brackets[1])
}

func (w *walk) single(f *field, v value, depth int) {
	switch {
	case f.form == attributes:
		key, value := w.entry(f, v.b)
		w.text(f, key)
		w.row = append(w.row, ':')
		w.anyValue(f.message.byNumber[2].message, value, depth)
	case f.form == anyValue:
		w.anyValue(f.message, v.b, depth)
	case f.form == structs:
		w.row = append(w.row, '{')
		w.members(f.message, v.b, &slots{}, false)
		w.close('}')
	case f.form == nanos && v.n == 0, f.wire == protowire.BytesType && len(v.b) == 0 && !f.optional && !f.list:
		w.row = append(w.row, "null"...)
	case f.form == nanos:
		w.row = append(time.Unix(int64(v.n/1e9), int64(v.n%1e9)).UTC().AppendFormat(append(w.row, '"'), time.RFC3339Nano), '"')
	case f.form == id:
		w.row = append(hex.AppendEncode(append(w.row, '"'), v.b), '"')
	case f.kind == protoreflect.StringKind:
		w.text(f, v.b)
	case f.kind == protoreflect.BytesKind:
		w.row = decode.AppendBase64(w.row, v.b)
	default:
		w.row = f.appendNumber(w.row, v.n)
	}
}

func (f *field) appendNumber(to []byte, n uint64) []byte {
	switch f.kind {
	case protoreflect.BoolKind:
		return strconv.AppendBool(to, n != 0)
	case protoreflect.DoubleKind:
		return decode.AppendFloat(to, math.Float64frombits(n), 64)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return strconv.AppendUint(to, n, 10)
	case protoreflect.Sint32Kind:
		n = uint64(protowire.DecodeZigZag(n))
	case protoreflect.EnumKind:
		if known := f.enum.ByNumber(protoreflect.EnumNumber(n)); known != nil {
			return append(append(append(to, '"'), strings.TrimPrefix(string(known.Name()), f.enumPrefix)...), '"')
		}
	}
	return strconv.AppendInt(to, int64(n), 10)
}

// anyValue writes the one field of an AnyValue, or null.
func (w *walk) anyValue(m *message, data []byte, depth int) {
	var s, inner slots
	w.scan(m, data, &s)
	f, from := m.byNumber[bits.Len32(s.seen>>1)], len(w.row)
	switch {
	case bits.OnesCount32(s.seen) > 1:
		w.fail(decode.BadSyntax, "a value of several types")
	case f == nil:
		w.row = append(w.row, "null"...)
	case f.message == nil:
		w.single(f, s.of[f.number], depth)
	case depth == depthMax:
		w.fail(decode.TooDeep, "a deeper value")
	default:
		w.scan(f.message, s.of[f.number].b, &inner)
		w.field(f.message.fields[0], inner.of[1], depth+1)
		if depth == 0 && !w.asJSON && w.ok() {
			w.row = decode.AppendQuoted(w.row[:from], bytes.Clone(w.row[from:]))
		}
	}
}
