package api

// Rows that are permanently lost.

// DroppedRowSet is the response to POST /api/v1/cold/drop-rowset.
type DroppedRowSet struct {
	Table   string   `json:"table"`
	Tablet  string   `json:"tablet"`
	Range   string   `json:"range"`
	Bucket  int      `json:"bucket"`
	Objects []string `json:"objects"` // the rowset's Parquet file, and then its file of keys
	Rows    int64    `json:"rows"`    // that are lost
	// FirstKey and LastKey bound the primary keys of those rows. They are absent once the rowset is dropped.
	FirstKey string `json:"first_key,omitempty"`
	LastKey  string `json:"last_key,omitempty"`
	// Exports lists the destinations of the table's scheduled exports, which may still have the rows.
	Exports []string `json:"exports,omitempty"`
	Dropped bool     `json:"dropped"` // false after a dry run, unless an earlier request has dropped it
}
