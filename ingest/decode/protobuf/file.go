package protobuf

// A compiled schema, and selecting a record's message in it.

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
)

// file is one decoder's compiled form of a schema.
type file struct {
	descriptor protoreflect.FileDescriptor
	unwritten  implied
	bind       func(*message) *binding
	roots      map[protoreflect.FullName]*root // the messages that records have named
	usual      *root                           // the first message, or the one that the settings name
	glueIndex  uint64                          // of usual
}

// root is a message that is an entire value or key.
type root struct {
	*binding
	fields  []decode.Field // computed on first use
	err     error          // why it cannot be read
	element *root          // for a batch: the message of its elements; set on first use
	unbound bool           // it is an element, and Decoder.Element has not read one yet
}

func newFile(s *decode.WriterSchema, message string, bind func(*message) *binding) (*file, error) {
	descriptor, unwritten, err := compile(s)
	if err != nil {
		return nil, err
	}
	usual, err := named(descriptor, message)
	if err != nil {
		return nil, err
	}
	f := &file{descriptor: descriptor, unwritten: unwritten, bind: bind, roots: map[protoreflect.FullName]*root{}}
	f.usual = f.root(usual)
	f.glueIndex = countBelow(descriptor.Messages(), usual.FullName())
	return f, f.usual.err
}

// countBelow counts the messages, at any depth, whose names sort before name. That is the index
// which Glue's serializers write after their header.
func countBelow(all protoreflect.MessageDescriptors, name protoreflect.FullName) (n uint64) {
	for i := range all.Len() {
		if m := all.Get(i); m.FullName() < name {
			n += 1 + countBelow(m.Messages(), name)
		}
	}
	return n
}

func (f *file) root(d protoreflect.MessageDescriptor) *root {
	r := f.roots[d.FullName()]
	if r == nil {
		m, err := messages{}.compile(d)
		r = (&root{err: err})
		if err == nil {
			r.binding = f.bind(m)
		}
		f.roots[d.FullName()] = r
	}
	return r
}

// follow reads a message path: a count and that many indexes, all as zigzag varints. A count of 0
// means the first message. The root is nil if the path is invalid.
func (f *file) follow(path []byte) (r *root, size int) {
	count, size := binary.Varint(path)
	if size <= 0 || count < 0 {
		return nil, 0
	}
	if count == 0 {
		return f.usual, size
	}
	var m protoreflect.MessageDescriptor
	for siblings := f.descriptor.Messages(); count > 0; count-- {
		position, n := binary.Varint(path[size:])
		m = declared(siblings, position, f.unwritten)
		if m == nil {
			m = numbered(siblings, position)
		}
		if n <= 0 || m == nil {
			return nil, 0
		}
		siblings = m.Messages()
		size += n
	}
	return f.root(m), size
}

// open finds the message of a value or key, and prepares the decoder for its body.
func (d *Decoder) open(plans *decode.Plans[*file], data []byte) (r *root, body []byte, reason decode.Reason) {
	f, frame, reason := plans.For(data)
	if reason != "" {
		return nil, nil, reason
	}

	// A schema may have several messages. The path to the record's message is in a header or
	// precedes the body, and without one the usual message applies.
	prefixBytes := 0
	switch {
	case frame.Given && decode.HasGlueHeader(data): // no field has the tag 3
		index, n := binary.Uvarint(data[decode.GlueBytes:])
		r, prefixBytes = f.usual, decode.GlueBytes+n
		if n <= 0 || index != f.glueIndex {
			d.Fault.Got = "AWS Glue's header for another message than " + r.message.name
			return nil, nil, d.Stop(decode.BadSchema, -1, decode.GlueBytes,
				"the producer's complete schema in schema_file, and its message")
		}
	case frame.Given || (frame.InHeader && len(frame.Rest) == 0):
		r = f.usual
	case frame.InHeader:
		r, _ = f.follow(frame.Rest)
	default:
		r, prefixBytes = f.follow(data[frame.At:])
	}

	switch {
	case r == nil:
		d.Fault.Got = "a message path that leads to no message of the schema"
		return nil, nil, d.Stop(decode.BadSyntax, -1, frame.At, "the path that Confluent's serializers write after the schema id")
	case r.err != nil:
		d.Fault.Got = fmt.Sprintf("a message that cannot be read (%v)", r.err)
		return nil, nil, d.Stop(decode.BadSchema, -1, 0, "a valid schema")
	case frame.Given && len(data) > 0 && data[0] == 0: // no field has the tag 0
		d.Fault.Got = "a zero byte, as before a schema id"
		return nil, nil, d.Stop(decode.BadSyntax, -1, 0, "a bare message: for records with an id, remove the connector's schema")
	}

	d.begin(data)
	return r, data[frame.At+prefixBytes:], ""
}

// begin resets the progress for a value, a key or an element.
func (d *Decoder) begin(data []byte) {
	d.progress = progress{column: -1, allowed: growthMax*len(data) + growthFreeBytes}
}
