package ingest

// Partitions that cannot go on at their offset: it is out of range, their log was rewritten, or
// their topic was recreated.

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
	"nyala/offsets"
)

// readRecreated says what to do about a topic that was deleted or recreated.
const readRecreated = "to read a new topic of its name, from its first offset, restart this node"

func (o *owner) topicGone() string {
	return fmt.Sprintf("topic %s with the id %s was deleted; %s", o.topic, o.source.Topic, readRecreated)
}

func (o *owner) topicRecreated(id offsets.TopicID) string {
	return fmt.Sprintf("topic %s was recreated: got the id %s, want %s; %s", o.topic, id, o.source.Topic, readRecreated)
}

// The metadata of a recreated topic takes a moment to reach all brokers, so it is asked for several
// times.
const (
	recreatedLooks = 5
	recreatedPause = time.Second
)

// rewritten stops o because records that the log had are gone. Brokers answer by the topic's name,
// so the topic may instead have been deleted and recreated; then the reason is corrected.
func (s *session) rewritten(o *owner, why string) {
	o.fail(Failed, why)
	s.spawn(func() {
		for range recreatedLooks {
			if why := s.recreated(o); why != "" {
				o.replaceFailure(TopicRecreated, why)
				return
			}
			if !wait.Sleep(s.ctx, recreatedPause) {
				return
			}
		}
	})
}

// recreated says that the topic of o is gone or has another id now. It is empty if the topic is the
// same or no broker answers.
func (s *session) recreated(o *owner) string {
	ids, err := s.topicIDs(s.ctx, map[string]map[int32]kgo.Offset{o.topic: nil})
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return o.topicGone()
	case err == nil && ids[o.topic] != o.source.Topic:
		return o.topicRecreated(ids[o.topic])
	}
	return ""
}

// Pauses before an offset is asked for again that the broker refuses although the log has it.
const (
	refusedPauseMin = time.Second
	refusedPauseMax = 30 * time.Second
)

// retryRefusedOffset fetches once more from an offset that the broker calls out of range although
// the log has it. A broker with tiered storage does so while it does not know where the offset is
// in the remote log. Other partitions go on meanwhile.
func (s *session) retryRefusedOffset(o *owner, first, end int64) {
	why := fmt.Sprintf("the broker refuses offset %d, although the log begins at %d and ends at %d, as brokers with tiered storage do at times: nyala asks again", o.nextFromKafka(), first, end)
	o.trouble(why)
	delay := o.refusedFetchPause()
	s.options.Logger.Warn("offset refused", "topic", o.topic, "partition", o.source.Partition, "reason", why, "again", delay)
	if !wait.Sleep(s.ctx, delay) {
		return
	}
	o.endOffsetLookup()
	if o.mayFetch() {
		s.resume(o)
	}
}

// outOfRange finds out whether the next offset of o lies before the log or behind it, and does what
// the policy says.
func (s *session) outOfRange(o *owner) {
	var first, end int64
	var other string
	err := retry(s.ctx, func() error {
		if other = s.recreated(o); other != "" {
			return nil
		}
		admin := kadm.NewClient(s.client)
		starts, err := admin.ListStartOffsets(s.ctx, o.topic)
		if err != nil {
			return err
		}
		ends, err := admin.ListEndOffsets(s.ctx, o.topic)
		if err != nil {
			return err
		}
		a, _ := starts.Lookup(o.topic, o.source.Partition)
		b, _ := ends.Lookup(o.topic, o.source.Partition)
		if a.Err != nil || b.Err != nil {
			return fmt.Errorf("ingest: offsets of %s/%d: %w", o.topic, o.source.Partition, errorOr(a.Err))
		}
		first, end = a.Offset, b.Offset
		return nil
	})
	if err != nil {
		return // the session ends
	}
	at := o.nextFromKafka()
	why := fmt.Sprintf("offset %d is out of range: the log begins at %d and ends at %d", at, first, end)
	switch {
	case other != "":
		o.fail(TopicRecreated, other)
	case at > end:
		// The log will give these offsets to other records, which would be taken for known ones and
		// dropped. No policy allows that.
		s.rewritten(o, why+"; records were lost at its end (unclean leader election)")
	case at >= first:
		s.retryRefusedOffset(o, first, end)
	case s.options.OutOfRange == OutOfRangeSkip:
		s.options.Logger.Warn("offsets lost", "topic", o.topic, "partition", o.source.Partition, "first", at, "next", first)
		s.command(command{kind: skipGap, owner: o, start: first, why: "out_of_range"})
	default:
		o.fail(Failed, fmt.Sprintf("%s; to go on at %d with a row in nyala.gaps, set on_offset_out_of_range: skip and restart this node", why, first))
	}
}
