package ingest

// Background work: its unlimited retries with exponential backoff, and the attempts that are
// reported to Host.Attempted.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
	"nyala/internal/wait"
)

// The kinds of background work.
const (
	WorkConnect    = "connect"     // to a broker listed in Kafka's metadata
	WorkLogin      = "login"       // the handshake on a new connection, with TLS and SASL
	WorkFetch      = "fetch"       // from one partition
	WorkStart      = "start"       // starting a partition's owner, which ends at once if its rows are rejected
	WorkCheckpoint = "checkpoint"  // raising checkpoints
	WorkCommit     = "commit"      // committing the consumer group's offsets
	WorkDeadLetter = "dead letter" // producing to the dead letter topic
)

// attempted reports an attempt's result. detail names a broker or a partition, or is empty.
func (c *Connector) attempted(work, detail string, err error) {
	subject := c.options.Name
	if detail != "" {
		subject += ", " + detail + ","
	}
	c.options.Host.Attempted(work, subject, err)
}

func (o *owner) attempted(work string, err error) {
	o.session.connector.attempted(work, fmt.Sprintf("partition %s/%d", o.topic, o.source.Partition), err)
}

// connectAttempted reports a connection attempt. conn is nil if the broker was unreachable or
// TLS failed. An unreachable seed broker is harmless while another one responds.
func (c *Connector) connectAttempted(broker kgo.BrokerMetadata, conn net.Conn, err error) {
	detail := fmt.Sprintf("broker %s:%d", broker.Host, broker.Port)
	responded := conn != nil && !kafka.Unanswered(err)
	if responded || c.options.Kafka.connection().Remedy(err) != "" {
		c.attempted(WorkConnect, detail, nil)
		c.attempted(WorkLogin, detail, err)
	} else if broker.NodeID >= 0 {
		if !errors.Is(err, context.Canceled) && !errors.Is(err, kgo.ErrClientClosed) {
			c.unreachable.Store(new(time.Now()))
			c.options.Host.BrokerFailed(net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))))
		}
		c.attempted(WorkConnect, detail, err)
	}
}

// retry calls f until it succeeds, returns one of the final errors, or ctx is done. Its pauses begin
// at 20 ms and double up to 2 s, with jitter.
func retry(ctx context.Context, f func() error, final ...error) error {
	pauses := wait.Jittered(20*time.Millisecond, 2*time.Second, backoff.WithMultiplier(2))
	return backoff.Retry(func() error {
		err := f()
		for _, e := range final {
			if errors.Is(err, e) {
				return backoff.Permanent(err)
			}
		}
		return err
	}, backoff.WithContext(pauses, ctx))
}
