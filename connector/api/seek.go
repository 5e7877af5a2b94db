package api

// JSON types for pausing a connector and moving its checkpoints.

// Checkpoints is the response to GET /api/v1/connectors/{c}/offsets, and to its pause and resume.
type Checkpoints struct {
	Connector  string       `json:"connector"`
	State      string       `json:"state"`           // as the catalog prescribes: running, pausing, suspended, stopped
	Waits      string       `json:"waits,omitempty"` // what it waits for while it is pausing
	Partitions []Checkpoint `json:"partitions"`
}

// Checkpoint is the next offset that a connector reads in a partition.
type Checkpoint struct {
	Topic     string `json:"topic"` // "" if the connector no longer reads the topic, or Kafka does not respond
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// The positions of a seek, besides times and offsets.
const (
	SeekEarliest  = "earliest"
	SeekLatest    = "latest"
	SeekGroup     = "group"      // the consumer group's commit
	SeekStartFrom = "start_from" // where the connector's start_from would begin now
	SeekMirror    = "mirror"     // right after the stored records, in a copy of the topics
)

// SeekRequest is the body of POST /api/v1/connectors/{c}/seek.
type SeekRequest struct {
	To         string       `json:"to,omitempty"` // a position or time for the unlisted partitions; "" leaves them unchanged
	Partitions []SeekTarget `json:"partitions,omitempty"`
	DryRun     bool         `json:"dry_run,omitempty"`
	Force      bool         `json:"force,omitempty"`      // do not wait for the pause to finish
	IfVersion  uint32       `json:"if_version,omitempty"` // the Version of an earlier plan, which must still hold
	// Map has the name of the copy of each topic that a mirror has renamed. It needs SeekMirror.
	Map map[string]string `json:"map,omitempty"`
}

// SeekTarget moves one partition.
type SeekTarget struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	To        string `json:"to"` // an offset in decimal, a position, or a time
}

// SeekPlan is what a seek does.
type SeekPlan struct {
	Connector string     `json:"connector"`
	State     string     `json:"state"`   // as in Checkpoints
	Version   uint32     `json:"version"` // the settings version before the seek
	Moves     []SeekMove `json:"moves"`
	Reread    int64      `json:"reread"`  // sum over Moves
	Skipped   int64      `json:"skipped"` // likewise
	Warnings  []string   `json:"warnings,omitempty"`
	Applied   bool       `json:"applied"` // false for a dry run, and if nothing moves
	// Recovers is set if the connector cannot continue without this seek, because its Kafka cluster is
	// another one or has lost records. It is set for every seek to the mirror.
	Recovers bool `json:"recovers,omitempty"`
}

// SeekMove is the change of one checkpoint. It counts offsets, some of which may have no record.
type SeekMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"` // the checkpoint, or its equivalent in a copy; -1 if there is none
	To        int64  `json:"to"`
	Reread    int64  `json:"reread"`
	Skipped   int64  `json:"skipped"` // never read, and added to nyala.gaps
}
