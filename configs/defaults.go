package configs

// Every default, and the bounds of values with their reasons.

import "time"

// The value of every key that may be left out. Print writes them all.
const (
	defaultMemoryBytes        = 1 << 30
	defaultDurability         = Fsync
	defaultDiskPercent        = 90
	defaultReplicas           = 3 // 1 in a cluster of fewer nodes
	defaultRepairAfter        = 5 * time.Minute
	defaultRepairRate         = 100 << 20
	defaultHistory            = time.Hour
	defaultBuckets            = 1 // over the whole primary key: one tablet, or one per range
	defaultAhead              = 2
	defaultPast               = 3650 * microsPerDay // or pastRanges ranges, if that is longer
	defaultFuture             = 400                 // ranges; or as many as make pastRanges tablets, if these are more
	defaultLate               = LateSkip
	defaultGroupPrefix        = "nyala-" // before the connector's name
	defaultFormat             = FormatJSON
	defaultWrite              = WriteUpsert
	defaultTimestampUnit      = Milliseconds
	defaultStartPosition      = StartEarliest
	defaultOnOffsetOutOfRange = OutOfRangeFail
	defaultOnBadRecord        = BadRecordDeadLetter
	defaultOnUnknownField     = UnknownFieldIgnore
)

// The bounds of values, each with its reason.
const (
	minMemoryBytes = 64 << 20                    // below it one flush of a tablet takes the whole budget
	maxMemoryBytes = 16 << 40                    // above it a unit was mistyped
	minDiskPercent = 10                          // reading goes on at 5 less
	minEvery       = time.Second                 // a tablet costs memory and heartbeats; a range a second is already far too many
	minRepairAfter = 30 * time.Second            // each restart of a node would move its data
	minHistory     = time.Second                 // a read takes some time itself
	maxBuckets     = 1024                        // a node is planned for hundreds of tablets
	maxAhead       = 1000                        // the same
	minBound       = 60 * 1_000_000              // clocks of producers and brokers differ by some seconds
	maxBound       = 10_000 * 366 * microsPerDay // no two times of a table are further apart
	pastRanges     = 1024                        // a table gets no more for its records, so whoever had all his rows in it still has
	maxReplicas    = 15                          // more cost a write each, and save no more
	maxColumns     = 4096                        // each costs buffers in every batch
	maxNameLength  = 128                         // names become directories, with room for a suffix
	maxTopicLength = 249                         // Kafka's own limit
)

const microsPerDay = 24 * 60 * 60 * 1_000_000
