package protobuf

// Compiled messages and fields.

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
)

// message is a message type. It is immutable once compiled.
type message struct {
	name    string
	meaning meaning
	fields  []field           // in schema order
	near    []*field          // by number, for numbers below nearMax; nil: no such field
	far     map[uint64]*field // all other fields
	oneofs  protoreflect.OneofDescriptors
	slots   int // one for each field, then one for each oneof
}

// nearMax bounds the table of fields by number. Most schemas count from 1.
const nearMax = 256

// field is one field of a message.
type field struct {
	name     string
	label    []byte // its name in JSON, with quotes and colon
	number   protowire.Number
	kind     protoreflect.Kind
	wire     protowire.Type
	slot     int // its index in the message
	oneof    int // the slot of its oneof, or 0
	repeated bool
	isMap    bool
	always   bool             // it has a value even if it is not written
	fallback value            // that value
	message  *message         // for a message, a group or a map
	names    map[int32][]byte // for an enum
	isNull   bool             // the enum google.protobuf.NullValue
}

// value is one value in wire format: a number, or length-delimited bytes.
type value struct {
	n uint64
	b []byte
}

// messages are the compiled messages of one schema, by name.
type messages map[protoreflect.FullName]*message

// compile compiles a message and all that it uses.
func (all messages) compile(d protoreflect.MessageDescriptor) (*message, error) {
	if m := all[d.FullName()]; m != nil {
		return m, nil
	}
	count := d.Fields().Len()
	m := &message{name: string(d.FullName()), fields: make([]field, count), far: map[uint64]*field{}, slots: count + d.Oneofs().Len()}
	all[d.FullName()] = m
	for i := range m.fields {
		f := &m.fields[i]
		if err := all.compileField(f, d.Fields().Get(i), count); err != nil {
			return nil, err
		}
		if !f.number.IsValid() || m.byNumber(uint64(f.number)) != nil {
			return nil, fmt.Errorf("field %s.%s has the number %d, want a valid and unique one", m.name, f.name, f.number)
		}
		if f.number >= nearMax {
			m.far[uint64(f.number)] = f
			continue
		}
		m.near = append(m.near, make([]*field, max(0, int(f.number)+1-len(m.near)))...)
		m.near[f.number] = f
	}
	m.meaning = meaningOf(d)
	m.oneofs = d.Oneofs()
	return m, nil
}

// compileField compiles a field of a message that has count fields.
func (all messages) compileField(f *field, d protoreflect.FieldDescriptor, count int) (err error) {
	*f = field{
		name: string(d.Name()), label: append(decode.AppendQuoted(nil, []byte(d.Name())), ':'), number: d.Number(),
		kind: d.Kind(), wire: wireTypes[d.Kind()], slot: d.Index(), repeated: d.Cardinality() == protoreflect.Repeated,
		isMap: d.IsMap() && isEntry(d.Message()), always: !d.HasPresence() || d.HasDefault() || d.ContainingMessage().IsMapEntry(),
	}
	if o := d.ContainingOneof(); o != nil && !o.IsSynthetic() {
		f.oneof = count + o.Index()
		f.always = false
	}
	if d.HasDefault() {
		f.fallback = wireValue(f.kind, d.Default())
	}
	if e := d.Enum(); e != nil {
		f.names = map[int32][]byte{}
		f.isNull = e.FullName() == "google.protobuf.NullValue"
		for i := e.Values().Len() - 1; i >= 0; i-- { // among aliases, the first wins
			f.names[int32(e.Values().Get(i).Number())] = []byte(e.Values().Get(i).Name())
		}
	}
	if d.Message() != nil {
		f.message, err = all.compile(d.Message())
	}
	return err
}

// isEntry reports whether a message has a map's key and value, in this order.
func isEntry(d protoreflect.MessageDescriptor) bool {
	f := d.Fields()
	if f.Len() != 2 || f.Get(0).Number() != 1 || f.Get(0).IsList() || f.Get(1).Cardinality() == protoreflect.Repeated {
		return false
	}
	switch f.Get(0).Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind, protoreflect.EnumKind, protoreflect.BytesKind, protoreflect.FloatKind,
		protoreflect.DoubleKind:
		return false
	}
	return true
}

// wireTypes has the kinds that are not varints.
var wireTypes = map[protoreflect.Kind]protowire.Type{
	protoreflect.Fixed32Kind: protowire.Fixed32Type, protoreflect.Sfixed32Kind: protowire.Fixed32Type,
	protoreflect.FloatKind:   protowire.Fixed32Type,
	protoreflect.Fixed64Kind: protowire.Fixed64Type, protoreflect.Sfixed64Kind: protowire.Fixed64Type,
	protoreflect.DoubleKind: protowire.Fixed64Type,
	protoreflect.StringKind: protowire.BytesType, protoreflect.BytesKind: protowire.BytesType,
	protoreflect.MessageKind: protowire.BytesType, protoreflect.GroupKind: protowire.StartGroupType,
}

// wireValue returns a declared default in wire format.
func wireValue(kind protoreflect.Kind, v protoreflect.Value) value {
	switch x := v.Interface().(type) {
	case bool:
		return value{n: protowire.EncodeBool(x)}
	case int32, int64:
		if kind == protoreflect.Sint32Kind || kind == protoreflect.Sint64Kind {
			return value{n: protowire.EncodeZigZag(v.Int())}
		}
		return value{n: uint64(v.Int())}
	case uint32, uint64:
		return value{n: v.Uint()}
	case float32:
		return value{n: uint64(math.Float32bits(x))}
	case float64:
		return value{n: math.Float64bits(x)}
	case protoreflect.EnumNumber:
		return value{n: uint64(x)}
	case string:
		return value{b: []byte(x)}
	case []byte:
		return value{b: x}
	}
	return value{}
}

// byNumber returns the field with a number, or nil.
func (m *message) byNumber(number uint64) *field {
	if number < uint64(len(m.near)) {
		return m.near[number]
	}
	return m.far[number]
}

// byName returns the field with a name, or nil.
func (m *message) byName(name string) *field {
	for i := range m.fields {
		if m.fields[i].name == name {
			return &m.fields[i]
		}
	}
	return nil
}

// integer returns the value of a field of any integral kind. An unsigned 64-bit value may wrap
// around.
func (f *field) integer(n uint64) int64 {
	switch f.kind {
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return int64(int32(n))
	case protoreflect.Uint32Kind:
		return int64(uint32(n))
	case protoreflect.Sint32Kind:
		return protowire.DecodeZigZag(n & math.MaxUint32)
	case protoreflect.Sint64Kind:
		return protowire.DecodeZigZag(n)
	case protoreflect.BoolKind:
		return int64(min(n, 1))
	}
	return int64(n)
}

// takes reports whether the field accepts a wire type. Repeated numbers may be packed.
func (f *field) takes(wire protowire.Type) bool {
	return wire == f.wire || (wire == protowire.BytesType && f.repeated && f.wire != protowire.StartGroupType)
}
