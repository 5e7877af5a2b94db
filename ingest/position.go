package ingest

// What identifies a position besides its offset, and the cluster's record of it.
//
// Offset 100 of a partition means other records after the brokers were replaced by another Kafka
// cluster, after a broker has lost the end of its log, and in a mirror of the topic. A connector that
// trusted the offset alone would skip records, or store them twice. The position files use these terms:
//
//   - The tail of a checkpoint is a fingerprint of the last records below it (offsets.Tail).
//   - Its mark is that tail, and the newest leader epoch of which a record may be stored (offsets.Mark).
//   - A log diverges at the first offset at which it differs from the log that was read.
//   - A copy is a partition with the records of another one, its original, usually at other offsets.
//   - A run is the time from one seek of a connector to the next (Options.Run).

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
	"nyala/offsets"
)

// Positions is the cluster's record of which Kafka cluster, and which log, a connector's checkpoints
// belong to. All methods are idempotent and safe for concurrent use.
type Positions interface {
	// Which Kafka cluster the checkpoints belong to (position_kafka.go).

	// Confirm returns nil if the connector may read the Kafka cluster with an id. It calls topics for
	// the ids of the connector's topics there, if it needs them. Its error has the code
	// codes.OtherKafka if the checkpoints belong to another cluster.
	Confirm(ctx context.Context, kafkaID string, topics func() ([]offsets.TopicID, error)) error

	// Which records they follow (position_tail.go).

	// Mark returns the mark of a checkpoint that has reached next. Its tail is empty if the checkpoint
	// is higher by now.
	Mark(ctx context.Context, source offsets.Source, next int64) (offsets.Mark, error)
	// Raise raises checkpoints, and stores their marks. It returns the epoch that each source then has.
	Raise(ctx context.Context, to []Checkpoint) ([]offsets.Epoch, error)

	// Whether a log has lost records that were stored (position_diverged.go).

	// Stored returns, for each source, the offset from which no tablet has a record of the current run.
	// It sees everything that was applied before the call.
	Stored(ctx context.Context) (map[offsets.Source]int64, error)
	// Divergence returns where a source's log was found to diverge. It must be cheap, and may be stale.
	Divergence(source offsets.Source) (at int64, found bool)
	// NoteDivergence records that a source's log diverges. Divergence then returns it on this node.
	NoteDivergence(ctx context.Context, d Divergence) error

	// Whether a partition is a copy (position_copy.go and position_original.go).

	// Lagging reports whether the connector has moved to a copy that lacked the last stored records. The
	// copy may still receive them, so the table may already have any record whose timestamp is at most
	// until (offsets.Tail.Until). It must be cheap.
	Lagging(source offsets.Source) (until int64, lags bool)
	// Precedes lists the copies whose records from before a failover must be read before those of a
	// source. It must be cheap.
	Precedes(source offsets.Source) (topics []string)
	// Originals lists the partitions that the table has records of, and that a new one may be a copy of.
	Originals(topic string, source offsets.Source) []Original
}

// Checkpoint is an offset below which all records of a source are decided, with its mark.
type Checkpoint struct {
	Source offsets.Source
	Next   int64
	Mark   offsets.Mark
}

// Divergence is the first offset at which a log differs from the one that was read.
type Divergence struct {
	Source offsets.Source
	Topic  string
	At     int64
	Exact  bool // leader epochs show it; otherwise it is estimated from timestamps
}

// Original is a partition that a connector of the table has read, or is about to read.
type Original struct {
	Source  offsets.Source
	Topic   string
	Tail    offsets.Tail // of its checkpoint; empty only if Kafka is set
	Counted bool         // the table has a sum, so it must not read a copy even beside the original
	// Kafka is set if the partition is Counted, and is still being read. It is that connector's cluster.
	Kafka *Kafka
}

// logReader compares logs with tails and marks. It is safe for concurrent use.
type logReader struct{ *kafka.Reader }

func newLogReader(client *kgo.Client) *logReader { return &logReader{kafka.NewReader(client)} }

// Read is that of kafka.Reader, for this package's Log.
func (r *logReader) Read(ctx context.Context, log Log, visit func([]*kgo.Record) (more bool)) error {
	return r.Reader.Read(ctx, kafka.Log(log), visit)
}
