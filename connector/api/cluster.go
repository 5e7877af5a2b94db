package api

// JSON types for the cluster's time, recovery from quorum loss, and tokens.

import "time"

// Clock is the time of a cluster: GET /api/v1/clock, `nyala clock confirm --json`. The three times are
// equal unless a clock is or was wrong, or the cluster was down.
type Clock struct {
	Time      time.Time    `json:"time"`           // the median of the nodes' clocks
	Timestamp time.Time    `json:"timestamp"`      // stamps rows and reads
	Retention time.Time    `json:"retention_time"` // the retention clock
	At        int64        `json:"at,omitempty"`   // the timestamp of the parameter at, in microseconds since 1970
	Tables    []ClockTable `json:"tables"`
}

// ClockTable describes the effect of confirming the time on a table with retention.
type ClockTable struct {
	Name       string `json:"name"`
	Ranges     int    `json:"ranges"`
	DueRanges  int    `json:"due_ranges"`            // ranges that confirming drops
	FloorAhead bool   `json:"floor_ahead,omitempty"` // it rejects current rows until the time is confirmed
	// ExpiresBefore is the time before which confirming deletes rows, if the table has an expiry.
	ExpiresBefore string `json:"expires_before,omitempty"`
}

// Recovery is the response to GET /api/v1/recovery?lost=n2,n3: what was lost with these nodes, and
// what continues without them. POST executes the recovery, and returns the same.
type Recovery struct {
	Lost    []string        `json:"lost"`              // permanently lost nodes
	Catalog string          `json:"catalog,omitempty"` // the node whose catalog is kept; "" if the catalog has a quorum
	Tablets []LostTablet    `json:"tablets"`           // tablets that lost their quorum
	Records []MissingRecord `json:"records"`           // records that they may lack
	// Losses describe what rereading Kafka does not recover, such as direct writes, and what to do.
	Losses []string `json:"losses,omitempty"`
	// Alive lists the signs that the nodes are only cut off. A request that names them is rejected instead.
	Alive []string `json:"alive,omitempty"`
	// Unchecked lists where such signs could not be looked for.
	Unchecked []string `json:"unchecked,omitempty"`
	// Backup is the id of the backup from which tablets without a replica are filled, or "".
	Backup string `json:"backup,omitempty"`
	// Report identifies the tablets that have no replica left. Pass it with the recovery, which is then rejected if
	// it would give up others.
	Report string `json:"report,omitempty"`
}

// NoBackup is the location with which a recovery uses no backup.
const NoBackup = "none"

// GapTabletLost is the reason in nyala.gaps of a replaced tablet that may lack rows.
const GapTabletLost = "tablet_lost"

// GapTabletReordered is that of a replaced tablet whose rows may have the values of older records.
const GapTabletReordered = "tablet_reordered"

// LostTablet is a tablet that lost its quorum.
type LostTablet struct {
	ID     string `json:"id"`
	Table  string `json:"table"`
	Range  string `json:"range,omitempty"`
	Bucket int    `json:"bucket"`
	Node   string `json:"node"` // the most up-to-date replica; "" if none is left
	Whole  bool   `json:"whole,omitempty"`
	// Replaced is set if it has no replica left, and a new tablet takes its place. Unfilled is set if that starts
	// empty. Gap is set if nyala.gaps will list the tablet, because it may not get exactly its rows back.
	Replaced bool `json:"replaced,omitempty"`
	Unfilled bool `json:"unfilled,omitempty"`
	Gap      bool `json:"gap,omitempty"`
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

// TokenChange is the response to a rotation or a revocation.
type TokenChange struct {
	Unconfirmed []string `json:"unconfirmed"` // nodes that apply it only when they catch up with the catalog
}
