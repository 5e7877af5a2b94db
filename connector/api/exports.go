package api

// The JSON of exports by schedule.

// The states of an export.
const (
	ExportWaiting    = "waiting" // for its next time
	ExportRunning    = "running"
	ExportFailed     = "failed"     // the last attempt did; there will be another
	ExportUnassigned = "unassigned" // no node that is up writes it
)

// Export is an export of the configuration: in Status, and as the answer of POST /api/v1/exports.
type Export struct {
	Table        string  `json:"table"`
	To           string  `json:"to"` // the folder of the Iceberg table
	EverySeconds float64 `json:"every_seconds"`
	Node         string  `json:"node,omitempty"` // that writes it
	State        string  `json:"state"`
	Reason       string  `json:"reason,omitempty"`
	// LagSeconds is the age of Last. Without one, it is how long the node has tried.
	LagSeconds float64    `json:"lag_seconds"`
	Last       *ExportRun `json:"last,omitempty"`
}

// ExportRun is one finished export. Only the node that wrote it knows the last three fields.
type ExportRun struct {
	Metadata  string `json:"metadata"`  // the file that Iceberg engines open
	Timestamp int64  `json:"timestamp"` // microseconds since 1970, and the id of the snapshot
	Rows      int64  `json:"rows"`      // of the table
	Files     int64  `json:"files"`     // data files, those of earlier exports included
	Bytes     int64  `json:"bytes"`     // of these files

	WrittenRows     int64 `json:"written_rows"`
	WrittenBytes    int64 `json:"written_bytes"`
	RepairedTablets int   `json:"repaired_tablets,omitempty"` // were written whole, since their earlier files could not be used
}
