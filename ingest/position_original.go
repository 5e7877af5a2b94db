package ingest

// Recognizing a topic as a copy of one that the table reads, or has read.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/internal/kafka"
	"nyala/internal/codes"
	"nyala/offsets"
)

// originalTimeout bounds the first query to the Kafka cluster of an original, which may be down.
const originalTimeout = 5 * time.Second

// findCopies sets the stop of each candidate whose topic has records that the table got from another
// topic. Reading it would store them again. It examines only the sources that are about to start.
func (s *session) findCopies(ctx context.Context, lists ...[]candidate) error {
	o := s.options

	// After a seek to a copy, the checkpoints of the topic that was left are out of date.
	stops := map[offsets.TopicID]codes.Reason{}
	for id, known := range o.Host.Accounts().Topics() {
		if known.Moved {
			stops[id] = codes.Reasonf(codes.TopicCopied, "the connector has left topic %s for a copy, and has read on there: "+
				"to continue after the stored records, run nyala connector seek %s --to mirror", known.Name, o.Name)
		}
	}

	// One partition is proof for its topic, so the others are not searched, and all of them stop.
	for _, c := range slices.Concat(lists...) {
		if !c.isNew || stops[c.source.Topic].Text != "" {
			continue
		}
		original, found, err := s.originalOf(ctx, c)
		if err != nil {
			return uncheckedCopy(c.topic, err)
		} else if found {
			stops[c.source.Topic] = o.copyOf(c.topic, original)
		}
	}

	for _, list := range lists {
		for i := range list {
			list[i].stop.Reason = stops[list[i].source.Topic]
		}
	}
	return nil
}

func uncheckedCopy(topic string, err error) error {
	return fmt.Errorf("ingest: cannot check whether topic %s is a copy of one that was already read: %w", topic, err)
}

// copyOf returns why a topic must not be read. original has a Kafka only if it is being read beside the copy.
func (o *Options) copyOf(topic string, original Original) codes.Reason {
	switch {
	case original.Kafka != nil:
		return codes.Reasonf(codes.TopicCopied, "topic %s has records that connector %s has already counted from topic %s, or will: "+
			"to count each once, take topic %[1]s out of connector %[4]s with nyala apply, or remove that connector",
			topic, original.Source.Connector, original.Topic, o.Name)
	case original.Source.Connector != o.Name:
		return codes.Reasonf(codes.TopicCopied, "topic %s has records that connector %s has already counted from "+
			"topic %s: remove this connector, point that one at the copy, and run nyala connector seek %[2]s --to mirror",
			topic, original.Source.Connector, original.Topic)
	}
	return codes.Reasonf(codes.TopicCopied, "topic %s has records that were already read from topic %s with "+
		"the id %s: to continue right after them, run nyala connector seek %s --to mirror", topic, original.Topic, original.Source.Topic,
		o.Name)
}

// originalOf returns the partition whose records a candidate would read again.
func (s *session) originalOf(ctx context.Context, c candidate) (_ Original, found bool, _ error) {
	reader := newLogReader(s.client)
	for _, original := range s.options.Host.Positions().Originals(c.topic, c.source) {
		// Without a sum, a connector may read a copy beside an original that still exists.
		if !original.Counted && s.options.selects(original.Topic) {
			if ids, _, _ := kafka.TopicIDs(ctx, s.client, original.Topic); ids[original.Topic] == original.Source.Topic {
				continue
			}
		}

		in, err := reader.Bounds(ctx, c.topic, c.partition)
		if err != nil {
			return original, false, err
		}
		own := Log{Source: c.source, Topic: c.topic, Range: in}

		// The original's cluster may be down. That error matters only if the next check finds
		// nothing.
		copies, unchecked := reader.copiesOriginal(ctx, own, original)
		if copies {
			return original, true, nil
		}

		// A copy that has caught up has the last stored records. That shows even if the original is gone.
		match, err := reader.find(ctx, own, original.Tail)
		if len(match.Ends) > 0 && c.start <= match.Ends[len(match.Ends)-1] {
			original.Kafka = nil
			return original, true, nil
		}
		if err := cmp.Or(err, unchecked); err != nil {
			return original, false, err
		}
	}
	return Original{}, false, nil
}

// copiesOriginal reports whether a partition is a copy of one that is still being read. Wherever it starts, its
// future records would then be counted twice.
func (r *logReader) copiesOriginal(ctx context.Context, own Log, original Original) (bool, error) {
	if original.Kafka == nil || own.Empty() {
		return false, nil
	}
	client, err := original.Kafka.newClient()
	if err != nil {
		return false, err
	}
	defer client.Close()

	// The original may have been deleted, or its connector may point at another cluster by now.
	listing, cancel := context.WithTimeout(ctx, originalTimeout)
	defer cancel()
	topics, err := kadm.NewClient(client).ListTopics(listing, original.Topic)
	if err != nil {
		return false, fmt.Errorf("the Kafka cluster of connector %s: %w", original.Source.Connector, err)
	}
	topic := topics[original.Topic]
	if offsets.TopicID(topic.ID) != original.Source.Topic || int(original.Source.Partition) >= len(topic.Partitions) {
		return false, nil
	}

	theirs := newLogReader(client)
	in, err := theirs.Bounds(ctx, original.Topic, original.Source.Partition)
	if err != nil {
		return false, err
	}
	return r.newestAreIn(ctx, own, theirs, Log{Source: original.Source, Topic: original.Topic, Range: in})
}

// newestAreIn reports whether another partition has the newest records of own. An original has those of its
// mirror, however far that lags.
func (r *logReader) newestAreIn(ctx context.Context, own Log, theirs *logReader, other Log) (bool, error) {
	if own.Empty() || other.Empty() {
		return false, nil
	}
	tail, _, err := r.learn(ctx, own.Topic, own.Source, own.First, own.Next)
	if err != nil || tail.Empty() {
		return false, err
	}
	match, err := theirs.find(ctx, other, tail)
	return len(match.Ends) > 0, err
}

// Mirrors reports whether either of two partitions has the newest records of the other. other belongs to
// theirs.
func (l *Logs) Mirrors(ctx context.Context, own Log, theirs *Logs, other Log) (bool, error) {
	if found, err := l.reader.newestAreIn(ctx, own, theirs.reader, other); found || err != nil {
		return found, err
	}
	return theirs.reader.newestAreIn(ctx, other, l.reader, own)
}

// stopsAsNewCopy stops the owner before the first record that it stores, if its partition is a copy of one that is
// being counted. The partition may have been empty when it was assigned, as a new mirror is. After a seek, the
// operator has vouched for it.
func (w *worker) stopsAsNewCopy() bool {
	o := w.session.options
	if !w.mayBeCopy {
		return false
	}
	w.mayBeCopy = false
	if o.Run > 0 {
		return false
	}

	// A record that a sum has counted twice cannot be taken back, so the owner waits until Kafka
	// responds.
	reader := newLogReader(w.session.client)
	for _, original := range o.Host.Positions().Originals(w.topic, w.source) {
		if original.Kafka == nil {
			continue
		}
		found := false
		err := retry(w.ctx, func() error {
			in, err := reader.Bounds(w.ctx, w.topic, w.source.Partition)
			if err == nil {
				found, err = reader.copiesOriginal(w.ctx, Log{Source: w.source, Topic: w.topic, Range: in}, original)
			}
			if err != nil {
				w.setTransientError(uncheckedCopy(w.topic, err).Error())
			}
			return err
		})
		if err != nil {
			return true
		}

		w.setTransientError("")
		if found {
			w.failWith(Failed, failure{Reason: o.copyOf(w.topic, original)})
			return true
		}
	}
	return false
}
