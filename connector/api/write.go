package api

// Rows that are written by hand.

// The limits of one request that writes rows.
const (
	WriteBytesMax = 16 << 20
	WriteRowsMax  = 250_000
)

// Written is the answer to a request that writes rows.
type Written struct {
	Table     string `json:"table"`
	Source    string `json:"source"`
	Sequence  int64  `json:"sequence"`
	Rows      int64  `json:"rows"`
	Timestamp int64  `json:"timestamp"` // as of which all rows are there; 0: they are not
	// Ignored rows changed nothing: inserts of a key that was there, updates and deletes of one that
	// was not. Those that an interrupted attempt had sent are not counted.
	Ignored int64 `json:"ignored"`
}

// RepeatedHeader is "true" in the answer to a write that was finished before the request came.
const RepeatedHeader = "Nyala-Repeated"

// WriteSource is what a table remembers of a source that writes it by hand.
type WriteSource struct {
	Writes []Written `json:"writes"` // the last ones, oldest first
}
