package offsets

// Sources and segments, which identify the records that a log entry covers. Puts have their own
// sources, and a seek starts a run of new ones.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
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

// PutConnector is the connector of all sources of puts, so that one settings floor fences them all.
// Their topic identifies the sending node, and their partition is the operation of their rows.
const PutConnector = WriterPrefix + "#"

// PutEpoch is how far a node's process advances the position of a source of puts before it sends
// rows. That makes duplicates of the entries that an earlier process left in flight. Each row then
// takes one offset, so a position modulo PutEpoch is at least the number of rows put.
const PutEpoch = 1 << 40

// OfPuts reports whether s is a source of puts.
func (s Source) OfPuts() bool { return s.Connector == PutConnector }

// OfRebuild reports whether s is a source of the rows that a rebuild copies. That is a direct writer
// without a name, which no request can have.
func (s Source) OfRebuild() bool { return s.Connector == WriterPrefix }

// runMark separates a connector's name from its run. Names cannot contain it.
const runMark = "#"

// InRun returns a source as segments and ledgers name it during a run of its connector. The first
// run is 0. Checkpoints and settings floors use the plain name.
//
// Ledger positions thus never apply to another run. Resetting them instead would have to reach
// every sleeping tablet and recovered replica exactly once, and a missed one would drop rows.
func (s Source) InRun(run uint32) Source {
	if run > 0 {
		s.Connector += runMark + strconv.FormatUint(uint64(run), 10)
	}
	return s
}

// SplitRun is the inverse of InRun.
func (s Source) SplitRun() (plain Source, run uint32) {
	name, text, found := strings.Cut(s.Connector, runMark)
	if !found || !s.OfKafka() {
		return s, 0
	}
	number, _ := strconv.ParseUint(text, 10, 32) // InRun wrote it
	s.Connector = name
	return s, uint32(number)
}

// Plain returns the source without its run.
func (s Source) Plain() Source {
	s, _ = s.SplitRun()
	return s
}
