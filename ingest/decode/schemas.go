package decode

// Writer schemas and their ids.

import (
	"errors"
	"strconv"

	"nyala/store/schema"
)

// SchemaID identifies a schema in a registry, by number or by GUID.
type SchemaID struct {
	Number int32
	GUID   [16]byte // zero: Number is used

	// A number is unique only within one registry context, which the subject determines.
	Topic string // empty: the default context
	Part  Part
	// Doubtful is set if the bytes may not be an id at all. A schema then counts as unknown, unless it
	// evidently belongs to this topic's keys.
	Doubtful bool
}

// Subject returns the subject under which serializers register the schema by default. It requires
// Topic.
func (id SchemaID) Subject() string { return id.Topic + "-" + parts[id.Part].name }

// IsGUID reports whether the GUID identifies the schema.
func (id SchemaID) IsGUID() bool { return id.GUID != [16]byte{} }

func (id SchemaID) String() string {
	if id.IsGUID() {
		return string(schema.AppendUUID(nil, id.GUID[:]))
	}
	return strconv.Itoa(int(id.Number))
}

// The types of schemas, as registries name them.
const (
	Avro       = "AVRO"
	Protobuf   = "PROTOBUF"
	JSONSchema = "JSON"
)

// WriterSchema is the schema with which a record was written. It is immutable.
type WriterSchema struct {
	Name string // for a reference: the name that the referring schemas use
	Type string
	Text string
	// References are this schema's transitive dependencies. Each is listed after its own
	// dependencies, and has no References itself.
	References []*WriterSchema
}

// Bytes returns the total size of its texts.
func (s *WriterSchema) Bytes() int {
	n := len(s.Text)
	for _, r := range s.References {
		n += len(r.Text)
	}
	return n
}

// Schemas resolves schema ids for a format.
type Schemas interface {
	// Schema never blocks. Its error is ErrUnknownSchema, or ErrWait if the schema is not fetched
	// yet.
	Schema(SchemaID) (*WriterSchema, error)
}

// ErrUnknownSchema means that the registry itself reported that it has no such schema.
var ErrUnknownSchema = errors.New("the schema registry has no such schema")

// Given holds the schemas for records without a schema id.
type Given struct {
	Value, Key string // schema texts; empty: the records carry schema ids
	Message    string // for Protobuf: the message in Value; empty: the first
	// LengthPrefixed means that each Protobuf message in a value follows its length, as a varint.
	LengthPrefixed bool
}
