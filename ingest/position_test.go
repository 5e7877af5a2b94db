package ingest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/codes"
	"nyala/offsets"
)

// timeOfID returns the timestamp of the record with an id, so that a copy of it has the same one.
func timeOfID(id int) time.Time { return time.Date(1999, 12, 31, 23, 0, id, 0, time.UTC) }

// append produces the records with the ids from first to next-1.
func (w *world) append(first, next int) {
	w.t.Helper()
	for id := first; id < next; id++ {
		w.produceRecords(&kgo.Record{Topic: "app", Value: event(0, id), Timestamp: timeOfID(id)})
	}
}

// source returns the partition of the current topic app.
func (w *world) source() offsets.Source {
	return offsets.Source{Connector: "app", Topic: w.cluster.TopicInfo("app").TopicID}
}

func (w *world) mark() (mark offsets.Mark) {
	source := w.source()
	w.locked(func() { mark = w.mu.checkpoints.Mark(source) })
	return mark
}

func (w *world) awaitCheckpoint(next int64) {
	w.t.Helper()
	w.await(fmt.Sprint("the checkpoint ", next), func() bool { return w.Decided(w.source()) == next })
}

// readTen produces ten records, and returns a connector that has checkpointed them.
func (w *world) readTen() *node {
	w.t.Helper()
	w.append(0, 10)
	n := w.connector()
	w.awaitCheckpoint(10)
	return n
}

// recreateTopic replaces the topic by an empty one with another id.
func (w *world) recreateTopic() {
	w.t.Helper()
	if err := errors.Join(w.cluster.DeleteTopic("app"), w.cluster.CreateTopic("app", 1, nil)); err != nil {
		w.t.Fatal(err)
	}
	w.admin.PurgeTopicsFromClient("app")
}

// loseLogFrom makes the log lose its records from an offset on. The broker cannot do that, so the earlier
// records are produced to a new topic, which inherits the checkpoint and its mark.
func (w *world) loseLogFrom(offset int) {
	next, mark := w.Decided(w.source()), w.mark()
	w.recreateTopic()
	w.append(0, offset)
	source := w.source()
	w.locked(func() {
		w.mu.checkpoints.Forget("app")
		w.mu.checkpoints.CreateIfAbsent(source, 0)
		w.mu.checkpoints.RaiseMarked(source, next, mark)
	})
}

// awaitStop waits until the partition has stopped with a code, and checks that the table still has as many
// rows a while later.
func (w *world) awaitStop(n *node, code string, rows int) {
	w.t.Helper()
	w.await("a stop with the code "+code, func() bool { p := n.partition(0); return p != nil && p.State == Failed && p.Code == code })
	w.wantRowsToStay(rows)
}

func (w *world) wantRowsToStay(want int) {
	w.t.Helper()
	time.Sleep(3 * time.Second)
	if got := len(w.rows("events")); got != want {
		w.t.Errorf("got %d rows, want %d", got, want)
	}
}

func withApp(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, newWorld(t, map[string]int32{"app": 1}, kfake.ClusterID("home"))) })
}

func TestNewTopicIsRecordedWithItsKafkaAndMark(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.readTen().stop()
		if w.recorded.kafka != "home" || !slices.Equal(w.recorded.connectors["app"].read, []string{"app"}) {
			t.Errorf("got the topics %v in the Kafka cluster %q, want app in home", w.recorded.connectors["app"].read, w.recorded.kafka)
		}
		last := fingerprint(&kgo.Record{Value: event(0, 9), Timestamp: timeOfID(9)})
		if mark := w.mark(); mark.Tail.Last != 9 || mark.Tail.Recent[0] != last.Hash || !mark.Epoch.Known {
			t.Errorf("got the mark %+v, want the record at offset 9 and an epoch", mark)
		}
	})
}

func TestRestartFindsItsPosition(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.readTen().stop()
		w.setCommit("app", 0, 3)
		w.append(10, 15)
		n := w.connector()
		w.awaitCheckpoint(15)
		if p := n.partition(0); p.State != Running || p.Start != 10 {
			t.Errorf("the partition is %s from offset %d, want it to run from 10: %s", p.State, p.Start, p.Reason)
		}
		w.exactlyOnce(map[int32][]int{0: ids(15)})
	})
}

func TestLogThatHasLostItsEndStops(t *testing.T) {
	for name, newRecords := range map[string]int{"and is shorter": 0, "and has grown beyond the checkpoint": 8} {
		t.Run(name, func(t *testing.T) {
			withApp(t, func(t *testing.T, w *world) {
				w.readTen().stop()
				w.loseLogFrom(6)
				w.append(100, 100+newRecords)
				w.awaitStop(w.connector(), codes.LogDiverged, 10)
				if at, found := w.Divergence(w.source()); !found || at != 6 {
					t.Errorf("got a divergence at %d (%t), want one at 6", at, found)
				}
			})
		})
	}
}

func TestNewLeaderEpochIsRecordedBeforeItsRows(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.readTen()
		before := w.mark().Epoch
		w.setStuck(true)
		w.moveLeader()
		w.append(10, 15)
		w.wantRowsToStay(10)

		w.setStuck(false)
		w.awaitCheckpoint(15)
		if epoch := w.mark().Epoch; !epoch.After(before) || epoch.First != 10 {
			t.Errorf("got the epoch %+v, want one after %+v from offset 10", epoch, before)
		}
		w.exactlyOnce(map[int32][]int{0: ids(15)})
	})
}

func TestTopicThatIsRecreatedAsACopyIsNotRead(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.readTen().stop()
		w.recreateTopic()
		w.append(2, 15)
		w.awaitStop(w.connector(), codes.TopicCopied, 10)
		if next, begun := w.Checkpoint(w.source()); begun {
			t.Errorf("the copy has the checkpoint %d, so the next owner would read it", next)
		}
	})
}

func TestTopicThatIsRecreatedWithOtherRecordsIsReadFromItsStart(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.readTen().stop()
		w.recreateTopic()
		w.append(100, 112)
		w.connector()
		w.awaitCheckpoint(12)
		w.wantRowsToStay(22)
	})
}

func TestAnotherKafkaClusterIsNotRead(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.recorded.kafka = "elsewhere"
		w.append(0, 10)
		n := w.connector()
		w.wantRowsToStay(0)
		if st := n.Status(); st.State != Failed || !strings.Contains(st.Reason, "got the Kafka cluster home, want elsewhere") {
			t.Errorf("the connector is %s: %s", st.State, st.Reason)
		}
		if w.cluster.GroupInfo("nyala-app") != nil {
			t.Error("the connector has joined the group in the other cluster")
		}

		w.locked(func() { w.recorded.kafka = "home" })
		w.awaitCheckpoint(10)
	})
}

func TestKafkaClusterThatChangesEndsTheSession(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		n := w.readTen()
		w.locked(func() { w.recorded.kafka = "elsewhere" })
		w.await("the exclusion", func() bool { return strings.Contains(n.Excluded(), "got the Kafka cluster home") })
		w.append(10, 15)
		w.wantRowsToStay(10)
	})
}

func TestCheckpointWithoutATailGetsOne(t *testing.T) {
	for name, idle := range map[string]bool{"from its owner": false, "from the survey of an idle connector": true} {
		t.Run(name, func(t *testing.T) {
			withApp(t, func(t *testing.T, w *world) {
				w.readTen().stop()
				source := w.source()
				w.locked(func() { // data format 8 has no marks
					w.mu.checkpoints.Forget(source.Connector)
					w.mu.checkpoints.CreateIfAbsent(source, 0)
					w.mu.checkpoints.Raise(source, 10)
					w.recorded.idle = idle
				})

				w.connector()
				w.await("the tail", func() bool { return w.mark().Tail.Last == 9 })
			})
		})
	}
}

func TestRecordThatAMirrorCopiesLateStops(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.recorded.laggedUntil = timeOfID(20).UnixMilli()
		w.append(21, 24)
		w.append(20, 21)
		w.awaitStop(w.connector(), codes.TopicCopied, 3)
	})
}

func TestPartitionWaitsForTheOlderRecordsOfACopy(t *testing.T) {
	withApp(t, func(t *testing.T, w *world) {
		w.recorded.preceding = []string{"west.app"}
		w.append(0, 10)
		n := w.connector(func(o *setup) { o.Topics, o.TopicsRegex = nil, "app" })
		w.await("the reason", func() bool { return strings.Contains(n.Status().Reason, "older records of topic west.app") })
		w.wantRowsToStay(0)

		w.locked(func() { w.recorded.preceding = nil })
		w.awaitCheckpoint(10)
	})
}
