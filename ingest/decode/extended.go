package decode

// JSON values other than strings. Objects and arrays may encode a single value, as MongoDB, Protobuf
// and Jackson write them.

import (
	"bytes"
	"encoding/base64"

	"nyala/store/schema"
)

// Unquoted appends v, a complete JSON value that is not a string.
func (row *Row) Unquoted(column int, v []byte) Reason {
	k := &row.Columns[column]
	switch c := v[0]; {
	case k.Type.Nested():
		return row.Nested(column, v, nil)
	case c == '{':
		return row.extended(column, v)
	case c == '[':
		return row.array(column, v)
	case c == '-' || c-'0' <= 9:
		return row.Number(column, v)
	case c == 'n':
		return BadType
	case k.Type.Kind == schema.Bool:
		k.AppendBool(c == 't')
		return ""
	case k.Type.Kind == schema.String:
		k.AppendBytes(v)
		return ""
	}
	return BadType
}

// NamedLength returns the length of an Unquoted NaN, Infinity or -Infinity at i, as written by
// Python and others, or 0.
func NamedLength(s []byte, i int) int {
	for _, name := range [...]string{"NaN", "Infinity", "-Infinity"} {
		if bytes.HasPrefix(s[i:], []byte(name)) {
			return len(name)
		}
	}
	return 0
}

// smallMember is the raw name and value of a field in a small object.
type smallMember struct{ name, value []byte }

// members splits the object s, which is valid JSON. ok is false if it does not have one or two
// fields.
func members(s []byte) (first, second smallMember, ok bool) {
	var found [2]smallMember
	for n, m := 0, MembersOf(s); m.Next(); n++ {
		if n == len(found) {
			return first, second, false
		}
		found[n] = smallMember{name: m.Name[1 : len(m.Name)-1], value: m.Value}
	}
	return found[0], found[1], found[0].name != nil
}

// extended appends the value that an object encodes: MongoDB's extended JSON, in both versions,
// or a time as seconds and nanoseconds.
func (row *Row) extended(column int, object []byte) Reason {
	builder := &row.Columns[column]
	kind := builder.Type.Kind
	first, second, ok := members(object)
	if !ok {
		return row.rejectObject(builder.Type)
	}

	// Only two encodings have a second member: seconds with nanoseconds, and the older $binary.
	if second.name != nil {
		if kind == schema.Timestamp {
			return row.splitTime(column, first, second)
		}
		if string(first.name) == "$binary" && string(second.name) == "$type" {
			return row.mongoBinary(column, first.value, second.value)
		}
		return row.rejectObject(builder.Type)
	}

	// The name states the value's type, so only a column of a matching type takes it.
	switch string(first.name) {
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		if kind != schema.UUID && kind != schema.Binary && kind != schema.Date {
			return row.scalar(column, first.value)
		}
	case "$oid":
		if kind == schema.String {
			return row.scalar(column, first.value)
		}
	case "$uuid":
		if kind == schema.UUID || kind == schema.String {
			return row.scalar(column, first.value)
		}
	case "$binary":
		if first.value[0] == '{' {
			if a, b, ok := members(first.value); ok && string(a.name) == "base64" && string(b.name) == "subType" {
				return row.mongoBinary(column, a.value, b.value)
			}
		}
	case "$date":
		if kind == schema.Timestamp || kind == schema.Date {
			return row.mongoDate(column, first.value)
		}
	case "seconds", "_seconds":
		if kind == schema.Timestamp {
			return row.splitTime(column, first, smallMember{value: []byte("0")})
		}
	}
	return row.rejectObject(builder.Type)
}

func (row *Row) rejectObject(t schema.Type) Reason {
	return row.Refuse(BadType, t.String()+"; use a column of type json for objects and arrays, or name a value inside them in fields")
}

// scalar appends v, a string or a number.
func (row *Row) scalar(column int, v []byte) Reason {
	if text, ok := row.content(v); ok {
		return row.Text(column, text)
	}
	return row.rejectObject(row.Columns[column].Type)
}

// content returns the text of v. ok is false if v is neither a string nor a number.
func (row *Row) content(v []byte) (text []byte, ok bool) {
	switch c := v[0]; {
	case c == '"':
		text, _, fault := StringAt(v, 0, new([]byte))
		return text, fault == ""
	case c == '-' || c-'0' <= 9:
		return v, true
	}
	return nil, false
}

// mongoDate appends the value of $date: text, or milliseconds regardless of the column's unit.
func (row *Row) mongoDate(column int, v []byte) Reason {
	k := &row.Columns[column]
	if v[0] == '{' {
		m, second, ok := members(v)
		if !ok || second.name != nil || string(m.name) != "$numberLong" {
			return row.rejectObject(k.Type)
		}
		v = m.value
	}
	text, ok := row.content(v)
	switch {
	case !ok:
		return row.rejectObject(k.Type)
	case IsNumber(text):
		return row.UnixMillis(column, text)
	}
	return row.Text(column, text)
}

// mongoBinary appends bytes in base64; those of subtype 4 are a UUID.
func (row *Row) mongoBinary(column int, bytes64, subtype []byte) Reason {
	k := &row.Columns[column]
	text, ok := row.content(bytes64)
	switch {
	case !ok:
	case k.Type.Kind == schema.Binary:
		return row.Text(column, text)
	case k.Type.Kind == schema.UUID && (string(subtype) == `"04"` || string(subtype) == `"4"`):
		if len(text) != 24 {
			break
		}
		var u [18]byte
		if n, err := base64.StdEncoding.Strict().Decode(u[:], text); err == nil && n == 16 {
			k.AppendFixed16([16]byte(u[:16]))
			return ""
		}
	}
	return row.rejectObject(k.Type)
}

// splitNames are the field names for the two parts of a time in: Protobuf and Gson; Firestore;
// Jackson without its time module.
var splitNames = [...][2]string{{"seconds", "nanos"}, {"seconds", "nanoseconds"}, {"_seconds", "_nanoseconds"}, {"epochSecond", "nano"}}

// splitTime appends a timestamp that is split into seconds and nanoseconds since 1970.
func (row *Row) splitTime(column int, a, b smallMember) Reason {
	for _, names := range splitNames {
		if string(b.name) == names[0] {
			a, b = b, a
		}
		if string(a.name) != names[0] || (b.name != nil && string(b.name) != names[1]) {
			continue
		}
		seconds, ok := row.integer(a.value)
		nanos, ok2 := row.integer(b.value)
		if !ok || !ok2 {
			nanos = -1 // out of range
		}
		return row.UnixTime(column, seconds, nanos)
	}
	return row.Refuse(BadType, WantTime)
}

// integer parses v as an integer, which may be quoted.
func (row *Row) integer(v []byte) (int64, bool) {
	text, _ := row.content(v)
	return ParseWhole(text)
}

// array appends a date or a local time that Jackson wrote as an array, from the year to the
// nanoseconds.
func (row *Row) array(column int, v []byte) Reason {
	k := &row.Columns[column]
	parts, n := dateParts(v)
	if (k.Type.Kind == schema.Date && n == 3) || (k.Type.Kind == schema.Timestamp && n >= 5) {
		if reason, exists := row.Calendar(column, parts); exists {
			return reason
		}
	}
	return row.rejectObject(k.Type)
}

// dateParts reads an array of at most seven non-negative integers. n is 0 for any other array.
func dateParts(v []byte) (parts [7]int64, n int) {
	i := Space(v, 1)
	for v[i] != ']' {
		x, next, ok := FastInt(v, i)
		if !ok || x < 0 || n == len(parts) {
			return parts, 0
		}
		parts[n] = x
		n++
		i = Space(v, next)
		if v[i] == ',' {
			i = Space(v, i+1)
		}
	}
	return parts, n
}
