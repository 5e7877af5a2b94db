package api

// JSON types for scheduled exports.

// The states of an export.
const (
	ExportWaiting    = "waiting" // for its next scheduled time
	ExportRunning    = "running"
	ExportFailed     = "failed"     // the last attempt failed; it will be retried
	ExportUnassigned = "unassigned" // no running node writes it
)

// Export is a configured export. It appears in Status, and in the response to POST /api/v1/exports.
type Export struct {
	Table        string  `json:"table"`
	To           string  `json:"to"` // the Iceberg table's directory
	EverySeconds float64 `json:"every_seconds"`
	Node         string  `json:"node,omitempty"` // the node that writes it
	State        string  `json:"state"`
	Reason       string  `json:"reason,omitempty"`
	// ArchiveMissing is set if it failed because its destination lacks what was archived there.
	ArchiveMissing bool `json:"archive_missing,omitempty"`
	// LagSeconds is the age of Last or, if there is none, how long the node has been trying.
	LagSeconds float64    `json:"lag_seconds"`
	Last       *ExportRun `json:"last,omitempty"`
}

// ExportRun is one finished export. Only the node that wrote it knows the last three fields.
type ExportRun struct {
	Metadata  string `json:"metadata"`  // the file that Iceberg engines open
	Timestamp int64  `json:"timestamp"` // microseconds since 1970, and the id of the snapshot
	Rows      int64  `json:"rows"`      // rows in the table
	Files     int64  `json:"files"`     // data files, including those of earlier exports
	Bytes     int64  `json:"bytes"`     // of these files

	WrittenRows     int64 `json:"written_rows"`
	WrittenBytes    int64 `json:"written_bytes"`
	RepairedTablets int   `json:"repaired_tablets,omitempty"` // rewritten in full, because their earlier files were unusable
}
