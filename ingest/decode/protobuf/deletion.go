package protobuf

// Values that mark their row as deleted.

import "google.golang.org/protobuf/reflect/protoreflect"

// deletedField is the field with which Debezium's ExtractNewRecordState marks deleted rows.
const deletedField = "__deleted"

// isTrue reports whether a message's field is true, as a bool or as text, possibly inside a
// wrapper. It returns false for a malformed message, whose error recurs when it is read.
func (d *Decoder) isTrue(m *message, f *field, data []byte) bool {
	defer func(before progress) { d.progress = before }(d.progress)
	slots, reason := d.scan(m, data, false)
	if reason != "" || f.repeated {
		d.ClearFault()
		return false
	}
	s := slots[f.slot]
	data = data[s.from:s.to]
	if f.message != nil {
		return f.message.meaning == wrapper && d.isTrue(f.message, &f.message.fields[0], data)
	}
	return string(data) == "true" || f.kind == protoreflect.BoolKind && s.n != 0
}
