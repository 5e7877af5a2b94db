package decode

// The schemas with which records were written.

import (
	"errors"
	"strconv"
)

// SchemaID names a schema of a registry, by its number or by its GUID.
type SchemaID struct {
	Number int32
	GUID   [16]byte // zero: Number counts

	// A number is unique only within one context of a registry, and the subject finds the context.
	Topic string // empty: the default context
	Part  Part
	// Doubtful says that the bytes may not be an id at all. A schema that evidently is not of this
	// topic's keys then counts as unknown.
	Doubtful bool
}

// Subject is the subject under which serializers register the schema by default. It needs Topic.
func (id SchemaID) Subject() string { return id.Topic + "-" + parts[id.Part].name }

// IsGUID tells whether the GUID names the schema.
func (id SchemaID) IsGUID() bool { return id.GUID != [16]byte{} }

func (id SchemaID) String() string {
	if id.IsGUID() {
		return string(appendUUID(nil, id.GUID))
	}
	return strconv.Itoa(int(id.Number))
}

// The types of schemas, as registries name them.
const (
	Avro       = "AVRO"
	Protobuf   = "PROTOBUF"
	JSONSchema = "JSON"
)

// WriterSchema is the schema with which a record was written. It is never changed.
type WriterSchema struct {
	Name string // of a reference: what the schemas that use it call it
	Type string
	Text string
	// References are all schemas that this one needs, also through others. Each stands behind those
	// that it needs itself, and has no References of its own.
	References []*WriterSchema
}

// Bytes is the size of all its texts.
func (s *WriterSchema) Bytes() int {
	n := len(s.Text)
	for _, r := range s.References {
		n += len(r.Text)
	}
	return n
}

// Schemas is where a format finds the schemas that records name.
type Schemas interface {
	// Schema never blocks. Its error is ErrUnknownSchema, or ErrWait if the answer is not at hand.
	Schema(SchemaID) (*WriterSchema, error)
}

// ErrUnknownSchema is a registry's own answer that it has no such schema.
var ErrUnknownSchema = errors.New("the schema registry has no such schema")

// Given are the schemas of records that name none.
type Given struct {
	Value, Key string // texts; empty: the records name theirs
	Message    string // of Protobuf: the message of Value; empty: the first
}
