package export

// Iteration over the primary keys of a read or of exported files.

import (
	"context"
	"errors"
	"io"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Keys iterates over the encoded keys of a stream. An error ends the iteration just like the last
// key, so the caller's result is valid only if Close returns nil.
type Keys struct {
	Key    []byte // the current key, valid until Next; nil at the end
	Number int64  // 0-based index of the current key

	in     query.Stream
	cursor *query.Cursor
	err    error
}

// KeySchema returns a schema with only the primary key columns of s.
func KeySchema(s *schema.Schema) *schema.Schema {
	out := &schema.Schema{Version: 1, Buckets: 1}
	for i, k := range s.Key {
		out.Columns, out.Key = append(out.Columns, s.Columns[k]), append(out.Key, i)
	}
	return out
}

// NewKeys returns an iterator positioned at the first key of a stream, which must have the columns
// of a KeySchema.
func NewKeys(key *schema.Schema, in query.Stream) *Keys {
	k := &Keys{Number: -1, in: in, cursor: query.NewCursor(key, key.Columns, in)}
	k.Next()
	return k
}

// Next advances to the next key. It must not be called at the end.
func (k *Keys) Next() {
	k.Number++
	k.Key, k.err = nil, k.cursor.Next()
	if k.err == nil {
		k.Key = k.cursor.Key()
	}
}

// Close closes the stream, and returns the error that ended the iteration, if any.
func (k *Keys) Close() error {
	if k.err == io.EOF {
		return k.in.Close()
	}
	return errors.Join(k.err, k.in.Close())
}

// ReadFiles reads the given columns from exported files, in sequence.
func ReadFiles(ctx context.Context, from place.Place, names []string, columns []schema.Column) query.Stream {
	return &fileRows{ctx: ctx, from: from, left: names, columns: columns}
}

type fileRows struct {
	ctx     context.Context
	from    place.Place
	left    []string
	columns []schema.Column
	file    *rowset.File
	scan    *rowset.Scan // of file; nil between two files
}

// Next implements query.Stream.
func (f *fileRows) Next() (*batch.Batch, error) {
	for f.ctx.Err() == nil {
		if f.scan == nil {
			if err := f.open(); err != nil {
				return nil, err
			}
		}
		b, err := f.scan.Next()
		if err == nil {
			return f.widenDecimals(&b.Batch), nil
		}
		if err == io.EOF {
			err = f.Close()
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, context.Cause(f.ctx)
}

func (f *fileRows) open() error {
	if len(f.left) == 0 {
		return io.EOF
	}
	name := f.left[0]
	f.left = f.left[1:]
	r, size, err := f.from.Open(f.ctx, name)
	if err != nil {
		return err
	}
	if f.file, err = rowset.OpenReader(f.from.URI(name), r, size); err != nil {
		return err
	}
	columns, stored := slices.Clone(f.columns), f.file.Schema()
	for i, c := range columns {
		if at := stored.PositionOf(c.ID); at >= 0 && c.Type.Kind == schema.Decimal && stored.Columns[at].Type.Kind == schema.Int32 {
			columns[i].Type = stored.Columns[at].Type
		}
	}
	if f.scan, err = f.file.Scan(rowset.ScanOptions{Columns: columns}); err != nil {
		return errors.Join(err, f.file.Close())
	}
	return nil
}

// widenDecimals undoes rowset.Options.Int32Decimals.
func (f *fileRows) widenDecimals(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i, c := range f.columns {
		if c.Type.Kind == schema.Decimal && b.Columns[i].Type.Kind == schema.Int32 {
			out.Columns[i] = *b.Columns[i].As(schema.Type{Kind: schema.Int64})
			out.Columns[i].Type = schema.Type{Kind: schema.Decimal, Precision: schema.Decimal64DigitsMax, Scale: c.Type.Scale}
			out.Columns[i] = *out.Columns[i].As(c.Type) // the column may have been widened to 16 bytes since
		}
	}
	return out
}

// Close implements query.Stream.
func (f *fileRows) Close() error {
	if f.scan == nil {
		return nil
	}
	f.scan.Close()
	f.scan = nil
	return f.file.Close()
}

// Request returns a request for the given columns of a tablet's rows that were written after since,
// in key order.
func (s *Snapshot) Request(tablet uint64, columns []schema.Column, since int64) query.Request {
	return query.Request{Tablet: tablet, Columns: schema.Names(columns), Order: query.OrderKey, At: s.Timestamp, Since: since}
}

// DefaultsSince reports whether a column with a default was added after a schema version. Adding
// one changes all rows without rewriting them.
func (s *Snapshot) DefaultsSince(version uint32) bool {
	return slices.ContainsFunc(s.Schema.Columns, func(c schema.Column) bool {
		return c.Since > version && c.Initial() != nil && !c.Initial().Null
	})
}
