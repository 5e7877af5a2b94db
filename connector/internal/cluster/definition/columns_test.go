package definition_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/node"
	"nyala/connector/internal/status"
	"nyala/connector/read/query"
)

// produceLevels produces records with fields for the new columns.
func produceLevels(c *clustertest.Cluster, from, to int) {
	c.T.Helper()
	var values []string
	for i := from; i < to; i++ {
		values = append(values, fmt.Sprintf(`{"tenant":1,"id":%d,"text":"text %d","extra":"extra %d","level":%d}`, i, i, i, 10+i%5))
	}
	c.ProduceValues(values...)
}

// checkLevels reads the new columns, at a timestamp or now, and checks them against each record's
// settings version. It returns how many rows have values in them.
func checkLevels(c *clustertest.Cluster, id string, at int64, want int) (fresh int) {
	c.T.Helper()
	in, _, err := c.ReadAt(id, "events", at, []string{"id", "extra", "level", "kafka_partition", "kafka_offset"}, 20*time.Second)
	if err != nil {
		c.T.Fatalf("%s at %d: %v", id, at, err)
	}
	defer in.Close()
	rows, err := clustertest.TableRows(in)
	if err != nil || len(rows) != want {
		c.T.Fatalf("%s at %d: %d rows, %v, want %d", id, at, len(rows), err, want)
	}
	k, _ := c.Nodes[id].Catalog.Snapshot().Connector("app")
	topic := c.Broker.TopicInfo("app").TopicID
	for _, r := range rows {
		cells := strings.Split(r, "|")
		n, _ := strconv.Atoi(cells[0])
		partition, _ := strconv.Atoi(cells[3])
		offset, _ := strconv.ParseInt(cells[4], 10, 64)
		extra, level := "NULL", "3"
		for _, p := range k.InForce().From {
			if p.Topic == topic && int(p.Partition) == partition && offset >= p.Next {
				extra, level = fmt.Sprint("extra ", n), fmt.Sprint(10+n%5)
				fresh++
			}
		}
		if cells[1] != extra || cells[2] != level {
			c.T.Fatalf("%s at %d: row %s, want %q and %s", id, at, r, extra, level)
		}
	}
	return fresh
}

// TestColumnsAppended does a rolling restart with two more columns, while records with fields for
// them keep arriving. Nothing changes until the last node has the columns. Then one offset in each
// partition separates rows without values from rows with values: in old files, new files and
// memory, on every node, and at every timestamp.
func TestColumnsAppended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Flush = node.FlushOptions{Bytes: 64 << 10, Age: 2 * time.Second}
		c.StartAll()
		produceLevels(c, 0, 300)
		c.Await("n1", 300)
		time.Sleep(5 * time.Second) // everything is flushed
		before, old := time.Now().UnixMicro(), c.Config
		c.Config = clustertest.Extended(c.Config)
		for i, id := range []string{"n1", "n2", "n3"} {
			if i > 0 {
				c.WantWarning("n3", "waiting for "+strings.Join([]string{"n1", "n2", "n3"}[i:], ", ")+" to be restarted")
				if table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events"); table.Newest().Version != 1 {
					t.Fatalf("the columns came before %s was restarted", id)
				}
			}
			if err := c.Nodes[id].Stop(context.Background()); err != nil {
				t.Fatal(err)
			}
			c.Start(id)
			c.AwaitTables(id)
			produceLevels(c, 300+50*i, 350+50*i)
		}
		c.ChangeTo(c.Config, 2)
		produceLevels(c, 450, 600)
		c.Await("n1", 600)
		for _, id := range []string{"n1", "n2", "n3"} {
			if fresh := checkLevels(c, id, 0, 600); fresh < 150 || fresh > 300 {
				t.Errorf("%s: %d of 600 rows have values", id, fresh)
			}
			if fresh := checkLevels(c, id, before, 300); fresh != 0 {
				t.Errorf("%s: %d rows had values before there were columns", id, fresh)
			}
		}
		time.Sleep(5 * time.Second)
		fresh := checkLevels(c, "n2", 0, 600)
		where := func(condition string) int {
			in, err := c.Nodes["n3"].Reader.Rows(context.Background(), "events", query.Request{Columns: []string{"level"},
				Where: []string{condition}})
			if err != nil {
				t.Fatal(err)
			}
			defer in.Stream.Close()
			rows, err := clustertest.TableRows(in.Stream)
			if err != nil {
				t.Fatal(err)
			}
			return len(rows)
		}
		if null, low := where("extra is null"), where("level = 3"); null != 600-fresh || low != 600-fresh {
			t.Errorf("%d rows have values; of 600 the conditions find %d without, and %d with the default", fresh, null, low)
		}
		s, err := c.Nodes["n1"].Routes.Snapshots.Snapshot(context.Background(), "events", 0)
		if err != nil || s.Schema.Version != 2 || len(s.Schema.Columns) != 7 {
			t.Errorf("an export has %+v, %v", s.Schema, err)
		}
		table, _ := c.Nodes["n2"].Catalog.Snapshot().Table("events")
		if d := status.TableDetail(table).Schema.Columns; len(d) != 7 || d[5].Name != "extra" {
			t.Errorf("columns as listed: %v", d)
		}
		c.WantExact("n2", "events", 600)
		c.AwaitHealthy("n1")
		wantReason(c, "n1", "n3", old,
			"node n3: the definition in its configuration file is rejected: table events: column extra is missing")
		c.StopAll()
	})
}

// wantReason restarts a node with another file, and expects a node's status to report it as a
// reason.
func wantReason(c *clustertest.Cluster, on, id string, file *configs.Config, words string) {
	c.T.Helper()
	if err := c.Nodes[id].Stop(context.Background()); err != nil {
		c.T.Fatal(err)
	}
	c.Configs[id] = file
	c.Start(id)
	var reasons []string
	for range 600 {
		reasons = c.Nodes[on].Cluster.Status(context.Background()).Reasons
		if slices.ContainsFunc(reasons, func(r string) bool { return strings.HasPrefix(r, words) }) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Errorf("reasons %q, want %q", reasons, words)
}

// TestColumnsAndReplay interrupts a dead-letter replay after its claims, and then adds columns. The
// replay that finishes it writes the claimed rows without values for them, and decodes the
// unclaimed dead letters with the new columns.
func TestColumnsAndReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Config = clustertest.Rejecting(c.Config, true)
		interrupt := true
		c.Replays = replay.Breaks{Letters: 30, After: func(_ context.Context, step string) error {
			if step == "claimed" && interrupt {
				return clustertest.ErrInterrupted
			}
			return nil
		}}
		c.StartAll()
		c.ProduceExtra(100)
		c.Await("n1", 0)
		c.AwaitDeadLetters("n1", 100)
		c.ChangeTo(clustertest.Rejecting(c.Config, false), 2)
		if _, err := c.ReplayOn("n2", replay.Request{}); err == nil {
			t.Fatal("the replay was not interrupted")
		}
		interrupt = false
		c.ChangeTo(clustertest.Extended(c.Config), 3)
		got, err := c.ReplayOn("n3", replay.Request{})
		if err != nil || got.Finished != 30 || got.Replayed != 70 {
			t.Fatalf("after the change: got %+v, %v", got, err)
		}
		rows, err := c.Table("n1", "events", "extra", "level")
		if err != nil || len(rows) != 100 {
			t.Fatalf("got %d rows, %v", len(rows), err)
		}
		without := 0
		for _, r := range rows {
			if r == "NULL|3" {
				without++
			}
		}
		if without != 30 {
			t.Errorf("%d rows are as they were claimed, want 30", without)
		}
		if v, err := c.Verify("n1", "events"); err != nil || v.Result.Differences != 0 || v.Result.Rows != 100 {
			t.Errorf("verify: %+v, %v", v, err)
		}
		c.StopAll()
	})
}

// TestInvalidColumnChangesAreRejected starts a node with unsupported table changes. They are
// reported, and the table is unchanged.
func TestInvalidColumnChangesAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.AwaitTables("n1")
		first := c.Config
		for want, change := range map[string]func(columns []configs.Column) []configs.Column{
			"column text is missing": func(l []configs.Column) []configs.Column { return slices.Delete(l, 2, 3) },
			"column text cannot change from string to binary": func(l []configs.Column) []configs.Column {
				l[2].Type.Kind = "binary"
				return l
			},
			"new column extra is before an existing one": func(l []configs.Column) []configs.Column {
				return slices.Insert(l, 2, configs.Column{Name: "extra", Type: configs.Type{Kind: "string"}, Nullable: true})
			},
			"existing rows have no value for the new column extra": func(l []configs.Column) []configs.Column {
				return append(l, configs.Column{Name: "extra", Type: configs.Type{Kind: "string"}})
			},
		} {
			next := *first
			next.Tables = slices.Clone(first.Tables)
			next.Tables[0].Columns = change(slices.Clone(first.Tables[0].Columns))
			c.Kill("n1", 1)
			c.Config = &next
			c.Start("n1")
			found, reasons := false, ""
			for range 200 {
				reasons = strings.Join(c.Nodes["n1"].Cluster.Status(t.Context()).Reasons, "; ")
				found = strings.Contains(reasons, want)
				if found {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events"); !found || table.Newest().Version != 1 {
				t.Errorf("got %q, want %q; schema version %d", reasons, want, table.Newest().Version)
			}
		}
		c.StopAll()
	})
}
