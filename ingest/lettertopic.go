package ingest

// Producing dead letters to the dead letter topic, and what that topic refuses.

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
)

// letterProducer produces dead letters to the topic for them.
//
// A topic refuses whole batches: a record that it does not take fails all others of its batch. So
// the letters of a refused batch are produced again, each alone. Only a letter that is then refused
// is changed: one that is too large goes without its content, and one whose timestamp is refused
// (Kafka's default is an hour ahead at most) goes with the present time.
type letterProducer struct {
	session *session
	mu      struct {
		sync.Mutex
		alone   []*topicLetter // to be produced one by one
		running bool           // the goroutine that produces them
		// timestamps at least this far ahead are refused; 0: none is known to be
		ahead  time.Duration
		behind time.Duration // likewise, for the past
	}
}

// topicLetter is a dead letter on its way to the topic. Its chunk waits for it.
type topicLetter struct {
	owner  *owner
	chunk  *chunk
	record *kgo.Record
}

// recordErrors are the errors of a batch that a single record may cause.
var recordErrors = []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidTimestamp, kerr.InvalidRecord}

// letterTimeout is how long the topic may take for a letter. The client's RecordDeliveryTimeout
// counts from the record's timestamp, so it would give up every letter of an older record at once.
const letterTimeout = 30 * time.Second

// produce sends a letter. If it is given up, the owner begins again at its checkpoint, so the
// record is read once more, and the status says why.
func (p *letterProducer) produce(l *topicLetter) {
	if p.refuses(l.record.Timestamp) {
		l.record = stampedNow(l.record, time.Now())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.owner.ctx), letterTimeout)
	p.session.client.Produce(ctx, l.record, func(_ *kgo.Record, err error) {
		cancel()
		if slices.ContainsFunc(recordErrors, func(s error) bool { return errors.Is(err, s) }) && p.queue(l) {
			return
		}
		l.done(err)
	})
}

// done is called once for each letter.
func (l *topicLetter) done(err error) {
	s, at := l.owner.session, topicPartition{l.owner.topic, l.owner.source.Partition}
	about := subject{"dead letter topic", at}
	switch {
	case err == nil:
		s.connector.notice(about, "")
	case s.ctx.Err() == nil:
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no answer within %s", letterTimeout)
		}
		s.connector.notice(about, fmt.Sprintf("dead letter topic %s: %v; partition %s/%d waits until it takes the record of offset %s",
			l.record.Topic, err, at.topic, at.partition, headerOf(l.record, connectHeader+"offset")))
		l.owner.beginAgain()
	}
	l.owner.attempted(WorkDeadLetter, err)
	l.chunk.release(err == nil)
}

// queue leaves a letter to produceAlone. It returns false if the session ends.
func (p *letterProducer) queue(l *topicLetter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.running && !p.session.spawn(p.produceAlone) {
		return false
	}
	p.mu.running = true
	p.mu.alone = append(p.mu.alone, l)
	return true
}

// produceAlone produces the queued letters one by one. It has a client of its own that holds one
// record at a time, because the session's would put several letters into one batch again.
func (p *letterProducer) produceAlone() {
	o := p.session.options
	client, err := kgo.NewClient(append(o.Kafka.clientOptions(), kgo.WithContext(p.session.ctx), kgo.MaxBufferedRecords(1), kgo.ProducerLinger(0),
		kgo.WithLogger(clientLogger{o.Logger}))...)
	if err == nil {
		defer client.Close()
		defer context.AfterFunc(p.session.ctx, client.Close)() // what is under way then fails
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

// fit produces a letter alone, and again without what the topic refuses of it.
func (p *letterProducer) fit(client *kgo.Client, l *topicLetter) error {
	for stripped, stamped := false, p.refuses(l.record.Timestamp); ; {
		if stamped && headerOf(l.record, stampHeader) == "" {
			l.record = stampedNow(l.record, time.Now())
		}
		// A record that has failed has marks of its client and cannot be given to another one.
		l.record = &kgo.Record{Topic: l.record.Topic, Key: l.record.Key, Value: l.record.Value, Timestamp: l.record.Timestamp, Headers: l.record.Headers}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(l.owner.ctx), letterTimeout)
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

// learn remembers how far from now a refused timestamp is. Letters that are as far off are then
// changed before they are refused.
func (p *letterProducer) learn(refused time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d := time.Until(refused); d > 0 && (p.mu.ahead == 0 || d < p.mu.ahead) {
		p.mu.ahead = d
	} else if d < 0 && (p.mu.behind == 0 || -d < p.mu.behind) {
		p.mu.behind = -d
	}
}

// refuses tells whether the topic does not take a timestamp, or the client cannot send it: the
// client counts nanoseconds, and a time beyond their range would become another one.
func (p *letterProducer) refuses(stamp time.Time) bool {
	if !stamp.Equal(time.Unix(0, stamp.UnixNano())) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	d := time.Until(stamp)
	return p.mu.ahead > 0 && d >= p.mu.ahead || p.mu.behind > 0 && -d >= p.mu.behind
}

func headerOf(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// letterTopicBytesMax bounds a record for the dead letter topic: the client's limit of a batch,
// less room for the headers.
const letterTopicBytesMax = 900_000

// connectStages are the stages by their names in Kafka Connect.
var connectStages = map[string]string{"decode": "VALUE_CONVERTER", "route": "TASK_PUT"}

// letterRecord makes the record for the dead letter topic. It has the record's own headers and
// behind them those of Kafka Connect, with text as values. A record that is too large for the topic
// goes without its key, value and headers, which nyala.dead_letters has.
func (o *owner) letterRecord(topic string, r *kgo.Record, why *refusal) *kgo.Record {
	out := &kgo.Record{Topic: topic, Timestamp: r.Timestamp}
	if kafkaBytes(r) <= letterTopicBytesMax {
		out.Key, out.Value = clone(r.Key), clone(r.Value)
		for _, h := range r.Headers {
			out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: clone(h.Value)})
		}
	} else {
		out.Headers = append(out.Headers, leftOut(kafkaBytes(r)))
	}
	for _, h := range [][2]string{
		{"topic", r.Topic},
		{"partition", strconv.Itoa(int(r.Partition))},
		{"offset", strconv.FormatInt(r.Offset, 10)},
		{"connector.name", o.source.Connector},
		{"task.id", strconv.Itoa(int(r.Partition))},
		{"stage", connectStages[why.stage]},
		{"class.name", "nyala." + why.stage},
		{"exception.class.name", "nyala.BadRecord"},
		{"exception.message", why.message},
		{"exception.stacktrace", ""},
	} {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: connectHeader + h[0], Value: []byte(h[1])})
	}
	return out
}

const connectHeader = "__connect.errors."

// leftOut is the header that marks a record without its own key, value and headers.
func leftOut(bytes int) kgo.RecordHeader {
	return kgo.RecordHeader{Key: "nyala.left_out.bytes", Value: []byte(strconv.Itoa(bytes))}
}

// bare is the record without its own key, value and headers.
func bare(r *kgo.Record) *kgo.Record {
	out := &kgo.Record{Topic: r.Topic, Timestamp: r.Timestamp, Headers: []kgo.RecordHeader{leftOut(kafkaBytes(r))}}
	for _, h := range r.Headers {
		if strings.HasPrefix(h.Key, connectHeader) || h.Key == stampHeader {
			out.Headers = append(out.Headers, h)
		}
	}
	return out
}

// stampHeader keeps the timestamp of a record that the topic did not take with it, in milliseconds
// since 1970.
const stampHeader = "nyala.timestamp.ms"

// stampedNow is the record with the present time. Its own is in a header.
func stampedNow(r *kgo.Record, now time.Time) *kgo.Record {
	own := kgo.RecordHeader{Key: stampHeader, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)}
	return &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Timestamp: now, Headers: append(slices.Clip(r.Headers), own)}
}

func clone(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append([]byte{}, b...)
}
