package kafkaclient

// The options that all clients share, and the constructors.

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"nyala/offsets/assert"
)

// FollowerAge is how long a follower is read before the leader chooses again. A follower that is out
// of sync returns neither records nor an error.
const FollowerAge = time.Minute

// Connection describes how to reach one Kafka cluster.
type Connection struct {
	Brokers  []string
	ClientID string
	Rack     string // empty means that fetches go to the leader
	// nil means a net.Dialer with a timeout; TLS is layered on top
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// called for each connection, so that it uses the current certificates; nil means no TLS
	TLS   func() (*tls.Config, error)
	Login sasl.Mechanism // nil means no SASL
}

// New creates a client. An option in extra overrides the same option of the connection.
func (c Connection) New(extra ...kgo.Opt) (*kgo.Client, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.ClientID), kgo.DisableClientMetrics()}
	if c.Dial != nil || c.TLS != nil {
		opts = append(opts, kgo.Dialer(c.dial))
	}
	if c.Login != nil {
		opts = append(opts, kgo.SASL(c.Login))
	}
	if c.Rack != "" {
		// A follower's log may start later or end earlier than the leader's. When a follower reports
		// an offset as out of range, the client returns to the leader, so only the leader's log
		// decides on a gap.
		opts = append(opts, kgo.Rack(c.Rack), kgo.RecheckPreferredReplicaInterval(FollowerAge))
	}
	return kgo.NewClient(append(opts, extra...)...)
}

// NewDecompressor returns a decompressor that allocates from pool, and rejects a batch of more than
// batchBytesMax. The library bounds only the decompressors of its own clients, so this creates a
// client that never connects and takes its decompressor.
func NewDecompressor(pool kgo.Pool, batchBytesMax int) (kgo.Decompressor, error) {
	client, err := kgo.NewClient(kgo.MaxDecompressBatchBytes(batchBytesMax), kgo.WithPools(pool), kgo.DisableClientMetrics(),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	d, ok := client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	assert.That(ok, "kafkaclient: the client has no decompressor")
	return d, nil
}

// LogTo returns the option that logs a client's errors and warnings.
func LogTo(logger *slog.Logger) kgo.Opt { return kgo.WithLogger(warningLogger{logger}) }

type warningLogger struct{ logger *slog.Logger }

// Level implements kgo.Logger.
func (l warningLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (l warningLogger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level <= kgo.LogLevelWarn {
		l.logger.Warn("kafka client", append([]any{"message", msg}, keyvals...)...)
	}
}
