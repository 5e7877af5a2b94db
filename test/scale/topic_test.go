//go:build external

package scale

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

const (
	partitions   = 4
	batchRecords = 5000 // of up to 200 bytes, they fit in Kafka's default limit of 1 MB
)

// topic receives a workload's records: record i is in partition i % partitions. It encodes the
// batches itself, to leave the CPU to the nodes. Only trim is safe for concurrent use.
type topic struct {
	name   string
	id     [16]byte
	client *kgo.Client
	sent   int64       // number of records
	keep   atomic.Bool // set by a test to suspend trim
	// encoding is the CPU time spent on generating records. That is the same work throughout a run,
	// so it shows how fast the cores are at the moment.
	encoding time.Duration

	record         record // buffers, reused
	records, batch []byte
}

// startBroker starts a Kafka that deletes trimmed segments promptly, and returns its address.
func startBroker(t *testing.T) string {
	return rig.Kafka(t, kafka.Options{HeapBytes: 256 << 20, Settings: map[string]string{
		"broker.session.timeout.ms":       "600000", // a starved broker must not be fenced
		"log.cleaner.dedupe.buffer.size":  "4194304",
		"log.retention.check.interval.ms": "3000",
		"log.segment.bytes":               "67108864",
		"log.segment.delete.delay.ms":     "3000",
	}}).Addr()
}

func newTopic(t *testing.T, name string) *topic {
	client := rig.KafkaClient(t, brokerAddr, kgo.RequestTimeoutOverhead(5*time.Minute))
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(timeout.Milliseconds()))
	created, err := admin.CreateTopic(t.Context(), partitions, 1, nil, name)
	rig.Check(t, err)
	return &topic{name: name, id: created.ID, client: client}
}

// send produces one batch of count records to each partition.
func (p *topic) send(ctx context.Context, w generator, count int64) error {
	for partition := range int32(partitions) {
		spent, err := threadCPU(func() { p.encode(w, p.sent+int64(partition), count) })
		if err != nil {
			return err
		}
		p.encoding += spent
		if err := p.produce(ctx, partition); err != nil {
			return fmt.Errorf("produce to partition %d of %s: %w", partition, p.name, err)
		}
	}
	p.sent += count * partitions
	return nil
}

// encode fills p.batch with count records of one partition.
func (p *topic) encode(w generator, first, count int64) {
	p.records = p.records[:0]
	for n := range count {
		p.record = record{text: p.record.text[:0]}
		w.generate(&p.record, first+n*partitions)
		value := p.record.finish()
		var buffer [16]byte
		head := binary.AppendVarint(buffer[:2], n) // after the attributes and the timestamp's delta
		head = binary.AppendVarint(head, -1)       // no key
		head = binary.AppendVarint(head, int64(len(value)))
		p.records = binary.AppendVarint(p.records, int64(len(head)+len(value)+1))
		p.records = append(append(append(p.records, head...), value...), 0) // no headers
	}
	const headerAfterLength, crcAt = 49, 17
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Length: int32(headerAfterLength + len(p.records)), Magic: 2, LastOffsetDelta: int32(count - 1), FirstTimestamp: now,
		MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(count), Records: p.records,
	}
	p.batch = batch.AppendTo(p.batch[:0])
	binary.BigEndian.PutUint32(p.batch[crcAt:], crc32.Checksum(p.batch[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
}

// produce sends p.batch. It is not idempotent, so it retries only while the topic is being created.
func (p *topic) produce(ctx context.Context, partition int32) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{
		{Topic: p.name, TopicID: p.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: p.batch}}},
	}
	for {
		response, err := request.RequestWith(ctx, p.client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
		early := errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.UnknownTopicID) ||
			errors.Is(err, kerr.UnknownTopicOrPartition)
		if !early || !wait.Sleep(ctx, pollInterval) {
			return err
		}
	}
}

// trim deletes the records below the checkpoints.
func (p *topic) trim(ctx context.Context, offsets []api.Offset) error {
	if p.keep.Load() {
		return nil
	}
	below := kadm.Offsets{}
	for _, o := range offsets {
		if o.Checkpoint > 0 {
			below.AddOffset(p.name, o.Partition, o.Checkpoint, -1)
		}
	}
	results, err := kadm.NewClient(p.client).DeleteRecords(ctx, below)
	return errors.Join(err, results.Error())
}
