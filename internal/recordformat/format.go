// Package recordformat declares the properties of the formats of Kafka records. Code consults them
// instead of comparing names, so a new format needs a row here and a decoder in
// ingest/internal/convert/formats.go.
//
// The properties decide what a record becomes. Those of a released format never change.
package recordformat

import "slices"

// Format has the properties of one format.
type Format struct {
	Name     string // in the configuration
	Encoding Encoding

	Debezium  bool // records are Debezium's events, or rows with Kafka Connect's types
	Delimited bool // a row is a flat line of texts, matched by position or by names in any case
	Opaque    bool // the entire value is one cell, and has no fields
	Cells     bool // a record changes one HBase cell, whose bytes are read by its column's type
	// Translated: package translate rewrites a record as any number of JSON rows.
	Translated bool

	Untyped bool // values are text, and their columns decide their types
	// JSONSchemas: records have the id of a JSON Schema, which only advises schema evolution.
	JSONSchemas bool
	// InlineSchemas: each key and value may carry its schema. Without one, decimals are ambiguous, and
	// times have no default unit.
	InlineSchemas bool
	TypeNames     bool // a record names its type
	// ImplicitZeros: an absent field cannot be distinguished from null or zero.
	ImplicitZeros bool
	FoldsCase     bool // a field may match a column whose name differs in case
	Batches       bool // the setting rows applies
	Envelopes     bool // the setting envelope applies

	TimeField   string // the field with a row's time, if a telemetry protocol defines the fields
	Nanoseconds bool   // the default unit of times
}

// Encoding is a serialization that several formats, or their keys, can share. It is empty for a
// format that has its own.
type Encoding string

// The encodings, named as in the setting key_format.
const (
	JSON     Encoding = "json"
	Avro     Encoding = "avro"
	Protobuf Encoding = "protobuf"
)

// formats is in the order in which errors list them. The first is the default.
var formats = []*Format{
	{Name: "json", Encoding: JSON, Untyped: true, Batches: true, Envelopes: true},
	{Name: "json-schema", Encoding: JSON, Untyped: true, Batches: true, JSONSchemas: true},
	{Name: "avro", Encoding: Avro, TypeNames: true, Batches: true, FoldsCase: true},
	{Name: "protobuf", Encoding: Protobuf, TypeNames: true, Batches: true, ImplicitZeros: true},
	{Name: "csv", Delimited: true, Untyped: true, Batches: true},
	{Name: "raw", Opaque: true},
	{Name: "debezium-json", Encoding: JSON, Debezium: true, FoldsCase: true, InlineSchemas: true},
	{Name: "debezium-avro", Encoding: Avro, Debezium: true, FoldsCase: true},
	{Name: "hbase", Translated: true, Cells: true},
	{Name: "otlp-logs", Translated: true, TimeField: "time_or_observed"},
	{Name: "otlp-traces", Translated: true, TimeField: "start_time"},
	{Name: "otlp-metrics", Translated: true, TimeField: "time"},
	{Name: "influx", Translated: true, TimeField: "time", Nanoseconds: true},
}

var unknown Format

// Of returns a format, which the caller must not change. The empty name means json. An unknown
// format, such as one of a newer release, has no properties.
func Of[Name ~string](name Name) *Format {
	if name == "" {
		return formats[0]
	}
	if i := slices.IndexFunc(formats, func(f *Format) bool { return f.Name == string(name) }); i >= 0 {
		return formats[i]
	}
	return &unknown
}

// Names returns the names of all formats.
func Names[Name ~string]() (names []Name) {
	for _, f := range formats {
		names = append(names, Name(f.Name))
	}
	return names
}

// NeedsSchema reports whether records are unreadable without a registered or configured schema.
func (f *Format) NeedsSchema() bool { return f.Encoding == Avro || f.Encoding == Protobuf }

// HasBytes reports whether a schema can say that a field has bytes, and not text.
func (f *Format) HasBytes() bool { return f.NeedsSchema() || f.Debezium }

// PlainJSON reports whether records are JSON whose fields have no special meaning.
func (f *Format) PlainJSON() bool { return f.Encoding == JSON && !f.Debezium }

// Telemetry reports whether a protocol defines the fields and their types.
func (f *Format) Telemetry() bool { return f.TimeField != "" }
