package protobuf

// The fields of a message, with their column types.

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// nestedFieldsMax bounds a list of fields, because messages that refer to each other have far more
// paths than lines. Beyond it, a message is listed without its fields.
const nestedFieldsMax = 4096

// Fields lists the fields of a schema's message. An empty name is the first message.
func Fields(s *decode.WriterSchema, name string) ([]decode.Field, error) {
	f, err := newFile(s, name, func(m *message) *binding { return &binding{message: m} })
	if err != nil {
		return nil, err
	}
	return f.usual.list(), nil
}

// Fields implements decode.FieldLister.
func (d *Decoder) Fields() []decode.Field {
	if d.last == nil {
		return nil
	}
	return d.last.list()
}

func (r *root) list() []decode.Field {
	if r.fields == nil {
		r.fields = r.message.list(nil, new(nestedFieldsMax))
		if r.deleted != nil {
			r.fields = slices.Delete(r.fields, r.deleted.slot, r.deleted.slot+1)
		}
	}
	return r.fields
}

// list lists the fields of a message that is nested in others. left is the remaining budget of
// fields.
func (m *message) list(within []*message, left *int) []decode.Field {
	out := make([]decode.Field, len(m.fields))
	within = append(within, m)
	*left -= len(out)
	for i := range m.fields {
		f := &m.fields[i]
		out[i] = f.listed()
		if inner := f.message; inner != nil && !f.repeated && inner.meaning == object && *left > 0 && !slices.Contains(within, inner) {
			out[i].Fields = inner.list(within, left)
		}
	}
	return out
}

// listed returns the field without those inside it.
func (f *field) listed() decode.Field {
	out := decode.Field{Name: f.name, Type: schema.Type{Kind: f.columnKind()}, Optional: !f.always, Unsigned: f.isUint64()}
	if f.repeated {
		out.Inner = f
	} else if f.message != nil && f.message.meaning == object {
		out.Inner = f.message
	}
	return out
}

// Children implements decode.Composite for a repeated field.
func (f *field) Children() (schema.Kind, []decode.Field) {
	if f.isMap {
		return schema.Map, []decode.Field{f.message.fields[1].listed()}
	}
	element := *f
	element.repeated = false
	return schema.List, []decode.Field{element.listed()}
}

// Children implements decode.Composite.
func (m *message) Children() (kind schema.Kind, children []decode.Field) {
	if m.meaning != object {
		return 0, nil
	}
	for i := range m.fields {
		children = append(children, m.fields[i].listed())
	}
	return schema.Struct, children
}

// columnKind returns the column kind for the field.
func (f *field) columnKind() schema.Kind {
	switch {
	case f.repeated:
		return schema.JSON
	case f.message == nil:
		return scalarKinds[f.kind]
	case f.message.meaning == wrapper:
		return f.message.fields[0].columnKind()
	}
	return messageKinds[f.message.meaning]
}

func (f *field) isUint64() bool {
	if !f.repeated && f.message != nil && f.message.meaning == wrapper {
		f = &f.message.fields[0]
	}
	return !f.repeated && (f.kind == protoreflect.Uint64Kind || f.kind == protoreflect.Fixed64Kind)
}

// scalarKinds maps unsigned 64-bit integers to int64, which decode.Field.Unsigned qualifies.
var scalarKinds = map[protoreflect.Kind]schema.Kind{
	protoreflect.Int32Kind: schema.Int32, protoreflect.Sint32Kind: schema.Int32, protoreflect.Sfixed32Kind: schema.Int32,
	protoreflect.Int64Kind: schema.Int64, protoreflect.Sint64Kind: schema.Int64, protoreflect.Sfixed64Kind: schema.Int64,
	protoreflect.Uint32Kind: schema.Int64, protoreflect.Fixed32Kind: schema.Int64,
	protoreflect.Uint64Kind: schema.Int64, protoreflect.Fixed64Kind: schema.Int64,
	protoreflect.FloatKind: schema.Float32, protoreflect.DoubleKind: schema.Float64, protoreflect.BoolKind: schema.Bool,
	protoreflect.StringKind: schema.String, protoreflect.EnumKind: schema.String, protoreflect.BytesKind: schema.Binary,
}

// messageKinds maps decimals to text, because each value has its own scale.
var messageKinds = [...]schema.Kind{
	object: schema.JSON, choice: schema.JSON, instant: schema.Timestamp, duration: schema.Float64,
	date: schema.Date, timeOfDay: schema.String, decimal: schema.String,
}
