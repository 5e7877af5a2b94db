package query

// The k-way merge of ordered streams, and the Cursor over each.

import (
	"bytes"
	"cmp"
	"container/heap"
	"errors"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// mergeRows is how many rows a merged batch has, unless they are large.
const (
	mergeRows  = 4096
	mergeBytes = 4 << 20
)

// Merge merges several streams, each ordered by primary key and with the columns fetch. Its output
// has only columns.
type Merge struct {
	// Set these before the first call of Next.
	Descending bool // the order of the streams and of the output
	Rows       int  // per batch; 0 means mergeRows

	heads   []*Cursor
	streams []Stream
	columns []schema.Column
	take    []int // the position of each of columns in the streams
	builder *batch.Builder
}

// NewMerge merges streams. Closing the merge closes them.
func NewMerge(s *schema.Schema, fetch, columns []schema.Column, streams []Stream) (*Merge, error) {
	m := &Merge{streams: streams, columns: columns, builder: batch.NewBuilder(columns, 0)}
	position := func(id schema.ColumnID) int {
		return slices.IndexFunc(fetch, func(c schema.Column) bool { return c.ID == id })
	}
	for _, c := range columns {
		m.take = append(m.take, position(c.ID))
	}
	for _, in := range streams {
		h := NewCursor(s, fetch, in)
		switch err := h.Next(); {
		case err == nil:
			m.heads = append(m.heads, h)
		case err != io.EOF:
			return nil, errors.Join(err, m.Close())
		}
	}
	return m, nil
}

// Next returns the next rows in key order. They are valid until the next call.
func (m *Merge) Next() (*batch.Batch, error) {
	m.builder.Reset()
	m.reserve()
	rows, heads := 0, (*mergeHeap)(m)
	for heap.Init(heads); rows < cmp.Or(m.Rows, mergeRows) && len(m.heads) > 0 && m.builder.Bytes() < mergeBytes; rows++ {
		h := m.heads[0]
		for i, from := range m.take {
			m.builder.Columns[i].AppendCell(&h.Rows.Columns[from], h.At)
		}
		switch err := h.Next(); {
		case err == io.EOF:
			heap.Pop(heads)
		case err != nil:
			return nil, err
		default:
			heap.Fix(heads, 0)
		}
	}
	if rows == 0 {
		return nil, io.EOF
	}
	out := m.builder.View()
	return &out, nil
}

// reserve sizes the builder if all that the streams have returned fits into one batch, as in a short
// scan.
func (m *Merge) reserve() {
	rows := 0
	for _, h := range m.heads {
		rows += h.Rows.Rows
	}
	for i := 0; i < len(m.take) && rows <= m.Rows; i++ {
		size := 0
		for _, h := range m.heads {
			size += len(h.Rows.Columns[m.take[i]].Values)
		}
		m.builder.Columns[i].Grow(min(size, mergeBytes/len(m.take)))
	}
}

// Close closes the streams.
func (m *Merge) Close() error {
	var errs []error
	for _, s := range m.streams {
		errs = append(errs, s.Close())
	}
	return errors.Join(errs...)
}

// mergeHeap orders the heads of a Merge.
type mergeHeap Merge

func (h *mergeHeap) Len() int { return len(h.heads) }
func (h *mergeHeap) Less(i, j int) bool {
	return bytes.Compare(h.heads[i].Key(), h.heads[j].Key()) < 0 != h.Descending
}
func (h *mergeHeap) Swap(i, j int) { h.heads[i], h.heads[j] = h.heads[j], h.heads[i] }
func (h *mergeHeap) Push(x any)    { h.heads = append(h.heads, x.(*Cursor)) }
func (h *mergeHeap) Pop() any {
	last := len(h.heads) - 1
	x := h.heads[last]
	h.heads = h.heads[:last]
	return x
}

// Cursor iterates over a stream that is ordered by primary key, and provides each row's key.
type Cursor struct {
	Rows *batch.Batch // the batch with the current row; nil after the end
	At   int          // the row's position in it
	in   Stream
	keys *batch.Keys
	err  error // why the stream ended
}

// NewCursor creates a cursor positioned before the first row. columns are the stream's columns,
// which must include the key of s.
func NewCursor(s *schema.Schema, columns []schema.Column, in Stream) *Cursor {
	key := &schema.Schema{Columns: columns}
	for _, k := range s.Key {
		id := s.Columns[k].ID
		key.Key = append(key.Key, slices.IndexFunc(columns, func(c schema.Column) bool { return c.ID == id }))
	}
	return &Cursor{in: in, keys: batch.NewKeys(key)}
}

// Next advances to the next row, or returns io.EOF after the last one. Errors are sticky.
func (c *Cursor) Next() error {
	c.At++
	if c.Rows != nil && c.At < c.Rows.Rows {
		return nil
	}
	c.At, c.Rows = 0, nil
	for c.err == nil && (c.Rows == nil || c.Rows.Rows == 0) {
		c.Rows, c.err = c.in.Next()
	}
	if c.err != nil {
		return c.err
	}
	c.keys.Reset()
	c.keys.Append(c.Rows, 0, c.Rows.Rows)
	return nil
}

// Key returns the row's encoded primary key.
func (c *Cursor) Key() []byte { return c.keys.At(c.At) }

// Value returns the value of the row in column i of the stream.
func (c *Cursor) Value(i int) schema.Value { return c.Rows.Columns[i].Value(c.At) }
