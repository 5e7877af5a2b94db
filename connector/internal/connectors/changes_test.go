package connectors_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	truncateEvent = `{"before":null,"after":null,"source":{},"op":"t"}`
	withheld      = "__debezium_unavailable_value"
)

func changeEvent(daysAgo, id int, text string) string {
	return fmt.Sprintf(`{"before":null,"after":{"at":%q,"id":%d,"text":%q},"source":{},"op":"u"}`,
		clustertest.ChangeDay(daysAgo).Format(time.RFC3339),
		id, text)
}

func newChangesCluster(t *testing.T, partitions int32) *clustertest.Cluster {
	config := clustertest.RangedConfig + "    format: debezium-json\n    write: changes\n    on_unknown_field: dead_letter\n"
	c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(partitions, "app"))
	c.SleepAfter = 20 * time.Second
	c.StartAll()
	return c
}

func changeConnector(c *clustertest.Cluster, version uint32, change func(*configs.Connector)) {
	config := *c.Config
	config.Connectors = slices.Clone(config.Connectors)
	change(&config.Connectors[0])
	c.ChangeTo(&config, version)
}

// TestKeptValues checks the values that records keep through flushes, a replay and a verification.
func TestKeptValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.StopAll()
		c.Send(0, changeEvent(5, 1, "a"), changeEvent(0, 2, "b"), changeEvent(0, 2, withheld), changeEvent(0, 3, withheld))
		c.AwaitAsleep(1, 2)
		c.ProduceValues(slices.Repeat([]string{changeEvent(5, 1, withheld)}, 1100)...) // more than fit in one entry
		c.Send(0, strings.Replace(changeEvent(0, 2, withheld), `"id"`, `"new":1,"id"`, 1))
		c.AwaitRead("n1", 0, 1105)
		changeConnector(c, 2, func(k *configs.Connector) { k.OnUnknownField = configs.UnknownFieldIgnore })
		time.Sleep(time.Minute + time.Second) // until verify trusts that the replay uses these settings
		if r, err := c.ReplayOn("n2", replay.Request{}); err != nil || r.Replayed != 1 {
			t.Fatalf("replay: %+v %v", r, err)
		}
		c.AwaitTexts("n3", "1|a", "2|b", "3|NULL")
		c.WantExact("n1", "events", 3)
		c.WriteRow("n1", "events", batch.Upsert, schema.Value{Int: clustertest.ChangeDay(0).UnixMicro()}, schema.Value{Int: 2}, schema.Null,
			schema.Value{}, schema.Value{Int: 2})
		if v, err := c.Verify("n1", "events"); err != nil || len(v.Differences) != 1 ||
			!slices.Equal(v.Differences[0].Columns, []string{"text"}) {
			t.Errorf("verify of a value that was not kept: %+v %v", v, err)
		}
	})
}

// TestTruncation cuts the power before the checkpoint has passed a truncation, so it is sent again.
func TestTruncation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.StopAll()
		c.Send(0, changeEvent(5, 1, "a"), changeEvent(6, 2, "b"))
		c.AwaitAsleep(2, 2)
		_, before := c.Count("n1", 0)
		c.ProduceValues(changeEvent(0, 3, "c"), changeEvent(0, 4, "d"), truncateEvent, changeEvent(0, 3, withheld), changeEvent(5, 5, "e"))
		for tries := 0; tries < 1000; tries++ {
			if got, _ := c.Table("n1", "events", "id", "text"); slices.Contains(got, "3|NULL") {
				break
			}
		}
		for _, n := range c.Config.Cluster.Nodes {
			c.Kill(n.ID, 0.5)
		}
		c.StartAll()
		c.AwaitRead("n1", 0, 7)
		c.AwaitTexts("n2", "3|NULL", "5|e")
		if rows, _ := c.Count("n3", before); rows != 2 {
			t.Errorf("got %d rows as of before, want 2", rows)
		}
		c.AwaitAsleep(2, 2)
		c.WantExact("n1", "events", 2)
	})
}

func TestTruncationOfSeveralPartitions(t *testing.T) {
	for setting, want := range map[configs.OnTruncate][]string{configs.TruncateApply: {"2|b"}, configs.TruncateSkip: {"1|a", "2|b"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newChangesCluster(t, 2)
			defer c.StopAll()
			c.Send(1, changeEvent(0, 1, "a"))
			c.AwaitRead("n1", 1, 1)
			c.Send(0, truncateEvent, changeEvent(0, 2, "b"))
			time.Sleep(time.Minute)
			if s := c.Nodes["n1"].Cluster.Status(t.Context()); s.Healthy ||
				!strings.Contains(clustertest.JSON(s.Reasons), "set on_truncate") {
				t.Errorf("got the reasons %q, want the truncation", s.Reasons)
			}
			c.AwaitTexts("n1", "1|a")
			changeConnector(c, 2, func(k *configs.Connector) { k.OnTruncate = setting })
			c.AwaitRead("n1", 0, 2)
			c.AwaitTexts("n1", want...)
			c.WantExact("n1", "events", int64(len(want)))
		})
	}
}

// TestResentTruncationSparesLaterRows: a direct write creates a range after a truncation, and the
// power fails before the checkpoint has passed the truncation.
func TestResentTruncationSparesLaterRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.RangedConfig + "    format: debezium-json\n    write: changes\n"
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.Send(0, changeEvent(0, 1, "a"))
		c.AwaitRead("n1", 0, 1)
		checkpoint := func() int64 { return c.Nodes["n1"].Catalog.Checkpoints()[0].Next }
		for c.ProduceValues(changeEvent(0, 2, "b")); checkpoint() < 2; { // the next one is a second away
			time.Sleep(time.Millisecond)
		}
		c.ProduceValues(truncateEvent)
		for rows, _ := c.Count("n1", 0); rows != 0; rows, _ = c.Count("n1", 0) {
			time.Sleep(time.Millisecond)
		}
		var body strings.Builder
		for _, ago := range []int{0, 9} {
			fmt.Fprintf(&body, `{"at":%q,"id":%d,"text":"direct","kafka_partition":0,"kafka_offset":0}`+"\n",
				clustertest.ChangeDay(ago).Format(time.RFC3339), ago)
		}
		c.PostUntilAnswered("n1", "source=s&sequence=1", body.String())
		if checkpoint() != 2 {
			t.Fatal("the checkpoint has passed the truncation already")
		}
		c.Kill("n1", 1)
		c.Start("n1")
		c.AwaitRead("n1", 0, 3)
		if rows, err := c.Table("n1", "events", "id"); len(rows) != 2 {
			t.Errorf("got the rows %q, %v, want both that were written after the truncation", rows, err)
		}
	})
}
