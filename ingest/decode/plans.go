package decode

// How a record names its schema, and what a format has compiled of each schema.

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Part is a record's value or its key.
type Part uint8

// The parts.
const (
	OfValue Part = iota
	OfKey
)

var parts = [...]struct{ name, header, setting string }{
	OfValue: {"value", "__value_schema_id", "schema"},
	OfKey:   {"key", "__key_schema_id", "key_schema"},
}

// Frame is what stands around the body of a value or key.
//
//	in front of the body   0, the schema's number in 4 bytes, big-endian
//	in a header            the same; or 1, the schema's GUID in 16 bytes
//
// The header counts first. If the settings give a schema, there is only the body: a body of Avro
// may begin with a zero, too.
type Frame struct {
	ID       SchemaID
	At       int // where the body begins
	InHeader bool
	Given    bool   // the schema is that of the settings
	Rest     []byte // of the header, behind the id
}

const (
	numberBytes = 1 + 4
	guidBytes   = 1 + 16
)

// FrameOf finds the schema that a record's value names.
func FrameOf(r *Record) (f Frame, ok bool) {
	ok = f.read(r.Header(parts[OfValue].header), r.Value)
	if !f.ID.IsGUID() {
		f.ID.Topic = r.Topic
	}
	return f, ok
}

// read finds the id in a header or, if that is nil, in front of data.
func (f *Frame) read(header, data []byte) (ok bool) {
	switch f.InHeader = header != nil; {
	case header == nil && len(data) >= numberBytes && data[0] == 0:
		f.ID.Number, f.At = int32(binary.BigEndian.Uint32(data[1:])), numberBytes
	case len(header) >= numberBytes && header[0] == 0:
		f.ID.Number, f.Rest = int32(binary.BigEndian.Uint32(header[1:])), header[numberBytes:]
	case len(header) >= guidBytes && header[0] == 1:
		f.ID.GUID, f.Rest = [16]byte(header[1:]), header[guidBytes:]
		return f.ID.IsGUID()
	default:
		return false
	}
	return f.ID.Number >= 0
}

// Plans keeps what a format has compiled of the schemas of values, or of keys.
type Plans[T any] struct {
	row        *Row
	part       Part
	schemaType string
	compile    func(*WriterSchema) (T, error)
	given      *compiled[T]    // nil: records name their schemas
	recent     [8]*compiled[T] // in front of byID, by the low bits of the id
	byID       map[SchemaID]*compiled[T]
	bytes      int  // of the texts of byID
	singleKey  bool // these are the plans of keys, and Row.takesSingleKey holds
}

type compiled[T any] struct {
	id    SchemaID
	plan  T
	bytes int
	fault string // why there is no plan
}

// Bounds of what Plans keeps: there is a format for each partition.
const (
	plansMax     = 256
	planBytesMax = 4 << 20
)

// NewPlans makes the plans of a row that is initialized. It fails if the options give a schema that
// does not compile.
func NewPlans[T any](row *Row, part Part, schemaType string, compile func(*WriterSchema) (T, error)) (*Plans[T], error) {
	p := &Plans[T]{row: row, part: part, schemaType: schemaType, compile: compile, byID: map[SchemaID]*compiled[T]{}}
	text := row.Options.Given.Value
	if part == OfKey {
		text, p.singleKey = row.Options.Given.Key, row.takesSingleKey()
	}
	if text != "" {
		plan, err := compile(&WriterSchema{Type: schemaType, Text: text})
		if err != nil {
			return nil, fmt.Errorf("decode: %s: %w", parts[part].setting, err)
		}
		p.given = &compiled[T]{plan: plan}
	}
	return p, nil
}

// Framed tells whether the value or key of the record at hand has a schema. Keys of values whose
// schema is given name none: there may be no registry to ask.
func (p *Plans[T]) Framed(data []byte) bool {
	if p.given != nil || p.row.Options.Given.Value != "" {
		return p.given != nil
	}
	if format := p.row.Options.KeyFormat; format != "" && p.part == OfKey {
		return !format.Bare()
	}
	var f Frame
	return f.read(p.row.Record.Header(parts[p.part].header), data) || f.InHeader
}

// For finds the plan for the value or key of the record at hand. With a reason, it has set the fault.
func (p *Plans[T]) For(data []byte) (plan T, f Frame, reason Reason) {
	if p.given != nil {
		return p.given.plan, Frame{Given: true}, ""
	}
	if !f.read(p.row.Record.Header(parts[p.part].header), data) {
		return plan, f, p.unframed(data, f.InHeader)
	}
	if p.row.Options.Corrected() && !f.ID.IsGUID() {
		f.ID.Topic, f.ID.Part, f.ID.Doubtful = p.row.Record.Topic, p.part, p.mayBeLong(data, &f)
	}
	if f.ID.Doubtful && f.ID.Number == 0 { // registries count from 1
		p.row.Fault.Got = "a key of 8 bytes that names no schema"
		return plan, f, p.row.Stop(BadKey, -1, 0, "a key with a schema, text or JSON")
	}
	recent := &p.recent[int(byte(f.ID.Number)^f.ID.GUID[0])%len(p.recent)]
	c := *recent
	if c == nil || c.id != f.ID {
		if c, reason = p.find(f.ID); reason != "" {
			return plan, f, reason
		}
		*recent = c
	}
	if c.fault != "" {
		p.row.Fault.Got = c.fault
		return plan, f, p.row.Stop(BadSchema, -1, 0, "a valid schema of type "+p.schemaType+", as the connector's format says")
	}
	return c.plan, f, ""
}

// unframed refuses data that names no schema.
func (p *Plans[T]) unframed(data []byte, inHeader bool) Reason {
	part, row := &parts[p.part], p.row
	if inHeader {
		row.Fault.Got = "a header " + part.header + " that names no schema"
		return row.Stop(BadSyntax, -1, 0, "the byte 1 and a GUID of 16 bytes")
	}
	row.Fault.Got = fmt.Sprintf("a %s of %d bytes that names no schema", part.name, len(data))
	advice := "set " + part.setting + "_file for records without one"
	if len(data) > 0 && data[0] == '{' {
		advice = "this looks like JSON, which format: json reads"
	}
	return row.Stop(BadSyntax, -1, 0, "a schema's id in front or in the header "+part.header+": "+advice)
}

// find compiles a schema unless that was done before.
func (p *Plans[T]) find(id SchemaID) (*compiled[T], Reason) {
	if c := p.byID[id]; c != nil {
		return c, ""
	}
	if p.row.Options.Schemas == nil {
		return nil, Wait
	}
	s, err := p.row.Options.Schemas.Schema(id)
	if errors.Is(err, ErrUnknownSchema) && id.Doubtful {
		return nil, p.unknownKeySchema(id)
	} else if errors.Is(err, ErrUnknownSchema) {
		p.row.Fault.Got = fmt.Sprintf("a %s of schema %s", parts[p.part].name, id)
		return nil, p.row.Stop(UnknownSchema, -1, 0, "a schema that the registry has: is kafka.schema_registry the one that the producer uses?")
	} else if err != nil {
		return nil, Wait
	}
	c := &compiled[T]{id: id, bytes: s.Bytes()}
	if s.Type != p.schemaType {
		c.fault = fmt.Sprintf("schema %s of type %.20s", id, s.Type)
	} else if c.plan, err = p.compile(s); err != nil {
		c.fault = fmt.Sprintf("schema %s (%.300v)", id, err)
	}
	for _, old := range p.byID { // any may go: it is compiled again when it is needed
		if len(p.byID) < plansMax && p.bytes <= planBytesMax {
			break
		}
		p.bytes -= old.bytes
		delete(p.byID, old.id)
	}
	p.byID[id] = c
	p.bytes += c.bytes
	return c, ""
}
