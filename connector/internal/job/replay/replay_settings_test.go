package replay_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
)

// TestReplayAfterChange has records with a field that the settings reject. Once the settings accept
// them, a replay is interrupted after its claims. The settings then change again, and the replay
// that finishes it still writes the claimed rows. Unclaimed dead letters are decoded again.
func TestReplayAfterChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Config = clustertest.Rejecting(c.Config, true)
		c.Replays = replay.Breaks{Letters: 30, After: func(_ context.Context, step string) error {
			if step == "claimed" && c.Config.Connectors[0].Fields == nil {
				return clustertest.ErrInterrupted
			}
			return nil
		}}
		c.StartAll()
		c.ProduceExtra(100)
		c.Await("n1", 0)
		c.AwaitDeadLetters("n1", 100)
		if got, err := c.ReplayOn("n2", replay.Request{}); err != nil || got.Replayed != 0 || got.Refused[0].Code != "unknown_field" {
			t.Fatalf("before the change: got %+v, %v", got, err)
		}
		c.ChangeTo(clustertest.Rejecting(c.Config, false), 2)
		if got, err := c.ReplayOn("n2", replay.Request{}); err == nil ||
			!strings.Contains(err.Error(), clustertest.ErrInterrupted.Error()) {
			t.Fatalf("a replay that is interrupted: got %+v, %v", got, err)
		}
		c.Await("n1", 0)
		c.ChangeTo(clustertest.WithField(c.Config, "extra"), 3)
		got, err := c.ReplayOn("n3", replay.Request{})
		if err != nil || got.Finished != 30 || got.Replayed != 70 {
			t.Fatalf("after the second change: got %+v, %v", got, err)
		}
		rows, err := c.Table("n1", "events", "id", "text")
		if err != nil || len(rows) != 100 {
			t.Fatalf("got %d rows, %v", len(rows), err)
		}
		texts, extras := 0, 0
		for _, r := range rows {
			id, text, _ := strings.Cut(r, "|")
			texts += strings.Count(text, "text "+id)
			extras += strings.Count(text, "extra "+id)
		}
		if texts != 30 || extras != 70 {
			t.Errorf("%d rows are by the settings at their claim, want 30; %d by the newest, want 70", texts, extras)
		}
		c.StopAll()
	})
}
