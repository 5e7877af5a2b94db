package offsets

// Sources and segments, which identify the records that a log entry covers.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"strings"
)

// MaxConnector is the maximum length in bytes of an encodable connector name. Configurations and
// requests with longer names are rejected.
const MaxConnector = 512

// TopicID is Kafka's id of a topic. A topic that is deleted and recreated gets a new one. The zero
// value means no topic.
type TopicID [16]byte

// String formats the id as Kafka's tools do: URL-safe base64 without padding.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Source is a stream of numbered records. It uses the topic's id rather than its name, because a
// recreated topic restarts at offset zero and is therefore a different source. A direct writer has
// the connector "writer:NAME", no topic, and partition 0.
type Source struct {
	Connector string
	Topic     TopicID
	Partition int32
}

// WriterPrefix is the prefix of a direct writer's connector name.
const WriterPrefix = "writer:"

// OfKafka reports whether s is a Kafka partition. The other sources, direct writers and dead letter
// replays, have no checkpoints. Their names contain a colon, which a connector's name cannot.
func (s Source) OfKafka() bool { return !strings.Contains(s.Connector, ":") }

// Compare orders sources by connector, topic id and partition. All iterations and encodings use
// this order.
func (s Source) Compare(o Source) int {
	return cmp.Or(strings.Compare(s.Connector, o.Connector), bytes.Compare(s.Topic[:], o.Topic[:]), cmp.Compare(s.Partition, o.Partition))
}

// String formats s for messages, as connector/topic id/partition.
func (s Source) String() string {
	if s.Topic == (TopicID{}) {
		return fmt.Sprintf("%s/%d", s.Connector, s.Partition)
	}
	return fmt.Sprintf("%s/%s/%d", s.Connector, s.Topic, s.Partition)
}

// Range is the half-open interval of offsets [First, Next). It is empty if Next <= First.
type Range struct{ First, Next int64 }

// Empty reports whether no offset lies in r.
func (r Range) Empty() bool { return r.Next <= r.First }

// String formats r for messages.
func (r Range) String() string { return fmt.Sprintf("[%d,%d)", r.First, r.Next) }

// Segment is the range of a source's offsets that an entry covers: the entry contains every record
// in the range that belongs to its tablet. The segments that an owner sends to a tablet are
// contiguous, even across records that belong to other tablets, so the tablet can verify that
// nothing is missing.
type Segment struct {
	Source Source
	// Start is the checkpoint at which the owner started. Everything below it is already decided,
	// so an owner's first segment may begin there even if the tablet has never seen the source.
	Start int64
	// Settings is the settings version under which the owner assigned records to the tablet, or 0
	// for a source without settings.
	Settings uint32
	Range
}

// validate rejects segments that a correct owner never sends. In particular, an owner never sends
// offsets below its start, because records below the source's start offset must never be in the
// table.
func (g Segment) validate() error {
	if g.Start < 0 || g.First < g.Start || g.Next < g.First {
		return fmt.Errorf("offsets: source %s: segment %s with start %d, want 0 <= start <= first <= next: %w",
			g.Source, g.Range, g.Start, ErrMalformed)
	}
	return nil
}
