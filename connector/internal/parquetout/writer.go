package parquetout

// Writer, which writes one file.

import (
	"fmt"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// pieceBytes is the size up to which a Writer collects the rows of small batches. A row group that
// kept each of them as a batch would need more memory for the batches than for the rows.
const pieceBytes = 256 << 10

// largeRows is the number of rows from which a batch is copied as it is.
const largeRows = 1024

// Writer writes one Parquet file. It needs no cleanup, so a caller may abandon it at any time.
type Writer struct {
	columns []schema.Column // with the table's types
	options Options
	stream  *rowset.Stream

	collected  *batch.Builder // the rows that stream does not have yet; nil until there are any
	pieceBytes int
}

// NewWriter starts a file with some columns of a table, which need not include its key. It writes to w
// in pieces of 1 MiB, and never closes it.
func NewWriter(w io.Writer, columns []schema.Column, o Options) (*Writer, error) {
	stream, err := rowset.NewStreamTo(w, o.storedSchema(columns), o.encoding())
	if err != nil {
		return nil, fmt.Errorf("parquet: %w", err)
	}

	out := &Writer{columns: columns, options: o, stream: stream, pieceBytes: pieceBytes}
	if o.GroupBytes > 0 {
		out.pieceBytes = int(min(pieceBytes, o.GroupBytes/8))
	}
	return out, nil
}

// Append adds the listed rows of b, or all of them if rows is nil. It finds the columns of b by their
// ids, and ignores any others. It copies the rows, so the caller may reuse b.
func (w *Writer) Append(b *batch.Batch, rows []uint32) error {
	if err := w.check(b, rows); err != nil {
		return err
	}
	b = rowset.Fill(b, w.columns)

	if rows == nil && b.Rows >= largeRows {
		if err := w.flush(); err != nil {
			return err
		}
		return w.stream.Append(w.stored(b), nil)
	}

	w.collect(b, rows)
	if w.collected.Bytes() < w.pieceBytes {
		return nil
	}
	return w.flush()
}

// check rejects rows that b lacks, and values that may not fit the columns of the file.
func (w *Writer) check(b *batch.Batch, rows []uint32) error {
	if len(rows) > 0 && int(slices.Max(rows)) >= b.Rows {
		return fmt.Errorf("parquet: got row %d of a batch, want one below %d", slices.Max(rows), b.Rows)
	}
	for i := range w.columns {
		want := &w.columns[i]
		if got := b.Find(i, want.ID); got != nil && !want.Had(got.Type) {
			return fmt.Errorf("parquet: column %s: got type %s, want %s: it was changed while the file was being written",
				want.Name, got.Type, want.Type)
		}
	}
	return nil
}

// collect copies rows to w.collected.
func (w *Writer) collect(b *batch.Batch, rows []uint32) {
	if w.collected == nil {
		w.collected = batch.NewBuilder(w.columns, 0)
	}
	for i := range b.Columns {
		from, to := &b.Columns[i], &w.collected.Columns[i]
		if rows == nil {
			for row := range b.Rows {
				to.AppendCell(from, row)
			}
		}
		for _, row := range rows {
			to.AppendCell(from, int(row))
		}
	}
}

// flush passes the collected rows on to the row group.
func (w *Writer) flush() error {
	if w.collected == nil || w.collected.Rows() == 0 {
		return nil
	}
	b := w.stored(new(w.collected.View()))
	w.collected.Reset()
	return w.stream.Append(b, nil)
}

// stored returns a copy of b in the types of the file.
func (w *Writer) stored(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, len(b.Columns))}
	for i, c := range b.Columns {
		if w.options.TextUUID && w.columns[i].Holds(schema.UUID) {
			c = textColumn(&w.columns[i], &c)
		} else {
			c.Values = slices.Clone(c.Values)
			c.Offsets = slices.Clone(c.Offsets)
		}
		c.Valid = slices.Clone(c.Valid)
		c.Type = w.options.storedType(c.Type)
		out.Columns[i] = c
	}
	return out
}

// Rows returns the number of rows that were appended.
func (w *Writer) Rows() int64 {
	if w.collected == nil {
		return w.stream.Rows()
	}
	return w.stream.Rows() + int64(w.collected.Rows())
}

// Size returns the bytes of the row groups that are complete.
func (w *Writer) Size() int64 { return w.stream.Size() }

// Finish writes the remaining rows and the footer, whose keys must begin with "nyala.". A file without
// rows is valid. The result has the file's size and SHA-256.
func (w *Writer) Finish(footer ...rowset.Pair) (rowset.FileInfo, error) {
	if err := w.flush(); err != nil {
		return rowset.FileInfo{}, err
	}
	return w.stream.Finish(footer...)
}

// Stats summarizes the columns of the finished file, in the types that it has them in.
func (w *Writer) Stats() []rowset.ColumnStats { return w.stream.Stats() }
