package ingest

// The check that the brokers belong to the Kafka cluster of the checkpoints.
//
// An address can begin to lead elsewhere at any time. So the check precedes each session, each
// assignment, and everything that a survey records. A topic of another cluster would otherwise look
// like a recreated one, and be read from its start.

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
	"nyala/internal/codes"
	"nyala/offsets"
)

const (
	// identifyTimeout is how long a connector waits for the id before it joins its group anyway.
	identifyTimeout = 2 * time.Second
	otherKafkaPoll  = 5 * time.Second
)

func isOtherKafka(err error) bool { return codes.Of(err) == codes.OtherKafka }

// confirmKafka checks the cluster in which the session has found some topics. It ends a session that
// is in a group of another cluster.
func (s *session) confirmKafka(ctx context.Context, kafkaID string, topics []offsets.TopicID) error {
	err := s.options.Host.Positions().Confirm(ctx, kafkaID, func() ([]offsets.TopicID, error) { return topics, nil })
	if isOtherKafka(err) && !s.connector.idle.Load() {
		s.connector.otherKafka.Store(true)
		s.fail(err)
	}
	return err
}

// confirmedTopics is topics, but fails if they are in another Kafka cluster.
func (v *surveyor) confirmedTopics(ctx context.Context, out *Survey) (kadm.TopicDetails, error) {
	topics, err := v.topics(ctx, out)
	if err != nil {
		return nil, err
	}
	kafkaID, err := v.kafkaOf(ctx, out)
	if err != nil {
		return topics, err
	}
	return topics, v.confirmKafka(ctx, kafkaID, topicIDsOf(topics))
}

// kafkaOf returns the id of the cluster that has described a survey's topics. It needs a request only if
// none were described, as when a pattern matches nothing.
func (v *surveyor) kafkaOf(ctx context.Context, found *Survey) (string, error) {
	if found.kafkaID != "" {
		return found.kafkaID, nil
	}
	return kafka.ClusterID(ctx, v.client)
}

func topicIDsOf(topics kadm.TopicDetails) (ids []offsets.TopicID) {
	for _, t := range topics {
		ids = append(ids, offsets.TopicID(t.ID))
	}
	return ids
}

// mayReadKafka reports whether the connector may start a session. If not, it records the reason and
// blocks until the next check is due. A node with many connectors saves the connection, unless a
// session has already found another cluster.
func (c *Connector) mayReadKafka() bool {
	wasOther := c.otherKafka.Load()
	if c.watch != nil && !wasOther {
		return true
	}

	// If Kafka does not respond, the session may start, because each assignment checks again. Once
	// another cluster was found, only a confirmation lets it start.
	err := c.checkKafka()
	if err == nil || (!wasOther && !isOtherKafka(err)) {
		if c.otherKafka.Swap(false) {
			c.exclude("")
		}
		return true
	}

	if isOtherKafka(err) {
		c.otherKafka.Store(true)
		c.survey.Store(&Survey{At: time.Now()})
		c.exclude(err.Error())
	}
	select {
	case <-time.After(otherKafkaPoll):
	case <-c.restart:
	case <-c.ctx.Done():
	}
	return false
}

// checkKafka uses a separate client, because a session's client joins the group immediately.
func (c *Connector) checkKafka() error {
	client, err := c.options.Kafka.newClient(kgo.WithContext(c.ctx), kgo.WithHooks(brokerHook{c}), kafka.LogTo(c.options.Logger))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.ctx, identifyTimeout)
	defer cancel()
	id, err := kafka.ClusterID(ctx, client)
	if err != nil {
		return err
	}
	return c.options.Host.Positions().Confirm(c.ctx, id, func() ([]offsets.TopicID, error) {
		ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
		defer cancel()
		topics, err := newSurveyor(&c.options, client).topics(ctx, &Survey{})
		return topicIDsOf(topics), err
	})
}
