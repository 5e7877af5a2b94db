package kafka

// The options that all clients share, and their constructor.

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// FollowerAge is how long a follower is read before the leader chooses again. A follower that is out
// of sync returns neither records nor an error.
const FollowerAge = time.Minute

// Connection describes how to reach one Kafka cluster.
type Connection struct {
	Name     string // in the node's file, for remedies; empty for the default cluster
	Brokers  []string
	ClientID string
	Rack     string // empty means that fetches go to the leader
	// nil means a net.Dialer with a timeout; TLS is layered on top
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// called for each connection, so that it uses the current certificates; nil means no TLS
	TLS func() (*tls.Config, error)

	Mechanism string // of SASL; empty means no SASL
	// called for each login; required with a Mechanism
	Credentials func(context.Context) (Credentials, error)
	// why TLS and Credentials return outdated values, or nil; may be nil
	RereadError func() error
}

// New creates a client. An option in extra overrides the same option of the connection.
func (c Connection) New(extra ...kgo.Opt) (*kgo.Client, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.ClientID), kgo.DisableClientMetrics()}
	if c.Dial != nil || c.TLS != nil {
		opts = append(opts, kgo.Dialer(c.dial))
	}
	if c.Mechanism != "" {
		opts = append(opts, kgo.SASL(saslLogin{c}))
	}
	if c.Rack != "" {
		// A follower's log may start later or end earlier than the leader's. When a follower reports
		// an offset as out of range, the client returns to the leader, so only the leader's log
		// decides on a gap.
		opts = append(opts, kgo.Rack(c.Rack), kgo.RecheckPreferredReplicaInterval(FollowerAge))
	}
	return kgo.NewClient(append(opts, extra...)...)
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
