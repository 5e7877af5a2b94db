package ingest

// The age of records that are not being fetched.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// datingTime bounds how long one survey dates partitions. Each costs a fetch of a full batch.
const datingTime = time.Second

// dateUnread determines how long records have waited in unread partitions. Unless the connector is
// idle, a partition is not dated in the first survey that finds it, because most are being read
// again by the next one.
func (v *surveyor) dateUnread(ctx context.Context, out *Survey, topics kadm.TopicDetails) {
	began := time.Now()
	for i := range out.Unread {
		p := &out.Unread[i]
		u := v.unread[topicPartition{p.Topic, p.Partition}]
		lasting := u.firstSeen != out.At || v.connector.idle.Load()
		if p.End > p.Next && u.datedOffset != p.Next && lasting && time.Since(began) < datingTime {
			if at, ok := v.date(ctx, topics, p); ok {
				u.datedOffset, u.oldestRecord = p.Next, at
			}
		}
		if u.datedOffset == p.Next {
			p.Oldest = u.oldestRecord
		} else {
			p.Undated = p.End > p.Next
		}
	}
}

// dateOwned does the same for owners that have not fetched any of their backlog, as when paused.
func (v *surveyor) dateOwned(ctx context.Context, owners map[topicPartition]*owner, topics kadm.TopicDetails) {
	began := time.Now()
	for _, o := range owners {
		if !o.oldest().IsZero() || began.Before(o.dateAfter) || time.Since(began) >= datingTime {
			continue
		}
		o.dateAfter = began.Add(began.Sub(o.began)) // the pauses double
		p := UnreadPartition{Topic: o.topic, TopicID: o.source.Topic, Partition: o.source.Partition, Next: o.nextFromKafka(),
			Oldest: o.began}
		if at, ok := v.date(ctx, topics, &p); ok {
			o.setOldest(at)
		}
	}
}

// date returns the time of the record at p.Next, or p.Oldest if it has no usable timestamp.
func (v *surveyor) date(ctx context.Context, topics kadm.TopicDetails, p *UnreadPartition) (time.Time, bool) {
	at, err := v.batchTime(ctx, topics[p.Topic].Partitions[p.Partition].Leader, p)
	if err != nil {
		v.options.Logger.Debug("cannot determine the age of an unread record", "topic", p.Topic, "partition", p.Partition,
			"offset", p.Next, "error", err)
	}
	return cmp.Or(usableTime(at, time.Now()), p.Oldest), err == nil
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
