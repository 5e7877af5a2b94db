package batch

// Parses an entry without copying, and rejects malformed input.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"nyala/offsets"
	"nyala/store/schema"
)

// Parsed is a zero-copy view of a Write or Rows entry. Every slice aliases the entry's bytes.
type Parsed struct {
	Header   Header
	Sum      uint32 // CRC32C of the entry's body
	Batch    Batch
	Scope    Scope // set for a truncation
	Segments []offsets.Segment
	Noted    bool     // rows have no origin, and segments only record their sources' progress
	Segment  []uint16 // per row, nil without origins
	Delta    []uint32 // per row, nil without origins
	Clauses  []Clause
	Expiry   Expiry
	// UnlessDeleted and UnlessWritten are those of the Write.
	UnlessDeleted []int64
	UnlessWritten []int64

	op  byte
	ops []Op
}

// Op returns the operation of row i.
func (p *Parsed) Op(i int) Op {
	if p.ops != nil {
		return p.ops[i]
	}
	return Op(p.op)
}

// Truncates reports whether the entry deletes all rows of its Scope.
func (p *Parsed) Truncates() bool { return Op(p.op) == Truncate }

// Offset returns the source offset of row i. The entry must have origins.
func (p *Parsed) Offset(i int) int64 { return p.Segments[p.Segment[i]].First + int64(p.Delta[i]) }

// ParseWrite returns a view of a Write or Rows entry, which must be 8-byte aligned. It validates
// everything that later accesses rely on, so a malformed entry causes an error and never a panic.
// Sparse and packed columns are copied into dense ones.
func ParseWrite(entry []byte) (*Parsed, error) {
	p, err := ParseSparse(entry)
	if err != nil {
		return nil, err
	}
	for i := range p.Batch.Columns {
		p.Batch.Columns[i] = *p.Batch.Columns[i].Dense()
	}
	return p, nil
}

// ParseSparse is ParseWrite, except that the sparse and packed columns of Batch keep their form.
func ParseSparse(entry []byte) (*Parsed, error) {
	h, body, err := Open(entry)
	if err != nil {
		return nil, err
	}
	if h.Kind != KindWrite && h.Kind != KindRows {
		return nil, fmt.Errorf("batch: entry is a %s, want a write or rows", h.Kind)
	}
	p := &Parsed{Header: h, Sum: binary.LittleEndian.Uint32(entry[28:])}
	c := &cursor{b: body}
	if err := c.parse(p); err != nil {
		return nil, fmt.Errorf("batch: %s entry at %d: %w: %w", h.Kind, HeaderSize+c.at, err, ErrCorrupt)
	}
	return p, nil
}

// cursor reads a body sequentially.
type cursor struct {
	b  []byte
	at int
}

func (c *cursor) take(n int) ([]byte, error) {
	if n < 0 || n > len(c.b)-c.at {
		return nil, fmt.Errorf("want %d bytes, got %d", n, len(c.b)-c.at)
	}
	out := c.b[c.at : c.at+n : c.at+n]
	c.at += (n + 7) &^ 7
	c.at = min(c.at, len(c.b))
	return out, nil
}

func (c *cursor) parse(p *Parsed) error {
	head, err := c.take(16)
	if err != nil {
		return err
	}

	// The counts size allocations, so they are first checked against what the body could hold.
	rows, columns := int(binary.LittleEndian.Uint32(head)), int(binary.LittleEndian.Uint32(head[4:]))
	segments := int(binary.LittleEndian.Uint32(head[8:]))
	if (rows > len(c.b)*8 && columns > 0) || columns > len(c.b)/directoryEntry || segments > len(c.b)/segmentBytes || segments > 1<<16 {
		return fmt.Errorf("%d rows, %d columns and %d segments do not fit %d bytes", rows, columns, segments, len(c.b))
	}

	p.Segments = slices.Grow(p.Segments, segments)
	for range segments {
		s, err := c.segment()
		if err != nil {
			return err
		}
		p.Segments = append(p.Segments, s)
	}

	switch head[13] {
	case noOrigins:
	case notedOrigins:
		p.Noted = true
	case rowOrigins:
		if err := c.origins(p, rows); err != nil {
			return err
		}
	default:
		return fmt.Errorf("origins %d are unknown", head[13])
	}

	// A truncation or a Remember is always an entire entry, so neither is valid for a single row.
	p.op = head[12]
	if p.op == opPerRow {
		b, err := c.take(rows)
		if err != nil {
			return err
		}
		p.ops = View[Op](b, rows)
	}
	for _, o := range p.ops {
		if o > Update && o != Merge {
			return fmt.Errorf("operation %d is unknown", o)
		}
	}
	if p.Truncates() && (rows > 1 || segments != 1 || p.Segments[0].Empty()) {
		return fmt.Errorf("a truncation with %d rows and %d segments, want at most one row and one segment with a record", rows, segments)
	}
	if p.ops == nil && Op(p.op) > Remember {
		return fmt.Errorf("operation %d is unknown", p.op)
	}

	if head[14]&hasClauses != 0 {
		if err := c.clauses(p, rows); err != nil {
			return err
		}
	}
	if err := c.times(p, head[14], rows); err != nil {
		return err
	}

	// The row of a truncation says which rows to remove. It is kept out of Batch, so that nothing
	// stores it.
	if p.Truncates() && rows == 1 {
		p.Segment, p.Delta = nil, nil
		err := c.columns(&p.Scope.Batch, rows, columns)
		if err == nil && slices.ContainsFunc(p.Scope.Columns, func(c Column) bool { return c.Sparse != nil }) {
			err = errors.New("a truncation with a sparse column")
		}
		return err
	}
	return c.columns(&p.Batch, rows, columns)
}

// segmentBytes is a segment without its connector's name.
const segmentBytes = 56

func (c *cursor) segment() (s offsets.Segment, err error) {
	b, err := c.take(segmentBytes)
	if err != nil {
		return s, err
	}
	s.Start = int64(binary.LittleEndian.Uint64(b))
	s.First = int64(binary.LittleEndian.Uint64(b[8:]))
	s.Next = int64(binary.LittleEndian.Uint64(b[16:]))
	copy(s.Source.Topic[:], b[24:])
	s.Source.Partition = int32(binary.LittleEndian.Uint32(b[40:]))
	s.Settings = binary.LittleEndian.Uint32(b[44:])
	name, err := c.take(int(binary.LittleEndian.Uint32(b[52:])))
	s.Source.Connector = string(name)
	if err == nil && (s.First > s.Next || s.First < 0) {
		err = fmt.Errorf("segment [%d,%d) is not a valid range", s.First, s.Next)
	}
	return s, err
}

func (c *cursor) origins(p *Parsed, rows int) error {
	seg, err := c.take(rows * 2)
	if err != nil {
		return err
	}
	delta, err := c.take(rows * 4)
	if err != nil {
		return err
	}
	p.Segment, p.Delta = View[uint16](seg, rows), View[uint32](delta, rows)
	for i, s := range p.Segment {
		if int(s) >= len(p.Segments) {
			return fmt.Errorf("row %d refers to segment %d of %d", i, s, len(p.Segments))
		}
		if r := &p.Segments[s]; int64(p.Delta[i]) >= r.Next-r.First {
			return fmt.Errorf("row %d has offset %d, outside of [%d,%d)", i, r.First+int64(p.Delta[i]), r.First, r.Next)
		}
	}
	return nil
}

func (c *cursor) columns(out *Batch, rows, columns int) error {
	dir, err := c.take(columns * directoryEntry)
	if err != nil {
		return err
	}
	out.Rows = rows
	out.Columns = make([]Column, columns)
	for i := range out.Columns {
		if err := c.column(&out.Columns[i], rows, dir[i*directoryEntry:]); err != nil {
			return fmt.Errorf("column %d: %w", i, err)
		}
	}
	return nil
}

func (c *cursor) slice(at, n uint32) ([]byte, error) {
	if at&7 != 0 || uint64(at)+uint64(n) > uint64(len(c.b)) {
		return nil, fmt.Errorf("buffer [%d,%d) is outside of %d bytes or not aligned", at, uint64(at)+uint64(n), len(c.b))
	}
	return c.b[at : at+n : at+n], nil
}

func (c *cursor) column(out *Column, rows int, entry []byte) (err error) {
	le := binary.LittleEndian
	out.ID = schema.ColumnID(le.Uint32(entry))
	out.Rows = rows
	out.Type = schema.Type{Kind: schema.Kind(entry[4]), Precision: entry[5], Scale: entry[6]}
	if !out.Type.Valid() {
		return fmt.Errorf("type %s is not valid", out.Type)
	}

	out.Nulls = int(le.Uint32(entry[8:]))
	if out.Nulls > 0 {
		if out.Valid, err = c.slice(le.Uint32(entry[12:]), uint32(rows+7)/8); err != nil {
			return err
		}
	}
	if at := le.Uint32(entry[28:]); at != 0 {
		if out.Kept, err = c.slice(at, uint32(rows+7)/8); err != nil {
			return err
		}
	}

	b := buffers{values: le.Uint32(entry[16:]), length: le.Uint32(entry[20:]), offsets: le.Uint32(entry[24:])}
	if entry[7] == dictionaryFlag || entry[7] == prefixFlag {
		return c.packed(out, entry[7], b)
	}

	// The buffers of a sparse column belong to its inner column. The bitmap determines which value
	// a row reads, so it must agree with the count of nulls.
	if entry[7] != 0 {
		if entry[7] != sparseFlag || out.Nulls == 0 || out.Type.Kind == schema.Bool {
			return fmt.Errorf("flags %d with %d nulls of type %s", entry[7], out.Nulls, out.Type)
		}
		out.Sparse = newSparse(out, nil)
		rows -= out.Nulls
		if rows != out.Sparse.Values.Rows {
			return fmt.Errorf("%d values in the bitmap, want %d", out.Sparse.Values.Rows, rows)
		}
		out = &out.Sparse.Values
	}
	return c.values(out, b)
}

// buffers locates a column's values and offsets in a body.
type buffers struct{ values, length, offsets uint32 }

// values sets the values and offsets of a column that has a slot for each row.
func (c *cursor) values(out *Column, at buffers) (err error) {
	if out.Values, err = c.slice(at.values, at.length); err != nil {
		return err
	}
	rows := out.Rows
	want := rows * out.Type.Width()
	switch out.Type.Layout() {
	case schema.Bits:
		want = (rows + 7) / 8
	case schema.Bytes:
		b, err := c.slice(at.offsets, uint32(rows+1)*4)
		if err != nil {
			return err
		}
		out.Offsets = View[int32](b, rows+1)
		last := int32(0)
		for _, o := range out.Offsets {
			if o < last {
				return fmt.Errorf("offsets decrease from %d to %d", last, o)
			}
			last = o
		}
		want = int(last)
	}
	if len(out.Values) != want {
		return fmt.Errorf("%d bytes of values, want %d", len(out.Values), want)
	}
	return nil
}
