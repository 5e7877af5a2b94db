package ingest

// A connector's options, and the Router that the node provides beside its Host.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"nyala/ingest/registry"
	"nyala/internal/topicpattern"
	"nyala/offsets"
)

// Kafka configures the connection to the brokers.
type Kafka struct {
	Brokers  []string
	ClientID string // empty means "nyala"
	TLS      *tls.Config
	SASL     SASL
	// nil means a net.Dialer with a timeout of 10 s; TLS is layered on top
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// resolves the schema ids in records; nil: such records wait
	Registry *registry.Client

	// Rack lets brokers direct fetches to a replica in that rack. Empty means the leader.
	Rack string
	// CurrentTLS, if not nil, is called for each connection, and takes precedence over TLS.
	CurrentTLS func() (*tls.Config, error)
	// Credentials, if not nil, is called for each login, and takes precedence over the user and
	// password in SASL. Its errors appear in the status.
	Credentials func(context.Context) (Credentials, error)
	// RereadError, if not nil, returns why those two functions return outdated values, or nil.
	RereadError func() error

	// Name tells the cluster apart from the others that a node reads. It is "" for the default one.
	// Connectors with the same Name must have the same settings here.
	Name string
}

// SASL configures authentication. An empty Mechanism disables it.
type SASL struct {
	Mechanism string // PLAIN, SCRAM-SHA-256, SCRAM-SHA-512; with Kafka.Credentials also OAUTHBEARER, AWS_MSK_IAM, GSSAPI
	Username  string
	Password  string
}

// Start is where a topic's partitions start when it is first read, unless another program has
// committed offsets in the group.
// Partitions that are added later start at their first offset.
type Start struct {
	Latest bool // after the last record
	// at the first record with this timestamp or a later one; zero: earliest, or Latest
	Time time.Time
	// Offsets is empty, or a list such as "orders:0:6, orders:1:9". A listed partition starts at its offset
	// even if the group has a commit, and any other one at its first record.
	Offsets string
}

// OutOfRange is the policy for a next offset that the log no longer has.
type OutOfRange uint8

// The policies.
const (
	OutOfRangeFail OutOfRange = iota // stop the partition and report it
	OutOfRangeSkip                   // write a row to nyala.gaps and continue at the start of the log
)

// BadRecords is the policy for records that cannot be converted to rows.
type BadRecords uint8

// The policies.
const (
	BadRecordDeadLetter BadRecords = iota // write a row of nyala.dead_letters
	BadRecordFail                         // stop the partition and report it
)

// Options configures a Connector. Fields without a default are required.
type Options struct {
	Name        string
	Kafka       Kafka
	Topics      []string
	TopicsRegex topicpattern.Pattern // instead of Topics
	Group       string               // the consumer group; empty means "nyala-" and the name
	// Instance is this node's name as a static group member (KIP-345), which regains its partitions
	// immediately after a crash. Otherwise the old member must time out first. Empty disables
	// static membership.
	Instance string
	Cluster  Cluster // without an ID, members of other clusters are not detected
	// Life is the incarnation, which distinguishes the connector from earlier ones with the same name,
	// which were dropped with their tables. It is 0 if there were none.
	Life uint32
	// Run identifies the connector's run in segments (offsets.Source.InRun). A seek raises it.
	Run   uint32
	Table string
	// Connectors is how many connectors the node runs. Above 20, the defaults of Heartbeat and
	// CheckpointEvery grow with it, as do the intervals of fetches and surveys (connector_pace.go).
	Connectors int
	// Lookout, if set, lets a node with more than 20 connectors stay out of groups that have enough
	// members (group_standby.go).
	Lookout *Lookout

	Start           Start
	OutOfRange      OutOfRange
	BadRecords      BadRecords
	DeadLetterTopic string // if set, dead letters are also produced to this topic

	// Provided by the node.
	Host   Host
	Router Router
	Sender *Sender

	// OriginalGroup is the group of the connector that this one was restored from, if both have the same
	// DeadLetterTopic. This one does not read while another cluster uses that group.
	OriginalGroup string
	Logger        *slog.Logger // nil means slog.Default
	Reached       func(Point)  // called at each failpoint; set only by tests

	// These bound the memory of undecided records (recordBytes). Fetch and pool sizes derive from
	// them. SessionBytes covers all partitions on this node; polling stops above it. 0 means 64
	// MiB.
	SessionBytes int64
	// per partition; a slow partition is paused above it; 0 means half of SessionBytes
	PartitionBytes int64
	// per chunk; 0 means 2 MiB, at most a sixteenth of SessionBytes
	ChunkBytes      int64
	ChunkRows       int           // per chunk; 0 means 4096
	CheckpointEvery time.Duration // 0 means 1 s
	DrainTimeout    time.Duration // how long a revoked partition waits for responses; 0 means 5 s
	// after which the group reassigns an unresponsive member's partitions; 0 means 10 s. It is
	// raised if the brokers reject it.
	SessionTimeout time.Duration
	// Members learn of a rebalance through heartbeats, so a moving partition waits for up to two of
	// them. 0 means a twentieth of SessionTimeout.
	Heartbeat time.Duration
	// before a rejected owner or a failed client is restarted, except for new settings; 0 means 1 s
	RestartDelay time.Duration
}

// Router maps rows to tablets. Both methods must be safe for concurrent use.
type Router interface {
	// Layout returns a table's current layout. It must be cheap. The result is immutable.
	Layout(table string) (*Layout, error)
	// EnsureRange creates the range partition that contains value. It returns ErrRangeRefused if
	// the value is so implausible that the range will never be created, and ErrRangeDropped if
	// retention has dropped it. Other errors are retried.
	EnsureRange(ctx context.Context, table string, value int64) error
}

// ErrRangeRefused is returned by EnsureRange for a value that the table can have no range for. The
// row becomes a dead letter.
var ErrRangeRefused = errors.New("range rejected")

// ErrRangeDropped is returned by EnsureRange for a value below the table's floor. It wraps
// ErrRangeRefused, for callers that do not distinguish the two.
var ErrRangeDropped = fmt.Errorf("its range was dropped: %w", ErrRangeRefused)

// ErrTabletGone is returned by Write for a dropped tablet. The rows are read and routed again.
var ErrTabletGone = errors.New("tablet gone")

func (o Options) withDefaults() Options {
	setDefault(&o.Group, "nyala-"+o.Name)
	setDefault(&o.Kafka.ClientID, "nyala")
	setDefault(&o.Logger, slog.Default())
	o.Instance = o.Cluster.instance(o.Instance)
	o.Logger = o.Logger.With("connector", o.Name)

	// Later defaults derive from earlier ones, so the order matters.
	setDefault(&o.SessionBytes, 64<<20)
	setDefault(&o.PartitionBytes, o.SessionBytes/2)
	setDefault(&o.ChunkRows, 4096) // 8,192 and 16,384 were no faster, even with 256 tablets
	setDefault(&o.ChunkBytes, min(2<<20, o.SessionBytes/16))

	setDefault(&o.CheckpointEvery, o.stretched(time.Second, checkpointEveryMax))
	setDefault(&o.DrainTimeout, 5*time.Second)
	setDefault(&o.SessionTimeout, 10*time.Second)
	setDefault(&o.Heartbeat, o.stretched(o.SessionTimeout/20, o.SessionTimeout/3))
	setDefault(&o.RestartDelay, time.Second)
	return o
}

func setDefault[T comparable](p *T, v T) { *p = cmp.Or(*p, v) }

// validate returns all errors at once.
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
	need(o.Table != "" && !strings.HasPrefix(o.Table, "nyala."), "want a table that is not a system table")
	need(o.Host != nil && o.Router != nil && o.Sender != nil, "want a host, a router and a sender")
	switch o.Kafka.SASL.Mechanism {
	case "", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
	case "OAUTHBEARER", "AWS_MSK_IAM", "GSSAPI":
		need(o.Kafka.Credentials != nil, "want credentials for the sasl mechanism "+o.Kafka.SASL.Mechanism)
	default:
		need(false, fmt.Sprintf("sasl mechanism %q is unknown, want PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, "+
			"AWS_MSK_IAM or GSSAPI", o.Kafka.SASL.Mechanism))
	}
	return errors.Join(errs...)
}
