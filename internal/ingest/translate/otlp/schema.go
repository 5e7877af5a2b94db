// Package otlp translates OpenTelemetry's logs, spans and metrics, in Protobuf or JSON.
//
// The protocol's descriptors define the columns, so no field can be forgotten. A JSON record is first
// rewritten in the wire format, so both encodings have the same rows. The generated structs are not
// used: two bytes can be an empty span, whose struct has 300.
package otlp

// The protocol's messages, and the column of each field.

import (
	"slices"
	"strings"
	"sync"

	logs "go.opentelemetry.io/proto/slim/otlp/logs/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	trace "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/store/schema"
)

// The formats, by their names in the configuration.
const Logs, Traces, Metrics = "otlp-logs", "otlp-traces", "otlp-metrics"

// signal is a format.
type signal struct {
	root    *message
	columns []decode.Field
	// mark is a required field that no valid record of another signal has with that wire type. Log
	// records need none: they reject the first field of each span and metric.
	mark string
}

var signals = sync.OnceValue(func() map[string]*signal {
	of := func(d protoreflect.ProtoMessage, mark string) *signal {
		root := compile(d.ProtoReflect().Descriptor(), "", map[protoreflect.Name]*message{})
		columns := root.columns([]decode.Field{translate.Field("service_name", schema.String)})
		return &signal{root, append(columns, translate.Field(unknownColumn, schema.JSON)), mark}
	}
	return map[string]*signal{Logs: of(&logs.LogsData{}, ""), Traces: of(&trace.TracesData{}, "Span.start_time_unix_nano"),
		Metrics: of(&metrics.MetricsData{}, "Metric.name")}
})

// The columns that are not fields of the protocol, besides service_name.
const unknownColumn, durationColumn, typeColumn = "unknown_fields", "duration_ns", "type"

// numberMax is the highest field number of the protocol.
const numberMax = 16

// message is a message at one position in a record.
type message struct {
	name     string
	fields   []*field
	byNumber [numberMax + 1]*field
	byName   map[string]*field // in both spellings that JSON may have
	encloses bool              // it has a field whose form is rows
}

// form is how a field appears in a row.
type form uint8

const (
	scalar     form = iota // or a list of them
	nanos                  // a time
	id                     // in hexadecimal
	anyValue               // text, or the JSON of its type
	attributes             // a map
	inline                 // its fields are columns, with a prefix
	structs                // a list of them
	rows                   // its messages are the rows, or enclose them
)

type field struct {
	name, column string // name is that of the message, a dot, and its own
	number       protowire.Number
	kind         protoreflect.Kind
	wire         protowire.Type
	form         form
	list         bool
	optional     bool // it is null if it is absent
	message      *message
	enum         protoreflect.EnumValueDescriptors
	enumPrefix   string // of all its names
}

// kinds has the wire type and the column type of each kind of number. The others are length-delimited.
var kinds = map[protoreflect.Kind]struct {
	wire   protowire.Type
	column schema.Kind
}{
	protoreflect.BoolKind: {protowire.VarintType, schema.Bool}, protoreflect.EnumKind: {protowire.VarintType, schema.String},
	protoreflect.Int32Kind: {protowire.VarintType, schema.Int32}, protoreflect.Sint32Kind: {protowire.VarintType, schema.Int32},
	protoreflect.Int64Kind: {protowire.VarintType, schema.Int64}, protoreflect.Sfixed64Kind: {protowire.Fixed64Type, schema.Int64},
	protoreflect.Uint32Kind: {protowire.VarintType, schema.Int64}, protoreflect.Fixed32Kind: {protowire.Fixed32Type, schema.Int64},
	protoreflect.Uint64Kind: {protowire.VarintType, schema.Int64}, protoreflect.Fixed64Kind: {protowire.Fixed64Type, schema.Int64},
	protoreflect.DoubleKind: {protowire.Fixed64Type, schema.Float64},
}

var columnNames = strings.NewReplacer("_unix_nano", "", "as_double", "value", "as_int", "value_int")

// compile compiles a message whose columns have a prefix. values has the messages that are recursive.
func compile(d protoreflect.MessageDescriptor, prefix string, values map[protoreflect.Name]*message) *message {
	if m := values[d.Name()]; m != nil {
		return m
	}
	m := &message{name: string(d.Name()), byName: map[string]*field{}}
	if m.name == "AnyValue" || m.name == "KeyValue" {
		values[d.Name()] = m
	}
	for i := range d.Fields().Len() {
		from := d.Fields().Get(i)
		name := string(from.Name())
		if strings.HasSuffix(name, "_strindex") { // only profiles have the table of strings
			continue
		}
		f := &field{name: m.name + "." + name, column: prefix + columnNames.Replace(name), number: from.Number(), kind: from.Kind(),
			wire: protowire.BytesType, list: from.IsList(), optional: from.HasPresence()}
		if number, ok := kinds[f.kind]; ok {
			f.wire = number.wire
		}
		switch {
		case from.Message() != nil:
			f.compileMessage(from, values)
		case from.Enum() != nil:
			f.enum = from.Enum().Values()
			first := string(f.enum.Get(0).Name())
			if name == "severity_number" { // users compare it
				f.kind = protoreflect.Int32Kind
			} else {
				f.enumPrefix = first[:strings.LastIndexByte(first, '_')+1]
			}
		case strings.HasSuffix(name, "_unix_nano"):
			f.form = nanos
		case strings.HasSuffix(name, "_id"):
			f.form = id
		}
		m.fields = append(m.fields, f)
		m.encloses = m.encloses || f.form == rows
		m.byNumber[f.number] = f
		m.byName[name] = f
		m.byName[from.JSONName()] = f
	}
	return m
}

func (f *field) compileMessage(from protoreflect.FieldDescriptor, values map[protoreflect.Name]*message) {
	name := string(from.Name())
	inner := from.Message()
	prefix := ""
	switch level, _, _ := strings.Cut(name, "_"); {
	case inner.Name() == "AnyValue":
		f.form = anyValue
	case inner.Name() == "KeyValue":
		f.form = attributes
	case f.list && (level == "resource" || level == "scope"):
		f.form, prefix = rows, level+"_"
	case slices.Contains([]string{"log_records", "spans", "metrics", "data_points"}, name), inner.Fields().ByName("data_points") != nil:
		f.form = rows
	case f.list:
		f.form = structs
	default:
		f.form, prefix = inline, name+"_"
	}
	f.message = compile(inner, prefix, values)
}

// columns adds the columns of a message to those that exist.
func (m *message) columns(all []decode.Field) []decode.Field {
	add := func(c decode.Field) {
		if !slices.ContainsFunc(all, func(other decode.Field) bool { return other.Name == c.Name }) {
			all = append(all, c)
		}
	}
	for _, f := range m.fields {
		if f.form == rows && !f.list {
			add(translate.Field(typeColumn, schema.String))
		}
		if f.form == rows || f.form == inline {
			all = f.message.columns(all)
		} else {
			add(f.describe())
			if f.name == spanEnd {
				add(translate.Field(durationColumn, schema.Int64))
			}
		}
	}
	return all
}

const spanEnd = "Span.end_time_unix_nano"

func (f *field) describe() decode.Field {
	c := translate.Field(f.column, schema.String)
	switch number, isNumber := kinds[f.kind]; {
	case f.form == attributes:
		return translate.Nested(f.column, schema.Map, c)
	case f.form == structs:
		c = translate.Nested(f.column, schema.Struct, f.message.columns(nil)...)
	case f.form == nanos:
		c.Type.Kind = schema.Timestamp
	case isNumber:
		c.Type.Kind = number.column
	}
	if f.list {
		return translate.Nested(f.column, schema.List, c)
	}
	return c
}
