package ingest

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
)

// A missing topic is reported, alone or among others, and is read once it exists.
func TestTopicsThatAreAbsent(t *testing.T) {
	for name, topics := range map[string][]string{"alone": {"later"}, "among others": {"app", "later"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, map[string]int32{"app": 2})
				n := w.connector(func(o *setup) { o.Topics = topics })
				var absent []AbsentTopic
				w.await("the topic is named", func() bool { absent = n.Status().Survey.Absent; return len(absent) > 0 })
				if len(absent) != 1 || absent[0].Topic != "later" || !strings.Contains(absent[0].Why, "Kafka has no topic of this name") {
					t.Errorf("got %+v", absent)
				}
				if _, err := kadm.NewClient(w.admin).CreateTopic(context.Background(), 1, 1, nil, "later"); err != nil {
					t.Fatal(err)
				}
				w.produce("later", 0, 0, 10)
				began := time.Now()
				w.awaitRows(10)
				if took := time.Since(began); took > 45*time.Second {
					t.Errorf("a new topic was read after %s", took)
				}
				w.await("the topic is named no longer", func() bool { return len(n.Status().Survey.Absent) == 0 })
			})
		})
	}
}

func TestPatternThatMatchesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		n := w.connector(func(o *setup) { o.Topics, o.TopicsRegex = nil, "^events-.*" })
		w.await("the pattern is named", func() bool { return len(n.Status().Survey.Absent) == 1 })
		if a := n.Status().Survey.Absent[0]; a.Topic != "^events-.*" || !strings.Contains(a.Why, "topics_regex") {
			t.Errorf("got %+v", a)
		}
		m := w.connector(func(o *setup) { o.Group, o.Topics, o.TopicsRegex = "other", nil, ".*ap.*" })
		w.await("both partitions are read", func() bool { return len(m.Status().Partitions) == 2 })
		if a := m.Status().Survey.Absent; len(a) != 0 {
			t.Errorf("got %+v", a)
		}
	})
}

// A console consumer joins the group. It is reported, and its partitions count in the lag, with
// their age.
func TestPartitionsThatOthersRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 4})
		for p := range int32(4) {
			w.produce("app", p, 0, 10)
		}
		n := w.connector(func(o *setup) { o.Kafka.ClientID, o.Members = "nyala-n1", []string{"nyala-n1", "nyala-n2"} })
		w.awaitRows(40)
		w.await("no partition is unread", func() bool { s := n.Status().Survey; return !s.At.IsZero() && len(s.Unread) == 0 })
		other, err := kgo.NewClient(kgo.SeedBrokers(w.cluster.ListenAddrs()...), kgo.Dialer(w.net.DialContext),
			kgo.ClientID("console-consumer"),
			kgo.ConsumerGroup("nyala-app"), kgo.ConsumeTopics("app"), kgo.Balancers(kgo.CooperativeStickyBalancer()))
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		w.await("it has partitions", func() bool { return len(n.Status().Partitions) == 2 })
		began := time.Now()
		for p := range int32(4) {
			w.produce("app", p, 10, 5)
		}
		time.Sleep(time.Minute)
		unread := n.Status().Survey.Unread
		if len(unread) != 2 {
			t.Fatalf("got %+v, want 2 unread partitions", unread)
		}
		for _, p := range unread {
			records, seconds := p.Lag(time.Now())
			if !strings.HasPrefix(p.Reader, "client console-consumer at ") || !p.Counted {
				t.Errorf("got %+v", p)
			}
			if want := time.Since(began).Seconds(); p.End != 15 || records != 5 || seconds < want-1 {
				t.Errorf("partition %d: got %d records and %.0f s, want 5 and %.0f s: %+v",
					p.Partition, records, seconds, want, p)
			}
		}
	})
}

// An unknown lag is never 0, because a client that waits for 0 would assume that the rows are
// complete.
func TestLagIsNotKnownYet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		w.produce("app", 0, 0, 100)
		w.setDown(true)
		n := w.connector()
		time.Sleep(90 * time.Second)
		if s := n.Status(); s.State != Starting || !s.LagUnknown || s.LagRecords < 1 || s.LagSeconds < 89 {
			t.Errorf("got %+v", s)
		}
		w.setDown(false)
		for began := time.Now(); len(w.rows("events")) < 100; {
			if time.Since(began) > 2*time.Minute {
				t.Fatalf("%d of 100 rows came: %+v", len(w.rows("events")), n.Status())
			}
			if s := n.Status(); s.LagRecords == 0 {
				t.Fatalf("the lag is 0 with %d of 100 rows: %+v", len(w.rows("events")), s)
			}
			time.Sleep(time.Millisecond)
		}
		w.await("the lag is 0", func() bool { s := n.Status(); return !s.LagUnknown && s.LagRecords == 0 && s.LagSeconds == 0 })
	})
}

func TestRecentRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recentCounts
		for range 3 {
			r.countRecords(100)
			r.countRejection(&convert.Rejection{Stage: "decode", Code: "bad_type", Message: "column a"})
			r.countRejection(&convert.Rejection{Stage: "decode", Code: "bad_type", Message: "column b"})
			r.countRejection(&convert.Rejection{Stage: "route", Code: "range_refused", Message: "no range"})
			time.Sleep(time.Minute)
		}
		got := r.snapshot()
		if got.Records != 300 || got.Refused != 9 || len(got.Refusals) != 2 ||
			got.Refusals[0] != (Refusal{Letter{"decode", "bad_type"}, 6, "column a"}) {
			t.Errorf("got %+v", got)
		}
		time.Sleep(RecentSpan)
		if got := r.snapshot(); got.Records != 0 || got.Refused != 0 || len(got.Refusals) != 0 {
			t.Errorf("after %s: got %+v", RecentSpan, got)
		}
	})
}
