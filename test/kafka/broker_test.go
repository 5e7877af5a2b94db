//go:build external

package kafka

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topic      = "app-events"
	partitions = 8
)

// A read_committed consumer of a real broker sees exactly what the producer reports as committed,
// before and after a kill.
func TestTransactionsThroughARealBroker(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	begin := time.Now()
	broker, err := Start(ctx, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	t.Logf("started in %s", time.Since(begin))
	if err := CreateTopic(ctx, broker.Addr(), topic, partitions); err != nil {
		t.Fatal(err)
	}
	producer, err := NewProducer(broker.Addr(), topic, partitions, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	begin = time.Now()
	if err := producer.Produce(ctx, 100_000, 5000, 4); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d events committed in %s", producer.Committed().Len(), time.Since(begin))
	compare(ctx, t, broker.Addr(), producer.Committed(), 100_000)

	if err := broker.Kill(); err != nil {
		t.Fatal(err)
	}
	begin = time.Now()
	if err := broker.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	t.Logf("restarted after a kill in %s", time.Since(begin))
	if err := producer.Produce(ctx, 1_000, 100, 3); err != nil {
		t.Fatal(err)
	}
	compare(ctx, t, broker.Addr(), producer.Committed(), 101_000)
	begin = time.Now()
	if err := broker.Stop(); err != nil {
		t.Fatal(err)
	}
	t.Logf("stopped in %s", time.Since(begin))
}

// A transaction with an unknown outcome is looked up. It is in the topic completely, or not at all.
func TestTransactionsWithUnknownOutcome(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	broker, err := Start(ctx, Options{HeapBytes: 512 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	if err := CreateTopic(ctx, broker.Addr(), topic, 2); err != nil {
		t.Fatal(err)
	}
	producer, err := NewProducer(broker.Addr(), topic, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for round := range 3 {
		if err := producer.Produce(ctx, 1000, 100, 3); err != nil {
			t.Fatal(err)
		}
		fence(ctx, t, broker.Addr())
		if err := producer.Produce(ctx, 1000, 100, 3); err != nil {
			t.Fatal(err)
		}
		if producer.LookedUp() != round+1 {
			t.Errorf("%d transactions were looked up after %d fences", producer.LookedUp(), round+1)
		}
	}
	producer.BrokerEnds()
	if err := errors.Join(broker.Kill(), broker.Restart(ctx), producer.Recheck(ctx)); err != nil {
		t.Fatal(err)
	}
	left := producer.Committed().Len()
	if left != 6000 && left != 5900 { // the broker was killed before it wrote the end of the last one
		t.Fatalf("%d events committed, want 6000, or 100 less", left)
	}
	if err := GrowTopic(ctx, broker.Addr(), topic, 5); err != nil {
		t.Fatal(err)
	}
	if err := producer.Grow(5); err != nil {
		t.Fatal(err)
	}
	if err := producer.Produce(ctx, 1000, 100, 3); err != nil {
		t.Fatal(err)
	}
	if len(producer.Committed().Partition(4)) == 0 {
		t.Error("nothing was written to a new partition")
	}
	compare(ctx, t, broker.Addr(), producer.Committed(), left+1000)
}

// AwaitMarkers does not return while a transaction lacks its marker, and then counts the marker.
func TestAwaitMarkers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	broker, err := Start(ctx, Options{HeapBytes: 512 << 20})
	check(err)
	defer broker.Close()
	check(CreateTopic(ctx, broker.Addr(), topic, 1))
	producer, err := NewProducer(broker.Addr(), topic, 1, 1)
	check(err)
	defer producer.Close()
	check(producer.client.BeginTransaction())
	check(producer.client.ProduceSync(ctx, kgo.StringRecord("open")).FirstErr())
	short, stop := context.WithTimeout(ctx, time.Second)
	defer stop()
	if ends, err := AwaitMarkers(short, broker.Addr(), topic); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("with an open transaction: got %v, %v, want a timeout", ends, err)
	}
	check(producer.client.EndTransaction(ctx, kgo.TryCommit))
	ends, err := AwaitMarkers(ctx, broker.Addr(), topic)
	check(err)
	if end, _ := ends.Lookup(topic, 0); end.Offset != 2 {
		t.Errorf("the partition ends at %d, want 2: the record and its marker", end.Offset)
	}
}

// fence takes over the producer's transactional id.
func fence(ctx context.Context, t *testing.T, addr string) {
	t.Helper()
	other, err := NewProducer(addr, topic, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, _, err := other.client.ProducerID(ctx); err != nil {
		t.Fatal(err)
	}
}

func compare(ctx context.Context, t *testing.T, addr string, want *Committed, events int) {
	t.Helper()
	if want.Len() != events {
		t.Fatalf("%d events committed, want %d", want.Len(), events)
	}
	if _, err := AwaitMarkers(ctx, addr, topic); err != nil {
		t.Fatal(err)
	}
	read := 0
	err := Read(ctx, addr, topic, 1, nil, func(p int32, r Record, _ int64) error {
		read++
		if i, found := want.Find(p, r.Offset); !found || want.Partition(p)[i] != r {
			t.Fatalf("%d/%d is read but was not committed, or another event was", p, r.Offset)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if read != events {
		t.Errorf("%d events read, want %d", read, events)
	}
}
