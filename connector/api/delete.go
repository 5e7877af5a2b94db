package api

// JSON types for deletes by condition and purges.

// DeleteRequest is the body of POST /api/v1/tables/{table}/delete.
type DeleteRequest struct {
	Where []string `json:"where,omitempty"` // conditions that must all hold
	// Contains selects the dead letters that contain any of these texts. For another table it needs
	// Purge, and adds to the values of Where.
	Contains []string `json:"contains,omitempty"`
	Purge    bool     `json:"purge,omitempty"`
	DryRun   bool     `json:"dry_run,omitempty"`
}

// Deletion is one line of the response. The last line has Done or Error.
type Deletion struct {
	Table       string `json:"table"`
	DryRun      bool   `json:"dry_run"`
	Rows        int64  `json:"rows"`         // may be too low if a leader changed during the delete
	DeadLetters int64  `json:"dead_letters"` // likewise
	Tablets     int    `json:"tablets"`      // that had such rows; in a purge, also earlier versions
	Step        string `json:"step,omitempty"`

	// Letters are the first 1,000 dead letters that a dry run or the purge of a table has selected.
	Letters []SelectedLetter `json:"letters,omitempty"`

	Nodes      []string `json:"nodes,omitempty"`        // that have cleaned their disks
	Exports    []string `json:"exports,omitempty"`      // that were purged
	Remaining  []string `json:"remaining,omitempty"`    // what Nyala still stores, and what to do about it
	OutOfReach []string `json:"out_of_reach,omitempty"` // copies that a purge cannot find or change

	Done     bool   `json:"done"`
	Complete bool   `json:"complete"` // done, not a dry run, and nothing is in Remaining
	Error    string `json:"error,omitempty"`
}

// SelectedLetter is a dead letter that a delete has selected.
type SelectedLetter struct {
	Connector string `json:"connector"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	By        string `json:"by,omitempty"` // in the purge of a table: field, text or replay
}
