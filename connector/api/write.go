package api

// JSON types for direct writes.

// The limits of one request that writes rows.
const (
	WriteBytesMax = 16 << 20
	WriteRowsMax  = 250_000
)

// Written is the response to a direct write.
type Written struct {
	Table     string `json:"table"`
	Source    string `json:"source"`
	Sequence  int64  `json:"sequence"`
	Rows      int64  `json:"rows"`
	Timestamp int64  `json:"timestamp"` // all rows are visible from this timestamp on; 0 if the write is incomplete
	// Ignored counts rows that had no effect: inserts of an existing key, and updates and deletes
	// of a missing one. It excludes rows sent by an interrupted attempt.
	Ignored int64 `json:"ignored"`
}

// RepeatedHeader is "true" in the response to a write that had already completed.
const RepeatedHeader = "Nyala-Repeated"

// WriteSource is what a table remembers of a source of direct writes.
type WriteSource struct {
	Writes []Written `json:"writes"` // the most recent, oldest first
}
