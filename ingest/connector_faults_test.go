package ingest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/offsets"
	"nyala/store/schema"
)

// TestOutOfRangeFail lets retention overtake a stopped consumer.
func TestOutOfRangeFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		n := w.connector()
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		n.stop()
		w.produce("app", 0, 100, 100)
		if err := w.cluster.DeleteRecords("app", 0, 150); err != nil {
			t.Fatal(err)
		}
		n = w.connector()
		w.await("a failed partition", func() bool { p := n.partition(0); return p != nil && p.State == Failed })
		if r := n.partition(0).Reason; r != "offset 100 is out of range: the log begins at 150 and ends at 200; to continue at 150 and "+
			"record the gap in nyala.gaps, set on_offset_out_of_range: skip and run nyala apply" {
			t.Errorf("reason: %s", r)
		}
		if st := n.Status(); st.State != Failed || !strings.HasPrefix(st.Reason, "app/0: offset 100 is out of range") {
			t.Errorf("status: %+v", st)
		}
		w.produce("app", 1, 0, 10)
		w.awaitRows(110) // the other partition continues
		w.exactlyOnce(map[int32][]int{0: ids(100), 1: ids(10)})
		if c := w.checkpoint(0); c != 100 {
			t.Errorf("checkpoint %d, want 100", c)
		}
	})
}

// TestOutOfRangeWaitsForTheEnd: a response without the partition does not mean that its log is empty, and
// has lost the stored records.
func TestOutOfRangeWaitsForTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		n := w.connector()
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		n.stop()
		w.produce("app", 0, 100, 100)
		if err := w.cluster.DeleteRecords("app", 0, 150); err != nil {
			t.Fatal(err)
		}

		var omitUntil atomic.Int64
		w.cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			omitUntil.CompareAndSwap(0, time.Now().Add(5*time.Second).UnixNano())
			return nil, nil, false
		})
		w.cluster.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.cluster.KeepControl()
			asksForEnd := r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == -1
			return r.ResponseKind(), nil, asksForEnd && time.Now().UnixNano() < omitUntil.Load()
		})
		n = w.connector()
		w.await("a stopped partition", func() bool { p := n.partition(0); return p != nil && p.State == Failed })
		if r := n.partition(0).Reason; !strings.Contains(r, "the log begins at 150 and ends at 200") {
			t.Errorf("reason: %s", r)
		}
	})
}

// TestOutOfRangeSkip is TestOutOfRangeFail, but continues after the gap.
func TestOutOfRangeSkip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		skip := func(o *setup) { o.OutOfRange = OutOfRangeSkip }
		n := w.connector(skip)
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		n.stop()
		w.produce("app", 0, 100, 100)
		if err := w.cluster.DeleteRecords("app", 0, 150); err != nil {
			t.Fatal(err)
		}
		n = w.connector(skip)
		w.checkpointed(map[int32]int64{0: 200})
		want := ids(200)
		for i := 100; i < 150; i++ {
			want[i] = -1
		}
		w.exactlyOnce(map[int32][]int{0: want})
		gaps := w.rows(schema.GapsTable)
		if len(gaps) != 1 || !strings.Contains(gaps[0], "|0|100|app|150|app|out_of_range|") {
			t.Errorf("gaps: %q", gaps)
		}
		if c := n.Status().Counters; c.Lost != 50 {
			t.Errorf("lost %d offsets, want 50", c.Lost)
		}
	})
}

// TestGapGrows lets retention advance after a gap was stored but not checkpointed. The next owner
// finds a longer gap at the same offset, and all of it is accounted for.
func TestGapGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		skip := func(o *setup) { o.OutOfRange = OutOfRangeSkip }
		n := w.connector(skip)
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		n.stop()
		w.produce("app", 0, 100, 100)
		for _, first := range []int64{150, 180} {
			if err := w.cluster.DeleteRecords("app", 0, first); err != nil {
				t.Fatal(err)
			}
			n = w.connector(skip, func(o *setup) {
				o.Raise = func(context.Context, []Checkpoint) ([]offsets.Epoch, error) {
					return nil, errors.New("no quorum")
				}
			})
			w.await("a gap", func() bool { return n.Status().Counters.Lost > 0 && len(w.rows(schema.GapsTable)) > 0 })
			time.Sleep(time.Second)
			n.crash()
		}
		var ends []string
		for _, gap := range w.rows(schema.GapsTable) {
			for _, end := range []string{"|0|100|app|150|app|", "|0|100|app|180|app|"} {
				if strings.Contains(gap, end) {
					ends = append(ends, end)
				}
			}
		}
		if len(ends) != 2 {
			t.Errorf("gaps: %q, want one up to 150 and one up to 180", w.rows(schema.GapsTable))
		}
	})
}

// TestCheckpointBeyondLogEndFails checks that no policy continues where offsets would be reused.
func TestCheckpointBeyondLogEndFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.produce("app", 0, 0, 10)
		id := offsets.TopicID(w.cluster.TopicInfo("app").TopicID)
		w.mu.checkpoints.Raise(offsets.Source{Connector: "app", Topic: id}, 50)
		n := w.connector(func(o *setup) { o.OutOfRange = OutOfRangeSkip })
		w.await("a failed partition", func() bool { p := n.partition(0); return p != nil && p.State == Failed })
		if r := n.partition(0).Reason; !strings.Contains(r, "unclean leader election") {
			t.Errorf("reason: %s", r)
		}
		w.produce("app", 0, 10, 100)
		time.Sleep(10 * time.Second)
		if got := w.rows("events"); len(got) != 0 {
			t.Errorf("rows of reused offsets: %q", got)
		}
	})
}

// TestRewritten reads records at offsets that the log previously had under a newer leader epoch.
func TestRewritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, last := range map[string]kgo.Record{
			"rewritten from offset 9 on": {Offset: 12, LeaderEpoch: 3}, "rewritten below offset 12": {Offset: 2, LeaderEpoch: 4},
		} {
			world := newWorld(t, map[string]int32{"app": 1})
			world.mu.checkpoints.CreateIfAbsent(offsets.Source{}, 5)
			s := &session{connector: &Connector{}, options: &world.newSetup().Options, ctx: t.Context()}
			s.stored.turn = make(chan struct{}, 1)
			s.mu.closed = true
			w := &worker{owner: newOwner(s, "app", Checkpoint{Next: 5}, -1)}
			for _, r := range []kgo.Record{
				{Offset: 5, LeaderEpoch: 3}, {Offset: 6, LeaderEpoch: 3}, {Offset: 9, LeaderEpoch: 4}, {Offset: 10, LeaderEpoch: -1},
				{Offset: 11, LeaderEpoch: 4},
			} {
				if !w.admits(&r) {
					t.Fatalf("offset %d of epoch %d is not admitted", r.Offset, r.LeaderEpoch)
				}
				w.position = r.Offset + 1
			}
			if w.admits(&last) || !strings.Contains(w.status(time.Now()).Reason, name) {
				t.Errorf("offset %d of epoch %d: got %q, want %q", last.Offset, last.LeaderEpoch, w.status(time.Now()).Reason, name)
			}
		}
	})
}

// TestRecreated deletes and recreates a topic, which yields a different source.
func TestRecreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		n := w.connector()
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		if err := w.cluster.DeleteTopic("app"); err != nil {
			t.Fatal(err)
		}
		if err := w.cluster.CreateTopic("app", 1, nil); err != nil {
			t.Fatal(err)
		}
		w.await("state TOPIC_RECREATED", func() bool { p := n.partition(0); return p != nil && p.State == TopicRecreated })
		w.admin.PurgeTopicsFromClient("app")
		w.produce("app", 0, 1000, 50)
		time.Sleep(10 * time.Second)
		if got := len(w.rows("events")); got != 100 {
			t.Errorf("%d rows before the restart, want 100", got)
		}
		n.Restart()
		w.awaitRows(150)
		w.await("a running partition", func() bool { p := n.partition(0); return p != nil && p.State == Running && p.Watermark == 50 })
		w.noProblems()
		if n := w.mu.checkpoints.Len(); n != 2 {
			t.Errorf("%d sources, want 2", n)
		}
	})
}

// TestRecreatedMeanwhile recreates a topic between the assignment of its partition and the client's
// leader epoch validation. The broker looks up the topic by name, and so responds for the new one.
func TestRecreatedMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		n := w.connector()
		w.produce("app", 0, 0, 100)
		w.await("a commit", func() bool { p := n.partition(0); return p != nil && p.Committed == 100 })
		n.crash()
		asked, recreated := make(chan struct{}), make(chan struct{})
		ask := sync.OnceFunc(func() { close(asked) })
		w.cluster.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			ask()
			w.cluster.SleepControl(func() { <-recreated })
			return nil, nil, false
		})
		n = w.connector()
		<-asked
		if err := w.cluster.DeleteTopic("app"); err != nil {
			t.Fatal(err)
		}
		if err := w.cluster.CreateTopic("app", 1, nil); err != nil {
			t.Fatal(err)
		}
		close(recreated)
		w.await("state TOPIC_RECREATED", func() bool { p := n.partition(0); return p != nil && p.State == TopicRecreated })
		if r := n.partition(0).Reason; strings.Contains(r, "unclean") {
			t.Errorf("reason: %s", r)
		}
		w.noProblems()
	})
}

// TestPartitionAddedWhileAway adds a partition while all static members are briefly down. They
// regain their old assignments when they return, and the new partition is still read.
func TestPartitionAddedWhileAway(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 3})
		var nodes []*node
		start := func() {
			nodes = nil
			for i := range 3 {
				nodes = append(nodes, w.connector(func(o *setup) { o.Instance = fmt.Sprint("n", i) }))
			}
		}
		reads := func(p int32) bool {
			return slices.ContainsFunc(nodes, func(n *node) bool { return n.partition(p) != nil })
		}
		start()
		w.await("the old partitions", func() bool { return reads(0) && reads(1) && reads(2) })
		time.Sleep(20 * time.Second) // the group is stable
		for _, n := range nodes {
			n.crash()
		}
		if _, err := kadm.NewClient(w.admin).CreatePartitions(context.Background(), 1, "app"); err != nil {
			t.Fatal(err)
		}
		start()
		time.Sleep(4 * metadataAge)
		for p := range int32(4) {
			if !reads(p) {
				t.Errorf("partition %d is not read", p)
			}
		}
	})
}

// TestStaleCommit finds a commit that belongs to a deleted topic of the same name.
func TestStaleCommit(t *testing.T) {
	o := new(world).newSetup().withDefaults()
	s := &session{options: &o}
	at := topicPartition{"app", 0}
	old, fresh := offsets.TopicID{1}, offsets.TopicID{2}
	s.mu.commits = map[topicPartition]string{at: commitTopic + old.String()}
	if c := s.candidate(at, fresh, kgo.EpochOffset{Offset: 7}); c.commit.Offset != -1 {
		t.Errorf("commit of a deleted topic counts: %d", c.commit.Offset)
	}
	if c := s.candidate(at, old, kgo.EpochOffset{Offset: 7}); c.commit.Offset != 7 {
		t.Errorf("commit of this topic does not count: %d", c.commit.Offset)
	}
	s.mu.commits[at] = "another program's"
	if c := s.candidate(at, fresh, kgo.EpochOffset{Offset: 7}); c.commit.Offset != 7 {
		t.Errorf("a tool's commit does not count: %d", c.commit.Offset)
	}
}
