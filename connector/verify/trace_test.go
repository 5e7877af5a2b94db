package verify_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/batch"
)

func traceRecord(c *clustertest.Cluster, record string) (traces []api.Trace, err error) {
	client := c.AsAdmin("n1", true)
	err = client.Get(c.T.Context(), "/api/v1/trace", url.Values{"record": {record}}, &traces)
	return traces, err
}

// wantTraces checks the traces of consecutive offsets of partition 0.
func wantTraces(c *clustertest.Cluster, first int, want ...string) {
	c.T.Helper()
	for i, text := range want {
		traces, err := traceRecord(c, fmt.Sprint("app:0:", first+i))
		if got := strings.Join(strings.Fields(fmt.Sprint(traces)), " "); err != nil || !strings.Contains(got, text) {
			c.T.Errorf("offset %d: got %s, %v, want %q", first+i, got, err, text)
		}
	}
}

// withTraced runs a test on a node that has read some records, with further settings of its table and connector.
func withTraced(t *testing.T, table, connector string, records []string, want api.Outcomes, test func(*clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.Config[:strings.Index(clustertest.Config, "tables:")] + `tables:
  - {name: events, columns: [{name: id, type: int64}, {name: at, type: timestamp}, {name: a, type: int64, nullable: true},
      {name: b, type: string, nullable: true}], ` + table + `}
connectors:
  - {name: app, topics: [app], table: events, ` + connector + "}\n"
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.StartAll()
		defer c.StopAll()
		time.Sleep(10 * time.Second)
		for _, r := range records {
			c.Send(0, strings.ReplaceAll(r, "NOW", `"at":"2000-01-01T00:00:00Z"`))
		}
		c.AwaitRead("n1", 0, int64(len(records)))
		if v, err := c.Verify("n1", "events"); err != nil {
			t.Error(err)
		} else if !v.Result.Exact || v.Result.Outcomes != want {
			t.Errorf("got %s, want the outcomes %+v", clustertest.JSON(v.Result), want)
		}
		test(c)
	})
}

func TestTraceOfUpserts(t *testing.T) {
	records := []string{`{"id":1,NOW,"a":1}`, `bad`, `{"id":1,NOW,"a":2}`, `{"id":1,NOW,"a":3}`, `{"id":-1,NOW}`,
		`{"id":2,"at":"1999-01-01T00:00:00Z"}`, `{"id":3,NOW}`}
	withTraced(t, "primary_key: [id, at], range: {column: at, every: 1d, retain: 7d}", "where: id > 0", records,
		api.Outcomes{Stored: 2, Superseded: 2, Filtered: 1, DeadLetters: 1, Dropped: 1}, func(c *clustertest.Cluster) {
			wantTraces(c, 0, "replaced app:0:3 [a]", "dead letter", "replaced app:0:3 [a]", "stored", "filtered",
				"late", "stored", "not read")
			c.Send(1, `{"id":3,"at":"2000-01-01T00:00:00Z","b":"x"}`)
			c.AwaitRead("n1", 1, 1)
			wantTraces(c, 6, "replaced app:1:0 [b]")
			if err := c.Broker.DeleteRecords("app", 0, 2); err != nil {
				c.T.Fatal(err)
			}
			wantTraces(c, 0, "Kafka has deleted it", "dead letter")
			for record, want := range map[string]string{"app:0": "want TOPIC", "app:0:-1": "want TOPIC", "ap:0:1": "no connector reads"} {
				if _, err := traceRecord(c, record); err == nil || !strings.Contains(err.Error(), want) {
					c.T.Errorf("%s: got %v, want %q", record, err, want)
				}
			}
		})
}

func TestTraceOfVersionsAndDeletes(t *testing.T) {
	records := []string{`{"id":1,NOW,"a":5}`, `{"id":1,NOW,"a":7}`, `{"id":1,NOW,"a":6}`, `{"id":2,NOW,"a":5}`,
		`{"id":2,NOW,"a":5,"__deleted":"true"}`, `{"id":2,NOW,"a":4}`, `{"id":1,NOW,"a":2,"__deleted":"true"}`}
	withTraced(t, "primary_key: [id], version_column: a", "write: changes", records, api.Outcomes{Stored: 1, Superseded: 4, Deletes: 2},
		func(c *clustertest.Cluster) {
			wantTraces(c, 0, "outdated app:0:1", "stored", "ignored app:0:1 [a] its a is 6, and the row's is 7",
				"deleted app:0:4", "deleted []",
				"ignored app:0:4 [] a delete", "ignored app:0:1")
		})
}

func TestTraceOfMerges(t *testing.T) {
	records := []string{`{"id":1,NOW,"a":1}`, `{"id":1,NOW,"b":"x"}`, `{"id":1,NOW,"a":2}`}
	withTraced(t, "primary_key: [id]", "write: merge", records, api.Outcomes{Stored: 1, Superseded: 2}, func(c *clustertest.Cluster) {
		wantTraces(c, 0, "replaced app:0:2 [a]", "stored", "stored")
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(0), clustertest.Int(9), clustertest.String("x"))
		wantTraces(c, 2, "unmatched [at a] no record")
	})
}

func TestTraceOfAMergeBeforeANewColumn(t *testing.T) {
	records := []string{`{"id":1,NOW,"a":1}`, `{"id":1,NOW,"plan":"pro"}`}
	withTraced(t, "primary_key: [id]", "write: merge, on_unknown_field: evolve", records, api.Outcomes{Stored: 1, Superseded: 1},
		func(c *clustertest.Cluster) { wantTraces(c, 0, "id=1 stored", "id=1 stored") })
}

func TestTraceOfBatchesAndSeeks(t *testing.T) {
	records := []string{`{"e":[{"id":1,NOW,"a":1}]}`, `{"e":[{"id":2,NOW},{"id":1,NOW,"a":2}]}`, `{"e":[]}`}
	withTraced(t, "primary_key: [id]", "write: insert, rows: e", records, api.Outcomes{Stored: 2, Filtered: 1},
		func(c *clustertest.Cluster) {
			wantTraces(c, 0, "id=1 stored", "{id=2 stored [] } {id=1 ignored app:0:0 [a] its key existed", "filtered")
			c.SetDesired(catalog.Paused)
			c.Send(0, "skipped", "bad")
			c.Seek(clustertest.ToOffset(0, 4))
			c.ResumeTo(5)
			wantTraces(c, 0, "id=1 stored")
			wantTraces(c, 3, "gap a seek skipped it", "dead letter")
		})
}
