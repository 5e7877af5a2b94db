package verify_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/batch"
	"nyala/store/schema"
)

const totalsConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: events, type: int64, default: 0, merge: sum}
      - {name: n, type: int8, nullable: true, merge: sum}
      - {name: high, type: string, nullable: true, merge: max}
      - {name: text, type: string, nullable: true}
    primary_key: [id]
    hash: {buckets: 1}
connectors:
  - {name: app, topics: [app], table: events, write: merge, constants: {events: 1}}
  - {name: more, topics: [more], table: events, write: merge, constants: {events: 1}}
`

// withTotals runs a test with two rows, of which the first has records from three sources.
func withTotals(t *testing.T, test func(*clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, totalsConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.ProduceTo("more", &kgo.Record{Value: []byte(`{"id":1,"n":null,"high":"c"}`)})
		c.Send(0, `{"id":1,"n":5,"high":"a"}`, `{"id":1,"n":7}`, `{"id":2,"n":100,"text":"kept"}`)
		c.Send(1, `{"id":1,"n":-2,"high":"b"}`)
		c.StartAll()
		defer c.StopAll()
		c.AwaitThat("all records are counted", func() bool {
			rows, _ := c.Table("n1", "events", "events")
			return slices.Equal(rows, []string{"4", "1"})
		})
		if v := c.WantExact("n1", "events", 2); v.Result.Outcomes.Combined != 5 {
			t.Fatalf("got %s", clustertest.JSON(v.Result))
		}
		test(c)
	})
}

// countAgain leaves the first row as if its second record had been counted twice.
func countAgain(c *clustertest.Cluster) {
	c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(5), clustertest.Int(17), clustertest.String("c"),
		schema.Null)
}

func wantUnchecked(c *clustertest.Cluster, since, reason string, rows int64) {
	c.T.Helper()
	v, err := c.VerifySince(c.T.Context(), "n1", "events", since)
	c.Must(err)
	if r := v.Result; !r.Exact || r.Complete || !maps.Equal(r.UncheckedTotals, map[string]int64{reason: rows}) {
		c.T.Fatalf("got %s, %q, want %d unchecked: %s", clustertest.JSON(r), v.List(), rows, reason)
	}
}

func wantOutcome(c *clustertest.Cluster, record, want string) {
	c.T.Helper()
	var traces []api.Trace
	c.Must(json.NewDecoder(c.Request("n1", http.MethodGet, "/api/v1/trace?record="+record).Body).Decode(&traces))
	got := traces[0].Outcome
	for _, row := range traces[0].Rows {
		got = row.Outcome
	}
	if got != want {
		c.T.Errorf("%s: got %s, want %s", record, clustertest.JSON(traces), want)
	}
}

func TestVerifyNamesWrongTotals(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		wantOutcome(c, "app:1:0", api.TraceCombined)
		countAgain(c)
		d := wantDifferences(c, "n1", "events", "other total id=1 at nowhere events,n").Differences[0]
		if got, want := fmt.Sprint(d.Row, d.Record), "map[events:5 n:17] map[events:4 n:10]"; got != want {
			c.T.Errorf("got %s, want %s", got, want)
		}
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(3), clustertest.Int(10), clustertest.String("a"),
			schema.Null)
		wantDifferences(c, "n1", "events", "other total id=1 at nowhere events,high")
		wantOutcome(c, "app:1:0", api.TraceUnmatched)
	})
}

func TestVerifySaysWhyTotalsAreUnchecked(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		wantUnchecked(c, "1h", api.TotalInWindow, 2)
		c.Must(c.Broker.DeleteTopic("more"))
		wantUnchecked(c, "", api.TotalSourceRemoved, 1)
	})
	withTotals(t, func(c *clustertest.Cluster) {
		c.PostUntilAnswered("n1", "op=merge", `{"id":1,"events":1}`)
		if r := c.WantNoDifferences(); r.ByHand != 1 || r.Complete {
			c.T.Errorf("after a direct increment: %s", clustertest.JSON(r))
		}
		c.Must(c.Broker.DeleteRecords("app", 0, 1))
		wantUnchecked(c, "", api.TotalRecordsDeleted, 1)
		c.BeginRebuild("buckets: 1", "buckets: 2")
		c.AwaitRebuild("n1")
		c.Send(0, `{"id":1}`, `{"id":3}`)
		c.AwaitRead("n1", 0, 5)
		wantUnchecked(c, "", api.TotalRebuilt, 1)
	})
}

func TestVerifyOverflows(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		c.Send(0, `{"id":2,"n":100,"text":"rejected"}`, `{"id":2,"n":1}`)
		c.AwaitRead("n1", 0, 5)
		wantOutcome(c, "app:0:3", api.TraceDeadLetter)
		replayed := func(want int64) {
			c.T.Helper()
			got, err := c.ReplayOn("n1", replay.Request{Overwrite: true})
			if r := c.WantExact("n1", "events", 2).Result; err != nil || r.Outcomes != (api.Outcomes{Combined: 6 + want, DeadLetters: 1}) {
				c.T.Fatalf("replay: %+v, %v; verify: %s", got, err, clustertest.JSON(r))
			}
		}
		c.WantExact("n1", "events", 2)
		replayed(0)
		c.Apply(clustertest.Adding(c.EditedTable("int8", "int16")))
		replayed(1)

		_, err := clustertest.RequestDelete(c.T.Context(), c.AsAdmin("n1", true), schema.DeadLettersTable,
			api.DeleteRequest{Where: []string{"offset = 3"}})
		c.Must(err)
		wantUnchecked(c, "", api.TotalOverflow, 1)
		countAgain(c) // this row is far from its limit
		wantDifferences(c, "n1", "events", "other total id=1 at nowhere events,n")
	})
}

// A rebuild renumbers the columns, so the row of an earlier claim has none of them.
func TestVerifyReplayBeforeRebuild(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		c.Send(0, `{"id":2,"n":1000}`)
		c.AwaitRead("n1", 0, 4)
		c.Apply(clustertest.Adding(c.EditedTable("int8", "int16")))
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed != 1 {
			c.T.Fatalf("replay: %+v, %v", got, err)
		}
		c.BeginRebuild("int8", "int16", "buckets: 1", "buckets: 2")
		c.AwaitRebuild("n1")
		c.WantNoDifferences()
	})
}
