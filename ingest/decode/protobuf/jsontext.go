package protobuf

// Messages, repeated fields and maps as JSON.
//
// The JSON matches that of the same event in other formats, and differs from protojson: fields keep
// their names, zeros are written, and 64-bit integers are numbers.

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
)

// writeField appends all of a field to d.text.
func (d *Decoder) writeField(f *field, data []byte, s *slot) decode.Reason {
	if f.isMap {
		return d.writeMap(f, data, s)
	}
	if !f.repeated {
		v, reason := d.single(f, data, s)
		if reason != "" {
			return reason
		}
		return d.writeValue(f, v)
	}
	d.text = append(d.text, '[')
	all := valuesOf(f, data, s)
	for all.next() {
		d.comma()
		if reason := d.writeValue(f, all.value); reason != "" {
			return reason
		}
	}
	if all.damaged {
		return d.Refuse(decode.BadSyntax, "complete numbers in the packed field "+f.name)
	}
	d.text = append(d.text, ']')
	return ""
}

// comma appends a separator unless this is the first element.
func (d *Decoder) comma() {
	if last := d.text[len(d.text)-1]; last != '[' && last != '{' {
		d.text = append(d.text, ',')
	}
}

func (d *Decoder) writeValue(f *field, v value) decode.Reason {
	// Field names and defaults are not in the record, so the text can be far larger than it.
	if len(d.text) > d.allowed {
		return d.tooLarge()
	}

	switch f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return d.writeMessage(f.message, v.b)
	case protoreflect.StringKind:
		if !utf8.Valid(v.b) {
			return decode.BadUTF8
		}
		d.text = decode.AppendQuoted(d.text, v.b)
	case protoreflect.BytesKind:
		d.text = decode.AppendBase64(d.text, v.b)
	case protoreflect.BoolKind:
		d.text = strconv.AppendBool(d.text, v.n != 0)
	case protoreflect.FloatKind:
		d.text = decode.AppendFloat(d.text, float64(math.Float32frombits(uint32(v.n))), 32)
	case protoreflect.DoubleKind:
		d.text = decode.AppendFloat(d.text, math.Float64frombits(v.n), 64)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		d.text = strconv.AppendUint(d.text, v.n, 10)
	default:
		if f.isNull {
			d.text = append(d.text, "null"...)
		} else if name := f.names[int32(v.n)]; name != nil {
			d.text = decode.AppendQuoted(d.text, name)
		} else {
			d.text = strconv.AppendInt(d.text, f.integer(v.n), 10)
		}
	}
	return ""
}

func (d *Decoder) writeMessage(m *message, data []byte) decode.Reason {
	slots, reason := d.scan(m, data, false)
	switch {
	case reason != "":
		return reason
	case m.meaning == object:
		reason = d.writeObject(m, data, slots)
	default:
		reason = d.writeKnown(m, data, slots)
	}
	d.release(slots)
	return reason
}

func (d *Decoder) writeObject(m *message, data []byte, slots []slot) decode.Reason {
	d.text = append(d.text, '{')
	for i := range m.fields {
		if f := &m.fields[i]; slots[i].count > 0 || f.always {
			d.comma()
			d.text = append(d.text, f.label...)
			if reason := d.writeField(f, data, &slots[i]); reason != "" {
				return reason
			}
		}
	}
	d.text = append(d.text, '}')
	return ""
}

// writeKnown appends a message that represents a single value. If the value is invalid, such as a
// date without a year, it writes the fields instead, which JSON can hold.
func (d *Decoder) writeKnown(m *message, data []byte, slots []slot) decode.Reason {
	// d.text is replaced only at the end, so that an invalid value leaves nothing in it.
	text, ok := d.text, true
	var n int64
	switch m.meaning {
	case wrapper, choice:
		if f := m.inner(slots); f != nil {
			return d.writeField(f, data, &slots[f.slot])
		}
		text = append(text, "null"...)
	case instant:
		var t time.Time
		t, ok = instantOf(slots)
		text = append(t.AppendFormat(append(text, '"'), time.RFC3339Nano), '"')
	case duration:
		text, ok = appendSeconds(text, slots)
	case date:
		n, ok = daysOf(slots)
		text = decode.Logical{Kind: decode.AsDate}.AppendInt(text, n)
	case timeOfDay:
		n, ok = microsOf(slots)
		text = decode.Logical{Kind: decode.AsTimeOfDay, Unit: decode.Microseconds}.AppendInt(text, n)
	case decimal:
		unscaled, scale := decimalOf(data, slots)
		text = decode.Logical{Kind: decode.AsDecimal, Scale: scale}.AppendBytes(text, unscaled)
	}

	if !ok {
		return d.writeObject(m, data, slots)
	}
	d.text = text
	return ""
}

// entry is a map entry. Its positions are relative to the message that contains the map.
type entry struct {
	number   int64 // the key, if it is not text
	from, to int32 // the key, if it is text
	tagAt    int32
}

const entryBytes = 24

// writeMap appends a map sorted by key, because writers have no fixed order. For duplicate keys,
// the last entry wins.
func (d *Decoder) writeMap(f *field, data []byte, s *slot) decode.Reason {
	// An entry can be much smaller on the wire than in d.entries, so that memory is charged to the
	// budget until the map is written.
	if reason := d.spend(int(s.count) * entryBytes); reason != "" {
		return reason
	}

	// d.entries is a stack, because a value may contain another map.
	above := len(d.entries)
	d.entries = slices.Grow(d.entries, int(s.count))
	for all := valuesOf(f, data, s); all.next(); {
		slots, reason := d.scan(f.message, all.b, false)
		if reason != "" {
			return reason
		}
		key := &slots[0]
		body := int32(all.at - len(all.b))
		number := f.message.fields[0].integer(key.n)
		d.entries = append(d.entries, entry{number: number, from: body + key.from, to: body + key.to, tagAt: int32(all.tagAt)})
		d.release(slots)
	}

	// Among equal keys the last entry sorts first, because CompactFunc keeps the first.
	byKey := func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.number, b.number), bytes.Compare(data[a.from:a.to], data[b.from:b.to]))
	}
	entries := d.entries[above:]
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(byKey(a, b), cmp.Compare(b.tagAt, a.tagAt)) })

	d.text = append(d.text, '{')
	for _, e := range slices.CompactFunc(entries, func(a, b entry) bool { return byKey(a, b) == 0 }) {
		_, _, from, to, _ := consume(data, int(e.tagAt))
		if reason := d.writeEntry(f.message, data[from:to]); reason != "" {
			return reason
		}
	}

	d.text = append(d.text, '}')
	d.entries = d.entries[:above]
	d.allowed += len(entries) * entryBytes
	return ""
}

func (d *Decoder) writeEntry(m *message, data []byte) decode.Reason {
	slots, reason := d.scan(m, data, false)
	if reason != "" {
		return reason
	}
	quote := `"`
	if m.fields[0].kind == protoreflect.StringKind {
		quote = ""
	}
	d.comma()
	d.text = append(d.text, quote...)
	if reason = d.writeField(&m.fields[0], data, &slots[0]); reason == "" {
		d.text = append(append(d.text, quote...), ':')
		reason = d.writeField(&m.fields[1], data, &slots[1])
	}
	d.release(slots)
	return reason
}
