package api

// JSON types for reads by primary key, and the names that pages use.

// The limits of one get.
const (
	GetKeysMax  = 10_000
	GetBytesMax = 16 << 20
)

// GetRequest is the body of POST /api/v1/tables/T/get.
type GetRequest struct {
	Keys    []map[string]any `json:"keys"`              // each has a value for every column of the primary key, as rows print it
	Columns []string         `json:"columns,omitempty"` // names or paths; all columns if empty
}

// GetResponse is the response to a GetRequest.
type GetResponse struct {
	Rows []map[string]any `json:"rows"` // one for each key, in the keys' order; null if the table has no such row
}

// CursorStart is the cursor= of the first page of a read in key order.
const CursorStart = "start"

// CursorHeader carries the cursor= of the next page. The last page has none.
const CursorHeader = "Nyala-Cursor"
