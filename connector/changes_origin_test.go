package connector

import (
	"fmt"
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

// newShardsCluster has a table whose text column holds the source table's name.
func newShardsCluster(t *testing.T, key string) *cluster {
	config := strings.Replace(rangedConfig, "primary_key: [at, id]", "primary_key: "+key, 1)
	if strings.Contains(key, "text") {
		config = strings.Replace(config, "type: string, nullable: true", "type: string", 1)
	}
	config += "    format: debezium-json\n    fields: {text: source.table}\n"
	c := newClusterOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
	c.sleep = 20 * time.Second
	c.startAll()
	return c
}

func ofTable(table, event string) string {
	return strings.Replace(event, `"source":{}`, fmt.Sprintf(`"source":{"table":%q}`, table), 1)
}

// movedEvent is an update of the row with another day and id.
func movedEvent(fromDaysAgo, fromID, daysAgo, id int, text string) string {
	before := fmt.Sprintf(`"before":{"at":%q,"id":%d}`, changeDay(fromDaysAgo).Format(time.RFC3339), fromID)
	return strings.Replace(changeEvent(daysAgo, id, text), `"before":null`, before, 1)
}

// crashAt cuts the power of all nodes as soon as a row is visible, before the checkpoint has passed it.
func (c *cluster) crashAt(row string) {
	for range 1000 {
		if got, _ := c.table("n1", "events", "id", "text"); strings.Contains(strings.Join(got, " "), row) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	for _, n := range c.config.Cluster.Nodes {
		c.kill(n.ID, 0.5)
	}
	c.startAll()
}

func TestTruncationOfOneSourceTableKeepsTheOthers(t *testing.T) {
	for key, want := range map[string][]string{"[at, id, text]": {"1|a", "3|a", "4|b"}, "[at, id]": {"3|a", "4|b"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newShardsCluster(t, key)
			defer c.stopAll()
			row := func(table string, daysAgo, id int) string { return ofTable(table, changeEvent(daysAgo, id, "")) }
			c.send(0, row("a", 5, 1), row("b", 5, 1), row("b", 5, 2))
			c.awaitAsleep(1, 2)
			c.produceValues(row("b", 0, 3), row("a", 0, 3), ofTable("b", truncateEvent), row("b", 5, 4))
			c.crashAt("4|b")
			c.awaitRead("n1", 0, 7)
			c.awaitTexts("n2", want...)
			c.wantExact("n1", "events", int64(len(want)))

			c.write("n1", "events", batch.Upsert, schema.Value{Int: changeDay(5).UnixMicro()}, schema.Value{Int: 2},
				schema.Value{Bytes: []byte("b")}, schema.Value{}, schema.Value{Int: 2})
			if v, err := c.verify("n1", "events"); err != nil || len(v.differences) != 1 {
				t.Errorf("verify of a row that the truncation has left: %+v %v", v, err)
			}
		})
	}
}

func TestTruncationWaitsIfSourceTablesAreNotKeptApart(t *testing.T) {
	for other, key := range map[string]string{"a": "k", "b": `{"id":1,"__dbz__physicalTableIdentifier":"pg.public.b"}`} {
		synctest.Test(t, func(t *testing.T) {
			c := newChangesCluster(t, 1)
			defer c.stopAll()
			c.send(0, ofTable("b", changeEvent(0, 1, "x")), ofTable("b", truncateEvent))
			c.awaitRead("n1", 0, 2)
			c.sendKeyed(0, key, ofTable(other, changeEvent(0, 2, "y")), ofTable("b", truncateEvent))
			time.Sleep(time.Minute)
			if s := c.nodes["n1"].status(t.Context()); s.Healthy || !strings.Contains(text(s.Reasons), "may have rows of several") {
				t.Errorf("got the reasons %q, want the truncation", s.Reasons)
			}
			c.awaitTexts("n1", "2|y")
			c.changeConnector(2, func(k *configs.Connector) { k.OnTruncate = configs.TruncateApply })
			c.awaitRead("n1", 0, 4)
			c.awaitTexts("n1")
		})
	}
}

// TestUpdateOfTheKeyDeletesTheOldRow moves rows within a tablet and between tablets, and cuts the
// power so that the records are sent again.
func TestUpdateOfTheKeyDeletesTheOldRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.stopAll()
		c.send(0, changeEvent(5, 1, "a"), changeEvent(0, 2, "b"), changeEvent(0, 3, "c"))
		c.awaitAsleep(1, 2)
		c.produceValues(movedEvent(5, 1, 0, 1, "d"), movedEvent(0, 2, 0, 4, "e"), changeEvent(0, 2, "f"), movedEvent(0, 3, 0, 3, "g"),
			movedEvent(0, 4, 5, 5, "h"))
		c.crashAt("5|h")
		c.awaitRead("n1", 0, 8)
		c.awaitTexts("n2", "1|d", "2|f", "3|g", "5|h")
		c.wantExact("n1", "events", 4)
	})
}

func TestUpdateOfTheKeyOutOfTheConditionDeletesTheOldRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.stopAll()
		c.send(0, changeEvent(0, 1, "a"))
		c.awaitRead("n1", 0, 1)
		c.changeConnector(2, func(k *configs.Connector) { k.Where = "id < 10" })
		c.send(0, movedEvent(0, 1, 0, 11, "b"), movedEvent(0, 12, 0, 2, "c"))
		c.awaitRead("n1", 0, 3)
		c.awaitTexts("n2", "2|c")
		c.wantExact("n1", "events", 1)
	})
}

// TestReplayedUpdateOfTheKeyDeletesTheOldRow has entries of one row, which must not split a claim.
func TestReplayedUpdateOfTheKeyDeletesTheOldRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChangesCluster(t, 1)
		defer c.stopAll()
		unknown := func(event string) string { return strings.Replace(event, `"text"`, `"new":1,"text"`, 1) }
		c.send(0, changeEvent(0, 1, "a"), changeEvent(5, 2, "b"), unknown(movedEvent(0, 1, 0, 3, "c")),
			unknown(movedEvent(5, 2, 0, 4, "d")))
		c.awaitRead("n1", 0, 4)
		c.changeConnector(2, func(k *configs.Connector) { k.OnUnknownField = configs.UnknownFieldIgnore })
		c.nodes["n2"].replayer.Breaks.EntryRows = 1
		if r, err := c.replayOn("n2", replay.Request{}); err != nil || r.Replayed != 2 {
			t.Fatalf("replay: %+v %v", r, err)
		}
		c.awaitTexts("n3", "3|c", "4|d")
		if v, err := c.verify("n1", "events"); err != nil || !v.result.Exact {
			t.Errorf("verify: %+v %v", v, err)
		}
	})
}
