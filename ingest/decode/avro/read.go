package avro

// Reading a record according to its plan.

import (
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/schema"
)

// Read fills a plan's columns, which must still be empty, from the value at an offset. It returns
// the position after the value.
func (d *Decoder) Read(p *Plan, s []byte, at int) (next int, reason decode.Reason) {
	switch p.step {
	case skipUnmapped:
		d.Unmapped()
		fallthrough
	case skipValue:
		return d.skip(p.t, s, at, 1)
	case takeNull:
		d.Null(p.All...)
		return at, ""
	case rejectField:
		d.Fault.Got = fmt.Sprintf("the field %.100q", p.name)
		return 0, d.Stop(decode.UnknownField, -1, at, wantKnownFields)
	case chooseBranch:
		branch, next, reason := d.Branch(p.t, s, at)
		if reason != "" {
			return 0, reason
		}
		return d.Read(p.parts[slices.Index(p.t.Branches, branch)], s, next)
	}

	// A value may fill columns and also lead to others. Each reads it from its start.
	for _, column := range p.Columns {
		if next, reason = d.cell(p, s, at, column); reason != "" {
			next, reason = d.misfit(reason, p, s, at, column)
		}
		if reason != "" {
			return 0, reason
		}
	}

	switch {
	case p.Inside == nil:
		return next, ""
	case p.t.Kind == Record:
		return d.readFields(p.parts, s, at)
	case p.t.Kind == Map:
		return d.readMap(p, s, at)
	case p.t.Kind == String:
		if text, next := ReadBytes(s, at); d.withholdsMap(p, text) {
			return next, ""
		} else if json.IsObject(text) {
			if reason = p.inText.Read(&d.Row, p.PathTree, text); reason != "" {
				return d.misfit(reason, p, s, at, p.Below()...)
			}
			return next, ""
		}
	}

	// Columns need fields inside this value, and it has none.
	d.Fault.Got = "an Avro " + kinds[p.t.Kind].name
	return d.misfit(d.Stop(decode.BadType, p.All[0], at, "a record or a map on the path to it"), p, s, at, p.Below()...)
}

const wantKnownFields = "only fields that a column takes"

// readFields reads a record's fields. It handles common values inline, and leaves the others to
// Read.
func (d *Decoder) readFields(fields []*Plan, s []byte, at int) (next int, reason decode.Reason) {
	for _, p := range fields {
		// Most fields are unions with null. A branch's index is a zigzag varint, so the mask
		// accepts one byte with a number that is not negative.
		if p.step == chooseBranch && at < len(s) && s[at]&0x81 == 0 && int(s[at]>>1) < len(p.parts) {
			p, at = p.parts[s[at]>>1], at+1
			if p.t.Kind == Null && p.step == skipValue {
				continue
			}
		}

		// The cases report no errors. If one leaves next negative, Read takes the value from its
		// start.
		next = -1
		builder := &d.Columns[p.column]
		switch p.step {
		case longToInt64:
			if v, end := readLong(s, at); end >= 0 {
				builder.AppendInt64(v)
				next = end
			}
		case intToInt32:
			if v, end := readLong(s, at); end >= 0 && v == int64(int32(v)) {
				builder.AppendInt32(int32(v))
				next = end
			}
		case longToTimestamp:
			if v, end := readLong(s, at); end >= 0 && d.Instant(p.column, v, p.t.logical.Unit) == "" {
				next = end
			}
		case stringToString:
			if b, end := ReadBytes(s, at); len(b) > 0 && d.Withheld == nil && utf8.Valid(b) {
				builder.AppendBytes(b)
				next = end
			}
		case doubleToFloat64:
			if at+8 <= len(s) && !math.IsNaN(floatOf(s[at:at+8])) {
				builder.AppendFloat(floatOf(s[at : at+8]))
				next = at + 8
			}
		case booleanToBool:
			if at < len(s) && s[at] <= 1 {
				builder.AppendBool(s[at] == 1)
				next = at + 1
			}
		}

		if next >= 0 {
			d.Filled++
		} else if next, reason = d.Read(p, s, at); reason != "" {
			return 0, reason
		}
		at = next
	}
	return at, ""
}

// readMap reads a map that paths lead into. If a key is repeated, the last value wins.
func (d *Decoder) readMap(p *Plan, s []byte, at int) (next int, reason decode.Reason) {
	return d.eachItem(p.t, s, at, func(key []byte, at int) (int, decode.Reason) {
		if value := p.byKey[string(key)]; value != nil {
			d.ClearColumns(value.All)
			return d.Read(value, s, at)
		}
		if !d.withholdsMap(p, key) && p.strict && d.isUnknown(p.PathTree, string(key)) {
			d.Fault.Got = fmt.Sprintf("an unknown key of %d bytes in a map", len(key))
			return 0, d.Stop(decode.UnknownField, -1, at, wantKnownFields)
		}
		d.Unmapped()
		return d.skip(p.t.items, s, at, 1)
	})
}

// withholdsMap calls Withheld with an unmapped key, for each column inside the map. A map that was
// not sent has the placeholder as its key. A string with JSON has it as its content.
func (d *Decoder) withholdsMap(p *Plan, key []byte) (withheld bool) {
	for _, column := range p.All {
		if d.Withheld != nil && !slices.Contains(p.Columns, column) && d.Withheld(column, key) {
			withheld = true
		}
	}
	return withheld
}

// cell appends a value, which is neither null nor a union, to one column.
func (d *Decoder) cell(p *Plan, s []byte, at, column int) (next int, reason decode.Reason) {
	t := p.t
	if !t.isScalar() {
		if t := d.Columns[column].Type; t.Kind == schema.JSON || t.Nested() {
			return d.jsonCell(p, s, at, column)
		}
		d.Fault.Got = "an Avro " + kinds[t.Kind].name
		return 0, d.Stop(decode.BadType, column, at, d.Columns[column].Type.String()+"; a column of type json takes any value")
	}

	v, b, next := t.scalar(s, at)
	if next < 0 {
		return 0, d.broken(t, at)
	}
	if d.Withheld != nil && (t.Kind == String || t.Kind == Bytes) && d.Withheld(column, b) {
		return next, ""
	}

	switch t.Kind {
	case Boolean:
		reason = d.Bool(column, b[0] == 1)
	case Int, Long:
		reason = d.LogicalInt(column, t.logical, v)
	case Float, Double:
		reason = d.Float(column, floatOf(b), 8*len(b))
	case Bytes, Fixed:
		reason = d.LogicalBytes(column, t.logical, b)
	case Record: // the only scalar record is a decimal with its own scale
		reason = d.Decimal(column, b, int(v))
	default:
		if p.drops != nil && d.Columns[column].Type.Kind == schema.JSON {
			b = d.remover.TextWithout(b, p.drops)
		}
		reason = d.LogicalString(column, t.logical, b)
	}

	if reason != "" {
		d.Fault.Got = "an Avro " + kinds[t.Kind].name
	}
	return next, d.Took(column, at, reason)
}
