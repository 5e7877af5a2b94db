package connector

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/internal/replay"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	truncateEvent = `{"before":null,"after":null,"source":{},"op":"t"}`
	withheld      = "__debezium_unavailable_value"
)

// changeDay returns a day before the start of every bubble.
func changeDay(ago int) time.Time { return time.Date(2000, 1, 1-ago, 0, 0, 0, 0, time.UTC) }

func changeEvent(daysAgo, id int, text string) string {
	return fmt.Sprintf(`{"before":null,"after":{"at":%q,"id":%d,"text":%q},"source":{},"op":"u"}`, changeDay(daysAgo).Format(time.RFC3339),
		id, text)
}

func newChangesCluster(t *testing.T, partitions int32) *cluster {
	config := rangedConfig + "    format: debezium-json\n    write: changes\n    on_unknown_field: dead_letter\n"
	c := newClusterOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(partitions, "app"))
	c.sleep = 20 * time.Second
	c.startAll()
	return c
}

func (c *cluster) changeConnector(version uint32, change func(*configs.Connector)) {
	config := *c.config
	config.Connectors = slices.Clone(config.Connectors)
	change(&config.Connectors[0])
	c.changeTo(&config, version)
}

// TestKeptValues checks the values that records keep through flushes, a replay and a verification.
func TestKeptValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.stopAll()
		c.send(0, changeEvent(5, 1, "a"), changeEvent(0, 2, "b"), changeEvent(0, 2, withheld), changeEvent(0, 3, withheld))
		c.awaitAsleep(1, 2)
		c.produceValues(slices.Repeat([]string{changeEvent(5, 1, withheld)}, 1100)...) // more than fit in one entry
		c.send(0, strings.Replace(changeEvent(0, 2, withheld), `"id"`, `"new":1,"id"`, 1))
		c.awaitRead("n1", 0, 1105)
		c.changeConnector(2, func(k *configs.Connector) { k.OnUnknownField = configs.UnknownFieldIgnore })
		time.Sleep(time.Minute + time.Second) // until verify trusts that the replay uses these settings
		if r, err := c.replayOn("n2", replay.Request{}); err != nil || r.Replayed != 1 {
			t.Fatalf("replay: %+v %v", r, err)
		}
		c.awaitTexts("n3", "1|a", "2|b", "3|NULL")
		c.wantExact("n1", "events", 3)
		c.write("n1", "events", batch.Upsert, schema.Value{Int: changeDay(0).UnixMicro()}, schema.Value{Int: 2}, schema.Null,
			schema.Value{}, schema.Value{Int: 2})
		if v, err := c.verify("n1", "events"); err != nil || len(v.differences) != 1 ||
			!slices.Equal(v.differences[0].Columns, []string{"text"}) {
			t.Errorf("verify of a value that was not kept: %+v %v", v, err)
		}
	})
}

// TestTruncation cuts the power before the checkpoint has passed a truncation, so it is sent again.
func TestTruncation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.stopAll()
		c.send(0, changeEvent(5, 1, "a"), changeEvent(6, 2, "b"))
		c.awaitAsleep(2, 2)
		_, before := c.count("n1", 0)
		c.produceValues(changeEvent(0, 3, "c"), changeEvent(0, 4, "d"), truncateEvent, changeEvent(0, 3, withheld), changeEvent(5, 5, "e"))
		for tries := 0; tries < 1000; tries++ {
			if got, _ := c.table("n1", "events", "id", "text"); slices.Contains(got, "3|NULL") {
				break
			}
		}
		for _, n := range c.config.Cluster.Nodes {
			c.kill(n.ID, 0.5)
		}
		c.startAll()
		c.awaitRead("n1", 0, 7)
		c.awaitTexts("n2", "3|NULL", "5|e")
		if rows, _ := c.count("n3", before); rows != 2 {
			t.Errorf("got %d rows as of before, want 2", rows)
		}
		c.awaitAsleep(2, 2)
		c.wantExact("n1", "events", 2)
	})
}

func TestTruncationOfSeveralPartitions(t *testing.T) {
	for setting, want := range map[configs.OnTruncate][]string{configs.TruncateApply: {"2|b"}, configs.TruncateSkip: {"1|a", "2|b"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newChangesCluster(t, 2)
			defer c.stopAll()
			c.send(1, changeEvent(0, 1, "a"))
			c.awaitRead("n1", 1, 1)
			c.send(0, truncateEvent, changeEvent(0, 2, "b"))
			time.Sleep(time.Minute)
			if s := c.nodes["n1"].status(t.Context()); s.Healthy || !strings.Contains(text(s.Reasons), "set on_truncate") {
				t.Errorf("got the reasons %q, want the truncation", s.Reasons)
			}
			c.awaitTexts("n1", "1|a")
			c.changeConnector(2, func(k *configs.Connector) { k.OnTruncate = setting })
			c.awaitRead("n1", 0, 2)
			c.awaitTexts("n1", want...)
			c.wantExact("n1", "events", int64(len(want)))
		})
	}
}

// TestResentTruncationSparesLaterRows: a direct write creates a range after a truncation, and the
// power fails before the checkpoint has passed the truncation.
func TestResentTruncationSparesLaterRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := rangedConfig + "    format: debezium-json\n    write: changes\n"
		c := newClusterOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.startAll()
		defer c.stopAll()
		c.send(0, changeEvent(0, 1, "a"))
		c.awaitRead("n1", 0, 1)
		checkpoint := func() int64 { return c.nodes["n1"].catalog.Checkpoints()[0].Next }
		for c.produceValues(changeEvent(0, 2, "b")); checkpoint() < 2; { // the next one is a second away
			time.Sleep(time.Millisecond)
		}
		c.produceValues(truncateEvent)
		for rows, _ := c.count("n1", 0); rows != 0; rows, _ = c.count("n1", 0) {
			time.Sleep(time.Millisecond)
		}
		var body strings.Builder
		for _, ago := range []int{0, 9} {
			fmt.Fprintf(&body, `{"at":%q,"id":%d,"text":"direct","kafka_partition":0,"kafka_offset":0}`+"\n",
				changeDay(ago).Format(time.RFC3339), ago)
		}
		c.postUntilAnswered("n1", "source=s&sequence=1", body.String())
		if checkpoint() != 2 {
			t.Fatal("the checkpoint has passed the truncation already")
		}
		c.kill("n1", 1)
		c.start("n1")
		c.awaitRead("n1", 0, 3)
		if rows, err := c.table("n1", "events", "id"); len(rows) != 2 {
			t.Errorf("got the rows %q, %v, want both that were written after the truncation", rows, err)
		}
	})
}
