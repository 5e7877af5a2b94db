package json

// The fast path: a single loop for the most common pairs. decoder.go handles all others.

import (
	"encoding/binary"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// runEnd is where run stopped.
type runEnd uint8

const (
	atKey       runEnd = iota // before a pair that it cannot handle
	afterValue                // after a value that is not followed by a comma or }
	afterObject               // after the closing brace
)

// run decodes the object's pairs, starting at the key at i, as long as each has the predicted or
// guessed key and a plain value of its column's type. It never reports an error. It stops before any
// unusual pair, and leaves that to pair and cell.
//
// It duplicates their logic for speed: the position and the number of filled columns stay in
// registers. Without it a record takes a third longer. FuzzJSON and TestRunAgrees compare the two
// with each other and with encoding/json.
func (d *Decoder) run(s []byte, i int, tree *fieldTree, last int) (next, field int, at runEnd) {
	columns := d.Columns
	base := d.Above
	filled := d.Filled
	if len(tree.fields) == 0 || d.noFastPath {
		return i, last, atKey
	}

	for {
		// The predicted key is tried first, and then a guess, which becomes the next prediction.
		f := int(tree.nextField[last])
		p := &tree.patterns[f]
		if i+8 > len(s) {
			break
		}
		if word := binary.LittleEndian.Uint64(s[i:]); word&p.mask != p.head || (p.size > 8 && !p.endsAt(s, i)) {
			f = int(*tree.guess(s[i:]))
			p = &tree.patterns[f]
			if word&p.mask != p.head || (p.size > 8 && !p.endsAt(s, i)) || p.size == 0 {
				break
			}
			tree.nextField[last] = int32(f)
		}

		if p.leaf < 0 {
			break
		}
		builder := &columns[p.leaf]
		if builder.Rows() != base || p.size == 0 {
			break // a repeated field
		}

		// i stays at the key until the value is appended, so that pair can start over from there.
		valueAt := i + p.size
		if valueAt < len(s) && s[valueAt] == ' ' {
			valueAt++
		}
		valueEnd := d.plain(s, valueAt, builder, p)
		if valueEnd == 0 {
			break
		}
		filled++
		last = f
		i = valueEnd

		if i >= len(s) {
			d.Filled = filled
			return i, last, afterValue
		}
		switch s[i] {
		case ',':
			i++
			if i < len(s) && s[i] == ' ' {
				i++
			}
		case '}':
			d.Filled = filled
			return i + 1, last, afterObject
		default:
			d.Filled = filled
			return i, last, afterValue
		}
	}
	d.Filled = filled
	return i, last, atKey
}

// endsAt compares the rest of a pattern whose first eight bytes match at i.
func (p *pattern) endsAt(s []byte, i int) bool {
	if i+p.size > len(s) {
		return false
	}
	if p.size <= 16 {
		return binary.LittleEndian.Uint64(s[i+p.size-8:]) == p.tail
	}
	return string(s[i+8:i+p.size]) == p.text[8:]
}

// plain appends the value at i to p's column if it has the usual form, and returns the position
// after it. Otherwise it returns 0 and changes nothing.
func (d *Decoder) plain(s []byte, i int, builder *batch.ColumnBuilder, p *pattern) (next int) {
	//nyala:allow kinds the other kinds take the general path
	switch p.kind {
	case schema.String:
		if d.Options.EmptyAsNull && i+1 < len(s) && s[i+1] == '"' { // slowCell decides whether "" is null
			return 0
		}
		return decode.CopyString(s, i, builder)
	case schema.Int64:
		if v, next, ok := decode.FastInt(s, i); ok {
			builder.AppendInt64(v)
			return next
		}
	case schema.Timestamp:
		if i < len(s) && s[i] == '"' {
			return decode.CopyTimestamp(s, i, builder)
		}
		if v, next, ok := decode.FastInt(s, i); ok {
			if v, ok = d.WholeTime(int(p.leaf), v); ok {
				builder.AppendInt64(v)
				return next
			}
		}
	case schema.Int32:
		if v, next, ok := decode.FastInt(s, i); ok && v == int64(int32(v)) {
			builder.AppendInt32(int32(v))
			return next
		}
	case schema.Int8, schema.Int16:
		if v, next, ok := decode.FastInt(s, i); ok && decode.Fits(p.kind, v) {
			builder.AppendInt(v)
			return next
		}
	case schema.Float64:
		if v, next, ok := decode.FastFloat(s, i); ok {
			builder.AppendFloat(v)
			return next
		}
	case schema.Bool:
		if i+5 <= len(s) && string(s[i:i+4]) == "true" {
			builder.AppendBool(true)
			return i + 4
		}
		if i+5 <= len(s) && string(s[i:i+5]) == "false" {
			builder.AppendBool(false)
			return i + 5
		}
	case schema.UUID:
		var u [16]byte
		if i+38 <= len(s) && s[i] == '"' && s[i+37] == '"' && decode.ParseUUID(&u, s[i+1:i+37]) {
			builder.AppendFixed16(u)
			return i + 38
		}
	}
	return 0
}
