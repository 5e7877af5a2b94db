package lake

// Writing of data files.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	groupBytes  = 32 << 20 // size of a row group's rows, which are buffered in memory
	fileRowsMax = 1 << 24  // bounds the memory for a file's deleted positions
)

// newName returns the start of the attempt's next file name in a directory.
func (a *attempt) newName(dir string) string {
	a.files++
	return fmt.Sprint(dir, a.prefix, a.files)
}

// newFile returns the attempt's next data file or delete file.
func (a *attempt) newFile(suffix string) file {
	return file{Name: a.newName(dataDir) + suffix + ".parquet", Number: a.next.Number}
}

// put writes a file of the attempt.
func (a *attempt) put(ctx context.Context, name string, data []byte) error {
	a.progress()
	a.done.WrittenBytes += int64(len(data))
	return place.Write(ctx, a.Place, name, bytes.NewReader(data))
}

// writeRows writes the rows of a tablet that were written after since.
func (a *attempt) writeRows(ctx context.Context, tablet uint64, since int64) ([]file, error) {
	in, err := a.read(ctx, a.snapshot.Request(tablet, a.snapshot.Schema.Columns, since))
	if err != nil {
		return nil, err
	}
	return a.writeStream(ctx, in)
}

// writeStream writes rows in key order, and closes the stream.
func (a *attempt) writeStream(ctx context.Context, in query.Stream) (files []file, _ error) {
	defer in.Close()
	b, err := nextRows(in)
	for b != nil && err == nil {
		f := a.newFile("")
		var upload place.Upload
		if upload, err = a.Place.Create(ctx, f.Name); err != nil {
			return nil, err
		}
		if b, err = a.fill(&f, upload, b, in); err != nil {
			return nil, errors.Join(err, upload.Abort())
		}
		files, err = append(files, f), upload.Commit()
		a.done.WrittenRows += f.Rows
		a.done.WrittenBytes += f.Bytes
	}
	return files, err
}

// fileOptions returns the options of the data files.
func (a *attempt) fileOptions() parquetout.Options {
	return parquetout.Options{
		Table:      a.snapshot.Schema,
		TextUUID:   a.TextUUID,
		Decimals:   parquetout.IcebergDecimals,
		GroupBytes: min(groupBytes, a.FileBytes/2),
	}
}

// fill writes b and further batches to a file until it is full. It returns the first unwritten
// batch, or nil if there is none.
func (a *attempt) fill(f *file, w io.Writer, b *batch.Batch, in query.Stream) (*batch.Batch, error) {
	s := a.snapshot.Schema
	out, err := parquetout.NewWriter(w, s.Columns, a.fileOptions())
	for err == nil && b != nil && out.Size() < a.FileBytes && out.Rows() < fileRowsMax {
		if !slices.EqualFunc(b.Columns, s.Columns, func(got batch.Column, want schema.Column) bool {
			return got.ID == want.ID && got.Type == want.Type
		}) {
			return nil, errors.New("a column was widened or replaced during the export")
		}
		if err = out.Append(b, nil); err == nil {
			a.meter.Add(int64(b.Rows))
			b, err = nextRows(in)
		}
	}
	if err != nil {
		return nil, err
	}
	info, err := out.Finish()
	f.Bytes, f.Rows, f.Stats = info.Size, out.Rows(), out.Stats()
	return b, err
}

// nextRows returns the next non-empty batch, or nil at the end.
func nextRows(in query.Stream) (*batch.Batch, error) {
	for {
		if b, err := in.Next(); err == io.EOF {
			return nil, nil
		} else if err != nil || b.Rows > 0 {
			return b, err
		}
	}
}
