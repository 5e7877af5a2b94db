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
}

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
