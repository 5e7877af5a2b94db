package decode

// Schema ids in records, and the cache of a format's compiled schemas.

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

// Frame is the framing around the body of a value or key.
//
//	in front of the body   0, the schema's number in 4 bytes, big-endian
//	in a header            the same; or 1, the schema's GUID in 16 bytes
//
// The header takes precedence. If the settings specify a schema, there is no such id: an Avro body
// may also start with a zero.
type Frame struct {
	ID       SchemaID
	At       int // where the body starts
	InHeader bool
	Given    bool   // the schema comes from the settings
	Rest     []byte // the rest of the header, after the id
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
	f.InHeader = header != nil
	switch {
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

// Plans caches a format's compiled schemas for values or for keys.
type Plans[T any] struct {
	row        *Row
	part       Part
	schemaType string
	compile    func(*WriterSchema) (T, error)
	given      *compiled[T]    // nil: records name their schemas
	recent     [8]*compiled[T] // a cache in front of byID, indexed by the id's low bits
	byID       map[SchemaID]*compiled[T]
	bytes      int  // total size of the schema texts in byID
	singleKey  bool // these are the plans of keys, and Row.takesSingleKey holds
}

type compiled[T any] struct {
	id    SchemaID
	plan  T
	bytes int
	fault string // why compiling failed; empty if plan is valid
}

// Bounds on the Plans cache, since each partition has its own format.
const (
	plansMax     = 256
	planBytesMax = 4 << 20
)

// NewPlans creates the plans for an initialized row. It fails if the options specify a schema that
// does not compile.
func NewPlans[T any](row *Row, part Part, schemaType string, compile func(*WriterSchema) (T, error)) (*Plans[T], error) {
	p := &Plans[T]{row: row, part: part, schemaType: schemaType, compile: compile, byID: map[SchemaID]*compiled[T]{}}
	text := row.Options.Given.Value
	if part == OfKey {
		text = row.Options.Given.Key
		p.singleKey = row.takesSingleKey()
	}
	if text != "" {
		plan, err := compile(&WriterSchema{Type: schemaType, Text: text})
		if err != nil {
			return nil, fmt.Errorf("decode: %w", &SettingError{Setting: parts[part].setting, Err: err})
		}
		p.given = &compiled[T]{plan: plan}
	}
	return p, nil
}

// Framed reports whether the current record's value or key has a schema. If the settings specify
// the value's schema, keys have no schema id: there may be no registry to query.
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

// For returns the plan for the current record's value or key. If it returns a reason, it has set
// Fault.
func (p *Plans[T]) For(data []byte) (plan T, f Frame, reason Reason) {
	if p.given != nil {
		f.Given = true
		if p.row.BodyAt != nil {
			f.At, reason = p.row.BodyAt(p.part, data)
		}
		return p.given.plan, f, reason
	}

	if !f.read(p.row.Record.Header(parts[p.part].header), data) {
		return plan, f, p.unframed(data, f.InHeader)
	}

	// The id is completed before the lookup, because plans are cached under all of its fields.
	if !f.ID.IsGUID() {
		f.ID.Topic = p.row.Record.Topic
		f.ID.Part = p.part
		f.ID.Doubtful = p.mayBeLong(data, &f)
	}
	if f.ID.Doubtful && f.ID.Number == 0 { // registry ids start at 1
		p.row.Fault.Got = "a key of 8 bytes that names no schema"
		return plan, f, p.row.Stop(BadKey, -1, 0, "a key with a schema, text or JSON")
	}

	// Most topics use a few schemas, so a small array saves hashing the id for each record.
	recent := &p.recent[int(byte(f.ID.Number)^f.ID.GUID[0])%len(p.recent)]
	cached := *recent
	if cached == nil || cached.id != f.ID {
		if cached, reason = p.find(f.ID); reason != "" {
			return plan, f, reason
		}
		*recent = cached
	}
	if cached.fault != "" {
		p.row.Fault.Got = cached.fault
		return plan, f, p.row.Stop(BadSchema, -1, 0, "a valid schema of type "+p.schemaType+", to match the connector's format")
	}
	return cached.plan, f, ""
}

// unframed rejects data without a schema id.
func (p *Plans[T]) unframed(data []byte, inHeader bool) Reason {
	part := &parts[p.part]
	row := p.row
	if inHeader {
		row.Fault.Got = "a header " + part.header + " that names no schema"
		return row.Stop(BadSyntax, -1, 0, "the byte 1 and a GUID of 16 bytes")
	}
	row.Fault.Got = fmt.Sprintf("a %s of %d bytes that names no schema", part.name, len(data))
	advice := "set " + part.setting + "_file for records without one"
	if len(data) > 0 && data[0] == '{' {
		advice = "this looks like JSON, which format: json reads"
	}
	return row.Stop(BadSyntax, -1, 0, "a schema id as a prefix or in the header "+part.header+": "+advice)
}

// find returns the cached plan for a schema, compiling it if necessary.
func (p *Plans[T]) find(id SchemaID) (*compiled[T], Reason) {
	if entry := p.byID[id]; entry != nil {
		return entry, ""
	}

	// Only the registry's answer that it lacks the schema makes a bad record. After any other
	// failure the record waits, because its outcome must not depend on an outage.
	if p.row.Options.Schemas == nil {
		return nil, Wait
	}
	writerSchema, err := p.row.Options.Schemas.Schema(id)
	if errors.Is(err, ErrUnknownSchema) && id.Doubtful {
		return nil, p.unknownKeySchema(id)
	} else if errors.Is(err, ErrUnknownSchema) {
		p.row.Fault.Got = fmt.Sprintf("a %s of schema %s", parts[p.part].name, id)
		return nil, p.row.Stop(UnknownSchema, -1, 0,
			"a schema that the registry has: is kafka.schema_registry the one that the producer uses?")
	} else if err != nil {
		return nil, Wait
	}

	// A fault is cached too, so that a bad schema is not compiled again for each record.
	entry := &compiled[T]{id: id, bytes: writerSchema.Bytes()}
	if writerSchema.Type != p.schemaType {
		entry.fault = fmt.Sprintf("schema %s of type %.20s", id, writerSchema.Type)
	} else if entry.plan, err = p.compile(writerSchema); err != nil {
		entry.fault = fmt.Sprintf("schema %s (%.300v)", id, err)
	}

	for _, old := range p.byID { // evict any: it is recompiled when needed
		if len(p.byID) < plansMax && p.bytes <= planBytesMax {
			break
		}
		p.bytes -= old.bytes
		delete(p.byID, old.id)
	}
	p.byID[id] = entry
	p.bytes += entry.bytes
	return entry, ""
}
