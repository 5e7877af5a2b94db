package export

// Iteration over the primary keys of a read or of exported files.

import (
	"context"
	"errors"
	"io"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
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

// ReadFiles reads the given columns from exported files, in sequence. It converts them to their
// types in columns, whatever types the files have them in.
func ReadFiles(ctx context.Context, from place.Place, names []string, columns []schema.Column) query.Stream {
	return &fileRows{ctx: ctx, from: from, left: names, columns: columns}
}

type fileRows struct {
	ctx     context.Context
	from    place.Place
	left    []string
	columns []schema.Column
	file    query.Stream // nil between two files
}

// Next implements query.Stream.
func (f *fileRows) Next() (*batch.Batch, error) {
	for f.ctx.Err() == nil {
		if f.file == nil {
			if err := f.open(); err != nil {
				return nil, err
			}
		}
		b, err := f.file.Next()
		if err != io.EOF {
			return b, err
		}
		if err := f.Close(); err != nil {
			return nil, err
		}
	}
	return nil, context.Cause(f.ctx)
}

func (f *fileRows) open() (err error) {
	if len(f.left) == 0 {
		return io.EOF
	}
	name := f.left[0]
	f.left = f.left[1:]
	f.file, err = parquetout.Read(f.ctx, f.from, name, f.columns)
	return err
}

// Close implements query.Stream.
func (f *fileRows) Close() error {
	if f.file == nil {
		return nil
	}
	file := f.file
	f.file = nil
	return file.Close()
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
