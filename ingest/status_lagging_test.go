package ingest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestMissedDeletes lets a consumer of a compacted topic lag by more than half of the tombstone
// retention.
func TestMissedDeletes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, c := range map[string]struct {
		policy  string
		changes bool
		away    time.Duration
		hidden  bool // the topic's settings
		want    string
	}{
		"in time": {"compact", true, 11 * time.Hour, false, ""},
		"soon": {"compact", true, 13 * time.Hour, false,
			"app/0 is 13h0m0s behind, and this compacted topic keeps deletes for 24h0m0s only (delete.retention.ms): it must catch up"},
		"too late": {"compact,delete", true, 30 * time.Hour, false, "app/0 is 30h0m0s behind, and this compacted topic keeps " +
			"deletes for 24h0m0s only (delete.retention.ms): deleted rows may remain"},
		"not compacted":   {"delete", true, 30 * time.Hour, false, ""},
		"deletes nothing": {"compact", false, 30 * time.Hour, false, ""},
		"not authorized":  {"compact", true, 30 * time.Hour, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, nil)
				if err := w.cluster.CreateTopic("app", 1, map[string]string{"cleanup.policy": c.policy, "retention.ms": "-1"}); err != nil {
					t.Fatal(err)
				}
				changes := func(o *setup) { o.Changes = c.changes }
				w.produceRecords(&kgo.Record{Topic: "app", Key: []byte(`{"tenant":0,"id":0}`), Value: event(0, 0)})
				n := w.connector(changes)
				w.checkpointed(map[int32]int64{0: 1})
				n.stop()
				w.produceRecords(&kgo.Record{Topic: "app", Key: []byte(`{"tenant":0,"id":1}`), Value: event(0, 1)})
				time.Sleep(c.away)
				if c.hidden {
					w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
				}
				w.setWrite(func(uint64, int) writeFault { return writeFails }) // it keeps lagging
				n = w.connector(changes)
				time.Sleep(2 * laggingCheckEvery)
				if got := n.Status().Reason; !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
					t.Errorf("got %q, want %q", got, c.want)
				}
				w.setWrite(nil)
				w.checkpointed(map[int32]int64{0: 2})
				time.Sleep(2 * laggingCheckEvery)
				if got := n.Status().Reason; got != "" {
					t.Errorf("no longer lagging, but got %q", got)
				}
			})
		})
	}
}

// TestFirstLoad reads old records of a compacted topic for the first time, so no stored row can
// miss a delete.
func TestFirstLoad(t *testing.T) {
	now := time.Now()
	o := newOwner(&session{connector: &Connector{}, options: &new(world).newSetup().Options, ctx: t.Context()}, "app", Checkpoint{}, 0)
	o.setEnd(10, now)
	o.setOldest(now.AddDate(0, 0, -100))
	if o.missesDeletes(24*time.Hour, now) == "" {
		t.Error("no warning for an owner that is 100 days behind")
	}
	o.readingSince = now.Add(-time.Hour)
	if o.missesDeletes(24*time.Hour, now) != "" {
		t.Error("there is a warning after the first hour")
	}
	o.readingSince = now.Add(-13 * time.Hour)
	if o.missesDeletes(24*time.Hour, now) == "" {
		t.Error("there is no warning after 13 hours")
	}
}
