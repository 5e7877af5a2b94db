package ingest

// Options of a connector, and the interfaces that the node gives it.

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strings"
	"time"

	"nyala/ingest/registry"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Kafka says how to reach the brokers.
type Kafka struct {
	Brokers  []string
	ClientID string // empty means "nyala"
	TLS      *tls.Config
	SASL     SASL
	// nil means a net.Dialer with a timeout of 10 s; TLS is put on top
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// has the schemas that records name; nil: such records wait
	Registry *registry.Client
}

// SASL says how to log in; an empty Mechanism means not at all.
type SASL struct {
	Mechanism string // PLAIN, SCRAM-SHA-256, SCRAM-SHA-512
	Username  string
	Password  string
}

// Start says where the partitions of a topic start when it is read for the first time, unless the
// group has a commit. Partitions that are added later start at their first offset.
type Start struct {
	Latest bool // behind the last record
	// at the first record with this timestamp or a later one; zero: earliest, or Latest
	Time time.Time
}

// OutOfRange says what to do when the next offset is gone from the log.
type OutOfRange uint8

// The policies.
const (
	OutOfRangeFail OutOfRange = iota // stop the partition and say so
	OutOfRangeSkip                   // write a row of nyala.gaps and go on at the log's start
)

// BadRecords says what to do with a record that cannot be a row.
type BadRecords uint8

// The policies.
const (
	BadRecordDeadLetter BadRecords = iota // write a row of nyala.dead_letters
	BadRecordFail                         // stop the partition and say so
)

// Options of a Connector. Those without a default must be set.
type Options struct {
	Name        string
	Kafka       Kafka
	Topics      []string
	TopicsRegex string // instead of Topics
	Group       string // the consumer group; empty means "nyala-" and the name
	// Unread says why a topic is read by no connector although it was meant to be, else "". Surveys
	// ask it about all topics. It may be nil.
	Unread func(topic string) string
	// Instance makes this node a static member of the group (KIP-345), which gets its partitions
	// back at once after a crash. Otherwise the group first has to time its old member out. Empty
	// means none.
	Instance string
	Cluster  Cluster // without an ID, members of other clusters are not noticed
	// Life tells the connector from earlier ones of its name, which were dropped with their tables. 0:
	// there were none.
	Life uint32
	// Members are the client ids of all nodes of this cluster. A partition that any other member of
	// the group has counts as not read.
	Members []string
	Table   string

	// Settings say how records become rows; the schema comes from the Router. SettingsVersions
	// returns all versions of them. It is called once a chunk, so it must be cheap, and its result
	// is never changed. nil means that Settings never change.
	Settings
	SettingsVersions func() (*SettingsVersions, error)
	// Deprecated: use SettingsVersions, which takes precedence.
	Decisions func() (*SettingsVersions, error)
	// Deprecated: it has no effect. Rows are always grouped by tablet.
	BlockTablets int

	Start           Start
	OutOfRange      OutOfRange
	BadRecords      BadRecords
	DeadLetterTopic string // dead letters are also produced here; empty means no

	// What the node provides.
	Router           Router
	Sender           *Sender
	CreateCheckpoint func(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error)
	RaiseCheckpoints func(ctx context.Context, next map[offsets.Source]int64) error
	// ChangeTable asks for the schema that a record needs under a settings version. It returns nil
	// when a later version is in force, whoever asked for that. Only Settings.Evolve needs it.
	ChangeTable func(ctx context.Context, connector string, version uint32, next *schema.Schema) error
	// for the lag of partitions that nobody reads; nil means that there is none
	Checkpoint func(offsets.Source) (next int64, ok bool)
	// Decided returns the offset below which every record of a source was decided once. It is above the
	// checkpoint after tablets were lost, while their records are read again. nil: it is the checkpoint.
	Decided func(offsets.Source) int64
	// UnknownSchemas visits the offsets in a range whose dead letters begin with UnknownSchemaPrefix. It
	// sees all that were applied before the call. nil means that there are none.
	UnknownSchemas func(ctx context.Context, source offsets.Source, in offsets.Range, visit func(offset int64)) error
	// TableConnectors waits until the Router knows all that the cluster has agreed on, and counts the
	// connectors that write the table. nil: it always does, and there is one.
	TableConnectors func(context.Context) (int, error)
	// HasRead reports whether the connector has read a topic with this id or this name. It sees all that
	// the cluster agreed on before the call. nil: it has if Checkpoint knows partition 0.
	HasRead func(ctx context.Context, topic string, id offsets.TopicID) (bool, error)
	// NoteTopic has HasRead remember a name. It is called often, and may be nil.
	NoteTopic func(ctx context.Context, topic string) error
	// BeginTruncation returns the id below which the truncation at an offset empties tablets, the same
	// one each time, once the Router knows those tablets. nil: it empties all.
	BeginTruncation func(ctx context.Context, source offsets.Source, offset int64) (below uint64, err error)
	// TakesScopes reports whether every replica can apply the truncation of one source table. nil: it can.
	TakesScopes func() bool
	// waits for memory; nil means no limit
	Acquire func(ctx context.Context, bytes int64) error
	Release func(bytes int64)
	// why Acquire waits for room on a disk; empty: it does not; nil means that it never does
	DiskFull func() string
	// told how each attempt at background work ended (work.go); must be quick; may be nil
	Attempted func(work, subject string, err error)
	// called as rows become readable, with the age of the oldest; may be nil
	Freshness func(seconds float64, rows int)
	Logger    *slog.Logger // nil means slog.Default
	Reached   func(Point)  // told of each step; only tests set it

	// Bounds of the memory for records until they are decided (recordBytes). What a fetch asks for
	// and what pools keep follow from them.
	// of all partitions here; above it nothing is polled; 0 means 64 MiB
	SessionBytes int64
	// of one partition; above it a slow partition is paused; 0 means half of SessionBytes
	PartitionBytes int64
	// of one chunk; 0 means 2 MiB, at most a sixteenth of SessionBytes
	ChunkBytes      int64
	ChunkRows       int           // of one chunk; 0 means 4096
	CheckpointEvery time.Duration // 0 means 1 s
	DrainTimeout    time.Duration // how long a revoked partition may wait for answers; 0 means 5 s
	// after which the group gives a silent member's partitions away; 0 means 10 s
	SessionTimeout time.Duration
	// Members learn of a rebalance by their heartbeats, so partitions that move wait for up to two. 0
	// means a twentieth of SessionTimeout.
	Heartbeat time.Duration
	// until a refused owner or a failed client is started again; 0 means 1 s
	RestartDelay time.Duration
}

// Router knows where rows go. Both methods are called from many goroutines.
type Router interface {
	// Layout is the present layout of a table. It must be cheap. The result is never changed.
	Layout(table string) (*Layout, error)
	// EnsureRange makes the range partition that value falls into. It returns ErrRangeRefused if
	// that will never be made because it is beyond reason, and ErrRangeDropped if retention has
	// dropped it. Other errors are tried again.
	EnsureRange(ctx context.Context, table string, value int64) error
}

// ErrRangeRefused is EnsureRange's answer for a value that has no place in the table. The row
// becomes a dead letter.
var ErrRangeRefused = errors.New("range refused")

// ErrRangeDropped is EnsureRange's answer for a value below the table's floor. It is an
// ErrRangeRefused: callers that do not tell them apart find the row without a place.
var ErrRangeDropped = fmt.Errorf("its range was dropped: %w", ErrRangeRefused)

// ErrTabletGone is Write's answer for a tablet that was dropped. The rows are read again and routed
// anew.
var ErrTabletGone = errors.New("tablet gone")

func (o Options) withDefaults() Options {
	if o.Group == "" {
		o.Group = "nyala-" + o.Name
	}
	if o.Kafka.ClientID == "" {
		o.Kafka.ClientID = "nyala"
	}
	if o.Checkpoint == nil {
		o.Checkpoint = func(offsets.Source) (int64, bool) { return 0, false }
	}
	if o.Decided == nil {
		o.Decided = func(s offsets.Source) int64 {
			next, _ := o.Checkpoint(s)
			return next
		}
	}
	if o.TableConnectors == nil {
		o.TableConnectors = func(context.Context) (int, error) { return 1, nil }
	}
	if o.HasRead == nil {
		o.HasRead = func(_ context.Context, _ string, id offsets.TopicID) (bool, error) {
			_, ok := o.Checkpoint(offsets.Source{Connector: o.Name, Topic: id})
			return ok, nil
		}
	}
	if o.NoteTopic == nil {
		o.NoteTopic = func(context.Context, string) error { return nil }
	}
	if o.BeginTruncation == nil {
		o.BeginTruncation = func(context.Context, offsets.Source, int64) (uint64, error) { return math.MaxUint64, nil }
	}
	if o.Acquire == nil {
		o.Acquire = func(context.Context, int64) error { return nil }
	}
	if o.Release == nil {
		o.Release = func(int64) {}
	}
	if o.DiskFull == nil {
		o.DiskFull = func() string { return "" }
	}
	if o.Freshness == nil {
		o.Freshness = func(float64, int) {}
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	o.Instance = o.Cluster.instance(o.Instance)
	o.Logger = o.Logger.With("connector", o.Name)
	setDefault(&o.SessionBytes, 64<<20)
	setDefault(&o.PartitionBytes, o.SessionBytes/2)
	setDefault(&o.ChunkRows, 4096) // 8,192 and 16,384 were no faster, also not with 256 tablets
	setDefault(&o.ChunkBytes, min(2<<20, o.SessionBytes/16))
	setDefault(&o.CheckpointEvery, time.Second)
	setDefault(&o.DrainTimeout, 5*time.Second)
	setDefault(&o.SessionTimeout, 10*time.Second)
	setDefault(&o.Heartbeat, o.SessionTimeout/20)
	setDefault(&o.RestartDelay, time.Second)
	return o
}

func setDefault[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}

// validate returns every fault at once.
func (o *Options) validate() error {
	var errs []error
	need := func(ok bool, what string) {
		if !ok {
			errs = append(errs, fmt.Errorf("ingest: connector %s: %s", o.Name, what))
		}
	}
	need(o.Name != "" && len(o.Name) <= offsets.MaxConnector, "want a name of at most 512 bytes")
	need(len(o.Kafka.Brokers) > 0, "want at least one broker")
	need((len(o.Topics) > 0) != (o.TopicsRegex != ""), "want topics or a topics regex, not both")
	need(o.Table != "" && !strings.HasPrefix(o.Table, "nyala."), "want a table that is no system table")
	need(o.Router != nil && o.Sender != nil, "want a router and a sender")
	need(o.CreateCheckpoint != nil && o.RaiseCheckpoints != nil, "want checkpoints")
	need(o.Op != batch.Delete, "want upsert or insert")
	switch o.Kafka.SASL.Mechanism {
	case "", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
	default:
		need(false, fmt.Sprintf("sasl mechanism %q is unknown, want PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", o.Kafka.SASL.Mechanism))
	}
	return errors.Join(errs...)
}
