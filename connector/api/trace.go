package api

// JSON types for the trace of a record.

// Trace is what one connector did with a record.
type Trace struct {
	Connector string      `json:"connector"`
	Table     string      `json:"table"`
	Outcome   string      `json:"outcome"`
	Reason    string      `json:"reason,omitempty"`
	Rows      []TracedRow `json:"rows,omitempty"`      // of TraceRows
	MoreRows  int         `json:"more_rows,omitempty"` // rows of a large batch that are not listed
	Key       []byte      `json:"key,omitempty"`       // of a bad record that stops its partition
	Value     []byte      `json:"value,omitempty"`     // likewise
}

// The outcomes of a record.
const (
	TraceRows       = "rows"
	TraceTruncation = "truncation"
	TraceFiltered   = "filtered"
	TraceDeadLetter = "dead letter"
	TraceGap        = "gap"
	TraceNotRead    = "not read"
	TraceUnknown    = "unknown"
)

// TracedRow is what became of one row of a record.
type TracedRow struct {
	Key     string   `json:"key"` // column=value, ...
	Outcome string   `json:"outcome"`
	By      string   `json:"by,omitempty"`      // TOPIC:PARTITION:OFFSET of a record that the table matches instead
	Columns []string `json:"columns,omitempty"` // in which the table differs from the record
	Reason  string   `json:"reason,omitempty"`
}

// The outcomes of a row.
const (
	TraceStored    = "stored"
	TraceDeleted   = "deleted"
	TraceReplaced  = "replaced"
	TraceIgnored   = "ignored"
	TraceOutdated  = "outdated" // ignored or replaced for a higher version; the order of arrival is not known
	TraceLate      = "late"
	TraceInFlight  = "in flight"
	TraceUnmatched = "unmatched"
)
