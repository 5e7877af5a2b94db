package api

// The JSON of status, offsets, tables, errors.

import "time"

// Status is the health of a cluster as one node sees it: GET /api/v1/status, `nyala status --json`.
type Status struct {
	Cluster         string      `json:"cluster"`
	Healthy         bool        `json:"healthy"`
	Reasons         []string    `json:"reasons,omitempty"`  // why it is not, a sentence each
	Warnings        []string    `json:"warnings,omitempty"` // what wants attention though it is
	Durability      string      `json:"durability"`         // fsync or page_cache
	Version         string      `json:"version"`
	Nodes           []Node      `json:"nodes"`
	Tables          []Table     `json:"tables"`
	Tablets         []Tablet    `json:"tablets"`
	Connectors      []Connector `json:"connectors"`
	UnderReplicated int         `json:"under_replicated_tablets"`
	Healing         Healing     `json:"healing"`
	Exports         []Export    `json:"exports,omitempty"`
}

// Healing is what the cluster does by itself to stay whole.
type Healing struct {
	Changing int      `json:"changing_tablets"` // whose replicas are being moved, added or removed
	Waits    []string `json:"waits,omitempty"`  // what is not done yet, and why, a sentence each
}

// The states of nodes, replicas and connectors.
const (
	StateUp       = "up"
	StateDown     = "down"
	StateStarting = "starting"

	CatalogLeads = "leads"
	CatalogVotes = "votes"

	ReplicaRunning = "running"
	ReplicaAsleep  = "asleep" // its tablet sleeps: the files are there, and are opened for reads
	ReplicaFailed  = "failed"
	ReplicaDamaged = "damaged" // it is being made whole from another replica
	ReplicaMissing = "missing"
	ReplicaUnknown = "unknown"
	ReplicaJoining = "joining"
	ReplicaLeaving = "leaving"

	ConnectorRunning    = "running"
	ConnectorPaused     = "paused"
	ConnectorStarting   = "starting"
	ConnectorUnassigned = "unassigned"
	ConnectorFailed     = "failed"
)

// These begin the reason of a partition or a connector that waits for memory or for room on a disk,
// which is no fault of it.
const (
	PausedMemory = "paused: memory"
	PausedDisk   = "paused: disk"
)

// ConnectorStates are the states a connector can have on a node, from best to worst.
var ConnectorStates = []string{ConnectorUnassigned, ConnectorPaused, ConnectorRunning, ConnectorStarting, ConnectorFailed}

// Node is one machine.
type Node struct {
	ID          string `json:"id"`
	State       string `json:"state"` // up, down, starting
	Reason      string `json:"reason,omitempty"`
	HTTP        string `json:"http"`
	Peer        string `json:"peer"`
	Rack        string `json:"rack,omitempty"`
	Memory      string `json:"memory,omitempty"` // what is wrong with its memory
	Disk        string `json:"disk,omitempty"`   // why reading from Kafka waits for room on a disk
	Reads       string `json:"reads,omitempty"`  // why reads wait, if any does
	MemoryUsed  int64  `json:"memory_used_bytes"`
	MemoryLimit int64  `json:"memory_limit_bytes"`
	Leaders     int    `json:"leaders"`
	Replicas    int    `json:"replicas"` // that run: those of tablets that sleep do not
	// Draining is true from `nyala node drain` on until `undrain`: the node leads nothing, and gets no
	// new replicas.
	Draining  bool      `json:"draining,omitempty"`
	Successor string    `json:"successor,omitempty"` // of a node that is replaced: the one that takes what it has
	Since     time.Time `json:"since,omitzero"`      // when the cluster noted that it is up, down or draining
	Catalog   string    `json:"catalog,omitempty"`   // CatalogLeads, CatalogVotes, or "": it follows
	Placed    int       `json:"placed_replicas"`     // those that run, sleep, or are on their way to the node
	Joining   int       `json:"joining,omitempty"`   // of them: they get the files and the log
	Leaving   int       `json:"leaving,omitempty"`   // that were replaced, and go when their successors vote
	// ToMove are the replicas of a drained node that others are about to take, its vote on the catalog
	// included. What no other node can take stays.
	ToMove   int   `json:"to_move,omitempty"`
	Bytes    int64 `json:"bytes"`           // of its tablets, on disk and in memory
	DiskFree int64 `json:"disk_free_bytes"` // of the disks of its tablets
	DiskSize int64 `json:"disk_total_bytes"`

	DiskFault string `json:"disk_fault,omitempty"`       // which of its disks do not work
	Missing   int    `json:"missing_replicas,omitempty"` // whose files were lost, and are not copied yet
}

// Table is what a table holds: live rows, and bytes on disk and in memory of one replica of each
// tablet.
type Table struct {
	Name    string `json:"name"`
	Rows    int64  `json:"rows"`
	Bytes   int64  `json:"bytes"`
	Tablets int    `json:"tablets"`
}

// Tablet is one partition of a table.
type Tablet struct {
	ID       string    `json:"id"`
	Table    string    `json:"table"`
	Range    string    `json:"range"` // "" without range partitions, else "[low, high)"
	Bucket   int       `json:"bucket"`
	Leader   string    `json:"leader"`           // "" when there is none
	Asleep   bool      `json:"asleep,omitempty"` // nobody writes it: it needs no leader, and is read all the same
	Rows     int64     `json:"rows"`
	Bytes    int64     `json:"bytes"`
	Replicas []Replica `json:"replicas"`
}

// Replica is a tablet on one node.
type Replica struct {
	Node         string `json:"node"`
	State        string `json:"state"`
	Reason       string `json:"reason,omitempty"`
	Leader       bool   `json:"leader,omitempty"`
	AppliedIndex uint64 `json:"applied_index"`
	DurableIndex uint64 `json:"durable_index"`
	// CommittedIndex is that of the last flush or compaction whose files this replica has taken over.
	CommittedIndex uint64 `json:"committed_index"`
	Hash           string `json:"hash"` // of the files and deletion vectors up to the durable index: equal where both indexes are
	Rows           int64  `json:"rows"`
	Bytes          int64  `json:"bytes"`
	DiskRowSets    int    `json:"disk_rowsets"`
	Height         int    `json:"height"`     // the most of them that a lookup of one key may have to ask
	DeadRows       int64  `json:"dead_rows"`  // in them, replaced or deleted
	DeadBytes      int64  `json:"dead_bytes"` // about what merging could give back for them
	// MergesBehind says why small files are not merged as they come, if they are not.
	MergesBehind string `json:"merges_behind,omitempty"`
}

// Connector is a connector over all nodes.
type Connector struct {
	Name       string      `json:"name"`
	Table      string      `json:"table"`
	State      string      `json:"state"` // running, paused, failed, starting, unassigned
	Reason     string      `json:"reason,omitempty"`
	Decision   uint32      `json:"decision"` // version of the settings in force that decide about records
	LagRecords int64       `json:"lag_records"`
	LagSeconds float64     `json:"lag_seconds"`
	LagUnknown bool        `json:"lag_unknown,omitempty"`  // the lag is not known yet: both numbers are the least that it may be, and never 0
	Late       int64       `json:"late_records,omitempty"` // left out because the table no longer keeps their ranges; since the nodes that read it were started
	Partitions []Partition `json:"partitions,omitempty"`
}

// Partition is one source of a connector.
type Partition struct {
	Topic      string  `json:"topic"`
	TopicID    string  `json:"topic_id"`
	Partition  int32   `json:"partition"`
	Node       string  `json:"node"`
	State      string  `json:"state"`
	Held       bool    `json:"held,omitempty"` // it stands still until something is done about the reason
	Reason     string  `json:"reason,omitempty"`
	Position   int64   `json:"position"`   // next offset to read
	Watermark  int64   `json:"watermark"`  // all below is decided
	Checkpoint int64   `json:"checkpoint"` // all below is decided, and a restart goes on here
	End        int64   `json:"end"`        // next offset to be produced
	LagRecords int64   `json:"lag_records"`
	LagSeconds float64 `json:"lag_seconds"`
	LagUnknown bool    `json:"lag_unknown,omitempty"` // as of a connector
	Reader     string  `json:"reader,omitempty"`      // a consumer that is no node of this cluster and was given the partition
}

// Offset is where a source stands: GET /api/v1/offsets, `nyala offsets`.
type Offset struct {
	Connector  string `json:"connector"`
	Topic      string `json:"topic"`
	TopicID    string `json:"topic_id"`
	Partition  int32  `json:"partition"`
	Checkpoint int64  `json:"checkpoint"`
	Node       string `json:"node,omitempty"`
	Watermark  int64  `json:"watermark"`
	Position   int64  `json:"position"`
	End        int64  `json:"end"`
	State      string `json:"state,omitempty"`
	Reason     string `json:"reason,omitempty"`
}

// Feed is the former name of NodeConnector.
//
// Deprecated: use NodeConnector.
type Feed = NodeConnector

// NodeConnector is what one node says of its part of a connector.
type NodeConnector struct {
	State      string            `json:"state"`
	Reason     string            `json:"reason,omitempty"`
	Partitions []Partition       `json:"partitions"`
	Unread     []Partition       `json:"unread,omitempty"`       // of its topics, which no node of this cluster was given
	Absent     map[string]string `json:"absent,omitempty"`       // topics that cannot be read, and why
	Silent     string            `json:"silent,omitempty"`       // for how long Kafka has not answered, and what it says
	LagSeconds float64           `json:"lag_seconds,omitempty"`  // the least that it may be, while no partition is known
	Late       int64             `json:"late_records,omitempty"` // as of a connector
	Recent     Recent            `json:"recent,omitzero"`
	Filled     Filled            `json:"filled,omitzero"`
}

// Recent is what became of the records that a node read in the last minutes.
type Recent struct {
	Records  int64     `json:"records"`
	Refused  int64     `json:"refused"`
	Refusals []Refusal `json:"refusals,omitempty"`
}

// Refusal is how many records became dead letters for a reason, and what was said of one of them.
type Refusal struct {
	Stage   string `json:"stage"`
	Reason  string `json:"reason"`
	Records int64  `json:"records"`
	Example string `json:"example"`
}

// Filled is how many rows a node has made of records, and which columns had no value in any of
// them.
type Filled struct {
	Rows  int64    `json:"rows"`
	Empty []string `json:"empty,omitempty"`
}

// Local is what one node says of itself: other nodes merge it into a Status.
type Local struct {
	Node       Node                     `json:"node"`
	Replicas   map[string]Replica       `json:"replicas"`           // by tablet id
	Connectors map[string]NodeConnector `json:"connectors"`         // by name
	Settings   map[string]string        `json:"settings"`           // of connectors: a fingerprint of what its file has
	Tables     map[string]string        `json:"tables"`             // of tables: a fingerprint of the definition in its file
	Retain     map[string]int64         `json:"retain,omitempty"`   // of tables: how long its file keeps rows, in the range column's unit; 0: for ever
	Copies     map[string]int           `json:"copies,omitempty"`   // of tables: how many replicas its file wants
	Rules      int                      `json:"rules,omitempty"`    // of the decoder: the newest that it knows; 0 means 1
	Awake      string                   `json:"awake,omitempty"`    // why tablets that it leads cannot sleep
	Healing    *Healing                 `json:"healing,omitempty"`  // of the node that leads the catalog
	Clock      int64                    `json:"clock,omitempty"`    // microseconds since 1970 when it said so; 0: an older release
	Format     int                      `json:"format,omitempty"`   // of logs and manifests: the newest that it knows; 0 means 1
	Spare      []uint64                 `json:"spare,omitempty"`    // tablets that it gave away, and of which it still has files
	Applied    map[uint64]int64         `json:"applied,omitempty"`  // by tablet: bytes of entries since its replica was started
	Exports    []Export                 `json:"exports,omitempty"`  // that it writes
	Failures   map[string]string        `json:"failures,omitempty"` // what cannot run here, and why
	Failing    []string                 `json:"failing,omitempty"`  // background work that keeps failing, with cause and remedy
	Config     map[string]string        `json:"config,omitempty"`   // fingerprints of the parts of its file that all nodes must share
}

// TableDetail is a table's definition and its partitions: GET /api/v1/tables/{t}.
type TableDetail struct {
	Name        string            `json:"name"`
	Schema      ExportSchema      `json:"schema"`
	Replicas    int               `json:"replicas"`
	Hash        []string          `json:"hash"`
	Buckets     int               `json:"buckets"`
	RangeColumn string            `json:"range_column,omitempty"`
	Retain      string            `json:"retain,omitempty"`    // how long rows are kept; "": for ever
	KeptFrom    string            `json:"kept_from,omitempty"` // of the range column: older ranges are gone for good
	History     string            `json:"history"`
	Partitions  []PartitionDetail `json:"partitions"`
}

// PartitionDetail is one range partition; a table without ranges has one. Tablets are by bucket.
type PartitionDetail struct {
	Range   string   `json:"range"`
	Low     int64    `json:"low"`
	High    int64    `json:"high"`
	Tablets []string `json:"tablets"`
}

// Error is the body of every answer that is not a success.
type Error struct {
	Error ErrorBody `json:"error"`
}

// ErrorBody has a code for programs and a message for people.
type ErrorBody struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}
