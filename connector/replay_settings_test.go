package connector

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/replay"
	"nyala/store/schema"
)

// changeTo restarts all nodes with another configuration and waits until its settings are in force.
func (c *cluster) changeTo(config *configs.Config, version uint32) {
	c.t.Helper()
	c.config = config
	for _, id := range []string{"n1", "n2", "n3"} {
		if err := c.nodes[id].Stop(context.Background()); err != nil {
			c.t.Fatal(err)
		}
		c.start(id)
		c.awaitTables(id)
	}
	for range 1000 {
		in := 0
		for _, n := range c.nodes {
			if k, ok := n.catalog.Snapshot().Connector("app"); ok && k.Coming == nil && k.InForce().Version == version {
				in++
			}
		}
		if in == len(c.nodes) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("settings version %d does not come into force", version)
}

// naming returns a configuration in which the text comes from another field.
func naming(c *configs.Config, path string) *configs.Config {
	out := rejecting(c, false)
	out.Connectors[0].Fields = []configs.Field{{Column: "text", Path: path}}
	return out
}

// TestReplayAfterChange has records with a field that the settings reject. Once the settings accept
// them, a replay is interrupted after its claims. The settings then change again, and the replay
// that finishes it still writes the claimed rows. Unclaimed dead letters are decoded again.
func TestReplayAfterChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.config = rejecting(c.config, true)
		c.replays = replay.Breaks{Letters: 30, After: func(_ context.Context, step string) error {
			if step == "claimed" && c.config.Connectors[0].Fields == nil {
				return errInterrupted
			}
			return nil
		}}
		c.startAll()
		c.produceExtra(100)
		c.await("n1", 0)
		c.awaitLetters("n1", 100)
		if got, err := c.replayOn("n2", replay.Request{}); err != nil || got.Replayed != 0 || got.Refused[0].Code != "unknown_field" {
			t.Fatalf("before the change: got %+v, %v", got, err)
		}
		c.changeTo(rejecting(c.config, false), 2)
		if got, err := c.replayOn("n2", replay.Request{}); err == nil || !strings.Contains(err.Error(), errInterrupted.Error()) {
			t.Fatalf("a replay that is interrupted: got %+v, %v", got, err)
		}
		c.await("n1", 0)
		c.changeTo(naming(c.config, "extra"), 3)
		got, err := c.replayOn("n3", replay.Request{})
		if err != nil || got.Finished != 30 || got.Replayed != 70 {
			t.Fatalf("after the second change: got %+v, %v", got, err)
		}
		rows, err := c.table("n1", "events", "id", "text")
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
		c.stopAll()
	})
}

func (c *cluster) awaitLetters(id string, want int) {
	c.t.Helper()
	for range 600 {
		if rows, err := c.table(id, schema.DeadLettersTable, "offset"); err == nil && len(rows) == want {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("did not get %d dead letters", want)
}

// produceExtra produces records with a field that has no column.
func (c *cluster) produceExtra(n int) {
	c.t.Helper()
	var values []string
	for i := range n {
		values = append(values, fmt.Sprintf(`{"tenant":1,"id":%d,"text":"text %d","extra":"extra %d"}`, i, i, i))
	}
	c.produceValues(values...)
}
