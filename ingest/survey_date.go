package ingest

// The age of records in unread partitions.

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// datesAtOnce bounds how many partitions one survey dates. Each costs a fetch of a full batch.
const datesAtOnce = 16

// dateUnread determines how long records have waited in unread partitions. If that is unknown, it
// counts from when the partition was first seen unread. A partition is not dated in the first
// survey that finds it, because most are being read again by the next one.
func (v *surveyor) dateUnread(ctx context.Context, out *Survey, topics kadm.TopicDetails) {
	asked := 0
	for i := range out.Unread {
		p := &out.Unread[i]
		u := v.unread[topicPartition{p.Topic, p.Partition}]
		if p.End > p.Next && u.datedOffset != p.Next && u.firstSeen != out.At && asked < datesAtOnce {
			asked++
			at, err := v.batchTime(ctx, topics[p.Topic].Partitions[p.Partition].Leader, p)
			if err != nil {
				v.options.Logger.Debug("cannot determine the age of an unread record", "topic", p.Topic, "partition", p.Partition,
					"offset", p.Next, "error", err)
				continue
			}
			u.datedOffset, u.oldestRecord = p.Next, at
		}
		if u.datedOffset == p.Next {
			p.Oldest = u.oldestRecord
		}
	}
}

// batchTime returns the timestamp of an unread partition's next batch. It is in the batch header,
// so nothing is decompressed.
func (v *surveyor) batchTime(ctx context.Context, leader int32, p *UnreadPartition) (time.Time, error) {
	req := kmsg.NewPtrFetchRequest()
	// A broker returns at least one complete batch.
	req.MinBytes, req.MaxBytes, req.SessionEpoch = 1, 1, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = p.Topic, p.TopicID
	f := kmsg.NewFetchRequestTopicPartition()
	f.Partition, f.FetchOffset, f.PartitionMaxBytes = p.Partition, p.Next, 1
	t.Partitions = append(t.Partitions, f)
	req.Topics = append(req.Topics, t)
	answer, err := v.client.Broker(int(leader)).RetriableRequest(ctx, req)
	if err != nil {
		return time.Time{}, fmt.Errorf("ingest: fetch %s/%d: %w", p.Topic, p.Partition, err)
	}
	resp := answer.(*kmsg.FetchResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return time.Time{}, fmt.Errorf("ingest: fetch %s/%d: %w", p.Topic, p.Partition, errorOr(kerr.ErrorForCode(resp.ErrorCode)))
	}
	got := &resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return time.Time{}, fmt.Errorf("ingest: fetch %s/%d: %w", p.Topic, p.Partition, err)
	}
	var b kmsg.RecordBatch
	if err := b.ReadFrom(got.RecordBatches); err != nil {
		return time.Time{}, fmt.Errorf("ingest: fetch %s/%d: %d bytes are not a valid batch: %w",
			p.Topic, p.Partition, len(got.RecordBatches), err)
	}
	return time.UnixMilli(b.FirstTimestamp), nil
}
