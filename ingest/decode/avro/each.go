package avro

// Iterating over a record's fields without filling columns.

import (
	"fmt"
	"strconv"

	"nyala/ingest/decode"
)

// EachField visits the fields of the record at an offset. value is the field as JSON if it is a
// scalar, and otherwise null; the visitor may retain it. preset is true if it may be the default
// that Kafka Connect recorded for its type.
func (d *Decoder) EachField(record *Type, s []byte, at int, visit func(name, value []byte, preset bool)) decode.Reason {
	w := textWriter{d: d, s: s}
	for i := range record.Fields {
		f := &record.Fields[i]
		t, from, reason := d.Branch(f.Type, s, at)
		if reason == "" {
			at, reason = d.Skip(t, s, from)
		}
		if reason != "" {
			return reason
		}
		start := len(w.out)
		if !t.isScalar() {
			w.out = append(w.out, "null"...)
		} else if _, reason := w.scalar(t, from, nil); reason != "" { // text that is not UTF-8
			d.ClearFault()
			w.out = append(w.out, "null"...)
		}
		visit([]byte(f.Name), w.out[start:], t.mayBePreset(s, from))
	}
	return ""
}

func (t *Type) mayBePreset(s []byte, at int) bool {
	if t.preset == nil || !t.isScalar() {
		return false
	}
	v, b, _ := t.scalar(s, at)
	preset := fmt.Sprint(t.preset)
	switch t.Kind {
	case Int, Long:
		number, err := strconv.ParseFloat(preset, 64)
		return err != nil || number == float64(v)
	case String, Enum:
		return preset == string(b)
	case Boolean:
		return preset == strconv.FormatBool(b[0] == 1)
	}
	return true
}
