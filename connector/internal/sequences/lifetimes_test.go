package sequences_test

// Runs the turns of lifetimes_model_test.go on a cluster.

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/schema"
)

var lifetimeSeeds = flag.String("lifetimes.fixed", "2,4,37,38", "the seeds of TestFixedLifetimes, such as 3,7-9")

const (
	turnLasts       = 30 * time.Second
	rowsExpireAfter = 20 * time.Second
	comparedFrom    = 9 * time.Second // after the start of a turn, by when a pass has deleted the expired rows
)

// In each turn, every replica has the rows of the model, whatever times, dead letters, deletes and replays came before.
func TestLifetimes(t *testing.T) {
	if *count == 0 {
		t.Skip("runs for minutes; make suite NAME=sequences runs it")
	}
	if err := flag.Set("rapid.checks", fmt.Sprint(1+*count/4)); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(draws *rapid.T) {
		var err error
		s := drawLifetimes(draws)
		synctest.Test(t, func(t *testing.T) { err = s.play(t) })
		if err != nil {
			draws.Logf("%s%v", s, err)
			draws.Fatal("the sequence fails")
		}
	})
}

// The default seeds have an implausible time, a write to an expired row, the replay of an older time, and a
// late version after an expiry.
func TestFixedLifetimes(t *testing.T) {
	eachSeed(t, *lifetimeSeeds, func(t *testing.T, seed int) {
		s := rapid.Custom(drawLifetimes).Example(seed)
		synctest.Test(t, func(t *testing.T) {
			if err := s.play(t); err != nil {
				t.Errorf("%s%v", s, err)
			}
		})
	})
}

// definition has the column n as the sum or as the version.
func (s *lifetimes) definition(onUnknownField string) string {
	seen, n := object{"name": "seen", "type": "timestamp", "nullable": true}, object{"name": "n", "type": "int64"}
	columns := []any{object{"name": "id", "type": "int64"}, seen, n, object{"name": "text", "type": "string", "nullable": true}}
	table := object{"name": "events", "primary_key": []any{"id"}, "hash": object{"buckets": 1}, "history": "1d",
		"expire": object{"column": "seen", "after": rowsExpireAfter.String()}}
	connector := object{"name": "app", "topics": []any{"app"}, "table": "events", "on_unknown_field": onUnknownField}
	if s.versioned() {
		table["version_column"], connector["write"] = "n", "changes"
	} else {
		n["merge"], connector["write"] = "sum", "merge"
	}
	switch s.kind {
	case "max":
		seen["merge"] = "max"
	case "cells":
		table["cell_versions"], columns = "cells", append(columns, object{"name": "cells", "type": "json", "nullable": true})
	}
	table["columns"] = columns
	return fmt.Sprintf("tables: [%s]\nconnectors: [%s]\n", jsonOf(table), jsonOf(connector))
}

// timedCluster runs the turns.
type timedCluster struct {
	*cluster
	of    *lifetimes
	began time.Time // the start of turn 0
}

func (s *lifetimes) play(t *testing.T) (err error) {
	config, _, _ := strings.Cut(clustertest.Config, "tables:")
	c := &timedCluster{of: s, cluster: &cluster{want: &model{definition: definition{table: "events"}}}}
	c.Cluster = clustertest.NewOf(t, s.nodes, s.nodes, 1, config+s.definition("dead_letter"),
		kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
	c.Timings.Heartbeat, c.Timings.Commit = 2*time.Second, time.Second
	c.StartAll()
	defer c.StopAll()
	c.AwaitHealthy("n1")
	c.producer, err = kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
		kgo.ProducerLinger(0))
	c.Must(err)
	defer c.producer.Close()
	c.began = time.Now().Add(5*time.Second - turnLasts)
	current := 0
	defer recoverFailure(&err, &current)
	for _, turn := range s.turns {
		current++
		c.run(current, turn)
	}
	return nil
}

func (c *timedCluster) startOf(turn int) time.Time {
	return c.began.Add(time.Duration(turn) * turnLasts)
}

func (c *timedCluster) run(number int, t turn) {
	if time.Now().After(c.startOf(number)) {
		check(fmt.Errorf("the previous action has outlasted its turn"))
	}
	time.Sleep(time.Until(c.startOf(number)))
	for _, w := range t.writes {
		c.write(w)
	}
	time.Sleep(time.Until(c.startOf(number).Add(comparedFrom)))
	if t.rows != nil {
		c.rows() // which compares the replicas
		got, err := c.Table("n1", "events", "id", "n")
		check(err)
		if !slices.Equal(got, t.rows) {
			check(fmt.Errorf("got the rows %q, want %q", got, t.rows))
		}
	}
	c.act(t.action, t.id)
}

func (c *timedCluster) write(w timedWrite) {
	op, n := "merge", 1
	if c.of.versioned() {
		op, n = "upsert", w.version
	}
	text := fmt.Sprintf(`{"id":%d,"n":%d,"text":"t"`, w.id, n)
	if !w.timeless {
		text += `,"seen":` + cmp.Or(w.wrongTime, fmt.Sprint(c.startOf(w.ends).Add(-rowsExpireAfter-10*time.Millisecond).UnixMilli()))
	}
	if w.bad {
		text += `,"unknown":1`
	}
	text += "}"
	if !w.direct {
		c.send(w.id, []byte(text))
		return
	}
	res := c.Serve(c.T.Context(), "n1", http.MethodPost, "/api/v1/tables/events/rows?op="+op, text)
	if rejected := res.Code != http.StatusOK; rejected != w.isRejected() {
		check(fmt.Errorf("the direct write of %s: got status %d: %s", text, res.Code, res.Body))
	}
}

func (c *timedCluster) send(id int, value []byte) {
	r := &kgo.Record{Topic: "app", Key: fmt.Append(nil, id), Value: value}
	check(c.producer.ProduceSync(c.T.Context(), r).FirstErr())
}

func (c *timedCluster) act(action string, id int) {
	deleteWhere := func(table, where string) {
		c.call(http.MethodPost, "tables/"+table+"/delete", jsonOf(object{"where": []any{where}}), nil)
	}
	switch action {
	case "pause":
		c.SetDesired(catalog.Paused)
	case "resume":
		c.SetDesired(catalog.Running)
	case "flush":
		c.flush()
	case "crash":
		c.Kill("n1", 0)
		c.Start("n1")
	case "verify":
		c.verify()
	case "tombstone":
		c.send(id, nil)
	case "direct delete":
		c.put("delete", fmt.Sprintf(`{"id":%d}`, id))
	case "delete by condition":
		deleteWhere("events", fmt.Sprint("id = ", id))
	case "delete the dead letters":
		deleteWhere(schema.DeadLettersTable, "connector = 'app'")
	case "replay", "replay --keep-deleted":
		c.Apply(clustertest.Replacing(c.of.definition("ignore")))
		_, err := c.ReplayOn("n1", replay.Request{KeepDeleted: action != "replay", Overwrite: true})
		check(err)
		c.Apply(clustertest.Replacing(c.of.definition("dead_letter")))
	}
}
