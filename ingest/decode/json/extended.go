package json

// Objects and arrays that encode a single value, as MongoDB, Protobuf and Jackson write them.

import (
	"encoding/base64"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// member is the raw name and value of a field in a small object.
type member struct{ name, value []byte }

// members splits the object s, which is valid JSON. ok is false if it does not have one or two
// fields.
func members(s []byte) (first, second member, ok bool) {
	var found [2]member
	for n, m := 0, decode.MembersOf(s); m.Next(); n++ {
		if n == len(found) {
			return first, second, false
		}
		found[n] = member{m.Name[1 : len(m.Name)-1], m.Value}
	}
	return found[0], found[1], found[0].name != nil
}

// extended appends the value that the object v encodes: MongoDB's extended JSON, in both versions,
// or a time as seconds and nanoseconds.
func (d *Decoder) extended(column int, v []byte) decode.Reason {
	k := &d.Columns[column]
	kind := k.Type.Kind
	m, second, ok := members(v)
	if !ok {
		return d.rejectObject(k.Type)
	}
	if second.name != nil {
		if kind == schema.Timestamp {
			return d.splitTime(column, m, second)
		}
		if string(m.name) == "$binary" && string(second.name) == "$type" {
			return d.mongoBinary(column, m.value, second.value)
		}
		return d.rejectObject(k.Type)
	}
	switch string(m.name) {
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		if kind != schema.UUID && kind != schema.Binary && kind != schema.Date {
			return d.scalar(column, m.value)
		}
	case "$oid":
		if kind == schema.String {
			return d.scalar(column, m.value)
		}
	case "$uuid":
		if kind == schema.UUID || kind == schema.String {
			return d.scalar(column, m.value)
		}
	case "$binary":
		if m.value[0] == '{' {
			if a, b, ok := members(m.value); ok && string(a.name) == "base64" && string(b.name) == "subType" {
				return d.mongoBinary(column, a.value, b.value)
			}
		}
	case "$date":
		if kind == schema.Timestamp || kind == schema.Date {
			return d.mongoDate(column, m.value)
		}
	case "seconds", "_seconds":
		if kind == schema.Timestamp {
			return d.splitTime(column, m, member{value: []byte("0")})
		}
	}
	return d.rejectObject(k.Type)
}

func (d *Decoder) rejectObject(t schema.Type) decode.Reason {
	return d.Refuse(decode.BadType, t.String()+"; use a column of type json for objects and arrays, or name a value inside them in fields")
}

// scalar appends v, a string or a number.
func (d *Decoder) scalar(column int, v []byte) decode.Reason {
	if text, ok := d.content(v); ok {
		return d.Text(column, text)
	}
	return d.rejectObject(d.Columns[column].Type)
}

// content returns the text of v. ok is false if v is neither a string nor a number.
func (d *Decoder) content(v []byte) (text []byte, ok bool) {
	switch c := v[0]; {
	case c == '"':
		text, _, fault := decode.StringAt(v, 0, &d.scratch)
		return text, fault == ""
	case c == '-' || c-'0' <= 9:
		return v, true
	}
	return nil, false
}

// mongoDate appends the value of $date: text, or milliseconds regardless of the column's unit.
func (d *Decoder) mongoDate(column int, v []byte) decode.Reason {
	k := &d.Columns[column]
	if v[0] == '{' {
		m, second, ok := members(v)
		if !ok || second.name != nil || string(m.name) != "$numberLong" {
			return d.rejectObject(k.Type)
		}
		v = m.value
	}
	text, ok := d.content(v)
	switch {
	case !ok:
		return d.rejectObject(k.Type)
	case decode.IsNumber(text):
		return d.UnixMillis(column, text)
	}
	return d.Text(column, text)
}

// strictBase64 is what MongoDB writes.
var strictBase64 = base64.StdEncoding.Strict()

// mongoBinary appends bytes in base64; those of subtype 4 are a UUID.
func (d *Decoder) mongoBinary(column int, bytes64, subtype []byte) decode.Reason {
	k := &d.Columns[column]
	text, ok := d.content(bytes64)
	switch {
	case !ok:
	case k.Type.Kind == schema.Binary:
		return d.Text(column, text)
	case k.Type.Kind == schema.UUID && (string(subtype) == `"04"` || string(subtype) == `"4"`):
		if len(text) != 24 {
			break
		}
		var u [18]byte
		if n, err := strictBase64.Decode(u[:], text); err == nil && n == 16 {
			k.AppendFixed16([16]byte(u[:16]))
			return ""
		}
	}
	return d.rejectObject(k.Type)
}

// splitNames are the field names for the two parts of a time in: Protobuf and Gson; Firestore;
// Jackson without its time module.
var splitNames = [...][2]string{{"seconds", "nanos"}, {"seconds", "nanoseconds"}, {"_seconds", "_nanoseconds"}, {"epochSecond", "nano"}}

// splitTime appends a timestamp that is split into seconds and nanoseconds since 1970.
func (d *Decoder) splitTime(column int, a, b member) decode.Reason {
	for _, names := range splitNames {
		if string(b.name) == names[0] {
			a, b = b, a
		}
		if string(a.name) != names[0] || b.name != nil && string(b.name) != names[1] {
			continue
		}
		seconds, ok := d.integer(a.value)
		nanos, ok2 := d.integer(b.value)
		if !ok || !ok2 {
			nanos = -1 // out of range
		}
		return d.UnixTime(column, seconds, nanos)
	}
	return d.Refuse(decode.BadType, decode.WantTime)
}

// integer parses v as an integer, which may be quoted.
func (d *Decoder) integer(v []byte) (int64, bool) {
	text, _ := d.content(v)
	return decode.ParseWhole(text)
}

// array appends a date or a local time that Jackson wrote as an array, from the year to the
// nanoseconds.
func (d *Decoder) array(column int, v []byte) decode.Reason {
	k := &d.Columns[column]
	parts, n := dateParts(v)
	if k.Type.Kind == schema.Date && n == 3 || k.Type.Kind == schema.Timestamp && n >= 5 {
		if reason, exists := d.Calendar(column, parts); exists {
			return reason
		}
	}
	return d.rejectObject(k.Type)
}

// dateParts reads an array of at most seven non-negative integers. n is 0 for any other array.
func dateParts(v []byte) (parts [7]int64, n int) {
	i := decode.Space(v, 1)
	for v[i] != ']' {
		x, next, ok := decode.FastInt(v, i)
		if !ok || x < 0 || n == len(parts) {
			return parts, 0
		}
		parts[n] = x
		n++
		if i = decode.Space(v, next); v[i] == ',' {
			i = decode.Space(v, i+1)
		}
	}
	return parts, n
}
