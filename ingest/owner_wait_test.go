package ingest

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets"
	"nyala/store/schema"
)

// TestPartitionWaitsForRange prevents creating a range. The partition reports what it is waiting
// for, and continues as soon as it can.
func TestPartitionWaitsForRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.addTable("events", rangeTable(), 0, 0)
		n := w.connector()
		w.produce("app", 0, 0, 100)
		w.checkpointed(map[int32]int64{0: 100})
		w.setNoRange(errors.New("three nodes are needed"))
		w.produce("app", 0, 100, 200)
		w.await("a reason", func() bool { return n.partition(0).Held })
		const want = "waits for a range of table events: three nodes are needed"
		if p, s := n.partition(0), n.Status(); p.Reason != want || p.State != Running || s.Reason != "app/0 "+want {
			t.Errorf("got %s %q and %q, want %q", p.State, p.Reason, s.Reason, want)
		}
		w.setNoRange(nil)
		w.checkpointed(map[int32]int64{0: 300})
		if p := n.partition(0); p.Held || p.Reason != "" {
			t.Errorf("still held: %+v", p)
		}
		w.exactlyOnce(map[int32][]int{0: ids(300)})
	})
}

// TestNewSettingsUnblockPartition uses a time whose range is never created. A shorter future bound
// turns its record into a dead letter, and the partition continues.
func TestNewSettingsUnblockPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.addTable("events", timeTable(), 0, 0)
		var decisions atomic.Pointer[SettingsVersions]
		decisions.Store(&SettingsVersions{Version: 1, Each: []SettingsVersion{{}}})
		n := w.connector(func(o *setup) {
			o.SettingsVersions = func() (*SettingsVersions, error) { return decisions.Load(), nil }
		})
		w.setNoRange(errors.New("there are too many"))
		w.produceRecords(&kgo.Record{Topic: "app", Value: []byte(`{"at":"2010-01-01T00:00:00Z","id":1}`)})
		w.await("a reason", func() bool { return n.partition(0).Held })
		source := offsets.Source{Connector: "app", Topic: w.cluster.TopicInfo("app").TopicID}
		decisions.Store(&SettingsVersions{Version: 2,
			Each: []SettingsVersion{{}, {Settings: boundedSettings(), From: map[offsets.Source]int64{source: 0}}}})
		w.checkpointed(map[int32]int64{0: 1})
		if letters := w.rows(schema.DeadLettersTable); len(letters) != 1 || !strings.Contains(letters[0], "|route|too_far_ahead: ") {
			t.Errorf("got dead letters %q, want one that is too far ahead", letters)
		}
		time.Sleep(time.Minute)
		w.noProblems()
	})
}
