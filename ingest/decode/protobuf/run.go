package protobuf

// The fast path, for a value whose fields are in field number order.
//
// Serializers write them in that order. No field can then replace an earlier one, so each is
// appended to its column immediately. Any other value, and any invalid one, is read again in two
// passes.

import (
	"cmp"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/store/schema"
)

// step is one field of a value.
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

func (d *Decoder) stepsOf(b *binding) (steps []step) {
	for i := range b.message.fields {
		f := &b.message.fields[i]
		s := step{field: f, target: b.find(f)}
		if t := s.target; t != nil && len(t.columns) == 1 && t.blocked == nil && !f.repeated && f.oneof == 0 && f.number < 16 {
			if kind := d.Options.Schema.Columns[t.columns[0]].Type.Kind; slices.Contains(straight[f.kind], kind) {
				s.kind, s.tag, s.column = kind, byte(protowire.EncodeTag(f.number, f.wire)), t.columns[0]
			}
		}
		steps = append(steps, s)
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.field.number, b.field.number) })
	return steps
}

// run fills an empty row. If it returns false, the row is empty again.
func (d *Decoder) run(steps []step, data []byte) bool {
	allowed, at := d.allowed, 0
	var oneofs uint64
	d.depth = 1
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
	if at == len(data) {
		return true
	}
	for i := range d.Columns {
		d.Columns[i].Truncate(d.Above)
	}
	d.progress, d.entries, d.Filled, d.Expanded = progress{column: -1, allowed: allowed}, d.entries[:0], 0, 0
	d.ClearFault()
	d.ResetRescue()
	return false
}

// straightCell appends the value at the start of data, and returns its size. For an unusual value
// it appends nothing and returns 0.
func (d *Decoder) straightCell(s *step, data []byte) int {
	k := &d.Columns[s.column]
	if s.kind == schema.Float64 {
		const infinity = 0x7ff << 52
		if len(data) < 8 || binary.LittleEndian.Uint64(data)&infinity == infinity {
			return 0
		}
		k.AppendInt64(int64(binary.LittleEndian.Uint64(data))) // the column has the same bits
		return 8
	}
	n, size := uint64(data[0]), 1
	if n >= 0x80 {
		n, size = protowire.ConsumeVarint(data)
		if size < 0 {
			return 0
		}
	}
	//nyala:allow kinds a step has only these kinds, or bool
	switch s.kind {
	case schema.String:
		data = data[size:]
		if n == 0 || n > uint64(len(data)) || !utf8.Valid(data[:n]) {
			return 0
		}
		k.AppendBytes(data[:n])
		size += int(n)
	case schema.Timestamp:
		micros, ok := d.WholeTime(s.column, int64(n))
		if !ok {
			return 0
		}
		k.AppendInt64(micros)
	case schema.Int64:
		k.AppendInt64(int64(n))
	case schema.Int32:
		k.AppendInt32(int32(n))
	default:
		k.AppendBool(n != 0)
	}
	return size
}

// anyStep reads a field's values at a position, if any. It returns the position after them, or -1
// to abandon the fast path. oneofs has a bit for each oneof that is set; several may share a bit.
func (d *Decoder) anyStep(s *step, data []byte, at int, oneofs *uint64) int {
	f, first := s.field, int32(at)
	var found slot
	for at < len(data) {
		tag, n, from, to, next := consume(data, at)
		if next < 0 || tag>>3 != uint64(f.number) || !f.takes(protowire.Type(tag&7)) {
			break
		}
		found, at = slot{n, int32(from), int32(to), first, found.count + 1}, next
	}
	bit := uint64(1) << (f.oneof & 63)
	if found.count > 0 && f.oneof != 0 {
		if *oneofs&bit != 0 {
			return -1
		}
		*oneofs |= bit
	}
	if s.target != nil && d.fill(s.target, data, &found) != "" {
		return -1
	}
	return at
}
