package ingest

// The age of records that are not being fetched.
//
// The lag in seconds is the age of the oldest waiting record. An owner sees it in its fetches. If
// nobody fetches a partition, a survey dates it: it fetches the next batch only for its timestamp.

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/internal/kafka"
	"nyala/offsets"
)

// datingTime bounds how long one survey dates partitions. Each costs a fetch of a full batch.
const datingTime = time.Second

// dateUnread determines how long records have waited in unread partitions. A partition that is not
// dated in time is left to a later survey.
func (v *surveyor) dateUnread(ctx context.Context, out *Survey, topics kadm.TopicDetails) {
	began := time.Now()
	for i := range out.Unread {
		p := &out.Unread[i]
		history := v.unread[topicPartition{p.Topic, p.Partition}]

		// Most partitions are unread only during a rebalance, so one is not dated in the first
		// survey that finds it, unless the connector is idle. Its date holds until its next offset
		// moves.
		staysUnread := history.firstSeen != out.At || v.connector.idle.Load()
		needsDate := p.End > p.Next && history.datedOffset != p.Next
		if needsDate && staysUnread && time.Since(began) < datingTime {
			if at, ok := v.date(ctx, topics, p); ok {
				history.datedOffset, history.oldestRecord = p.Next, at
			}
		}

		if history.datedOffset == p.Next {
			p.Oldest = history.oldestRecord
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

		// An attempt may keep failing, so the next one waits until the owner is twice as old.
		o.dateAfter = began.Add(began.Sub(o.began))
		p := UnreadPartition{Topic: o.topic, TopicID: o.source.Topic, Partition: o.source.Partition, Next: o.nextFromKafka(),
			Oldest: o.began}
		if at, ok := v.date(ctx, topics, &p); ok {
			o.setOldest(at)
		}
	}
}

// date returns the time of the record at p.Next, or p.Oldest if it has no usable timestamp.
func (v *surveyor) date(ctx context.Context, topics kadm.TopicDetails, p *UnreadPartition) (time.Time, bool) {
	source := offsets.Source{Topic: p.TopicID, Partition: p.Partition}
	log := kafka.Log{Source: source, Topic: p.Topic, Range: offsets.Range{First: p.Next}}
	at, err := kafka.NewReader(v.client).BatchTime(ctx, topics[p.Topic].Partitions[p.Partition].Leader, log)
	if err != nil {
		v.options.Logger.Debug("cannot determine the age of an unread record", "topic", p.Topic, "partition", p.Partition,
			"offset", p.Next, "error", err)
	}
	return cmp.Or(usableTime(at, time.Now()), p.Oldest), err == nil
}
