package api

// JSON types for recovery from quorum loss.

// Recovery is the response to GET /api/v1/recovery?lost=n2,n3: what was lost with these nodes, and
// what continues without them. POST executes the recovery, and returns the same.
type Recovery struct {
	Lost    []string        `json:"lost"`              // permanently lost nodes
	Catalog string          `json:"catalog,omitempty"` // the node whose catalog is kept; "" if the catalog has a quorum
	Tablets []LostTablet    `json:"tablets"`           // tablets that lost their quorum
	Records []MissingRecord `json:"records"`           // records that they may lack
	// Losses describe what rereading Kafka does not recover in rebuilt tables, and what to do.
	Losses []string `json:"losses,omitempty"`
}

// LostTablet is a tablet that lost its quorum.
type LostTablet struct {
	ID     string `json:"id"`
	Table  string `json:"table"`
	Range  string `json:"range,omitempty"`
	Bucket int    `json:"bucket"`
	Node   string `json:"node"` // the most up-to-date replica; "" if none is left
	Whole  bool   `json:"whole,omitempty"`
}

// MissingRecord is an offset range of a partition in which records may be missing. They are re-read
// if Kafka still has them.
type MissingRecord struct {
	Connector string `json:"connector"`
	Topic     string `json:"topic"` // "" if Kafka no longer has the topic
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Next      int64  `json:"next"` // one past the last offset
	// Kept is the first of these offsets that Kafka still has. Those below it are lost; if it
	// equals Next, all are.
	Kept int64 `json:"kept"`
	// Unknown is the error if Kafka could not be queried. Kept then equals First.
	Unknown string `json:"unknown,omitempty"`
	// NeedsSeek is set if they were read before a seek. Only another seek reads them again.
	NeedsSeek bool `json:"needs_seek,omitempty"`
}
