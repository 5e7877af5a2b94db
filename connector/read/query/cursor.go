package query

// Cursor iterates over the rows and keys of an ordered stream.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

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
