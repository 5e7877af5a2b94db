package ingest

// An idle connector, which only watches its lag and Kafka's retention.

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/internal/kafka"
)

// FollowIdle makes the connector leave or join its group if Host.Idle has changed.
func (c *Connector) FollowIdle() {
	if c.options.Host.Idle() != c.idle.Load() {
		c.Restart()
	}
}

// watchIdle surveys the topics until Restart or Close. It does not join the group, because Kafka
// lets tools and mirrors set only the commits of an empty group.
func (c *Connector) watchIdle() error {
	client, err := c.options.Kafka.newClient(kafka.LogTo(c.options.Logger))
	if err != nil {
		return err
	}
	defer client.Close()

	// The surveyor needs a session. This one has no owners, and its client is not a group member.
	s := &session{connector: c, options: &c.options, client: client}
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	defer s.cancel()
	s.mu.commits = map[topicPartition]string{}
	watcher := &surveyor{session: s, admin: kadm.NewClient(client), unread: map[topicPartition]*unreadHistory{}}

	c.setIdle(true)
	defer c.setIdle(false)

	// A static membership outlasts a crash, and would keep the group from being empty.
	s.leaveAsStaticMember(s.ctx)

	for {
		ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
		found, err := watcher.surveyIdle(ctx)
		cancel()
		if isOtherKafka(err) { // Kafka has responded, and the status explains the rest from the catalog
			found = &Survey{At: found.At}
		} else if err != nil {
			*found = *c.survey.Load()
			found.Failed = err.Error()
		}
		c.publish(found)

		every := surveyEvery
		if c.missedTopic { // confirm it soon, because nothing else shows it
			every, c.missedTopic = recreatedPause, false
		}
		select {
		case <-time.After(every):
		case <-c.restart:
			return nil
		case <-c.ctx.Done():
			return nil
		}
	}
}

// setIdle discards what the status says of the previous state.
func (c *Connector) setIdle(idle bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.started = false
	c.mu.startingSince = time.Now()
	c.mu.failure, c.mu.excluded, c.mu.reason, c.mu.broker = "", "", "", ""
	c.mu.notices = nil
	c.survey.Store(&Survey{At: c.survey.Load().At})
	c.idle.Store(idle)
}

// surveyIdle is a survey in which all partitions are unread.
func (v *surveyor) surveyIdle(ctx context.Context) (*Survey, error) {
	out := &Survey{At: time.Now()}
	topics, err := v.confirmedTopics(ctx, out)
	if err != nil {
		return out, err
	}
	defer v.account(ctx, out, topics)
	if len(topics) == 0 {
		return out, nil
	}

	v.holdGroup(ctx, topics)
	out.Partitions = countPartitions(topics)
	v.listUnread(out, topics, &assignments{counts: v.options.Host.CountsIdle()})
	if err := v.measureLag(ctx, out, topics); err != nil {
		return out, err
	}

	// Retention continues during a pause, so the operator must learn of it before records are lost.
	starts, err := v.admin.ListStartOffsets(ctx, topics.Names()...)
	if err != nil {
		return out, fmt.Errorf("ingest: start offsets: %w", err)
	}
	configs, _ := v.admin.DescribeTopicConfigs(ctx, topics.Names()...) // this user may not be allowed to
	for i := range out.Unread {
		p := &out.Unread[i]
		config, _ := configs.On(p.Topic, nil)
		p.Expiry, p.Expired = expiry(p, starts[p.Topic][p.Partition].Offset, config, out.At)
	}

	v.connector.assigned()
	v.learnTails(ctx, out.Unread, starts)
	return out, nil
}

// expiry warns once the unread records of a partition have used half of the topic's retention, by
// age or by size. first is where the log starts.
func expiry(p *UnreadPartition, first int64, config kadm.ResourceConfig, now time.Time) (warning string, expired bool) {
	key := "retention.ms"
	if configOf(config, "cleanup.policy") == "compact" {
		key = "delete.retention.ms"
	}
	ms, _ := strconv.ParseInt(configOf(config, key), 10, 64)
	bytes, _ := strconv.ParseInt(configOf(config, "retention.bytes"), 10, 64)
	switch age := now.Sub(p.Oldest); {
	case p.End <= p.Next:
	case p.Next < first:
		return fmt.Sprintf("has lost offsets %d to %d, which Kafka deleted before they were read", p.Next, first-1), true
	case ms > 0 && age.Milliseconds() > ms/2:
		return fmt.Sprintf("has unread records that are %s old, and Kafka's %s is %s", age.Round(time.Second), key,
			time.Duration(ms)*time.Millisecond), false
	case (bytes > 0 || ms == 0) && first > 0 && p.Next-first < p.End-p.Next:
		return fmt.Sprintf("is at offset %d, and Kafka has already deleted the records below %d", p.Next, first), false
	}
	return "", false
}
