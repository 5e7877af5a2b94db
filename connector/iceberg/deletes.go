package iceberg

// Position delete files, which list the deleted rows of a data file.

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"nyala/connector/internal/parquetout"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// The field ids that Iceberg reserves for the columns of a position delete file.
const (
	pathField     = 2147483546
	positionField = 2147483545
)

// A delete file is written in batches and row groups of these sizes, because each row repeats the path.
const (
	batchRows  = 4096
	groupBytes = 8 << 20
)

var deleteSchema = &schema.Schema{Version: 1, Buckets: 1, Key: []int{0, 1}, Columns: []schema.Column{
	{ID: pathField, Name: "file_path", Type: schema.Type{Kind: schema.String}},
	{ID: positionField, Name: "pos", Type: schema.Type{Kind: schema.Int64}},
}}

// PositionColumn returns the column of a delete file that holds the row positions.
func PositionColumn() schema.Column { return deleteSchema.Columns[1] }

// PositionDeletes returns a Parquet file that deletes rows of the data file at dataPath. The
// positions are 0-based and must be ascending.
func PositionDeletes(dataPath string, rows []uint32) ([]byte, error) {
	var file bytes.Buffer
	o := parquetout.Options{Table: deleteSchema, Fast: true, GroupBytes: groupBytes}
	out, err := parquetout.NewWriter(&file, deleteSchema.Columns, o)
	if err != nil {
		return nil, err
	}

	path, b := []byte(dataPath), batch.NewBuilder(deleteSchema.Columns, 0)
	for some := range slices.Chunk(rows, batchRows) {
		b.Reset()
		for _, row := range some {
			b.Columns[0].AppendBytes(path)
			b.Columns[1].AppendInt64(int64(row))
		}
		if err := out.Append(new(b.View()), nil); err != nil {
			return nil, err
		}
	}

	_, err = out.Finish()
	return file.Bytes(), err
}

// PositionDeletesBy is like PositionDeletes, but reuses the caller's encoder, and writes the encodings
// of the tablets.
func PositionDeletesBy(e *rowset.Encoder, dataPath string, rows []uint32) ([]byte, error) {
	return e.Positions(deleteSchema, dataPath, rows)
}

// CombinedDeletes returns a Parquet file that deletes rows of several data files. rows has the
// ascending positions for each of their paths. Polars rejects such a file.
func CombinedDeletes(e *rowset.Encoder, rows map[string][]uint32) ([]byte, error) {
	return e.PositionsByPath(deleteSchema, rows)
}

// ReadPositions returns the positions in a result of PositionDeletes, unless it has more than limit.
func ReadPositions(body []byte, limit int) (rows []uint32, err error) {
	f, err := rowset.OpenReader("a delete file", inMemory{bytes.NewReader(body)}, int64(len(body)))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if f.Schema().PositionOf(positionField) < 0 || int(f.Rows()) > limit {
		return nil, fmt.Errorf("iceberg: got %d rows of %v, want at most %d positions", f.Rows(), schema.Names(f.Schema().Columns), limit)
	}
	scan, err := f.Scan(rowset.ScanOptions{Columns: []schema.Column{PositionColumn()}})
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	rows = make([]uint32, 0, f.Rows())
	for {
		b, err := scan.Next()
		if err == io.EOF {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		for _, row := range b.Columns[0].Int64s() {
			rows = append(rows, uint32(row))
		}
	}
}

type inMemory struct{ *bytes.Reader }

// Close implements io.Closer.
func (inMemory) Close() error { return nil }
