package perf

// The temporary topics of a run with node processes, on a real Kafka or on the embedded broker.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// adminLimit is the timeout for creating or deleting topics, and for delivering a record.
const adminLimit = 2 * time.Minute

// uniqueName returns a name for topics and consumer groups that nothing else on a Kafka has. It is
// also a valid name for a table and a connector.
func uniqueName() string { return "nyala_perf_" + strings.ToLower(rand.Text()[:16]) }

// withTopics creates topics, calls do with a client that produces to them, and deletes them, also
// after an error or Ctrl-C. If one of them already exists, it fails and leaves that one alone.
func withTopics(ctx context.Context, brokers, names []string, partitions int, linger time.Duration,
	do func(*kgo.Client) error) (err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ClientID("nyala-perf"), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.ProducerLinger(linger), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(100_000), kgo.RecordDeliveryTimeout(adminLimit), kgo.MetadataMinAge(250*time.Millisecond))
	if err != nil {
		return fmt.Errorf("perf: --brokers: %w", err)
	}
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return fmt.Errorf("perf: --brokers %s: %w", strings.Join(brokers, ","), err)
	}
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(adminLimit.Milliseconds()))
	// An interrupted request could create the topics after they were deleted.
	creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminLimit)
	defer cancel()
	created, err := admin.CreateTopics(creating, int32(partitions), -1, nil, names...)
	// A topic whose creation timed out may exist, so only a rejection excludes it from the deletion.
	ours := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return created[name].Err != nil && !errors.Is(created[name].Err, kerr.RequestTimedOut)
	})
	defer func() { err = errors.Join(err, deleteTopics(ctx, admin, ours)) }()
	if err == nil {
		err = created.Error()
	}
	if err != nil {
		return fmt.Errorf("perf: creating the topic %s: %w", names[0], err)
	}
	return do(client)
}

func deleteTopics(ctx context.Context, admin *kadm.Client, names []string) error {
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminLimit)
	defer cancel()
	deleted, err := admin.DeleteTopics(ctx, names...)
	if err == nil {
		err = deleted.Error()
	}
	if err != nil {
		return fmt.Errorf("perf: cannot delete %d temporary topics, starting with %s: delete them manually: %w", len(names), names[0], err)
	}
	return nil
}

// produceAll sends count records, and waits until they are all acknowledged. next may block to set
// the rate.
func produceAll(ctx context.Context, client *kgo.Client, count int64, next func(i int64) *kgo.Record) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	acknowledged := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(fmt.Errorf("perf: producing: %w", err))
		}
	}
	for i := int64(0); i < count && ctx.Err() == nil; i++ {
		client.Produce(ctx, next(i), acknowledged)
	}
	_ = client.Flush(ctx) // fails only if ctx is done
	return context.Cause(ctx)
}
