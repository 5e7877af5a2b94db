package simulation

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// jumpOffsets leaves over 2^32 offsets without a record in a partition of the events, as years of
// compaction do. Three producers each write a batch of 2^31 offsets, and then all of them abort.
func (s *simulation) jumpOffsets(string) {
	t := s.streams[0].topic
	partition := s.Rand.Int32N(t.partitions)
	s.note("the offsets of %s/%d jump", t.name, partition)
	s.renewClients()
	var ends []*kmsg.EndTxnRequest
	var errs []error
	for i := range 3 {
		end, err := s.produceWideBatch(fmt.Sprint("jump-", i), t.name, partition)
		ends, errs = append(ends, end), append(errs, err)
	}
	for _, end := range ends {
		res, err := end.RequestWith(context.Background(), s.producer())
		errs = append(errs, err)
		if err == nil {
			errs = append(errs, kerr.ErrorForCode(res.ErrorCode))
		}
	}
	if err := errors.Join(errs...); err != nil {
		s.T.Fatalf("offset jump: %v", err)
	}
}

// produceWideBatch writes a transactional batch whose only record has the highest possible offset
// delta, and returns the request that aborts it.
func (s *simulation) produceWideBatch(transaction, topic string, partition int32) (*kmsg.EndTxnRequest, error) {
	ctx, end := context.Background(), kmsg.NewPtrEndTxnRequest()
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = &transaction, 60_000
	producer, err := begin.RequestWith(ctx, s.producer())
	if err != nil {
		return end, err
	}
	end.TransactionalID, end.ProducerID, end.ProducerEpoch = transaction, producer.ProducerID, producer.ProducerEpoch

	record := kmsg.Record{OffsetDelta: math.MaxInt32 - 1}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	const transactional, lengthEnd, sumEnd = 0x10, 12, 21
	b := (&kmsg.RecordBatch{
		Magic: 2, Attributes: transactional, LastOffsetDelta: record.OffsetDelta, NumRecords: math.MaxInt32, Records: record.AppendTo(nil),
		FirstTimestamp: now, MaxTimestamp: now, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(b[lengthEnd-4:], uint32(len(b)-lengthEnd))
	binary.BigEndian.PutUint32(b[sumEnd-4:], crc32.Checksum(b[sumEnd:], crc32.MakeTable(crc32.Castagnoli)))

	produce := kmsg.NewPtrProduceRequest()
	produce.TransactionID, produce.Acks = &transaction, -1
	produce.Topics = []kmsg.ProduceRequestTopic{{
		Topic: topic, TopicID: s.Broker.TopicInfo(topic).TopicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: b}},
	}}
	res, err := produce.RequestWith(ctx, s.producer().Broker(int(s.Broker.LeaderFor(topic, partition))))
	if err != nil {
		return end, err
	}
	return end, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
}
