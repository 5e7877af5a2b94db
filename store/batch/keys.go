package batch

// Encoded primary keys, and hashes of rows.

import (
	"encoding/binary"
	"slices"

	"nyala/store/schema"
)

// Keys holds concatenated encoded primary keys. Fixed-width keys have a stride of Width, and no
// Offsets.
type Keys struct {
	Width   int // 0 for variable-width keys
	Data    []byte
	Offsets []uint32 // Len()+1 offsets if Width is 0
	types   []schema.Type
	cols    []int
	ids     []schema.ColumnID
	columns []*Column // scratch for Append
}

// NewKeys returns an empty list of keys for schema s.
func NewKeys(s *schema.Schema) *Keys {
	k := &Keys{}
	k.Begin(s)
	return k
}

// Begin empties k for keys of schema s, and reuses its memory.
func (k *Keys) Begin(s *schema.Schema) {
	k.Width = s.KeyWidth()
	k.cols = s.Key
	k.types = k.types[:0]
	k.ids = k.ids[:0]
	for _, c := range s.Key {
		k.types, k.ids = append(k.types, s.Columns[c].Type), append(k.ids, s.Columns[c].ID)
	}
	k.Data, k.Offsets = k.Data[:0], k.Offsets[:0]
	if k.Width == 0 {
		k.Offsets = append(k.Offsets, 0)
	}
}

// Len returns the number of keys.
func (k *Keys) Len() int {
	if k.Width > 0 {
		return len(k.Data) / k.Width
	}
	return len(k.Offsets) - 1
}

// At returns key i. The result aliases k.
func (k *Keys) At(i int) []byte {
	if k.Width > 0 {
		return k.Data[i*k.Width : i*k.Width+k.Width : i*k.Width+k.Width]
	}
	return k.Data[k.Offsets[i]:k.Offsets[i+1]:k.Offsets[i+1]]
}

// Reset empties k and keeps its memory.
func (k *Keys) Reset() {
	k.Data = k.Data[:0]
	if k.Width == 0 {
		k.Offsets = k.Offsets[:1]
	}
}

// Truncate keeps the first n keys.
func (k *Keys) Truncate(n int) {
	if k.Width > 0 {
		k.Data = k.Data[:n*k.Width]
		return
	}
	k.Data, k.Offsets = k.Data[:k.Offsets[n]], k.Offsets[:n+1]
}

// Pick returns a copy of the keys at the given positions, in that order.
func (k *Keys) Pick(at []uint32) *Keys {
	out := &Keys{Width: k.Width, types: slices.Clone(k.types), cols: k.cols, ids: slices.Clone(k.ids)}
	if k.Width == 0 {
		out.Offsets = append(make([]uint32, 0, len(at)+1), 0)
	}
	for _, i := range at {
		out.Data = append(out.Data, k.At(int(i))...)
		if k.Width == 0 {
			out.Offsets = append(out.Offsets, uint32(len(out.Data)))
		}
	}
	return out
}

// Append encodes the keys of rows [from, to) of b, which may have any version of the schema.
func (k *Keys) Append(b *Batch, from, to int) {
	k.columns = k.columns[:0]
	for i, c := range k.cols {
		k.columns = append(k.columns, b.Find(c, k.ids[i]))
	}
	if k.Width > 0 {
		k.appendFixed(from, to)
		return
	}
	for r := from; r < to; r++ {
		for i, c := range k.columns {
			switch t := k.types[i]; t.Layout() {
			case schema.Bytes:
				k.Data = schema.AppendKeyBytes(k.Data, c.Bytes(r))
			case schema.Fixed16:
				k.Data = schema.AppendKeyFixed16(k.Data, t, c.Values[r*16:r*16+16])
			default:
				k.Data = schema.AppendKeyInt(k.Data, c.Int(r), t.Width())
			}
		}
		k.Offsets = append(k.Offsets, uint32(len(k.Data)))
	}
}

// appendFixed works column by column, so that the inner loops have no branches.
func (k *Keys) appendFixed(from, to int) {
	rows := to - from
	keyWidth := k.Width
	if rows == 0 {
		return
	}

	start := len(k.Data)
	k.Data = slices.Grow(k.Data, rows*keyWidth)[:start+rows*keyWidth]

	// Keys are compared as bytes. Big-endian integers with the sign bit flipped sort in numeric
	// order.
	at := start
	for i, column := range k.columns {
		out := k.Data[at:]
		switch k.types[i].Layout() {
		case schema.Fixed8:
			for row, v := range column.Int64s()[from:to] {
				binary.BigEndian.PutUint64(out[row*keyWidth:], uint64(v)^1<<63)
			}
		case schema.Fixed4:
			for row, v := range column.Int32s()[from:to] {
				binary.BigEndian.PutUint32(out[row*keyWidth:], uint32(v)^1<<31)
			}
		case schema.Fixed2:
			for row, v := range column.Int16s()[from:to] {
				binary.BigEndian.PutUint16(out[row*keyWidth:], uint16(v)^1<<15)
			}
		case schema.Fixed1:
			for row, v := range column.Int8s()[from:to] {
				out[row*keyWidth] = byte(v) ^ 0x80
			}
		case schema.Fixed16:
			for row := range rows {
				schema.AppendKeyFixed16(out[:row*keyWidth], column.Type, column.Values[(from+row)*16:(from+row)*16+16])
			}
		}
		at += k.types[i].Width()
	}
}

// HashRows hashes the schema's hash columns for rows [from, to) of b into out, which must have
// length to-from. Schema.TabletOf maps a hash to a tablet.
func HashRows(s *schema.Schema, b *Batch, from, to int, out []uint64) {
	hashColumns(s.Hash, b, from, to, out)
	if len(s.Rules) == 0 {
		return
	}
	for i := range out {
		out[i] &^= schema.SplitMask
	}
	var block [256]uint64
	weight := s.Splits()
	for _, r := range s.Rules {
		weight /= r.Buckets
		positions := s.Hashed(r)
		for at := 0; at < len(out); at += len(block) {
			hashes := block[:min(len(block), len(out)-at)]
			hashColumns(positions, b, from+at, from+at+len(hashes), hashes)
			for i, h := range hashes {
				out[at+i] += uint64(weight * schema.BucketOf(h, r.Buckets))
			}
		}
	}
}

func hashColumns(positions []int, b *Batch, from, to int, out []uint64) {
	clear(out)
	for _, h := range positions {
		c := &b.Columns[h]
		switch c.Type.Layout() {
		case schema.Fixed8:
			for i, v := range c.Int64s()[from:to] {
				out[i] = schema.Mix(out[i], uint64(v))
			}
		case schema.Bytes:
			for i := range out {
				out[i] = schema.Mix(out[i], schema.HashBytes(c.Bytes(from+i)))
			}
		case schema.Fixed16:
			for i := range out {
				out[i] = schema.Mix(out[i], schema.HashBytes(c.Values[(from+i)*16:(from+i)*16+16]))
			}
		default:
			for i := range out {
				out[i] = schema.Mix(out[i], uint64(c.Int(from+i)))
			}
		}
	}
}
