package command

// Output of rows as a single Parquet file on stdout.

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// parquetWriter writes rows into a temporary file and copies it to out at the end. A Parquet file
// can only be read when it is complete.
type parquetWriter struct {
	temp *os.File
	rows *parquetout.Writer
	out  io.Writer
}

// newParquetWriter creates a writer for some columns of a table.
func newParquetWriter(s *schema.Schema, columns []schema.Column, o *scanOptions, out io.Writer) (*parquetWriter, error) {
	temp, err := os.CreateTemp("", "nyala-scan-")
	if err != nil {
		return nil, fmt.Errorf("parquet: temporary file: %w", err)
	}

	options := parquetout.Options{TextUUID: o.uuid == "text", JSONType: true, Decimals: parquetout.Int64Decimals}
	if o.Order == query.OrderKey {
		options.Table = withKey(s, columns)
	}

	w := &parquetWriter{temp: temp, out: out}
	if w.rows, err = parquetout.NewWriter(temp, columns, options); err != nil {
		return nil, errors.Join(err, w.Abort())
	}
	return w, nil
}

// withKey returns a schema of some columns of a table, or nil if they lack a part of its key.
func withKey(s *schema.Schema, columns []schema.Column) *schema.Schema {
	part := &schema.Schema{Version: s.Version, Columns: columns, Buckets: 1}
	for _, k := range s.Key {
		i := slices.IndexFunc(columns, func(c schema.Column) bool { return c.ID == s.Columns[k].ID })
		if i < 0 {
			return nil
		}
		part.Key = append(part.Key, i)
	}
	return part
}

// Write implements query.RowWriter.
func (w *parquetWriter) Write(b *batch.Batch) error { return w.rows.Append(b, nil) }

// Abort removes the temporary file, and writes nothing to out.
func (w *parquetWriter) Abort() error { return errors.Join(w.temp.Close(), os.Remove(w.temp.Name())) }

// Close implements query.RowWriter.
func (w *parquetWriter) Close() error {
	info, err := w.rows.Finish()
	if err == nil {
		_, err = io.Copy(w.out, io.NewSectionReader(w.temp, 0, info.Size))
	}
	return errors.Join(err, w.Abort())
}
