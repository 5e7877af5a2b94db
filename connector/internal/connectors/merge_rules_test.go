package connectors_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/store/schema"
)

const profilesDefinition = `tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: hits, type: int64, default: 0, merge: sum}
      - {name: total, type: int8, nullable: true, merge: sum}
      - {name: low, type: int64, nullable: true, merge: min}
      - {name: high, type: int64, nullable: true, merge: max}
      - {name: origin, type: string, nullable: true, merge: first}
      - {name: page, type: string, nullable: true}
    primary_key: [id]
    hash: {buckets: 1}
connectors: [{name: app, topics: [app], table: events, write: merge, constants: {hits: 1}, fields: {low: at, high: at, origin: page}}]
`

func wantProfiles(c clustertest.OneNode, rows ...string) {
	c.T.Helper()
	c.WantEvents("n1", rows, "id", "hits", "total", "low", "high", "origin", "page")
}

func TestOnlyMergesCombine(t *testing.T) {
	clustertest.OnOneNode(t, profilesDefinition, func(t *testing.T, c clustertest.OneNode) {
		c.Send(0, `{"id":1,"at":5}`, `{"id":1,"total":3,"at":9,"page":"a"}`, `{"id":2}`)
		c.AwaitDecided("n1", 3)
		c.FlushEvents()
		c.Send(0, `{"id":1,"total":4,"at":2,"page":"b"}`, `{"id":1,"total":null,"at":null}`)
		c.AwaitDecided("n1", 5)
		wantProfiles(c, "1|4|7|2|9|a|b", "2|1|NULL|NULL|NULL|NULL|NULL")
		c.PostRows("op=update", `{"id":1,"total":1,"origin":null}`, "status 200")
		c.PostRows("op=upsert", `{"id":2,"hits":10,"low":7}`, "status 200")
		c.PostRows("op=merge", `[{"id":1,"origin":"c"},{"id":2,"hits":null,"low":8},{"id":3}]`, "status 200")
		wantProfiles(c, "1|4|1|2|9|c|b", "2|10|NULL|7|NULL|NULL|NULL", "3|0|NULL|NULL|NULL|NULL|NULL")
		c.WantRejection(clustertest.Adding(c.EditedTable("merge: min", "merge: max")), "cannot change its merge in place")
	})
}

func TestValueOfASumIsNotRescued(t *testing.T) {
	rescuing := strings.NewReplacer("write:", "rescue: rest, write:",
		"    primary_key", "      - {name: rest, type: json, nullable: true}\n    primary_key")
	clustertest.OnOneNode(t, rescuing.Replace(profilesDefinition), func(t *testing.T, c clustertest.OneNode) {
		c.Send(0, `{"id":1,"total":"many"}`, `{"id":1,"total":2,"other":1}`)
		c.AwaitDecided("n1", 2)
		c.WantEvents("n1", []string{`1|2|{"other":1}`}, "hits", "total", "rest")
		c.WantColumn(schema.DeadLettersTable, "offset", "0")
	})
}

// The record would fit after the restart, but its tablet has already passed it.
func TestOverflowIsADeadLetterAfterACrash(t *testing.T) {
	for _, point := range []ingest.Point{ingest.LetterSending, ingest.LetterWritten, ingest.Answered} {
		clustertest.OnOneNode(t, profilesDefinition, func(t *testing.T, c clustertest.OneNode) {
			trap := c.Arm(point.String(), "n1", 0, 1)
			c.Send(0, `{"id":1,"total":100}`, `{"id":1,"total":100,"page":"lost"}`, `{"id":1,"total":-90}`)
			<-trap.Fired
			c.Kill("n1", 1)
			c.Start("n1")
			c.AwaitDecided("n1", 3)
			wantProfiles(c, "1|2|10|NULL|NULL|NULL|NULL")
			c.WantColumn(schema.DeadLettersTable, "reason", "overflow: column total: the sum would not fit its type, int8")
		})
	}
}

func TestReplayThatOverflowsKeepsItsDeadLetter(t *testing.T) {
	clustertest.OnOneNode(t, profilesDefinition, func(t *testing.T, c clustertest.OneNode) {
		c.Send(0, `{"id":1,"total":100}`, `{"id":1,"total":100}`)
		c.AwaitDecided("n1", 2)
		clustertest.Replayer(c.Nodes["n1"]).Breaks.After = func(ctx context.Context, step string) error {
			if step == "put" {
				return clustertest.Interrupt(ctx)
			}
			return nil
		}
		if _, err := c.ReplayOn("n1", replay.Request{}); err == nil {
			t.Fatal("the replay was not interrupted")
		}
		clustertest.Replayer(c.Nodes["n1"]).Breaks.After = nil
		got, err := c.ReplayOn("n1", replay.Request{})
		if err != nil || got.Replayed+got.Finished+got.Elsewhere != 0 || len(got.Refused) != 1 || got.Refused[0].Code != "overflow" {
			t.Errorf("got %+v, error %v", got, err)
		}
		c.Apply(clustertest.Adding(c.EditedTable("int8", "int32")))
		c.AwaitRevision(2)
		for range 2 {
			_, err = c.ReplayOn("n1", replay.Request{})
			c.Must(err)
			wantProfiles(c, "1|2|200|NULL|NULL|NULL|NULL")
		}
	})
}

func TestDirectOverflowListsItsRows(t *testing.T) {
	clustertest.OnOneNode(t, profilesDefinition, func(t *testing.T, c clustertest.OneNode) {
		const body, query = "{\"id\":2,\"total\":1}\n{\"id\":1,\"total\":100}\n", "op=merge&source=s&sequence=1"
		want := []string{"status 422", `"rows":[{"position":2,"message":"column total`, `"rejected":1`}
		c.PostRows("op=merge", body, "status 200")
		c.PostRows("op=merge", body, want...)
		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/events/rows?"+query, body)
		c.PostRows("op=update", `{"id":1,"total":0}`, "status 200")
		c.FlushEvents()
		c.Kill("n1", 0)
		c.Start("n1")
		c.AwaitTables("n1")
		c.PostRows(query, body, want...) // from the manifest
		c.PostRows(query, body, want...) // from the catalog
		c.PostRows(query+"&nonce=other", body, "sequence_reused")
		c.PostRows("op=merge&source=s&sequence=2", body, "status 200")
		c.PostRows(query, body, "status 422", `"rejected":1`)
		c.WantEvents("n1", []string{"1|100", "2|4"}, "id", "total")
	})
}

func TestConcurrentIncrementsReturnEachNumberOnce(t *testing.T) {
	clustertest.OnOneNode(t, profilesDefinition, func(t *testing.T, c clustertest.OneNode) {
		c.LoseAnswers()
		responses := make([]string, 200)
		var wg sync.WaitGroup
		for i := range responses {
			wg.Go(func() { responses[i] = c.PostRows("op=merge&returning=true", `{"id":1,"hits":1}`) })
		}
		wg.Wait()
		all := strings.Join(responses, "")
		for i := range responses {
			if !strings.Contains(all, fmt.Sprintf(`"hits":%d,`, i+1)) {
				t.Fatalf("no increment returned %d: %.500s", i+1, all)
			}
		}
		c.WantColumn("events", "hits", "200")
	})
}
