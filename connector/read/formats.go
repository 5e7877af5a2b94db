package read

// The formats in which users get rows over HTTP.

import (
	"fmt"
	"io"
	"slices"

	"nyala/connector/arrowio"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// contentTypes has all formats, by name.
var contentTypes = map[string]string{
	"ndjson":  "application/x-ndjson",
	"csv":     "text/csv; charset=utf-8",
	"parquet": "application/vnd.apache.parquet",
	"arrow":   arrowio.ContentType,
}

// answerGroupBytes bounds the rows that an answer in Parquet holds in memory.
const answerGroupBytes = 8 << 20

func newRowWriter(format string, columns []schema.Column, w io.Writer) (query.RowWriter, error) {
	switch format {
	case "arrow":
		return arrowio.NewWriter(columns, w), nil
	case "parquet":
		return newParquetRows(columns, w)
	}
	return query.NewRowWriter(format, columns, w)
}

// parquetRows writes one Parquet file, row group by row group.
type parquetRows struct{ file *rowset.Stream }

func newParquetRows(columns []schema.Column, w io.Writer) (query.RowWriter, error) {
	for i, c := range columns {
		if slices.ContainsFunc(columns[:i], func(d schema.Column) bool { return d.ID == c.ID }) {
			return nil, web.BadRequest("column %s is asked for twice: a Parquet file can have it once", c.Name)
		}
	}
	s := rowset.JSONAsString(&schema.Schema{Version: 1, Columns: columns, Buckets: 1})
	file, err := rowset.NewStreamTo(w, s, rowset.Options{GroupBytes: answerGroupBytes})
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return parquetRows{file}, nil
}

// Write implements query.RowWriter.
func (p parquetRows) Write(b *batch.Batch) error { return p.file.Append(query.JSONAsStrings(b), nil) }

// Close implements query.RowWriter.
func (p parquetRows) Close() error {
	_, err := p.file.Finish()
	return err
}
