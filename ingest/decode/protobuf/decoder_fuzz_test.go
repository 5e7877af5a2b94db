package protobuf

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// allFieldsDecoder has a json column for each field of a message. If typed is set, it has the
// listed types.
func allFieldsDecoder(name string, typed bool) *Decoder {
	var columns []string
	for _, f := range must(Fields(&decode.WriterSchema{Text: allText}, name)) {
		if !typed {
			f.Type.Kind = schema.JSON
		}
		columns = append(columns, fmt.Sprintf("%s %s null", f.Name, f.Type))
	}
	return must(New(decode.Options{Schema: decodetest.Table(strings.Join(columns, ";")),
		Given: decode.Given{Value: allText, Message: name}}))
}

// treeOf is what the library has read, as values for encoding/json.
func treeOf(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	object, array := map[string]any{}, []any{}
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		for i := range x.Descriptor().Fields().Len() {
			if f := x.Descriptor().Fields().Get(i); x.Has(f) || !f.HasPresence() {
				object[string(f.Name())] = treeOf(f, x.Get(f))
			}
		}
		return object
	case protoreflect.Map:
		for key, v := range x.Range {
			object[key.String()] = treeOf(f.MapValue(), v)
		}
		return object
	case protoreflect.List:
		for i := range x.Len() {
			array = append(array, treeOf(f, x.Get(i)))
		}
		return array
	case protoreflect.EnumNumber:
		if known := f.Enum().Values().ByNumber(x); known != nil {
			return known.Name()
		}
	case float32:
		return json.RawMessage(decode.AppendFloat(nil, float64(x), 32))
	case float64:
		return json.RawMessage(decode.AppendFloat(nil, x, 64))
	case []byte:
		return append([]byte{}, x...)
	}
	return v.Interface()
}

func parsed(text []byte) (tree any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	must(0, d.Decode(&tree))
	return tree
}

// difference compares the only row of json columns with the library's message.
func difference(d *Decoder, rows *batch.Builder, m protoreflect.Message) error {
	got := map[string]any{}
	for i, c := range rows.View().Columns {
		if !c.IsNull(0) {
			got[d.Options.Schema.Columns[i].Name] = parsed(c.Bytes(0))
		}
	}
	if want := parsed(must(json.Marshal(treeOf(nil, protoreflect.ValueOfMessage(m))))); !reflect.DeepEqual(got, want) {
		return fmt.Errorf("got  %v\nwant %v", got, want)
	}
	return nil
}

// drawMessage writes what no serializer would: fields in any order and many times, packed or not.
func drawMessage(t *rapid.T, d protoreflect.MessageDescriptor, most int) []byte {
	out := []byte{}
	for range rapid.IntRange(0, most).Draw(t, "fields") {
		f := d.Fields().Get(d.Fields().Len() - 1 - rapid.IntRange(0, d.Fields().Len()-1).Draw(t, "field"))
		wire, n := wireTypes[f.Kind()], rapid.Uint64Max(math.MaxUint64).Draw(t, "number")
		v := protowire.AppendVarint(nil, n)
		switch {
		case f.Message() != nil:
			v = drawMessage(t, f.Message(), most/3)
		case wire == protowire.BytesType:
			v = []byte(rapid.StringN(0, 2, -1).Draw(t, "text"))
		case wire == protowire.Fixed32Type:
			v = protowire.AppendFixed32(nil, uint32(n))
		case wire == protowire.Fixed64Type:
			v = protowire.AppendFixed64(nil, n)
		}
		if f.IsList() && wire != protowire.BytesType && rapid.Bool().Draw(t, "packed") {
			wire, v = protowire.BytesType, bytes.Repeat(v, int(n%3))
		}
		if wire == protowire.BytesType {
			v = protowire.AppendBytes(nil, v)
		}
		out = append(protowire.AppendTag(out, f.Number(), wire), v...)
	}
	return out
}

func TestAgreesWithTheLibrary(t *testing.T) {
	d, plain := allFieldsDecoder("Plain", false), descriptorOf(allText, "Plain")
	rapid.Check(t, func(t *rapid.T) {
		data, m, rows := drawMessage(t, plain, 60), dynamicpb.NewMessage(plain), batch.NewBuilder(d.Options.Schema.Columns, 1)
		must(decode.Decode(d, &decode.Record{Value: data}, rows))
		if err := difference(d, rows, must(m, proto.Unmarshal(data, m))); err != nil {
			t.Fatal(err)
		}
	})
}

// TestFastPathAgrees uses fields in order, repeated fields, and truncated values.
func TestFastPathAgrees(t *testing.T) {
	fast, careful, plain := allFieldsDecoder("Plain", true), allFieldsDecoder("Plain", true), descriptorOf(allText, "Plain")
	f, _, _ := careful.values.For(nil)
	f.usual.steps = nil
	rapid.Check(t, func(t *rapid.T) {
		var fields [][]byte
		for data := drawMessage(t, plain, 30); len(data) > 0; {
			_, _, size := protowire.ConsumeField(data)
			fields, data = append(fields, data[:size]), data[size:]
		}
		slices.SortStableFunc(fields, func(a, b []byte) int {
			x, _, _ := protowire.ConsumeTag(a)
			y, _, _ := protowire.ConsumeTag(b)
			return int(x - y)
		})
		data := bytes.Join(fields, nil)
		for _, end := range []int{len(data), rapid.IntRange(0, len(data)).Draw(t, "end")} {
			r := decode.Record{Value: data[:end]}
			if got, want := decodetest.Outcome(fast, r), decodetest.Outcome(careful, r); got != want {
				t.Fatalf("got  %s\nwant %s", got, want)
			}
		}
	})
}

// FuzzRecords: memory is bounded, JSON is valid, and a record that the library reads too has its values.
func FuzzRecords(f *testing.F) {
	for name, cases := range valueCases {
		m := descriptorOf(allText, name)
		for _, c := range cases {
			f.Add(encode(m, c[0]))
		}
	}
	plain := descriptorOf(allText, "Plain")
	decoders := []*Decoder{allFieldsDecoder("Plain", false), allFieldsDecoder("Plain", true), allFieldsDecoder("Known", false),
		allFieldsDecoder("Known", true)}
	var builders []*batch.Builder
	for _, d := range decoders {
		builders = append(builders, batch.NewBuilder(d.Options.Schema.Columns, 1))
	}
	f.Add(bytes.Repeat([]byte("\xb2\x01\x00"), 2000))
	var text []byte // preallocated, so that the garbage from append is not counted
	f.Fuzz(func(t *testing.T, data []byte) {
		bound := growthMax*len(data) + growthFreeBytes
		text = slices.Grow(text, bound)
		for i, rows := range builders {
			decodetest.Bounded(t, len(data), growthFreeBytes, func() {
				rows.Reset()
				decoders[i].text = text
				decode.Decode(decoders[i], &decode.Record{Value: data}, rows) // a bad record leaves no row
			})
			if decoders[i].Expanded > bound {
				t.Fatalf("%d bytes have become %d", len(data), decoders[i].Expanded)
			}
			for _, c := range rows.View().Columns {
				if c.Rows != rows.Rows() || c.Type.Kind == schema.JSON && c.Rows > c.Nulls && !json.Valid(c.Bytes(0)) {
					t.Fatalf("column %d has %d rows: %q", c.ID, c.Rows, c.Values)
				}
			}
		}
		if m := dynamicpb.NewMessage(plain); builders[0].Rows() == 1 && proto.Unmarshal(data, m) == nil {
			if err := difference(decoders[0], builders[0], m); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// FuzzSchemas checks that no schema or message path causes a panic.
func FuzzSchemas(f *testing.F) {
	for _, c := range schemaCases {
		f.Add(c[0], c[1])
	}
	f.Fuzz(func(_ *testing.T, text, body string) {
		d := registered(text, abc, decode.Options{Fields: map[string]string{"b": "a.k"}})
		decodetest.Outcome(d, decode.Record{Value: []byte(prefix + body)})
		d.Fields()
	})
}
