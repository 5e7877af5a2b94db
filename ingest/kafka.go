package ingest

// Kafka client configuration: TLS, SASL, dialing and hooks.

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// fetchWait is how long a broker holds a fetch that has no records. Kafka responds as soon as
	// there is one, but a resumed partition joins only the next fetch. A longer wait would delay it
	// while the broker's other partitions are idle.
	fetchWait = 200 * time.Millisecond
	// remoteWait replaces fetchWait for brokers that read from tiered storage, which may abort the
	// read when the wait expires.
	remoteWait     = 5 * time.Second
	rebalanceSlack = 10 * time.Second // time to rejoin, in addition to draining and publishing
	metadataAge    = time.Minute      // how soon new topics and partitions are found
	// followerAge is how long a follower is read before the leader chooses again. A follower that
	// is out of sync returns neither records nor an error.
	followerAge = time.Minute
	dialTimeout = 10 * time.Second // also of a TLS handshake, which a hung broker never completes
)

// clientOptions returns the connection options that all clients share.
func (k Kafka) clientOptions() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(k.Brokers...), kgo.ClientID(k.ClientID), kgo.DisableClientMetrics()}
	if k.Dial != nil || k.TLS != nil || k.CurrentTLS != nil {
		opts = append(opts, kgo.Dialer(k.dialer()))
	}
	if k.SASL.Mechanism != "" {
		opts = append(opts, kgo.SASL(saslLogin{k}))
	}
	if k.Rack != "" {
		// A follower's log may start later or end earlier than the leader's. When a follower reports
		// an offset as out of range, the client returns to the leader, so only the leader's log
		// decides on a gap.
		opts = append(opts, kgo.Rack(k.Rack), kgo.RecheckPreferredReplicaInterval(followerAge))
	}
	return opts
}

// dialer connects with Dial or the default dialer, and adds TLS.
func (k Kafka) dialer() func(context.Context, string, string) (net.Conn, error) {
	dial := k.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	if k.TLS == nil && k.CurrentTLS == nil {
		return dial
	}
	return func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		config := k.TLS
		if k.CurrentTLS != nil {
			if config, err = k.CurrentTLS(); err != nil {
				return nil, err
			}
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		config = config.Clone()
		if config.ServerName == "" {
			if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
				_ = conn.Close()
				return nil, fmt.Errorf("ingest: broker address %s: %w", address, err)
			}
		}
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		secure := tls.Client(conn, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, fmt.Errorf("ingest: broker %s: tls: %w", address, err)
		}
		return secure, nil
	}
}

// newClient creates the session's group member.
func (s *session) newClient() (*kgo.Client, error) {
	o := s.options
	pool := newRecordPool(o.SessionBytes / recordPoolShare)
	s.decompressor = newBoundedDecompressor(pool, o.SessionBytes/fetchShare)
	opts := append(o.Kafka.clientOptions(),
		kgo.WithContext(s.ctx),
		kgo.ConsumerGroup(o.Group),
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.SessionTimeout(s.connector.sessionTimeout()),
		kgo.HeartbeatInterval(o.Heartbeat),
		kgo.RebalanceTimeout(o.DrainTimeout+requestTimeout+rebalanceSlack),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(s.fetch.mu.bytes),
		kgo.FetchMaxWait(s.connector.fetchWait()),
		kgo.FetchMaxPartitionBytes(partitionOf(s.fetch.mu.bytes, 0)),
		kgo.WithDecompressor(s.decompressor),
		kgo.MetadataMaxAge(metadataAge),
		kgo.WithPools(pool),
		kgo.WithHooks(brokerHook{s.connector}, s.fetch, &s.pending),
		kgo.WithLogger(clientLogger{o.Logger}),
		kgo.OnOffsetsFetched(s.offsetsFetched),
		kgo.AdjustFetchOffsetsFn(s.assign),
		kgo.OnPartitionsAssigned(s.partitionsAssigned),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) { s.revoke(parts, true) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) { s.revoke(parts, false) }),
	)
	if o.Instance != "" {
		opts = append(opts, kgo.InstanceID(o.Instance))
	}
	if o.TopicsRegex != "" {
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics(o.TopicsRegex))
	} else {
		opts = append(opts, kgo.ConsumeTopics(o.Topics...))
	}
	return kgo.NewClient(opts...)
}

// brokerHook reports connection attempts to the connector's status.
type brokerHook struct{ connector *Connector }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h brokerHook) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	err = h.connector.options.Kafka.withRemedy(err)
	h.connector.connectAttempted(meta, conn, err)
	if err != nil {
		h.connector.setBroker(fmt.Sprintf("broker %s:%d: %v", meta.Host, meta.Port, err))
		return
	}
	h.connector.setBroker("")
}

// clientLogger logs the client's errors and warnings.
type clientLogger struct{ logger *slog.Logger }

// Level implements kgo.Logger.
func (l clientLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (l clientLogger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level <= kgo.LogLevelWarn {
		l.logger.Warn("kafka client", append([]any{"message", msg}, keyvals...)...)
	}
}

// metadataRequest asks for the metadata of topics, or of all topics if there are none.
func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return req
}

// including appends topic unless the list has it.
func including(topics []string, topic string) []string {
	if slices.Contains(topics, topic) {
		return topics
	}
	return append(topics, topic)
}
