package protobuf

// The fast path, for a value whose fields are in field number order.
//
// Protobuf allows fields in any order, and a later field may replace an earlier one. So the general
// path needs two passes: it locates all fields, and then fills the columns. But serializers write
// the fields in order. The fast path expects that, and appends each field to its column immediately.
// If the value turns out to be in another order, or invalid, it removes what it has appended, and
// the general path reads the value again.

import (
	"cmp"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/store/schema"
)

// step is a field that the fast path expects. A message has one for each field of its schema.
type step struct {
	field  *field
	target *target // nil: it maps to no column

	// These are set for a field that has a one-byte tag and is copied directly into one column.
	// Otherwise kind is 0.
	kind   schema.Kind
	tag    byte
	column int
}

// straight lists the column kinds that take a field kind with little or no conversion.
var straight = map[protoreflect.Kind][]schema.Kind{
	protoreflect.Int32Kind: {schema.Int32}, protoreflect.Int64Kind: {schema.Int64, schema.Timestamp},
	protoreflect.BoolKind: {schema.Bool}, protoreflect.DoubleKind: {schema.Float64}, protoreflect.StringKind: {schema.String},
}

// stepsOf returns the steps for a message, in the order in which serializers write its fields.
func (d *Decoder) stepsOf(b *binding) (steps []step) {
	for i := range b.message.fields {
		f := &b.message.fields[i]
		s := step{field: f, target: b.find(f)}

		// A tag has one byte if the field number is below 16.
		hasOneColumn := s.target != nil && len(s.target.columns) == 1 && s.target.blocked == nil
		isSimple := !f.repeated && f.oneof == 0 && f.number < 16
		if hasOneColumn && isSimple {
			column := s.target.columns[0]
			if kind := d.Options.Schema.Columns[column].Type.Kind; slices.Contains(straight[f.kind], kind) {
				s.kind = kind
				s.tag = byte(protowire.EncodeTag(f.number, f.wire))
				s.column = column
			}
		}
		steps = append(steps, s)
	}

	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.field.number, b.field.number) })
	return steps
}

// run fills an empty row from a message on the fast path. If it returns false, the row is empty
// again, and the caller must use the general path.
func (d *Decoder) run(steps []step, data []byte) bool {
	allowedBefore := d.allowed
	d.depth = 1

	// Each step reads its field if that comes next in the data. Otherwise the field counts as absent.
	at := 0 // the position in data, or -1 once the fast path is abandoned
	var oneofs uint64
	for i := 0; i < len(steps) && at >= 0; i++ {
		s := &steps[i]
		if s.kind != 0 && at+1 < len(data) && data[at] == s.tag {
			if size := d.straightCell(s, data[at+1:]); size > 0 {
				at += 1 + size
				d.Filled++
				continue
			}
		}
		at = d.anyStep(s, data, at, &oneofs)
	}

	// No step reads a field that is unknown or out of order. So if all data was read, there was none,
	// and the fields that counted as absent really are.
	if at == len(data) {
		return true
	}

	// The general path must find no trace of this attempt, or the outcome would depend on the path.
	for i := range d.Columns {
		d.Columns[i].Truncate(d.Above)
	}
	d.progress = progress{column: -1, allowed: allowedBefore}
	d.entries = d.entries[:0]
	d.Filled = 0
	d.Expanded = 0
	d.ClearFault()
	d.ResetRescue()
	return false
}

// straightCell appends the value at the start of data to the step's column, and returns its size. For
// a value that is invalid or may need a rule, such as NaN or an empty string, it appends nothing and
// returns 0. anyStep then reads it.
func (d *Decoder) straightCell(s *step, data []byte) int {
	column := &d.Columns[s.column]

	// A double is the only one of these kinds with a fixed width.
	if s.kind == schema.Float64 {
		const exponentBits = 0x7ff << 52 // all are set in an infinity and in NaN
		if len(data) < 8 || binary.LittleEndian.Uint64(data)&exponentBits == exponentBits {
			return 0
		}
		column.AppendInt64(int64(binary.LittleEndian.Uint64(data))) // the column has the same bits
		return 8
	}

	// The others start with a varint, which is the value or a string's length. One of a single byte
	// needs no call.
	number, size := uint64(data[0]), 1
	if number >= 0x80 {
		number, size = protowire.ConsumeVarint(data)
		if size < 0 {
			return 0
		}
	}

	//nyala:allow kinds a step has only these kinds, or bool
	switch s.kind {
	case schema.String:
		data = data[size:]
		if number == 0 || number > uint64(len(data)) || !utf8.Valid(data[:number]) {
			return 0
		}
		column.AppendBytes(data[:number])
		size += int(number)
	case schema.Timestamp:
		micros, ok := d.WholeTime(s.column, int64(number))
		if !ok {
			return 0
		}
		column.AppendInt64(micros)
	case schema.Int64:
		column.AppendInt64(int64(number))
	case schema.Int32:
		column.AppendInt32(int32(number))
	default:
		column.AppendBool(number != 0)
	}
	return size
}

// anyStep is the step for a field of any kind, which may also be absent. It reads the field's values
// at a position, and returns the position after them, or -1 to abandon the fast path. oneofs has a
// bit for each oneof that an earlier step has set.
func (d *Decoder) anyStep(s *step, data []byte, at int, oneofs *uint64) int {
	f := s.field

	// The elements of a repeated field follow each other. As on the general path, the slot has the
	// position of the first value, and the last value itself.
	first := int32(at)
	var found slot
	for at < len(data) {
		tag, number, from, to, next := consume(data, at)
		if next < 0 || tag>>3 != uint64(f.number) || !f.takes(protowire.Type(tag&7)) {
			break
		}
		found = slot{n: number, from: int32(from), to: int32(to), first: first, count: found.count + 1}
		at = next
	}

	// A second member of a oneof replaces the first, which is already in its column. Several oneofs may
	// share a bit, which at worst abandons the fast path without need.
	if found.count > 0 && f.oneof != 0 {
		bit := uint64(1) << (f.oneof & 63)
		if *oneofs&bit != 0 {
			return -1
		}
		*oneofs |= bit
	}

	// An error is left to the general path, because a later field might replace the rejected value.
	if s.target != nil && d.fill(s.target, data, &found) != "" {
		return -1
	}
	return at
}
