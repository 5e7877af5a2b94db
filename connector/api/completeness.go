package api

// JSON types for the time through which a table or an export is complete.

// Completeness is the response to GET /api/v1/tables/{t}/completeness. An unknown time is absent.
type Completeness struct {
	Table string  `json:"table"`
	Now   Instant `json:"now"` // by the cluster's clocks
	// CompleteThrough is a time such that the table has the outcome of every record that its topics had
	// then, and of every direct write that was acknowledged before.
	CompleteThrough Instant              `json:"complete_through,omitempty"`
	HeldBy          *Hold                `json:"held_by,omitempty"` // as in Table; only with explain=true
	Exports         []ExportCompleteness `json:"exports,omitempty"`
}

// ExportCompleteness is the time through which a scheduled export is complete.
type ExportCompleteness struct {
	To              string  `json:"to"`       // as in the definition
	Location        string  `json:"location"` // as Export.To
	EverySeconds    float64 `json:"every_seconds"`
	CompleteThrough Instant `json:"complete_through,omitempty"`
	State           string  `json:"state,omitempty"`  // as in Export; only with explain=true
	Reason          string  `json:"reason,omitempty"` // likewise

	// ByPeriod is set for Parquet folders with by. A period is published once the table is complete through
	// its end plus WaitSeconds.
	ByPeriod    bool    `json:"by_period,omitempty"`
	WaitSeconds float64 `json:"wait_seconds,omitempty"`
}

// Hold is why the time through which a table is complete is unknown, or does not advance.
type Hold struct {
	Cause     string `json:"cause"` // one of the constants below; later releases may add more
	Connector string `json:"connector,omitempty"`
	Text      string `json:"text"`
	Remedy    string `json:"remedy"`
}

// The causes of a Hold.
const (
	HoldPaused      = "paused"
	HoldFailed      = "failed"
	HoldStarting    = "starting"
	HoldLag         = "lag"
	HoldKafka       = "kafka" // it is unreachable, denies a topic, or is another cluster
	HoldTopic       = "topic" // it does not exist
	HoldTransaction = "open_transaction"
	HoldCluster     = "cluster" // it is starting, or has no quorum
)

// String describes the cause and its remedy.
func (h Hold) String() string { return h.Text + "; " + h.Remedy }
