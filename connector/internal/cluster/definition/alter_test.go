package definition_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/read/query"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// alterDefinition has a column before the key, so that dropping it moves all others.
const alterDefinition = `tables:
  - name: events
    columns:
      - {name: secret, type: string, nullable: true}
      - {name: tenant, type: int32}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
      - {name: n, type: int8}
      - {name: price, type: 'decimal(4,2)', default: 1}
      #column
    primary_key: [tenant, id]
    hash: {columns: [id], buckets: 2}
    range: {column: tenant, every: 10}
    #table
connectors:
  - name: app
    topics: [app]
    table: events
    add: {kafka_offset: offset, kafka_partition: partition}
    on_unknown_field: dead_letter
    #connector
`

const secretColumn = "- {name: secret, type: string, nullable: true}"

// altering is a cluster whose definition a test edits.
type altering struct {
	*clustertest.Cluster
	text string
}

func withAltering(t *testing.T, nodes int, test func(*testing.T, *altering), edits ...string) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clustertest.Config, "tables:")
		c := &altering{text: strings.NewReplacer(edits...).Replace(alterDefinition)}
		c.Cluster = clustertest.NewOf(t, nodes, nodes, 1, head+c.text, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.SleepAfter = 10 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		test(t, c)
	})
}

// alter applies pairs of old and new text, and returns the plan's lines and warnings.
func (c *altering) alter(edits ...string) string {
	c.T.Helper()
	c.text = strings.NewReplacer(edits...).Replace(c.text)
	plan := c.Apply(clustertest.Replacing(c.text))
	return strings.Join(append(plan.Changes[0].Details, plan.Warnings...), "\n")
}

func (c *altering) compact() (done int) {
	c.T.Helper()
	for _, p := range c.EventsTable().Partitions {
		for _, id := range p.Tablets {
			var w api.TabletWork
			c.Must(c.CallNode("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/%s", id, tabletwork.Compact), nil, &w))
			if w.Done {
				done++
			}
		}
	}
	return done
}

// filesWith counts the Parquet files on all disks that have a column.
func (c *altering) filesWith(column string) (n int) {
	c.eachFile(func(_ vfs.FS, _ string, f *rowset.File) {
		if f.Schema().Position(column) >= 0 {
			n++
		}
	})
	return n
}

// eachFile visits the Parquet files on all disks, except those that a follower is still copying.
func (c *altering) eachFile(visit func(fsys vfs.FS, name string, f *rowset.File)) {
	synctest.Wait() // no file is renamed or deleted meanwhile
	for node, d := range c.Disks {
		for _, t := range c.Nodes[node].Catalog.Snapshot().Tablets {
			dir := fmt.Sprintf("data/%s/tablets/%d", node, t.ID)
			names, _ := d.List(dir) // the system group has no folder
			for _, name := range names {
				if strings.HasSuffix(name, rowset.ParquetSuffix) && !strings.Contains(name, ".fetch.") {
					f, err := rowset.OpenFile(d, dir+"/"+name)
					c.Must(err)
					visit(d, dir+"/"+name, f)
					f.Close()
				}
			}
		}
	}
}

func TestAlteredColumnsKeepTheirRows(t *testing.T) {
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, `{"secret":"s","tenant":1,"id":1,"n":-5}`, `{"secret":"s","tenant":25,"id":2,"n":300,"price":1234.5}`)
		c.Await("n1", 1)
		c.AwaitDeadLetters("n1", 1)
		c.compact()
		c.alter("#column", "- {name: level, type: int32, default: 7}\n      #column")
		plan := c.alter(secretColumn, "", "#table", "dropped_columns: [secret]", "default: 7", "default: 8", "(4,2)", "(12,2)",
			"name: n, type: int8", "name: count, type: int32, nullable: true, renamed_from: n", "#connector", "fields: {count: n}")
		if want := `~ column n -> count
~ column count int8 -> int32 nullable
~ column price decimal(4,2) default 1.00 -> decimal(12,2) default 1.00
~ column level int32 default 7 -> int32 default 8
+ dropped_columns [secret]
- column secret string nullable
table events drops column secret: its values are deleted permanently`; plan != want {
			t.Errorf("got the plan\n%s\nwant\n%s", plan, want)
		}
		c.Send(1, `{"secret":"s","tenant":1,"id":3}`)
		_, err := c.ReplayOn("n2", replay.Request{})
		c.Must(err)
		c.Await("n1", 3)
		c.WantExact("n2", "events", 3)

		c.alter("dropped_columns: [secret]", "", "#column", "- {name: secret, type: string, default: new}")
		c.PostUntilAnswered("n3", "op=update&source=test&sequence=1", `{"tenant":1,"id":3,"price":99999}`)
		want := []string{"1|-5|1.00|7|new", "2|300|1234.50|8|new", "3|NULL|99999.00|8|new"}
		c.WantEvents("n1", want, "id", "count", "price", "level", "secret")
		c.compact()
		for id := range c.Disks {
			c.Kill(id, 0)
		}
		c.StartAll()
		c.AwaitHealthy("n2")
		c.WantEvents("n2", want, "id", "count", "price", "level", "secret")
	})
}

func TestImpossibleColumnChangesAreRejected(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		rejected := func(want string, edits ...string) {
			t.Helper()
			req := clustertest.Replacing(strings.NewReplacer(edits...).Replace(c.text))
			req.DryRun = true
			_, err := c.Submit("n1", req)
			clustertest.WantRemote(t, err, api.DefinitionRejected, want)
		}
		drop := []string{secretColumn, "", "#table", "dropped_columns: [secret]"}
		rejected("text:10:", "int8", "float64")
		rejected("apply --rebuild", "(4,2)", "(6,3)")
		rejected("from int64 to int32", "id, type: int64", "id, type: int32")
		rejected("primary key column tenant", "tenant, type: int32", "tenant, type: int64")
		rejected("may have nulls", "text, type: string, nullable: true", "text, type: string")
		rejected("dropped_columns: [secret]", drop[:2]...)
		rejected("also in columns", drop[2:]...)
		rejected("cannot be dropped in place", "- {name: id, type: int64}", "", "[tenant, id]", "[tenant]", "[id]", "[tenant]",
			"#table", "dropped_columns: [id]")
		rejected("set fields: {m: n}", "name: n,", "name: m, renamed_from: n,")
		rejected("no column x to rename", "#column", "- {name: m, type: int8, default: 1, renamed_from: x}", "#connector", "fields: {m: x}")
		rejected("still in columns", "name: text,", "name: secret, renamed_from: text,",
			"name: secret,", "name: text, renamed_from: secret,")
		rejected("also in dropped_columns", "name: n,", "name: m, renamed_from: n,", "#table", "dropped_columns: [n]")
		rejected("already renamed", "name: n,", "name: m, renamed_from: n,", "name: text,", "name: text, renamed_from: n,")
		rejected("because text exists", secretColumn, "", "name: text,", "name: text, renamed_from: secret,")
		rejected("key by its name", "name: text,", "name: k, renamed_from: text,", "add: {", "add: {k: key, ")
		rejected("csv.names", append(drop, "#connector", "format: csv")...)

		c.alter("#connector", "fields: {secret: user.pin}")
		rejected("add user.pin to the connector's drop_fields", append(drop, "fields: {secret: user.pin}", "")...)
		c.alter("fields: {secret: user.pin}", "format: debezium-json\n    fields: {secret: source.table}")
		rejected("to truncate", append(drop, "fields: {secret: source.table}", "", "dead_letter", "ignore")...)
	})
}

func TestEvolveWidensAndLeavesDroppedColumns(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":1,"n":300,"price":1234.5,"a-b":1,"c-d":2}`, `{"tenant":1,"id":9,"n":1.5}`)
		c.Await("n1", 1)
		plan := c.alter(secretColumn, "", "#table", "dropped_columns: [secret, c_d, not_yet]",
			"#column", "- {name: ab, type: int64, nullable: true, renamed_from: a_b}")
		if !strings.Contains(plan, "no column not_yet to drop") {
			t.Errorf("got the plan\n%s", plan)
		}
		c.Send(0, `{"tenant":1,"id":2,"n":1,"secret":"s","a-b":3,"c-d":4,"not-yet":5,"fresh":6}`)
		c.Await("n1", 2)
		c.alter("dropped_columns: [secret, c_d, not_yet]", "")
		c.Send(0, `{"tenant":1,"id":3,"n":1,"secret":"s","c-d":4}`)
		c.Await("n1", 3)
		got := ""
		for _, k := range c.EventsSchema("n1").Columns[5:] {
			got += fmt.Sprintf("%d %s %s; ", k.ID, k.Name, k.Type)
		}
		if want := "7 n int64; 8 price decimal(18,2); 9 ab int64; 11 fresh int64; "; got != want {
			t.Errorf("got the columns %s, want %s", got, want)
		}
		c.WantEvents("n1", []string{"300|1234.50|1|NULL", "1|1.00|3|6", "1|1.00|NULL|NULL"}, "n", "price", "ab", "fresh")
		c.AwaitDeadLetters("n1", 1)
		c.AwaitHealthy("n1")
		c.WantExact("n1", "events", 3)
	}, "dead_letter", "evolve")
}

func TestRebuildRenamesAndDropsColumns(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.Send(0, `{"secret":"s","tenant":1,"id":1,"n":1}`)
		c.Await("n1", 1)
		c.alter(secretColumn, "", "#table", "dropped_columns: [secret]")
		c.text = strings.NewReplacer("[secret]", "[tenant]", "- {name: tenant, type: int32}", "", "[tenant, id]", "[id]",
			"range: {column: tenant, every: 10}", "", "name: n, type: int8", "name: m, type: float64, renamed_from: n").Replace(c.text)
		req := clustertest.Replacing(c.text)
		req.Rebuild = true
		_, err := c.Submit("n1", req)
		clustertest.WantRemote(t, err, api.DefinitionRejected, "set fields: {m: n}")
		c.text = strings.Replace(c.text, "#connector", "fields: {m: n}", 1)
		req.Text = c.text
		_, err = c.Submit("n1", req)
		c.Must(err)
		c.AwaitRevision(3)
		c.alter("default: 1", "default: 2")
		c.Send(0, `{"secret":"s","tenant":1,"id":2,"n":2.5}`)
		c.Await("n1", 2)
		c.compact()
		c.WantEvents("n1", []string{"1|1|1.00", "2|2.5|2.00"}, "id", "m", "price")
		c.AwaitHealthy("n1")
	})
}

func TestCompactRemovesADroppedColumnFromSleepingTablets(t *testing.T) {
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, fmt.Sprintf(`{"secret":"s","tenant":%d,"id":1,"n":1}`, time.Now().AddDate(0, 0, -5).UnixMilli()))
		c.Await("n1", 1)
		c.AwaitAsleep(2, 0)
		c.alter(secretColumn, "", "#table", "dropped_columns: [secret]", "int8", "int64")
		c.WantEvents("n2", []string{"1|1"}, "id", "n")
		before, done := c.filesWith("secret"), c.compact()
		time.Sleep(15 * time.Second)
		if after := c.filesWith("secret"); before != 3 || done != 1 || after != 0 {
			t.Fatalf("%d files had the column, and %d after %d compactions", before, after, done)
		}
		c.AwaitAsleep(2, 0)
		c.compact()
		if _, running := c.Asleep("n1"); running > 0 {
			t.Error("tablets without the column were woken")
		}
		c.WantEvents("n3", []string{"1|1"}, "id", "n")
	}, "tenant, type: int32", "tenant, type: timestamp", "every: 10", "every: 1d, ahead: 0")
}

func TestHistoryChangesInRunningTablets(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":1,"n":1}`)
		c.Await("n1", 1)
		_, then := c.Count("n1", 0)
		for _, history := range [][]string{{"1m", "1h"}, {"1h", "1m"}} {
			shorter := strings.Contains(c.alter(history...), "deleted permanently")
			time.Sleep(70 * time.Second)
			c.Send(0, `{"tenant":1,"id":1,"n":2}`)
			time.Sleep(3 * time.Second)
			c.compact()
			rows, err := c.Nodes["n1"].Reader.Rows(t.Context(), "events", query.Request{At: then})
			if err == nil {
				rows.Stream.Close()
			}
			if shorter != (history[1] == "1m") || shorter != (err != nil) {
				t.Fatalf("history %s: got %v from an old read, and a warning: %v", history[1], err, shorter)
			}
		}
	}, "#table", "history: 1m")
}

// Files change columns and history once all of them agree.
func TestAlterByFilesWaitsForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 10)
		c.Await("n1", 10)
		want := func(version uint32, history time.Duration) {
			t.Helper()
			if got := c.EventsTable(); got.Newest().Version != version || got.History != history {
				t.Fatalf("got schema version %d and history %s, want %d and %s", got.Newest().Version, got.History, version, history)
			}
		}
		file := c.EditedFile("nullable: true", "nullable: true, default: none", "history: 1h", "history: 2h")
		c.Reload(file, "n1", "n2")
		time.Sleep(3 * time.Second)
		want(1, time.Hour)
		c.Reload(file, "n3")
		c.AwaitHealthy("n1")
		want(2, 2*time.Hour)
	})
}

// A tablet that was just woken often gets another leader, and the caller must know that it can retry.
func TestManualWorkDuringALeaderChange(t *testing.T) {
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":1,"n":1}`)
		c.Await("n1", 1)
		time.Sleep(20 * time.Second) // the preferred leaders take over
		for id := range 8 {
			c.Send(0, fmt.Sprintf(`{"tenant":1,"id":%d,"n":1}`, 2+id))
		}
		c.Await("n1", 9)
		tablet, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(c.EventsTable().Partitions[0].Tablets[0])
		c.Isolate(tablet.Leader, true)
		defer c.Isolate(tablet.Leader, false)
		got := c.Request(tablet.Leader, http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/flush", tablet.ID))
		if got.Code != http.StatusServiceUnavailable || !strings.Contains(got.Body.String(), "lost its leader") {
			t.Errorf("got status %d: %s", got.Code, got.Body)
		}
	})
}
