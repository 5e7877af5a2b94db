package ingest

// Open transactions: a consumer of committed records gets nothing from the first offset of the oldest
// open transaction on, whoever wrote the later records.

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/internal/codes"
)

const (
	// transactionNotedAfter is the default of a producer's transaction.timeout.ms.
	transactionNotedAfter = time.Minute
	// transactionBlocksAfter is the default of a broker's transaction.max.timeout.ms. Shorter ones may
	// be intended: Flink, for example, keeps one open from each of its checkpoints to the next.
	transactionBlocksAfter = 15 * time.Minute
)

// openTransaction is a transaction that holds a partition. It is not changed once an owner has it.
type openTransaction struct {
	topicPartition
	offset   int64     // the last stable offset
	since    time.Time // when it began or, if Kafka does not tell, when it was first seen
	producer int64     // -1: unknown
	id       string    // the transactional id; empty: unknown
}

func (t *openTransaction) stall(now time.Time) Stall {
	of := ""
	if t.id != "" {
		of = fmt.Sprintf(" with the transactional id %q", t.id)
	} else if t.producer >= 0 {
		of = fmt.Sprintf(" of the producer with the id %d", t.producer)
	}
	age := now.Sub(t.since)
	return Stall{Code: codes.OpenTransaction, Blocks: age >= transactionBlocksAfter,
		Text: fmt.Sprintf("partition %d of %s waits at offset %d for a transaction%s, which has been open for at least %s",
			t.partition, t.topic, t.offset, of, age.Truncate(time.Second)),
		Remedy: "let its producer commit or abort it, or restart that producer. If it outlasts the producer's transaction.timeout.ms, " +
			"abort it with Kafka's kafka-transactions.sh"}
}

// identifyTransactions fills in what Kafka tells about transactions. Errors are ignored, because
// brokers before 3.0 lack these requests, and the id needs the right Describe on it.
func identifyTransactions(ctx context.Context, admin *kadm.Client, open []*openTransaction) {
	if len(open) == 0 {
		return
	}

	// Only the offset at which each transaction began is known. Its partition maps that to a producer.
	var partitions kadm.TopicsSet
	for _, t := range open {
		partitions.Add(t.topic, t.partition)
	}
	described, _ := admin.DescribeProducers(ctx, partitions)
	var producers []int64
	for _, t := range open {
		for _, p := range described[t.topic].Partitions[t.partition].ActiveProducers {
			if p.CurrentTxnStartOffset == t.offset {
				t.producer = p.ProducerID
				producers = append(producers, p.ProducerID)
			}
		}
	}

	// The coordinator maps the producer to the id that an operator can act on, and may know that the
	// transaction is older than this node has seen.
	for _, d := range describeTransactionsOf(ctx, admin, producers) {
		began := usableTime(time.UnixMilli(d.StartTimestamp), time.Now())
		for _, t := range open {
			if d.Err != nil || d.ProducerID != t.producer {
				continue
			}
			t.id = d.TxnID
			if !began.IsZero() && began.Before(t.since) {
				t.since = began
			}
		}
	}
}

// describeTransactionsOf describes the transactions of some producers. An empty filter would select
// those of all producers.
func describeTransactionsOf(ctx context.Context, admin *kadm.Client, producers []int64) kadm.DescribedTransactions {
	if len(producers) == 0 {
		return nil
	}
	listed, _ := admin.ListTransactions(ctx, producers, nil)
	if len(listed) == 0 {
		return nil
	}
	described, _ := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	return described
}
