package iceberg

// Position delete files: which rows of a data file are dead.

import (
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

// PositionDeletes returns a Parquet file that deletes rows of the data file at dataPath. The rows
// count from 0 and must ascend.
func PositionDeletes(dataPath string, rows []uint32) ([]byte, error) {
	return PositionDeletesBy(&rowset.Encoder{}, dataPath, rows)
}

// PositionDeletesBy is PositionDeletes for a caller that makes many, and keeps an encoder.
func PositionDeletesBy(e *rowset.Encoder, dataPath string, rows []uint32) ([]byte, error) {
	return e.Positions(deleteSchema, dataPath, rows)
}
