package api

// JSON types for the results of flushes, compactions and table drops.

// TabletWork is the result of POST /api/v1/tablets/{tablet}/flush or /compact.
type TabletWork struct {
	Tablet string `json:"tablet"`
	Table  string `json:"table"`
	Range  string `json:"range,omitempty"`
	Bucket int    `json:"bucket"`
	Node   string `json:"node"` // the leader that did the work, which the followers copy; "" if the tablet sleeps
	Done   bool   `json:"done"` // false if there was nothing to do
	Before Files  `json:"before"`
	After  Files  `json:"after"`
}

// Files describes the files of one replica of a tablet.
type Files struct {
	DiskRowSets int   `json:"disk_rowsets"`
	Bytes       int64 `json:"bytes"`
	DeadRows    int64 `json:"dead_rows"` // replaced or deleted rows in the rowsets
}

// DroppedTable is the result of DELETE /api/v1/tables/{table}.
type DroppedTable struct {
	Table      string   `json:"table"`
	Tablets    int      `json:"tablets"`
	Connectors []string `json:"connectors"` // the connectors that wrote to it
	// Clearing means that these connectors' dead letters are still being deleted. The names can be
	// reused afterwards.
	Clearing bool `json:"clearing,omitempty"`
}

// RemovedNode is the result of DELETE /api/v1/nodes/{node}.
type RemovedNode struct {
	ID string `json:"id"`
}
