package api

// JSON types for a verification, and for the trace of a record.

// VerifyEvent is one line of a verification's response, with exactly one field set. The result
// comes last; a response without one is incomplete.
type VerifyEvent struct {
	Progress   *VerifyProgress `json:"progress,omitempty"`
	Difference *Difference     `json:"difference,omitempty"`
	Result     *Verification   `json:"result,omitempty"`
}

// The steps of a verification.
const (
	VerifyTable   = "table"   // reading the table
	VerifyTopics  = "topics"  // re-reading the topics
	VerifyCompare = "compare" // comparing records and rows
	VerifyLookup  = "lookup"  // with a window: looking up the rows that were written before it
	VerifySearch  = "search"  // with a window: searching the records before it
	VerifyLocate  = "locate"  // looking up the differences
)

// VerifyProgress is the progress of a verification.
type VerifyProgress struct {
	Step  string `json:"step"`
	Topic string `json:"topic,omitempty"` // in VerifyTopics, the topic read last
	Done  int64  `json:"done"`            // rows, offsets, or parts
	Total int64  `json:"total,omitempty"` // 0 if unknown

	RemainingSeconds int64 `json:"remaining_seconds,omitempty"` // of this step; absent if unknown
}

// The kinds of differences.
const (
	MissingRow    = "missing row"
	OtherRow      = "other row"
	OtherTotal    = "other total"   // Record and Row always have the differing columns
	MissingTotal  = "missing total" // in TotalChanges: the row is gone, or its records have not changed it
	ExtraRow      = "extra row"
	DeletedRow    = "deleted row"
	DoubledRow    = "doubled row"
	MisplacedRow  = "misplaced row"
	MissingLetter = "missing dead letter"
	OtherLetter   = "other dead letter"
	ExtraLetter   = "extra dead letter"
	DoubledLetter = "doubled dead letter"
	MissingGap    = "missing gap"
	GapOfARecord  = "gap of a record"
	// UnfollowedChange is a change of the source table that the status reports.
	UnfollowedChange = "source change"
)

// Difference is one mismatch between the table and its topics.
type Difference struct {
	Kind      string            `json:"kind"`
	Connector string            `json:"connector,omitempty"`
	Topic     string            `json:"topic,omitempty"`
	TopicID   string            `json:"topic_id,omitempty"`
	Partition *int32            `json:"partition,omitempty"`
	Offset    *int64            `json:"offset,omitempty"`
	Key       string            `json:"key,omitempty"`     // of the row: column=value, ...
	Columns   []string          `json:"columns,omitempty"` // the columns that differ
	Tablet    string            `json:"tablet,omitempty"`  // the tablet of a misplaced row
	Record    map[string]string `json:"record,omitempty"`  // the record's values, if values were requested
	Row       map[string]string `json:"row,omitempty"`     // the table's values
}

// Verification is the result of comparing a table with its topics.
type Verification struct {
	Table     string `json:"table"`
	Cluster   string `json:"cluster"`
	Timestamp int64  `json:"timestamp"`         // of the table's snapshot, in microseconds since 1970
	Rebuilt   bool   `json:"rebuilt,omitempty"` // records from before the rebuild are not compared
	Exact     bool   `json:"exact"`             // no difference, apart from ByHand and OlderRelease
	Complete  bool   `json:"complete"`          // and everything could be checked
	// DeletesExpired means that versioned deletes may have left the history. The older rows that they
	// would have kept out count as not checkable.
	DeletesExpired bool `json:"deletes_expired,omitempty"`

	Rows         int64            `json:"rows"`              // rows in the table
	Records      int64            `json:"records"`           // records re-read
	DeadLetters  int64            `json:"dead_letters"`      // of the table's connectors, within the compared offsets
	Differences  int64            `json:"differences"`       // of all kinds
	Kinds        map[string]int64 `json:"kinds"`             // the count of each kind
	NotCheckable int64            `json:"not_checkable"`     // rows and dead letters whose records Kafka has deleted
	ByHand       int64            `json:"by_hand,omitempty"` // rows that differ from the topics, possibly because of direct writes
	Dropped      int64            `json:"dropped"`           // records of ranges that retention has dropped from the table
	Expired      int64            `json:"expired,omitempty"` // rows that are absent or have started again, as expire allows
	Open         int64            `json:"open"`              // records in flight, which may or may not be in the table
	Seconds      float64          `json:"seconds"`
	Sources      []VerifiedSource `json:"sources"`

	// OlderRelease counts the rows and dead letters that differ from records which only an older release has
	// decoded. That release gave some records other outcomes.
	OlderRelease int64 `json:"older_release,omitempty"`

	// LostRows counts the rows that nyala unsafe drop-rowset has given up. They explain differences, but excuse none.
	LostRows int64 `json:"lost_rows,omitempty"`
	// LostTablets counts the tablets that a recovery has replaced with a gap. The table may lack rows of theirs that
	// Kafka does not have, and that no comparison can find.
	LostTablets int64 `json:"lost_tablets,omitempty"`
	// ReorderedTablets counts those that were refilled from several partitions. A row may have the values of an
	// older record than before, which the comparison accepts.
	ReorderedTablets int64 `json:"reordered_tablets,omitempty"`

	DeletedLetters int64 `json:"deleted_letters,omitempty"` // absent dead letters that may have been deleted, or have expired

	// Unread is the sum over Sources. The result is not Complete if any of these offsets belong to a
	// paused connector, or to a partition without a checkpoint.
	Unread int64 `json:"unread"`

	// UncheckedTotals counts the rows whose columns with a merge rule could not be checked, by reason.
	// NotCheckable includes them.
	UncheckedTotals map[string]int64 `json:"unchecked_totals,omitempty"`

	// TotalChanges is set if some totals could not be compared with all of their records.
	TotalChanges *TotalChanges `json:"total_changes,omitempty"`

	// NothingChecked means that no difference was found only because no row could be compared, or no total
	// of a table with merge rules. Complete is then false.
	NothingChecked bool `json:"nothing_checked,omitempty"`

	Outcomes Outcomes `json:"outcomes"`

	// Window is set if only a part was compared. The counts are then its own, and Complete is false.
	Window *VerifiedWindow `json:"window,omitempty"`
}

// The reasons why the totals of a row were not checked.
const (
	TotalInFlight       = "in_flight"       // some of its records may or may not be in the snapshot
	TotalUnordered      = "unordered"       // a record set or deleted it, in an unknown order with those of other partitions
	TotalRecordsDeleted = "records_deleted" // by Kafka's retention or compaction
	TotalSourceRemoved  = "source_removed"  // a topic or connector that wrote the table no longer does
	TotalExpired        = "expired"         // the row may have expired, and started again
	TotalRebuilt        = "rebuilt"
	TotalOverflow       = "overflow"  // a record may have overflowed, and its dead letter is in flight or was deleted
	TotalImprecise      = "imprecise" // long texts have the same start, or floats exceed their range in some order
	TotalInWindow       = "window"    // only the records since some time were read
)

// TotalChanges describes the comparison of each total's change between two instants with the records
// that were applied between them. Its differences are among those of the Verification. Its times are in
// microseconds since 1970.
type TotalChanges struct {
	Since     int64            `json:"since"`               // the earlier instant of the tablet that reaches back furthest
	AllSince  int64            `json:"all_since"`           // from here on, all tablets were compared
	Until     int64            `json:"until"`               // the later instant
	Records   int64            `json:"records"`             // rows of the records between the instants
	Rows      int64            `json:"rows"`                // rows whose totals changed as their records say
	Unchecked map[string]int64 `json:"unchecked,omitempty"` // rows whose change could not be checked, by reason
	Error     string           `json:"error,omitempty"`     // why the comparison failed
}

// VerifiedWindow describes a verification of the records and rows since a time.
type VerifiedWindow struct {
	Since       int64 `json:"since"`        // in microseconds since 1970
	Earlier     int64 `json:"earlier"`      // ingested offsets before it that Kafka has, which were not compared
	Searched    int64 `json:"searched"`     // those of them that were read to explain a row
	OlderValues int64 `json:"older_values"` // rows with unchecked values, which its records left unchanged
}

// Outcomes count each record once, so they add up to Verification.Records. A batch counts by its
// first row. A record that was replayed, or read again after a seek, counts each time.
type Outcomes struct {
	Stored      int64 `json:"stored"`     // the last write of a row in the table, or of a cell if those have versions
	Superseded  int64 `json:"superseded"` // replaced, deleted or ignored because of another record
	Deletes     int64 `json:"deletes"`    // including truncations
	Filtered    int64 `json:"filtered"`
	DeadLetters int64 `json:"dead_letters"`
	Dropped     int64 `json:"dropped"` // late, or removed by retention
	InFlight    int64 `json:"in_flight"`
	Unmatched   int64 `json:"unmatched"` // its row differs, was written directly, or is not checkable

	Combined int64 `json:"combined,omitempty"` // merges into a table that has columns with a merge rule
}

// VerifiedSource describes what was compared of one connector's topic partition.
type VerifiedSource struct {
	Connector     string `json:"connector"`
	Topic         string `json:"topic"`
	TopicID       string `json:"topic_id"`
	Partition     int32  `json:"partition"`
	Begun         int64  `json:"begun"`          // the offset at which the connector started
	First         int64  `json:"first"`          // the first offset that was re-read
	CompleteBelow int64  `json:"complete_below"` // all records below are in the table
	NothingFrom   int64  `json:"nothing_from"`   // no record from here on is
	Records       int64  `json:"records"`
	DeadLetters   int64  `json:"dead_letters"`        // records that are dead letters
	Gaps          int64  `json:"gaps"`                // offsets listed in nyala.gaps, except those of Skipped
	Gone          int64  `json:"gone"`                // offsets that were ingested and are no longer in Kafka
	Compacted     int64  `json:"compacted,omitempty"` // in a compacted topic, offsets in the range that have no record
	Skipped       int64  `json:"skipped,omitempty"`   // offsets below Begun that Kafka has, skipped by start_from or a commit
	Reason        string `json:"reason,omitempty"`    // why none of it could be read

	Unread int64 `json:"unread"` // offsets up to the end of the log that the connector has not read
	// NotCompared counts ingested offsets that Kafka has, but that predate a rebuild or the kept runs.
	NotCompared int64 `json:"not_compared,omitempty"`
	// PolicyUnknown means that the topic counts as compacted, because its configuration is not readable.
	PolicyUnknown bool `json:"policy_unknown,omitempty"`
}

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
	TraceCombined  = "combined" // merged into a row that has columns with a merge rule
	TraceDeleted   = "deleted"
	TraceReplaced  = "replaced"
	TraceIgnored   = "ignored"
	TraceOutdated  = "outdated" // ignored or replaced for a higher version; the order of arrival is not known
	TraceExpired   = "expired"
	TraceLate      = "late"
	TraceInFlight  = "in flight"
	TraceUnmatched = "unmatched"
)
