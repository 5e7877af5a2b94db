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
func (d *Decoder) run(s []byte, i int, n *fieldTree, last int) (next, field int, at runEnd) {
	columns, base, filled := d.Columns, d.Above, d.Filled
	if len(n.fields) == 0 || d.noFastPath {
		return i, last, atKey
	}
	for {
		f := int(n.nextField[last])
		p := &n.patterns[f]
		if i+8 > len(s) {
			break
		}
		if word := binary.LittleEndian.Uint64(s[i:]); word&p.mask != p.head || p.size > 8 && !p.endsAt(s, i) {
			f = int(*n.guess(s[i:]))
			p = &n.patterns[f]
			if word&p.mask != p.head || p.size > 8 && !p.endsAt(s, i) || p.size == 0 {
				break
			}
			n.nextField[last] = int32(f)
		}
		if p.leaf < 0 {
			break
		}
		k := &columns[p.leaf]
		if k.Rows() != base || p.size == 0 {
			break // a repeated field
		}
		j := i + p.size
		if j < len(s) && s[j] == ' ' {
			j++
		}
		j = d.plain(s, j, k, p)
		if j == 0 {
			break
		}
		filled++
		last = f
		i = j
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
func (d *Decoder) plain(s []byte, i int, k *batch.ColumnBuilder, p *pattern) (next int) {
	//nyala:allow kinds the other kinds take the general path
	switch p.kind {
	case schema.String:
		if d.Options.EmptyAsNull && i+1 < len(s) && s[i+1] == '"' {
			return 0
		}
		return decode.CopyString(s, i, k)
	case schema.Int64:
		if v, next, ok := decode.FastInt(s, i); ok {
			k.AppendInt64(v)
			return next
		}
	case schema.Timestamp:
		if i < len(s) && s[i] == '"' {
			return decode.CopyTimestamp(s, i, k)
		}
		if v, next, ok := decode.FastInt(s, i); ok {
			if v, ok = d.WholeTime(int(p.leaf), v); ok {
				k.AppendInt64(v)
				return next
			}
		}
	case schema.Int32:
		if v, next, ok := decode.FastInt(s, i); ok && v == int64(int32(v)) {
			k.AppendInt32(int32(v))
			return next
		}
	case schema.Int8, schema.Int16:
		if v, next, ok := decode.FastInt(s, i); ok && decode.Fits(p.kind, v) {
			k.AppendInt(v)
			return next
		}
	case schema.Float64:
		if v, next, ok := decode.FastFloat(s, i); ok {
			k.AppendFloat(v)
			return next
		}
	case schema.Bool:
		if i+5 <= len(s) && string(s[i:i+4]) == "true" {
			k.AppendBool(true)
			return i + 4
		}
		if i+5 <= len(s) && string(s[i:i+5]) == "false" {
			k.AppendBool(false)
			return i + 5
		}
	case schema.UUID:
		var u [16]byte
		if i+38 <= len(s) && s[i] == '"' && s[i+37] == '"' && decode.ParseUUID(&u, s[i+1:i+37]) {
			k.AppendFixed16(u)
			return i + 38
		}
	}
	return 0
}
