package verify

// The 48-byte digest of a record or row, and its hashes.

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"math/rand/v2"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// digest is what a comparison needs of one record or row. In a file it has 48 bytes, little endian.
type digest struct {
	key     [2]uint64
	row     uint64 // hash of all columns
	offset  int64  // of a record or dead letter
	kind    kind
	op      batch.Op
	open    bool // the record was in flight at the snapshot, so it may or may not be applied
	counted bool // see countRecord
	source  uint32
	order   uint32 // its position before a sort; 0 outside sortDigests
	part    uint16 // 0 for the row; otherwise a column's position in Options.Kept plus one

	version batch.Version // of a record or row, if the table has a version column
}

// kind is what a digest describes.
type kind uint8

const (
	recordKind kind = iota // a record that writes or deletes a row
	rowKind                // a row of the table
	badKind                // a bad record
	letterKind             // a row of nyala.dead_letters
	timeKind               // what a record does to the time by which its row expires

	// These occur only with a window.
	olderKind    // a row that was looked up by its key
	lookedUpKind // marks a key that was looked up
	pendingKind  // marks a key that is undecided

	earlierKind // in an interval: a row as it was at the start
)

const (
	digestBytes = 48
	countedBit  = 1 << 7 // in the byte of the kind
)

func (d *digest) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, d.key[0])
	b = binary.LittleEndian.AppendUint64(b, d.key[1])
	b = binary.LittleEndian.AppendUint64(b, d.row)
	b = binary.LittleEndian.AppendUint64(b, uint64(d.offset))
	tag := uint64(d.kind) | uint64(d.op)<<8 | uint64(d.part)<<17 | uint64(d.source)<<32
	if d.open {
		tag |= 1 << 16
	}
	if d.counted {
		tag |= countedBit
	}
	b = binary.LittleEndian.AppendUint64(b, tag)
	return binary.LittleEndian.AppendUint64(b, uint64(d.version))
}

func parseDigest(b []byte) (d digest) {
	_ = b[digestBytes-1]
	d.key[0], d.key[1] = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
	d.row, d.offset = binary.LittleEndian.Uint64(b[16:]), int64(binary.LittleEndian.Uint64(b[24:]))
	tag := binary.LittleEndian.Uint64(b[32:])
	d.kind, d.op, d.open, d.source = kind(tag&^countedBit), batch.Op(tag>>8), tag&(1<<16) != 0, uint32(tag>>32)
	d.part, d.counted = uint16(uint32(tag)>>17), tag&countedBit != 0
	d.version = batch.Version(binary.LittleEndian.Uint64(b[40:]))
	return d
}

// hasher hashes rows and keys. Each run has its own secrets, so hashes from different runs are not
// comparable.
type hasher struct {
	seeds [2]maphash.Seed
	a, b  uint64 // secrets
	null  uint64 // stands for a null
	rows  []uint64
	keys  *batch.Keys
	table *schema.Schema
	cell  []byte // scratch

	before []uint64 // rows, before a column with nulls
}

func newHasher(s *schema.Schema) *hasher {
	return &hasher{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, a: rand.Uint64(), b: rand.Uint64(), null: rand.Uint64(),
		keys: batch.NewKeys(s), table: s}
}

// mix adds a value to a hash, using both halves of the product.
func (x *hasher) mix(h, v uint64) uint64 {
	hi, lo := bits.Mul64(h^x.a, v^x.b)
	return hi ^ lo
}

// hash returns the hashes of all rows of b over some of its columns. They are valid until the next
// call.
func (x *hasher) hash(b *batch.Batch, columns []int) []uint64 {
	x.rows = slices.Grow(x.rows[:0], b.Rows)[:b.Rows]
	for i := range x.rows {
		x.rows[i] = 1
	}
	for _, c := range columns {
		x.column(&b.Columns[c])
	}
	return x.rows
}

// column adds a column to the hashes in x.rows. All nulls hash the same, whatever bytes their slots
// hold.
func (x *hasher) column(c *batch.Column) {
	if c.Valid == nil {
		x.values(c)
		return
	}
	x.before = append(x.before[:0], x.rows...)
	x.values(c)
	for i := range x.rows {
		if c.IsNull(i) {
			x.rows[i] = x.mix(x.before[i], x.null)
		}
	}
}

func (x *hasher) values(c *batch.Column) {
	out := x.rows
	switch c.Type.Layout() {
	case schema.Bytes:
		var nested *schema.Column
		if c.Type.Nested() {
			nested = x.table.ByID(c.ID)
		}
		for i := range out {
			v := c.Bytes(i)
			if nested != nil { // a cell has its dropped fields until it is flushed
				x.cell = nested.AppendCell(x.cell[:0], v, nil)
				v = x.cell
			}
			out[i] = x.mix(x.mix(out[i], uint64(len(v))), maphash.Bytes(x.seeds[0], v))
		}
	case schema.Fixed16:
		for i := range out {
			v := c.Values[i*16:]
			out[i] = x.mix(x.mix(out[i], binary.LittleEndian.Uint64(v)), binary.LittleEndian.Uint64(v[8:]))
		}
	case schema.Fixed8:
		for i, v := range c.Int64s() {
			out[i] = x.mix(out[i], uint64(v))
		}
	default:
		for i := range out {
			out[i] = x.mix(out[i], uint64(c.Int(i)))
		}
	}
}

// keyOf hashes an encoded key.
func (x *hasher) keyOf(encoded []byte) [2]uint64 {
	if x.table.Qualifiers > 0 { // see qualifiers.go
		return x.hashPair(x.table.RowKey(encoded), encoded)
	}
	return x.hashPair(encoded, encoded)
}

func (x *hasher) hashPair(first, second []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(x.seeds[0], first), maphash.Bytes(x.seeds[1], second)}
}

// letterKey returns the key of a record's dead letter.
func (x *hasher) letterKey(source uint32, offset int64) [2]uint64 {
	var b [13]byte
	binary.LittleEndian.PutUint32(b[:], source)
	binary.LittleEndian.PutUint64(b[4:], uint64(offset))
	b[12] = 'L'
	return x.hashPair(b[:], b[:])
}

// encode fills x.keys with the primary keys of b, whose columns are the schema's.
func (x *hasher) encode(b *batch.Batch) {
	x.keys.Reset()
	x.keys.Append(b, 0, b.Rows)
}
