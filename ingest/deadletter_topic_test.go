package ingest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deadLetterRecords reads n records of the dead letter topic, keyed by their original offset.
func (w *world) deadLetterRecords(n int) map[string]*kgo.Record {
	w.t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(w.cluster.ListenAddrs()...), kgo.Dialer(w.net.DialContext), kgo.ConsumeTopics("letters"))
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out := map[string]*kgo.Record{}
	for len(out) < n && ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { out[headerOf(r, connectHeader+"offset")] = r })
	}
	return out
}

// rejectFuture lets the dead letter topic reject batches with a timestamp more than an hour ahead,
// as Kafka does by default.
func (w *world) rejectFuture() {
	w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidTimestamp, Topic: "letters", Count: -1,
		When: func(r kmsg.Request) bool {
			for _, t := range r.(*kmsg.ProduceRequest).Topics {
				for _, p := range t.Partitions {
					const maxTimestamp = 35 // its offset in a batch
					if len(p.Records) > maxTimestamp+8 &&
						time.UnixMilli(int64(binary.BigEndian.Uint64(p.Records[maxTimestamp:]))).After(time.Now().Add(time.Hour)) {
						return true
					}
				}
			}
			return false
		}})
}

// TestDeadLetterWithFutureTimestamp mixes in bad records from a producer with a wrong clock. They
// reach the topic with an acceptable timestamp, and their own in a header. The others are
// unchanged.
func TestDeadLetterWithFutureTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1, "letters": 1})
		now := time.Now().Truncate(time.Millisecond)
		stamps := []time.Time{now.Add(-time.Minute), now.Add(48 * time.Hour), now.Add(-time.Second), now.Add(48 * time.Hour),
			now.AddDate(200, 0, 0)}
		for _, at := range stamps {
			w.produceRecords(&kgo.Record{Topic: "app", Value: []byte("garbage"), Timestamp: at})
		}
		w.rejectFuture()
		w.connector(func(o *setup) { o.DeadLetterTopic = "letters" })
		w.checkpointed(map[int32]int64{0: int64(len(stamps))})
		letters := w.deadLetterRecords(len(stamps))
		for i, at := range stamps {
			r := letters[strconv.Itoa(i)]
			own := ""
			if r == nil {
				t.Fatalf("dead letter %d is missing", i)
			}
			if at.After(now) {
				own = strconv.FormatInt(at.UnixMilli(), 10)
			}
			if got := headerOf(r, stampHeader); got != own {
				t.Errorf("dead letter %d: header %s is %q, want %q", i, stampHeader, got, own)
			}
			if own == "" && !r.Timestamp.Equal(at) {
				t.Errorf("dead letter %d: stamped %s, want %s", i, r.Timestamp, at)
			}
			if string(r.Value) != "garbage" {
				t.Errorf("dead letter %d: value %q", i, r.Value)
			}
		}
	})
}

// TestDeadLettersOfLargeBatchKeepTheirContent sends dead letters that fit the topic individually
// but not together. Only one that is too large by itself loses its content.
func TestDeadLettersOfLargeBatchKeepTheirContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1, "letters": 1},
			kfake.BrokerConfigs(map[string]string{"message.max.bytes": fmt.Sprint(2 << 20)}))
		if _, err := kadm.NewClient(w.admin).AlterTopicConfigs(context.Background(),
			[]kadm.AlterConfig{{Name: "max.message.bytes", Value: kadm.StringPtr("100000")}}, "letters"); err != nil {
			t.Fatal(err)
		}
		const n, large = 30, 17
		random := rand.NewChaCha8([32]byte{1})
		var records []*kgo.Record
		for i := range n {
			size := 9_000
			if i == large {
				size = 200_000
			}
			text := make([]byte, size)
			_, _ = random.Read(text) // does not compress
			records = append(records, &kgo.Record{Topic: "app", Value: text})
		}
		w.produceRecords(records...)
		w.connector(func(o *setup) { o.DeadLetterTopic = "letters" })
		w.checkpointed(map[int32]int64{0: n})
		letters := w.deadLetterRecords(n)
		for i, want := range records {
			r := letters[strconv.Itoa(i)]
			if r == nil {
				t.Fatalf("dead letter %d is missing", i)
			}
			if i == large {
				if r.Value != nil || headerOf(r, "nyala.left_out.bytes") == "" {
					t.Errorf("the large dead letter has %d bytes", len(r.Value))
				}
			} else if !bytes.Equal(r.Value, want.Value) {
				t.Errorf("dead letter %d: %d bytes, want %d", i, len(r.Value), len(want.Value))
			}
		}
	})
}

// TestRejectingDeadLetterTopicIsReported checks that the status reports the problem for as long as
// it lasts, and the log once.
func TestRejectingDeadLetterTopicIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1, "letters": 1})
		logged := &logBuffer{}
		w.logger = slog.New(slog.NewTextHandler(logged, nil))
		w.produceRecords(&kgo.Record{Topic: "app", Value: []byte("garbage")})
		w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TopicAuthorizationFailed, Topic: "letters", Count: -1})
		n := w.connector(func(o *setup) { o.DeadLetterTopic = "letters" })
		w.await("a reason", func() bool { return strings.Contains(n.Status().Reason, "TOPIC_AUTHORIZATION_FAILED") })
		for range 60 {
			time.Sleep(time.Second)
			if r := n.Status().Reason; !strings.HasPrefix(r, "dead letter topic letters: TOPIC_AUTHORIZATION_FAILED") {
				t.Fatalf("reason: %q", r)
			}
		}
		n.stop()
		if lines := strings.Count(logged.text.String(), `msg="dead letter topic"`); lines != 1 {
			t.Errorf("it was worth %d lines of the log:\n%s", lines, logged.text.String())
		}
	})
}

// TestDeadLetterWithOverflowingTimestamp uses timestamps that the client cannot send, such as
// microseconds that were read as milliseconds.
func TestDeadLetterWithOverflowingTimestamp(t *testing.T) {
	p := &deadLetterProducer{}
	for ms, want := range map[int64]bool{-1: false, 0: false, time.Now().UnixMilli(): false, time.Now().UnixMicro(): true,
		-time.Now().UnixMicro(): true, math.MaxInt64: true} {
		if got := p.rejects(time.UnixMilli(ms)); got != want {
			t.Errorf("%d ms: got %t, want %t", ms, got, want)
		}
	}
}
