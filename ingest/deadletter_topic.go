package ingest

// Producing to the dead letter topic, and handling the records that it rejects.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/ingest/internal/kafka"
)

// deadLetterProducer produces dead letters to the dead letter topic.
//
// A topic rejects entire batches: one invalid record fails all others in its batch. So the dead
// letters of a rejected batch are produced again, one at a time. Only one that is still rejected is
// modified: if it is too large it loses its content, and if its timestamp is rejected (by default,
// Kafka allows an hour ahead) it gets the current time.
type deadLetterProducer struct {
	session *session
	mu      struct {
		sync.Mutex
		alone   []*pendingDeadLetter // to be produced one at a time
		running bool                 // the goroutine that produces them is running
		// timestamps at least this far ahead are rejected; 0: no known limit
		ahead  time.Duration
		behind time.Duration // likewise, for the past
	}
}

// pendingDeadLetter is a dead letter that is being produced to the topic. Its chunk waits for it.
type pendingDeadLetter struct {
	owner  *owner
	chunk  *chunk
	record *kgo.Record
}

// recordErrors are the batch errors that a single record can cause.
var recordErrors = []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidTimestamp, kerr.InvalidRecord}

// deadLetterTimeout bounds producing one dead letter. The client's RecordDeliveryTimeout counts
// from the record's timestamp, so it would immediately fail the dead letter of any old record.
const deadLetterTimeout = 30 * time.Second

// produce sends a dead letter. On failure the status shows the error, and the owner restarts from
// its checkpoint, so the record is read again.
func (p *deadLetterProducer) produce(l *pendingDeadLetter) {
	if p.rejects(l.record.Timestamp) {
		l.record = stampedNow(l.record, time.Now())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.owner.ctx), deadLetterTimeout)
	p.session.client.Produce(ctx, l.record, func(_ *kgo.Record, err error) {
		cancel()
		if slices.ContainsFunc(recordErrors, func(s error) bool { return errors.Is(err, s) }) {
			if queued := p.queue(l); queued {
				return
			}
		}
		l.done(err)
	})
}

// done is called once for each dead letter.
func (l *pendingDeadLetter) done(err error) {
	s := l.owner.session
	at := topicPartition{l.owner.topic, l.owner.source.Partition}
	about := subject{"dead letter topic", at}
	switch {
	case err == nil:
		s.connector.notice(about, "")
	case s.ctx.Err() == nil:
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no response within %s", deadLetterTimeout)
		}
		s.connector.notice(about,
			fmt.Sprintf("dead letter topic %s: %v; partition %s/%d is blocked until the topic accepts the record at offset %s",
				l.record.Topic, err, at.topic, at.partition, headerOf(l.record, connectHeader+"offset")))
		l.owner.requestRestart()
	}
	l.owner.attempted(WorkDeadLetter, err)
	l.chunk.release(err == nil)
}

// queue passes a dead letter to produceAlone. It returns false if the session is closing.
func (p *deadLetterProducer) queue(l *pendingDeadLetter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.running && !p.session.spawn(p.produceAlone) {
		return false
	}
	p.mu.running = true
	p.mu.alone = append(p.mu.alone, l)
	return true
}

// produceAlone produces the queued dead letters one at a time. It uses its own client, which
// buffers a single record, because the session's client would batch them again.
func (p *deadLetterProducer) produceAlone() {
	o := p.session.options
	client, err := o.Kafka.newClient(kgo.WithContext(p.session.ctx), kgo.MaxBufferedRecords(1), kgo.ProducerLinger(0),
		kafka.LogTo(o.Logger))
	if err == nil {
		defer client.Close()
		defer context.AfterFunc(p.session.ctx, client.Close)() // fails in-flight requests
	}
	for {
		p.mu.Lock()
		if len(p.mu.alone) == 0 {
			p.mu.running, p.mu.alone = false, nil
			p.mu.Unlock()
			return
		}
		l := p.mu.alone[0]
		p.mu.alone = p.mu.alone[1:]
		p.mu.Unlock()
		if err == nil {
			l.done(p.fit(client, l))
		} else {
			l.done(err)
		}
	}
}

// fit produces a single dead letter, and retries without the parts that the topic rejects.
func (p *deadLetterProducer) fit(client *kgo.Client, l *pendingDeadLetter) error {
	for stripped, stamped := false, p.rejects(l.record.Timestamp); ; {
		if stamped && headerOf(l.record, stampHeader) == "" {
			l.record = stampedNow(l.record, time.Now())
		}
		// A failed record carries state of its client, and cannot be passed to another one.
		l.record = &kgo.Record{Topic: l.record.Topic, Key: l.record.Key, Value: l.record.Value, Timestamp: l.record.Timestamp,
			Headers: l.record.Headers}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(l.owner.ctx), deadLetterTimeout)
		err := client.ProduceSync(ctx, l.record).FirstErr()
		cancel()
		switch large := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge); {
		case large && !stripped:
			l.record, stripped = bare(l.record), true
		case errors.Is(err, kerr.InvalidTimestamp) && !stamped:
			p.learn(l.record.Timestamp)
			stamped = true
		default:
			return err
		}
	}
}

// learn records how far a rejected timestamp is from now. Later dead letters that are at least as
// far off are restamped before they are sent.
func (p *deadLetterProducer) learn(rejected time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d := time.Until(rejected); d > 0 && (p.mu.ahead == 0 || d < p.mu.ahead) {
		p.mu.ahead = d
	} else if d < 0 && (p.mu.behind == 0 || -d < p.mu.behind) {
		p.mu.behind = -d
	}
}

// rejects reports whether the topic rejects a timestamp or the client cannot send it. The client
// counts nanoseconds, so a time outside their range would overflow.
func (p *deadLetterProducer) rejects(stamp time.Time) bool {
	if !stamp.Equal(time.Unix(0, stamp.UnixNano())) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	d := time.Until(stamp)
	return (p.mu.ahead > 0 && d >= p.mu.ahead) || (p.mu.behind > 0 && -d >= p.mu.behind)
}

func headerOf(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// deadLetterBytesMax bounds a record for the dead letter topic: the client's batch limit, minus
// space for the headers.
const deadLetterBytesMax = 900_000

// connectStages maps stages to their names in Kafka Connect.
var connectStages = map[string]string{"decode": "VALUE_CONVERTER", "route": "TASK_PUT"}

// deadLetterRecord builds the record for the dead letter topic. It has the original headers,
// followed by Kafka Connect's error headers with text values. A record that is too large for the
// topic loses its key, value and headers, which remain in nyala.dead_letters.
func (o *owner) deadLetterRecord(topic string, r *kgo.Record, why *convert.Rejection) *kgo.Record {
	out := &kgo.Record{Topic: topic, Timestamp: r.Timestamp}
	if convert.KafkaBytes(r) <= deadLetterBytesMax {
		out.Key, out.Value = slices.Clone(r.Key), slices.Clone(r.Value)
		for _, h := range r.Headers {
			out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: slices.Clone(h.Value)})
		}
	} else {
		out.Headers = append(out.Headers, leftOut(convert.KafkaBytes(r)))
	}
	for _, h := range [][2]string{
		{"topic", r.Topic},
		{"partition", strconv.Itoa(int(r.Partition))},
		{"offset", strconv.FormatInt(r.Offset, 10)},
		{"connector.name", o.source.Connector},
		{"task.id", strconv.Itoa(int(r.Partition))},
		{"stage", connectStages[why.Stage]},
		{"class.name", "nyala." + why.Stage},
		{"exception.class.name", "nyala.BadRecord"},
		{"exception.message", why.Message},
		{"exception.stacktrace", ""},
	} {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: connectHeader + h[0], Value: []byte(h[1])})
	}
	return out
}

const connectHeader = "__connect.errors."

// leftOut returns the header that marks a record whose key, value and headers were removed.
func leftOut(bytes int) kgo.RecordHeader {
	return kgo.RecordHeader{Key: "nyala.left_out.bytes", Value: []byte(strconv.Itoa(bytes))}
}

// bare returns the record without its original key, value and headers.
func bare(r *kgo.Record) *kgo.Record {
	out := &kgo.Record{Topic: r.Topic, Timestamp: r.Timestamp, Headers: []kgo.RecordHeader{leftOut(convert.KafkaBytes(r))}}
	for _, h := range r.Headers {
		if strings.HasPrefix(h.Key, connectHeader) || h.Key == stampHeader {
			out.Headers = append(out.Headers, h)
		}
	}
	return out
}

// stampHeader holds a record's original timestamp if the topic rejected it, in milliseconds since
// 1970.
const stampHeader = "nyala.timestamp.ms"

// stampedNow returns the record with the current time, and its original timestamp in a header.
func stampedNow(r *kgo.Record, now time.Time) *kgo.Record {
	own := kgo.RecordHeader{Key: stampHeader, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)}
	return &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Timestamp: now, Headers: append(slices.Clip(r.Headers), own)}
}
