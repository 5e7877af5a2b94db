package write_test

// The bounds of a column's times, for all ways in which a time can arrive.

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
)

const latestReadings = `tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: at, type: timestamp}
      - {name: v, type: int64, nullable: true}
    primary_key: [id]
    version_column: at
connectors: [{name: app, topics: [app], table: events, write: changes}]
`

// unsetClock is the time of a 32-bit clock that has not been set.
var unsetClock = time.Unix(1<<32-1, 0)

func reading(id int, at time.Time, v int) string {
	return fmt.Sprintf(`{"id":%d,"at":%q,"v":%d}`, id, at.UTC().Format(time.RFC3339), v)
}

func TestWrongClockDoesNotFreezeARowOfANewTable(t *testing.T) {
	clustertest.OnOneNode(t, latestReadings, func(t *testing.T, c clustertest.OneNode) {
		const advice = "set future: none on column at"
		wrongDelete := strings.Replace(reading(2, unsetClock, 0), "{", `{"__deleted":"true",`, 1)
		c.Send(0, reading(1, unsetClock, 0), reading(1, time.Now(), 1), wrongDelete, reading(2, time.Now(), 2), `{"id":3,"at":0,"v":3}`)
		c.AwaitRead("n1", 0, 5)
		c.PostRows("op=upsert", reading(4, unsetClock, 0), "status 400", advice)
		c.PostRows("op=delete", reading(4, unsetClock, 0), "status 400", advice)
		c.PostRows("op=upsert", reading(4, time.Now().AddDate(-300, 0, 0), 4), "status 200")
		c.WantEvents("n1", []string{"1|1", "2|2", "3|3", "4|4"}, "id", "v")
		c.WantNoDifferences()

		// The same file changes nothing, and a replay agrees with the connector until the bound is removed.
		if plan, err := c.Submit("n1", clustertest.Replacing(latestReadings)); err != nil || len(plan.Changes) > 0 {
			t.Errorf("the same file: got %+v, %v", plan, err)
		}
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Letters != 2 || got.Replayed != 0 {
			t.Errorf("got %+v, %v", got, err)
		}
		if got := remedytest.Nyala(c.Cluster, "table", "describe", "events").Stdout; !strings.Contains(got, "at: past none, future 7d") {
			t.Errorf("got %s, want the default bounds", got)
		}
		r := remedytest.Follow(c.Cluster, c.PostRows("op=upsert", reading(4, unsetClock, 0)), "set %s: none on column %s")
		r.Nyala("apply", r.Edited("type: timestamp", "type: timestamp, "+r.Value(`set (\w+: none)`)))
		r.Nyala("dead-letters", "replay", "--connector", "app")
		r.WantRows("events", "id,v", "1|0", "3|3", "4|4")
	})
}

func TestOlderTableHasOnlyTheBoundsThatItSets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clustertest.Config, "tables:")
		c := clustertest.OneNode{Cluster: clustertest.NewOf(t, 1, 1, 1, head+latestReadings,
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))}
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Stop("n1")
		c.EditCatalog("n1", func(s *catalog.Snapshot) {
			old, _ := s.Table("events")
			old.HasDefaultBounds = false
		})
		c.Start("n1")
		c.AwaitHealthy("n1")

		// Neither a rebuild nor a restore makes it a new table.
		c.BeginRebuild("{name: v, type: int64", "{name: v, type: int32")
		c.AwaitRebuild("n1")
		c.BackUp(clustertest.Vault)
		c.Restore(api.RestoreRequest{Table: "events", As: "copy"})
		c.ResumeConnector("app-copy")
		c.Send(0, reading(1, unsetClock, 1))
		c.PostRows("op=upsert", reading(2, unsetClock, 2), "status 200")
		c.AwaitRowCount("n1", "copy", 1)
		c.AwaitRowCount("n1", "events", 2)

		c.Apply(clustertest.Adding(c.EditedTable("type: timestamp", "type: timestamp, past: 1d, future: 1h")))
		c.Send(0, reading(3, time.Now().Add(2*time.Hour), 3), reading(3, time.Now().AddDate(0, 0, -2), 3))
		c.AwaitDeadLetters("n1", 2)
		c.PostRows("op=upsert", reading(3, time.Now().AddDate(0, 0, -2), 3), "status 400", "raise past on column at")
		c.PostRows("op=delete", reading(3, time.Now().AddDate(0, 0, -2), 3), "status 200")
	})
}
