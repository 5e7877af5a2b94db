package api

// JSON types for the console: the overview, recent history and events.

import "time"

// Overview is a Status without the list of tablets, and what the client may do: GET /api/v1/overview.
type Overview struct {
	Status
	Node       string    `json:"node"` // the node that responded
	Time       time.Time `json:"time"` // its timestamp
	Leaderless int       `json:"leaderless_tablets"`
	Secured    bool      `json:"secured"`        // the node has an access section
	User       string    `json:"user,omitempty"` // the token's name
	Admin      bool      `json:"admin"`
	Readable   []string  `json:"readable"` // the tables whose rows the client may read
}

// Session is who the client is, and what it may read: GET /api/v1/session. Unlike Overview, it needs no
// right, and says nothing about the cluster.
type Session struct {
	Time     time.Time `json:"time"`           // the node's timestamp
	Secured  bool      `json:"secured"`        // the node has an access section
	User     string    `json:"user,omitempty"` // the token's name
	Monitor  bool      `json:"monitor"`        // the client has the right monitor
	Readable []string  `json:"readable"`       // the tables whose rows the client may read
}

// TabletSummary is an element of GET /api/v1/tablets.
type TabletSummary struct {
	ID     string `json:"id"`
	Table  string `json:"table"`
	Range  string `json:"range"`
	Bucket int    `json:"bucket"`
	State  string `json:"state"`
	Leader string `json:"leader,omitempty"`
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`

	ColdBytes    int64 `json:"cold_bytes,omitempty"`    // as in Tablet
	PendingBytes int64 `json:"pending_bytes,omitempty"` // as in Tablet
}

// The states of a TabletSummary, from worst to best.
const (
	TabletLeaderless      = "leaderless"
	TabletUnderReplicated = "under_replicated"
	TabletMoving          = "moving"
	TabletAsleep          = "asleep"
	TabletRunning         = "running"
)

// History is the last hour of a cluster: GET /api/v1/history.
type History struct {
	StepSeconds int64             `json:"step_seconds"`
	Samples     []Sample          `json:"samples"`  // oldest first; a step that no node has sampled is absent
	Versions    map[string]string `json:"versions"` // of the nodes that responded
}

// Sample describes one step. Rates are per second.
type Sample struct {
	Time       int64                      `json:"time"` // the end of the step, in seconds since 1970
	Nodes      map[string]NodeSample      `json:"nodes"`
	Connectors map[string]ConnectorSample `json:"connectors,omitempty"`
}

// NodeSample is a node's part of a Sample.
type NodeSample struct {
	DiskFree    int64   `json:"disk_free_bytes"`
	SyncSeconds float64 `json:"sync_seconds,omitempty"` // the slowest fsync of the log; 0 if there was none

	Gets *RequestSample `json:"gets,omitempty"`
	Puts *RequestSample `json:"puts,omitempty"`
}

// RequestSample counts the requests of one kind that have ended on a node during a step.
type RequestSample struct {
	Requests int64 `json:"requests,omitempty"`
	Failed   int64 `json:"failed,omitempty"`   // with 5xx except not_in_yet, unless the client had left
	Rejected int64 `json:"rejected,omitempty"` // with 4xx
	// Latency is a histogram. Its first bucket ends at 125 µs, and each further one at twice the last.
	Latency []int64 `json:"latency,omitempty"`
}

// ConnectorSample is a connector's part of a Sample.
type ConnectorSample struct {
	Produced    float64 `json:"produced"` // the rate at which its partitions grew in Kafka
	Consumed    float64 `json:"consumed"`
	DeadLetters float64 `json:"dead_letters"`
	LagRecords  int64   `json:"lag_records"`
	LagUnknown  bool    `json:"lag_unknown,omitempty"`
	// FreshnessSeconds is the longest time from a record's timestamp until its row was readable. It is 0
	// if no row was written.
	FreshnessSeconds float64 `json:"freshness_seconds,omitempty"`
	// The figures are approximate unless Sampled equals Partitions. They differ during a rebalance, and
	// if a node's samples are unavailable.
	Sampled    int `json:"sampled_partitions"`
	Partitions int `json:"partitions"`
}

// Events is the response to GET /api/v1/events.
type Events struct {
	Events  []Event  `json:"events"`            // newest first
	Missing []string `json:"missing,omitempty"` // nodes whose own events are unavailable
}

// Event is a change in the cluster, or an administrator's request.
type Event struct {
	Time time.Time `json:"time"`
	Kind string    `json:"kind"`
	Text string    `json:"text"`
	Who  string    `json:"who,omitempty"` // the token's name or, for a request without one, the client's address
}

// The kinds of events. Only administrators see the last two.
const (
	EventNode       = "node"
	EventConnector  = "connector"
	EventTable      = "table"
	EventExport     = "export"
	EventFailure    = "failure"
	EventRecovery   = "recovery"
	EventDefinition = "definition"
	EventRequest    = "request"
)
