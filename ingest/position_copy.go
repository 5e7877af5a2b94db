package ingest

// Finding stored records in a copy of their partition, such as a mirror.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/codes"
	"nyala/offsets"
)

// A search continues after a match, because a mirror that restarts copies its last records again.
// MirrorMaker saves its progress once a minute.
const (
	// searchSpan and searchNewer end a search: after this many consecutive records that are this much
	// newer than all stored ones.
	searchSpan  = 2 * time.Minute
	searchNewer = 1000
	// searchBeyond ends it this many offsets after a match, for a busy partition.
	searchBeyond = 1 << 20
)

// Match is what a partition has of some stored records.
type Match struct {
	offsets.Found
	// Since is an estimate for a log that lacks the stored records. It is the offset that best separates
	// the records that are as old as those from the newer ones, so a stray timestamp does not move it.
	Since int64
	// Surplus is the result of Logs.Surplus for the match. Find leaves it 0.
	Surplus int64
}

// Find searches a partition for the records of a tail. An empty one has only a time, which gives an
// estimate. Unlike the other methods, Find is safe for concurrent use.
func (l *Logs) Find(ctx context.Context, p Log, tail offsets.Tail) (Match, error) {
	return l.reader.find(ctx, p, tail)
}

func (r *logReader) find(ctx context.Context, log Log, tail offsets.Tail) (Match, error) {
	// The records before the tail's first timestamp cannot match, so the broker's time index skips them.
	var match Match
	from := log.First
	since := tail.From()
	if tail.Empty() {
		since = tail.Latest + 1
	}
	if since > 0 {
		var err error
		if from, err = r.FirstSince(ctx, log.Topic, log.Source.Partition, since); err != nil {
			return match, err
		} else if from < 0 {
			from = log.Next
		}
	}
	search := offsets.NewSearch(tail, from <= log.First, time.Now().Add(searchSpan).UnixMilli())
	log.First = max(log.First, from)
	match.Since = log.First
	if tail.Empty() {
		return match, nil
	}

	// One pass serves both the search and the estimate. The estimate moves past a record only when
	// the older records have made up for all newer ones before it.
	surplus := 0 // by how many the newer records outnumber the older ones since match.Since
	newer := 0   // consecutive records that are searchSpan newer than all stored ones
	err := r.Read(ctx, log, func(records []*kgo.Record) bool {
		for _, record := range records {
			if record.Attrs.IsControl() {
				continue
			}
			found := fingerprint(record)
			search.Add(found)
			switch {
			case found.Time > tail.Until():
				surplus++
			case surplus > 0:
				surplus--
			default:
				match.Since = found.Offset + 1
			}
			newer++
			if found.Time <= tail.Latest+searchSpan.Milliseconds() {
				newer = 0
			}
		}
		ends := search.Found().Ends
		return newer < searchNewer && (len(ends) == 0 || records[len(records)-1].Offset < ends[0]+searchBeyond)
	})
	match.Found = search.Found()
	return match, err
}

// Surplus returns by how many records a partition exceeds a tail's window before an offset. It counts equal
// records once, so that a mirror which has repeated some does not seem to have foreign ones. It is safe for
// concurrent use.
func (l *Logs) Surplus(ctx context.Context, p Log, tail offsets.Tail, next int64) (int64, error) {
	window := tail.Windows[0]
	if window.Records == 0 {
		return 0, nil
	}
	from, err := l.reader.FirstSince(ctx, p.Topic, p.Source.Partition, window.From)
	if err != nil || from < 0 {
		return 0, err
	}
	p.First, p.Next = from, next
	distinct := map[uint64]bool{}
	err = l.reader.Read(ctx, p, func(records []*kgo.Record) bool {
		for _, record := range records {
			if at := record.Timestamp.UnixMilli(); !record.Attrs.IsControl() && at >= window.From && at <= tail.Latest {
				distinct[fingerprint(record).Hash] = true
			}
		}
		return int64(len(distinct)) <= window.Records+searchBeyond
	})
	return max(int64(len(distinct))-window.Records, 0), err
}

// Stretches reads the data records of a partition from an offset on. It calls visit with the
// fingerprint of all records so far, and the offset after them, until visit returns false.
func (l *Logs) Stretches(ctx context.Context, p Log, from int64, visit func(all offsets.Stretch, next int64) (more bool)) error {
	var all offsets.Stretch
	p.First = from
	return l.reader.Read(ctx, p, func(records []*kgo.Record) bool {
		for _, record := range records {
			if record.Attrs.IsControl() {
				continue
			}
			all.Add(fingerprint(record))
			if !visit(all, record.Offset+1) {
				return false
			}
		}
		return true
	})
}

// Unselected lists the partitions of the topics that the connector does not read, and whose names are
// wanted.
func (l *Logs) Unselected(ctx context.Context, wanted func(topic string) bool) ([]Log, error) {
	topics, err := l.admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics: %w", err)
	}
	maps.DeleteFunc(topics, func(name string, t kadm.TopicDetail) bool {
		return t.Err != nil || l.options.selects(name) || !wanted(name)
	})
	return l.partitionsOf(ctx, topics)
}

// precedingTopic returns a copy whose backlog is older than the owner's records, or "".
func (o *owner) precedingTopic() string {
	options := o.session.options
	for _, topic := range options.Host.Positions().Precedes(o.source) {
		if options.selects(topic) {
			return topic
		}
	}
	return ""
}

func awaitingCopy(topic string) subject {
	return subject{what: "waiting for the copy of a topic", topicPartition: topicPartition{topic: topic}}
}

// stopsForCopy stops the owner while the older records of a copy are being read. If it waited instead,
// its queue would hold the memory that those need. restartStopped restarts it.
func (w *worker) stopsForCopy() bool {
	topic := w.precedingTopic()
	if topic == "" {
		return false
	}
	w.stop()
	why := fmt.Sprintf("waits until the older records of topic %s are read, which were produced before the failover", topic)
	w.setTransientError(why)
	w.session.connector.notice(awaitingCopy(w.topic), "topic "+w.topic+" "+why)
	w.session.command(command{kind: pausePartition, owner: w.owner})
	w.awaitsCopy.Store(true)
	return true
}

// stopsAtLateCopy stops the owner at a record that the table may already have. The connector has moved
// to a mirror that lacked the last stored records, and the mirror may now be copying them after all.
func (w *worker) stopsAtLateCopy(r *kgo.Record) bool {
	w.storedUntil = math.MinInt64
	if until, lags := w.session.options.Host.Positions().Lagging(w.source); lags {
		w.storedUntil = until
	}
	if !w.mayBeStored(r) {
		return false
	}
	w.failWith(Failed, failure{Reason: codes.Reasonf(codes.TopicCopied, "the record at offset %d is as old as those that the mirror "+
		"lacked when the connector moved here, so the table may already have it: to continue after the stored records, run nyala "+
		"connector seek %s --to mirror", r.Offset, w.source.Connector)})
	return true
}

func (w *worker) mayBeStored(r *kgo.Record) bool {
	return w.storedUntil != math.MinInt64 && !r.Attrs.IsControl() && r.Timestamp.UnixMilli() <= w.storedUntil
}
