package iceberg

// Position delete files, which list the deleted rows of a data file.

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

// PositionColumn returns the column of a delete file that holds the row positions.
func PositionColumn() schema.Column { return deleteSchema.Columns[1] }

// PositionDeletes returns a Parquet file that deletes rows of the data file at dataPath. The
// positions are 0-based and must be ascending.
func PositionDeletes(dataPath string, rows []uint32) ([]byte, error) {
	return PositionDeletesBy(&rowset.Encoder{}, dataPath, rows)
}

// PositionDeletesBy is like PositionDeletes, but reuses the caller's encoder.
func PositionDeletesBy(e *rowset.Encoder, dataPath string, rows []uint32) ([]byte, error) {
	return e.Positions(deleteSchema, dataPath, rows)
}
