package batch

// Encodes entries, from selected rows of several batches or from one entire batch.

import (
	"bytes"
	"encoding/binary"

	"nyala/internal/uncleared"
	"nyala/offsets"
	"nyala/offsets/assert"
)

// Op is what a row of a Write does to the stored row with its key. The values are stored in logs.
type Op uint8

// The operations. A delete has only its key columns, and the others are null or zero. In a table
// with a version column it may have a version, and always deletes if that column is null.
const (
	Upsert Op = 0 // the last one wins
	Insert Op = 1 // the first one wins
	Delete Op = 2
	Update Op = 3 // like Upsert if the row exists, and otherwise ignored
	// Truncate deletes all rows. Its entry has no rows and one segment, whose last offset is the
	// record that requests the truncation. From data format 6, it may have a Scope.
	Truncate Op = 4
	// Merge is an Upsert that keeps the columns that were added after its schema version. It needs
	// data format 6, as does Remember.
	Merge Op = 5
	// Remember writes a delete marker. It is a Delete that is ignored if the row exists, so it only
	// keeps older versions out.
	Remember Op = 6
)

const opPerRow = 255

// What an entry records about the origin of its rows. The values are stored in logs.
const (
	noOrigins    = 0 // nothing
	rowOrigins   = 1 // the segment and offset of each row
	notedOrigins = 2 // only the segments
)

// Ref identifies a row in one of several batches.
type Ref struct{ Batch, Row uint32 }

// Write is a Write entry before encoding: rows selected from batches whose columns are in schema
// order. The entry's rows are sorted by primary key, and then by offset.
type Write struct {
	Header   Header
	Batches  []Batch
	Refs     []Ref             // the rows; fastest if sorted by batch and row
	Places   []uint32          // permutation that maps each ref to its row in the entry; nil means the identity
	Segments []offsets.Segment // at most 65,536; none if the rows have no origin
	Noted    bool              // rows have no origin, and segments only record progress (dead letters)
	Segment  []uint16          // per row: its segment; unused without segments, or if Noted
	Delta    []uint32          // per row: its offset minus the segment's First
	Op       Op                // the operation of all rows, if Ops is nil
	Ops      []Op              // per row, if the operations differ
	Packs    bool              // text columns may be packed; Batches must not be
	Key      []int             // positions of the key columns, which are never packed
	Clauses  []Clause          // in the order of their rows
	Expiry   Expiry
	// UnlessDeleted is empty, or has a time for each row. Unless that is 0, the row is rejected if its key
	// may have been deleted at or after that time. It needs origins.
	UnlessDeleted []int64
	// UnlessWritten is like UnlessDeleted, but rejects the row if its key has a row that was written at or
	// after that time.
	UnlessWritten []int64

	gathering gathering // scratch
}

// Reset empties w for another entry and keeps its memory.
func (w *Write) Reset(h Header, noted bool) {
	*w = Write{
		Header: h, Noted: noted,
		Batches: w.Batches[:0], Refs: w.Refs[:0], Places: w.Places[:0], Segments: w.Segments[:0], Segment: w.Segment[:0],
		Delta: w.Delta[:0], Expiry: Expiry{Bounds: w.Expiry.Bounds[:0]}, gathering: w.gathering,
	}
}

// AppendWrite appends w as a sealed entry. dst's start must be 8-byte aligned and its length zero.
func AppendWrite(dst []byte, w *Write) []byte {
	dst = appendWrite(dst, w)
	if assert.Invariants && len(dst) <= checkedBytesMax {
		again := appendWrite(bytes.Repeat([]byte{0xa5}, len(dst))[:0], w)
		assert.That(bytes.Equal(again, dst), "batch: an entry keeps bytes that its buffer had before")
	}
	return dst
}

// checkedBytesMax is the size up to which tests check that an entry overwrites all of its buffer.
const checkedBytesMax = 32 << 10

func appendWrite(dst []byte, w *Write) []byte {
	var columns []Column
	if len(w.Batches) > 0 {
		columns = w.Batches[0].Columns
	}

	// The size is computed first, so that the entry is allocated once, and its columns can be
	// filled in any order. Every byte is written below, so the buffer need not be zeroed.
	end := w.layOut(w.prefix()+len(columns)*directoryEntry, columns)
	if cap(dst) < end {
		dst = uncleared.Bytes(end)[:0]
	}

	dst = Begin(dst)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(w.Refs)))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(columns)))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(w.Segments)))
	op := byte(w.Op)
	origins := byte(noOrigins)
	if w.Ops != nil {
		op = opPerRow
	}
	if w.Noted {
		origins = notedOrigins
	} else if len(w.Segments) > 0 {
		origins = rowOrigins
	}
	flags := w.timeFlags()
	if len(w.Clauses) > 0 {
		flags |= hasClauses
	}
	dst = append(dst, op, origins, flags, 0)

	dst = appendSegments(dst, w.Segments)
	if origins == rowOrigins {
		dst = pad(append(dst, BytesOf(w.Segment)...))
		dst = pad(append(dst, BytesOf(w.Delta)...))
	}
	if w.Ops != nil {
		dst = pad(append(dst, BytesOf(w.Ops)...))
	}
	if flags&hasClauses != 0 {
		dst = appendClauses(dst, w.Clauses)
	}
	dst = w.appendTimes(dst)

	// layOut has placed the columns after a prefix of this size.
	if len(dst) != w.prefix() {
		panic("batch: the columns do not start at their computed offset")
	}
	dst = w.appendPicked(dst, columns, end)
	clear(w.gathering.at) // a prefix aliases a batch

	Seal(dst, w.Header)
	return dst
}

// IsWrite reports whether an entry is of kind Write, without validating it.
func IsWrite(entry []byte) bool { return len(entry) >= HeaderSize && Kind(entry[4]) == KindWrite }

// AppendRows appends b as a sealed entry of kind Rows, which a scan sends to another node.
func AppendRows(dst []byte, b *Batch, h Header) []byte {
	h.Kind = KindRows
	dst = Begin(dst)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(b.Rows))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(b.Columns)))
	dst = append(dst, 0, 0, 0, 0, 0, 0, 0, 0)
	dst = appendColumns(dst, b.Columns)
	Seal(dst, h)
	return dst
}

// prefix returns the number of bytes that precede an entry's columns.
func (w *Write) prefix() int {
	n := HeaderSize + 16
	for _, s := range w.Segments {
		n += segmentBytes + (len(s.Source.Connector)+7)&^7
	}
	if len(w.Segments) > 0 && !w.Noted {
		n += (2*len(w.Segment)+7)&^7 + (4*len(w.Delta)+7)&^7
	}
	return n + (len(w.Ops)+7)&^7 + clausesBytes(w.Clauses) + w.timesBytes()
}

func pad(b []byte) []byte {
	var zero [8]byte
	return append(b, zero[:-len(b)&7]...)
}

func appendSegments(dst []byte, segments []offsets.Segment) []byte {
	for _, s := range segments {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s.Start))
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s.First))
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s.Next))
		dst = append(dst, s.Source.Topic[:]...)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(s.Source.Partition))
		dst = binary.LittleEndian.AppendUint32(dst, s.Settings)
		dst = append(dst, 0, 0, 0, 0)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(s.Source.Connector)))
		dst = pad(append(dst, s.Source.Connector...))
	}
	return dst
}

const directoryEntry = 32

// The forms of a column in its directory entry, other than dense.
const (
	sparseFlag     = 1
	dictionaryFlag = 2
	prefixFlag     = 3
)

// appendColumns appends the directory and each column's unchanged buffers.
func appendColumns(dst []byte, columns []Column) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, len(columns)*directoryEntry)...)
	for i := range columns {
		var d [directoryEntry]byte
		columns[i].describe(d[:])
		dst = columns[i].appendTo(dst, d[:])
		copy(dst[at+i*directoryEntry:], d[:])
	}
	var tail [columnsTail]byte
	return append(dst, tail[:]...)
}

// columnsTail is the number of zero bytes after the columns.
const columnsTail = 64

// describe writes the column's id and type to a directory entry.
func (c *Column) describe(d []byte) {
	binary.LittleEndian.PutUint32(d, uint32(c.ID))
	d[4] = byte(c.Type.Kind)
	d[5] = c.Type.Precision
	d[6] = c.Type.Scale
}

func putNulls(d []byte, nulls, at int) {
	binary.LittleEndian.PutUint32(d[8:], uint32(nulls))
	binary.LittleEndian.PutUint32(d[12:], uint32(at-HeaderSize))
}

func putValues(d []byte, at, length int) {
	binary.LittleEndian.PutUint32(d[16:], uint32(at-HeaderSize))
	binary.LittleEndian.PutUint32(d[20:], uint32(length))
}

func putOffsets(d []byte, at int) { binary.LittleEndian.PutUint32(d[24:], uint32(at-HeaderSize)) }

// appendTo appends a column's unchanged buffers.
func (c *Column) appendTo(dst, d []byte) []byte {
	if c.Nulls > 0 {
		putNulls(d, c.Nulls, len(dst))
		dst = pad(append(dst, c.Valid[:(c.Rows+7)/8]...))
	}
	if c.Kept != nil {
		dst = c.appendKept(dst, d)
	}
	if c.Sparse.Packed() {
		c = c.Dense()
	} else if c.Sparse != nil {
		c = &c.Sparse.Values
		d[7] = sparseFlag
	}
	values := c.Values
	if c.Offsets != nil {
		putOffsets(d, len(dst))
		base := c.Offsets[0]
		values = values[base:c.Offsets[c.Rows]]
		for _, o := range c.Offsets[:c.Rows+1] {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(o-base))
		}
		dst = pad(dst)
	} else if w := c.Type.Width(); w > 0 {
		values = values[:c.Rows*w]
	} else {
		values = values[:(c.Rows+7)/8]
	}
	putValues(d, len(dst), len(values))
	return pad(append(dst, values...))
}
