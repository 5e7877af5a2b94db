package connector

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/control"
	"nyala/connector/internal/replay"
	"nyala/store/schema"
)

var evolveSeeds = flag.Uint64("evolve-seeds", 1, "seeds of TestEvolveWithPowerCuts")

// newEvolving returns a cluster whose table evolves, and has two columns that can widen.
func newEvolving(t *testing.T, nodes, replicas int, seed uint64) *cluster {
	config := strings.Replace(clusterConfig, "    primary_key:",
		"      - {name: count, type: int32, nullable: true}\n      - {name: ratio, type: float32, default: 0.1}\n    primary_key:", 1)
	return newClusterOf(t, nodes, replicas, seed, config+"    on_unknown_field: evolve\n", kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.SeedTopics(4, "app"))
}

func (c *cluster) eventsSchema(id string) *schema.Schema {
	table, _ := c.nodes[id].catalog.Snapshot().Table("events")
	return table.Newest()
}

func (c *cluster) wantEvents(id string, want []string, columns ...string) {
	c.t.Helper()
	got, err := c.table(id, "events", columns...)
	if slices.Sort(got); err != nil || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.t.Fatalf("%s: got %v, %v\nwant %v", id, got, err, want)
	}
}

// TestEvolveWithPowerCuts cuts the power at each step of a change, while the owners of several
// partitions request different columns. No value of any record may be missing.
func TestEvolveWithPowerCuts(t *testing.T) {
	for seed := range *evolveSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { evolveWithPowerCuts(newEvolving(t, 3, 3, seed)) })
		})
	}
}

func evolveWithPowerCuts(c *cluster) {
	points := []control.Point{control.VersionBegun, control.ColumnsAdded, control.TabletsPrepared, control.VersionInForce}
	c.rng.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
	columns := strings.Fields("id count f0 f1 f2 f3 f4 f5 f6 f7")
	c.flush.Age = 2 * time.Second
	c.startAll()
	c.awaitHealthy("n1")
	var want []string
	for round, point := range points {
		var values []string
		for i := range 80 {
			id, field := len(want), c.rng.IntN(2*round+2)
			if i >= 78 {
				field = 2*round + i%2
			}
			count := id << (12 * round * c.rng.IntN(2))
			cells := slices.Repeat([]string{"NULL"}, len(columns))
			cells[0], cells[1], cells[2+field] = fmt.Sprint(id), fmt.Sprint(count), fmt.Sprint(-id)
			want = append(want, strings.Join(cells, "|"))
			values = append(values, fmt.Sprintf(`{"tenant":1,"id":%d,"count":%d,"f%d":%d}`, id, count, field, -id))
		}
		trap := c.arm(point.String(), "", 0, c.rng.Float64())
		c.produceValues(values...)
		if !trap.await(2 * time.Minute) {
			c.t.Fatalf("no node reached %s", point)
		}
		down := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return !c.trapped(id) && c.rng.IntN(3) > 0 })
		for _, id := range down {
			c.kill(id, c.rng.Float64())
		}
		time.Sleep(time.Duration(c.rng.IntN(8000)) * time.Millisecond)
		for _, id := range down {
			c.start(id)
		}
		c.await("n1", len(want))
	}
	for id := range c.nodes {
		c.awaitHealthy(id)
		c.wantEvents(id, want, columns...)
	}
	c.awaitLetters("n1", 0)
	c.wantExact("n2", "events", int64(len(want)))
	c.stopAll()
}

// TestFileMayListEvolvedColumns: two alternating record shapes change the table once. The file may
// then list the evolved columns, and append its own. Tablets have one replica, so reads cross
// nodes.
func TestFileMayListEvolvedColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newEvolving(t, 3, 1, 1)
		c.startAll()
		var values, want []string
		for id := 0; id < 200; id += 2 {
			values = append(values, fmt.Sprintf(`{"tenant":1,"id":%d,"ratio":0.5}`, id),
				fmt.Sprintf(`{"tenant":1,"id":%d,"ratio":1e300,"user-name":"u","Text":true}`, id+1))
			want = append(want, fmt.Sprintf("%d|0.5|NULL|NULL", id), fmt.Sprintf("%d|1e+300|u|true", id+1))
		}
		c.send(0, values...)
		c.await("n1", 200)
		if v := c.eventsSchema("n1").Version; v != 2 {
			t.Fatalf("got schema version %d, want 2", v)
		}
		file := extended(c.config)
		file.Tables[0].Columns[6].Type.Kind, file.Tables[0].Columns[6].Default = "float64", 0.1
		file.Tables[0].Columns = slices.Insert(file.Tables[0].Columns, 0,
			configs.Column{Name: "user_name", Type: configs.Type{Kind: "string"}, Nullable: true})
		c.changeTo(file, 3)
		c.send(1, `{"tenant":1,"id":200,"ratio":2,"user-name":"v"}`,
			`{"tenant":3000000000,"id":1,"a":1}`, `{"id":1,"b":1}`, `{"tenant":1,"id":1,"Text":[]}`, `{"tenant":1,"id":1,"":1}`)
		c.await("n1", 201)
		c.awaitLetters("n1", 4)
		for id := range c.nodes {
			c.wantEvents(id, append(want, "200|2|v|NULL"), "id", "ratio", "user_name", "Text_2")
		}
		if got := names(c.eventsSchema("n1"))[7:]; !slices.Equal(got, []string{"user_name", "Text_2", "extra", "level"}) {
			t.Errorf("got columns %v", got)
		}
		if s := c.nodes["n2"].status(context.Background()); strings.Contains(fmt.Sprint(s.Warnings, s.Reasons), "table events") {
			t.Errorf("got %q and %q", s.Warnings, s.Reasons)
		}
		c.wantExact("n2", "events", 201)
		c.stopAll()
	})
}

// TestEvolveByReplay: replayed dead letters add their columns, except in a dry run. There are more
// changes than the settings versions normally kept, and verify still knows the first.
func TestEvolveByReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newEvolving(t, 3, 3, 1)
		evolving := c.config
		c.config = rejecting(c.config, true)
		c.startAll()
		var want []string
		for id := range 18 {
			c.send(0, fmt.Sprintf(`{"tenant":1,"id":%d,"f%d":1,"count":%d}`, id, id, 1<<(2*id)))
			want = append(want, fmt.Sprint(id, "|", 1<<(2*id)))
		}
		c.await("n1", 0)
		c.awaitLetters("n1", 18)
		c.changeTo(evolving, 2)
		for i, dry := range []bool{true, false} {
			got, err := c.replayOn("n2", replay.Request{Dry: dry})
			if columns := len(c.eventsSchema("n2").Columns); err != nil || got.Replayed != 18 || columns != 7+18*i {
				t.Fatalf("dry %t: got %+v, %v, and %d columns", dry, got, err, columns)
			}
		}
		c.wantEvents("n2", want, "id", "count")
		time.Sleep(5 * time.Second)
		if v, err := c.verify("n1", "events"); err != nil || v.result.Differences != 0 || v.result.Rows != 18 {
			t.Errorf("verify: %+v, %v", v, err)
		}
		c.stopAll()
	})
}

// TestTableOfEachTopic: records are written only to their topic's table, and a topic without one is
// reported.
func TestTableOfEachTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clusterConfig, "connectors:")
		c := newClusterOf(t, 1, 1, 1, head+`  - {name: app, columns: [{name: id, type: int64}], primary_key: [id]}
  - {name: app_other, columns: [{name: id, type: int64}], primary_key: [id]}
connectors:
  - {name: all, topics_regex: '^app.*$', table: "{topic}", on_unknown_field: evolve}
`, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app", "app.other", "app.new", "else"))
		c.startAll()
		c.produce(0, 50)
		c.awaitThat("rows in table app", func() bool {
			rows, _ := c.table("n1", "app", "text")
			return len(rows) == 50
		})
		c.wantExact("n1", "app", 50)
		c.wantExact("n1", "app_other", 0)
		c.awaitThat("one reason, of topic app.new", func() bool {
			reasons := c.nodes["n1"].status(context.Background()).Reasons
			return len(reasons) == 1 && strings.Contains(reasons[0], "topic app.new cannot be read: there is no table app_new")
		})
		c.stopAll()
	})
}

// TestEvolveWithTwoSchemasInTurn: the second Avro schema has a wider field and a new one. The table
// changes once, and each tablet has the rows of both in one file.
func TestEvolveWithTwoSchemasInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newEvolving(t, 1, 1, 1)
		registry := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			rest := map[string]string{"/schemas/ids/1": `"int"}`,
				"/schemas/ids/2": `"long"},{"name":"more","type":["null","int"]}`}[r.URL.Path]
			fmt.Fprintf(w, `{"schema":%q}`,
				`{"type":"record","name":"E","fields":[{"name":"tenant","type":"long"},{"name":"id","type":"long"},{"name":"count","type":`+
					rest+`]}`)
		})}
		go registry.Serve(c.net.Host("nr:8081").Listen())
		defer registry.Close()
		c.config.Kafka.SchemaRegistry, c.config.Connectors[0].Format = &configs.SchemaRegistry{URL: "http://nr:8081"}, configs.FormatAvro
		c.flush = FlushOptions{Bytes: 64 << 20, Age: time.Minute}
		c.startAll()
		record := func(schema byte, numbers ...int64) string {
			b := []byte{0, 0, 0, 0, schema}
			for _, n := range numbers {
				b = binary.AppendVarint(b, n)
			}
			return string(b)
		}
		var values, want []string
		for id := int64(0); id < 400; id += 2 {
			values = append(values, record(1, 1, id, -id), record(2, 1, id+1, id<<40, 1, 7))
			want = append(want, fmt.Sprintf("%d|%d|NULL", id, -id), fmt.Sprintf("%d|%d|7", id+1, id<<40))
		}
		c.send(0, values...)
		c.await("n1", 400)
		time.Sleep(2 * time.Minute)
		c.wantEvents("n1", want, "id", "count", "more")
		table, _ := c.nodes["n1"].catalog.Snapshot().Table("events")
		for _, id := range table.Partitions[0].Tablets {
			if files := c.nodes["n1"].replicas.Get(id).Tablet.Status().RowSets; files != 1 || table.Schema.Version != 2 {
				t.Errorf("tablet %d has %d files in schema version %d, want 1 and 2", id, files, table.Schema.Version)
			}
		}
		c.wantExact("n1", "events", 400)
		c.stopAll()
	})
}

// TestEvolveWhileTabletsSleep: they are read with the new types, and adopt them when late rows wake
// them.
func TestEvolveWhileTabletsSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(rangedConfig, "type: string", "type: int32",
			1) + "    on_unknown_field: evolve\n    drop_fields: [pin, more.pin]\n"
		c := newClusterOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.sleep = 20 * time.Second
		c.startAll()
		now, old := time.Now().UnixMilli(), time.Now().AddDate(0, 0, -5).UnixMilli()
		c.send(0, fmt.Sprintf(`{"id":0,"at":%d,"text":-1}`, old))
		c.await("n1", 1)
		want := []string{"-1|NULL"}
		for i, at := range []int64{now, old} {
			c.awaitAsleep(1, 2)
			c.send(0, fmt.Sprintf(`{"id":1,"at":%d,"text":5000000000,"pin":1,"more":{"pin":2,"a":3}}`, at))
			c.await("n1", 2+i)
			want = append(want, `5000000000|{"a":3}`)
			c.wantEvents("n1", want, "text", "more")
		}
		if c.eventsSchema("n1").Position("pin") >= 0 {
			t.Error("a dropped field became a column")
		}
		c.wantExact("n1", "events", 3)
		c.stopAll()
	})
}

func names(s *schema.Schema) (out []string) {
	for _, c := range s.Columns {
		out = append(out, c.Name)
	}
	return out
}
