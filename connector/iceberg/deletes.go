package iceberg

// Position delete files: which rows of a data file are dead.

import (
	"bytes"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// The field ids that Iceberg reserves for the columns of a position delete file.
const (
	pathField     = 2147483546
	positionField = 2147483545
)

var deleteSchema = &schema.Schema{Version: 1, Buckets: 1, Key: []int{0, 1}, Columns: []schema.Column{
	{ID: pathField, Name: "file_path", Type: schema.Type{Kind: schema.String}},
	{ID: positionField, Name: "pos", Type: schema.Type{Kind: schema.Int64}},
}}

// PositionColumn is the column of a delete file that has the rows' numbers.
func PositionColumn() schema.Column { return deleteSchema.Columns[1] }

// deleteGroupRows bounds the memory for a delete file: each row of a group repeats the path.
const deleteGroupRows = 1 << 16

// PositionDeletes returns a Parquet file that deletes rows of the data file at dataPath. The rows
// count from 0 and must ascend.
func PositionDeletes(dataPath string, rows []uint32) ([]byte, error) {
	var out bytes.Buffer
	file, err := rowset.NewStreamTo(&out, deleteSchema, rowset.Options{GroupRows: deleteGroupRows})
	if err != nil {
		return nil, err
	}
	path := []byte(dataPath)
	for group := range slices.Chunk(rows, deleteGroupRows) {
		b := batch.NewBuilder(deleteSchema.Columns, len(group))
		for _, row := range group {
			b.Columns[0].AppendBytes(path)
			b.Columns[1].AppendInt64(int64(row))
		}
		if err := file.Append(new(b.View()), nil); err != nil {
			return nil, err
		}
	}
	_, err = file.Finish()
	return out.Bytes(), err
}
