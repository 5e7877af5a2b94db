package ingest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/codes"
	"nyala/offsets"
)

// timeOfID returns the timestamp of the record with an id, so that a copy of it has the same one.
func timeOfID(id int) time.Time { return time.Date(1999, 12, 31, 23, 0, id, 0, time.UTC) }

// append produces the records with the ids from first to next-1.
func (h *memoryHost) append(first, next int) {
	h.t.Helper()
	for id := first; id < next; id++ {
		h.produceRecords(&kgo.Record{Topic: "app", Value: event(0, id), Timestamp: timeOfID(id)})
	}
}

// source returns the partition of the current topic app.
func (h *memoryHost) source() offsets.Source {
	return offsets.Source{Connector: "app", Topic: h.cluster.TopicInfo("app").TopicID}
}

func (h *memoryHost) mark() (mark offsets.Mark) {
	source := h.source()
	h.locked(func() { mark = h.mu.checkpoints.Mark(source) })
	return mark
}

func (h *memoryHost) awaitCheckpoint(next int64) {
	h.t.Helper()
	h.await(fmt.Sprint("the checkpoint ", next), func() bool { return h.Decided(h.source()) == next })
}

// readTen produces ten records, and returns a connector that has checkpointed them.
func (h *memoryHost) readTen() *node {
	h.t.Helper()
	h.append(0, 10)
	n := h.start()
	h.awaitCheckpoint(10)
	return n
}

// recreateTopic replaces the topic by an empty one with another id.
func (h *memoryHost) recreateTopic() {
	h.t.Helper()
	if err := errors.Join(h.cluster.DeleteTopic("app"), h.cluster.CreateTopic("app", 1, nil)); err != nil {
		h.t.Fatal(err)
	}
	h.admin.PurgeTopicsFromClient("app")
}

// loseLogFrom makes the log lose its records from an offset on. The broker cannot do that, so the earlier
// records are produced to a new topic, which inherits the checkpoint and its mark.
func (h *memoryHost) loseLogFrom(offset int) {
	next, mark := h.Decided(h.source()), h.mark()
	h.recreateTopic()
	h.append(0, offset)
	source := h.source()
	h.locked(func() {
		h.mu.checkpoints.Forget("app")
		h.mu.checkpoints.CreateIfAbsent(source, 0)
		h.mu.checkpoints.RaiseMarked(source, next, mark)
	})
}

// awaitStop waits until the partition has stopped with a code, and checks that the table still has as many
// rows a while later.
func (h *memoryHost) awaitStop(n *node, code string, rows int) {
	h.t.Helper()
	h.await("a stop with the code "+code, func() bool { p := n.partition(0); return p != nil && p.State == Failed && p.Code == code })
	h.wantRowsToStay(rows)
}

func (h *memoryHost) wantRowsToStay(want int) {
	h.t.Helper()
	time.Sleep(3 * time.Second)
	if got := len(h.rows("events")); got != want {
		h.t.Errorf("got %d rows, want %d", got, want)
	}
}

func withMemoryHost(t *testing.T, test func(*testing.T, *memoryHost)) {
	synctest.Test(t, func(t *testing.T) { test(t, newMemoryHost(t)) })
}

func TestNewTopicIsRecordedWithItsKafkaAndMark(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.readTen().stop()
		if h.recorded.kafka != "home" || !slices.Equal(h.recorded.topics, []string{"app"}) {
			t.Errorf("got the topics %v in the Kafka cluster %q, want app in home", h.recorded.topics, h.recorded.kafka)
		}
		last := fingerprint(&kgo.Record{Value: event(0, 9), Timestamp: timeOfID(9)})
		if mark := h.mark(); mark.Tail.Last != 9 || mark.Tail.Recent[0] != last.Hash || !mark.Epoch.Known {
			t.Errorf("got the mark %+v, want the record at offset 9 and an epoch", mark)
		}
	})
}

func TestRestartFindsItsPosition(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.readTen().stop()
		h.setCommit("app", 0, 3)
		h.append(10, 15)
		n := h.start()
		h.awaitCheckpoint(15)
		if p := n.partition(0); p.State != Running || p.Start != 10 {
			t.Errorf("the partition is %s from offset %d, want it to run from 10: %s", p.State, p.Start, p.Reason)
		}
		h.exactlyOnce(map[int32][]int{0: ids(15)})
	})
}

func TestLogThatHasLostItsEndStops(t *testing.T) {
	for name, newRecords := range map[string]int{"and is shorter": 0, "and has grown beyond the checkpoint": 8} {
		t.Run(name, func(t *testing.T) {
			withMemoryHost(t, func(t *testing.T, h *memoryHost) {
				h.readTen().stop()
				h.loseLogFrom(6)
				h.append(100, 100+newRecords)
				h.awaitStop(h.start(), codes.LogDiverged, 10)
				if at, found := h.Divergence(h.source()); !found || at != 6 {
					t.Errorf("got a divergence at %d (%t), want one at 6", at, found)
				}
			})
		})
	}
}

func TestNewLeaderEpochIsRecordedBeforeItsRows(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.readTen()
		before := h.mark().Epoch
		h.setStuck(true)
		h.moveLeader()
		h.append(10, 15)
		h.wantRowsToStay(10)

		h.setStuck(false)
		h.awaitCheckpoint(15)
		if epoch := h.mark().Epoch; !epoch.After(before) || epoch.First != 10 {
			t.Errorf("got the epoch %+v, want one after %+v from offset 10", epoch, before)
		}
		h.exactlyOnce(map[int32][]int{0: ids(15)})
	})
}

func TestTopicThatIsRecreatedAsACopyIsNotRead(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.readTen().stop()
		h.recreateTopic()
		h.append(2, 15)
		h.awaitStop(h.start(), codes.TopicCopied, 10)
		if next, begun := h.Checkpoint(h.source()); begun {
			t.Errorf("the copy has the checkpoint %d, so the next owner would read it", next)
		}
	})
}

func TestTopicThatIsRecreatedWithOtherRecordsIsReadFromItsStart(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.readTen().stop()
		h.recreateTopic()
		h.append(100, 112)
		h.start()
		h.awaitCheckpoint(12)
		h.wantRowsToStay(22)
	})
}

func TestAnotherKafkaClusterIsNotRead(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.recorded.kafka = "elsewhere"
		h.append(0, 10)
		n := h.start()
		h.wantRowsToStay(0)
		if st := n.Status(); st.State != Failed || !strings.Contains(st.Reason, "got the Kafka cluster home, want elsewhere") {
			t.Errorf("the connector is %s: %s", st.State, st.Reason)
		}
		if h.cluster.GroupInfo("nyala-app") != nil {
			t.Error("the connector has joined the group in the other cluster")
		}

		h.locked(func() { h.recorded.kafka = "home" })
		h.awaitCheckpoint(10)
	})
}

func TestKafkaClusterThatChangesEndsTheSession(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		n := h.readTen()
		h.locked(func() { h.recorded.kafka = "elsewhere" })
		h.await("the exclusion", func() bool { return strings.Contains(n.Excluded(), "got the Kafka cluster home") })
		h.append(10, 15)
		h.wantRowsToStay(10)
	})
}

func TestCheckpointFromBeforeAnUpgradeGetsItsTail(t *testing.T) {
	for name, idle := range map[string]bool{"from its owner": false, "from the survey of an idle connector": true} {
		t.Run(name, func(t *testing.T) {
			withMemoryHost(t, func(t *testing.T, h *memoryHost) {
				h.readTen().stop()
				source := h.source()
				h.locked(func() { // data format 8 has no marks
					h.mu.checkpoints.Forget(source.Connector)
					h.mu.checkpoints.CreateIfAbsent(source, 0)
					h.mu.checkpoints.Raise(source, 10)
					h.recorded.idle = idle
				})

				h.start()
				h.await("the tail", func() bool { return h.mark().Tail.Last == 9 })
			})
		})
	}
}

func TestRecordThatAMirrorCopiesLateStops(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.recorded.laggedUntil = timeOfID(20).UnixMilli()
		h.append(21, 24)
		h.append(20, 21)
		h.awaitStop(h.start(), codes.TopicCopied, 3)
	})
}

func TestPartitionWaitsForTheOlderRecordsOfACopy(t *testing.T) {
	withMemoryHost(t, func(t *testing.T, h *memoryHost) {
		h.recorded.preceding = []string{"west.app"}
		h.append(0, 10)
		n := h.start(func(o *Options) { o.Topics, o.TopicsRegex = nil, "app" })
		h.await("the reason", func() bool { return strings.Contains(n.Status().Reason, "older records of topic west.app") })
		h.wantRowsToStay(0)

		h.locked(func() { h.recorded.preceding = nil })
		h.awaitCheckpoint(10)
	})
}
