package verify_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

func TestVerifyExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 2000)
		c.Await("n1", 2000)
		c.Kill("n2", 0.5)
		c.Produce(2000, 3000)
		c.Await("n1", 3000)
		c.Start("n2")
		c.AwaitHealthy("n1")
		time.Sleep(2 * time.Second)
		for _, id := range []string{"n1", "n2", "n3"} {
			v := c.WantExact(id, "events", 3000)
			if v.Result.Records != 3000 || len(v.Result.Sources) != 4 || v.Result.Open != 0 {
				t.Errorf("on %s: %s", id, clustertest.JSON(v.Result))
			}
		}
		c.StopAll()
	})
}

// eventAt returns the row that a record produces in the table events.
func eventAt(id int64, text string, partition, offset int64) []schema.Value {
	return []schema.Value{clustertest.Int(id % 7), clustertest.Int(id), clustertest.String(text), clustertest.Int(partition),
		clustertest.Int(offset)}
}

// where returns the partition and offset of the record that produce wrote for an id.
func where(c *clustertest.Cluster, id string, event int64) (partition, offset int64) {
	c.T.Helper()
	r, err := c.Nodes[id].Reader.Rows(context.Background(), "events", query.Request{
		Columns: []string{"kafka_partition", "kafka_offset"}, Where: []string{fmt.Sprintf("id = %d", event)}})
	if err != nil {
		c.T.Fatal(err)
	}
	defer r.Stream.Close()
	b, err := r.Stream.Next()
	if err != nil || b.Rows != 1 {
		c.T.Fatalf("event %d: %v", event, err)
	}
	return b.Columns[0].Int(0), b.Columns[1].Int(0)
}

// TestVerifyNamesDifferences changes, removes, adds and misplaces rows, bypassing ingest.
func TestVerifyNamesDifferences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 500)
		c.Await("n1", 500)
		time.Sleep(2 * time.Second)
		p1, o1 := where(c, "n1", 100)
		p2, o2 := where(c, "n1", 200)
		c.WriteRow("n1", "events", batch.Upsert, eventAt(100, "forged", p1, o1)...)
		c.WriteRow("n2", "events", batch.Delete, eventAt(200, "", 0, 0)...)
		c.WriteRow("n3", "events", batch.Insert, eventAt(1000, "of nobody", 1, 7)...)
		v, err := c.Verify("n2", "events")
		if err != nil {
			t.Fatal(err)
		}
		if r := v.Result; r.Exact || r.Complete || r.Differences != 3 || r.Rows != 500 || r.NotCheckable != 0 {
			t.Errorf("result %s", clustertest.JSON(r))
		}
		got := map[string]string{}
		for _, d := range v.Differences {
			at := "nowhere"
			if d.Partition != nil {
				at = fmt.Sprintf("%s %d/%d", d.Topic, *d.Partition, *d.Offset)
			}
			got[d.Kind] = fmt.Sprintf("%s at %s, columns %v, record %q, row %q", d.Key, at, d.Columns, d.Record["text"], d.Row["text"])
		}
		for kind, want := range map[string]string{
			api.OtherRow:   fmt.Sprintf(`tenant=2, id=100 at app %d/%d, columns [text], record "event 100", row "forged"`, p1, o1),
			api.MissingRow: fmt.Sprintf(`tenant=4, id=200 at app %d/%d, columns [], record "event 200", row ""`, p2, o2),
			api.ExtraRow:   `tenant=6, id=1000 at nowhere, columns [], record "", row "of nobody"`,
		} {
			if got[kind] != want {
				t.Errorf("%s: got %s, want %s", kind, got[kind], want)
			}
		}
		c.StopAll()
	})
}

func wantDifferences(c *clustertest.Cluster, id, table string, want ...string) *clustertest.Verification {
	c.T.Helper()
	v, err := c.Verify(id, table)
	if err != nil {
		c.T.Fatalf("verify: %v", err)
	}
	if got := v.List(); !slices.Equal(got, want) || v.Result.Exact {
		c.T.Fatalf("verify: got %q, want %q; %s", got, want, clustertest.JSON(v.Result))
	}
	return v
}

// TestVerifyDeadLetters removes, changes and adds dead letters.
func TestVerifyDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Send(0, `{"tenant":1,"id":1}`, "bad 1", "bad 2", `{"tenant":1,"id":2}`, "bad 4")
		c.AwaitRead("n1", 0, 5)
		if v := c.WantExact("n1", "events", 2); v.Result.DeadLetters != 3 || v.Result.Records != 5 {
			t.Errorf("result %s", clustertest.JSON(v.Result))
		}
		letter := func(offset int64) []schema.Value {
			in, err := c.Nodes["n1"].Reader.Rows(context.Background(), schema.DeadLettersTable,
				query.Request{Where: []string{"offset < 3"}})
			if err != nil {
				t.Fatal(err)
			}
			defer in.Stream.Close()
			b, err := in.Stream.Next()
			if err != nil {
				t.Fatal(err)
			}
			var row []schema.Value
			for i := range b.Columns {
				row = append(row, b.Columns[i].Value(0))
			}
			row[schema.DeadLetters().Position("offset")] = clustertest.Int(offset)
			return row
		}
		c.WriteRow("n1", schema.DeadLettersTable, batch.Delete, letter(1)...)
		forged := letter(2)
		forged[schema.DeadLetters().Position("value")] = clustertest.String("forged")
		c.WriteRow("n1", schema.DeadLettersTable, batch.Upsert, forged...)
		c.WriteRow("n1", schema.DeadLettersTable, batch.Insert, letter(3)...)
		c.WriteRow("n1", schema.DeadLettersTable, batch.Insert, letter(1000)...) // beyond what was read, so not part of this snapshot
		wantDifferences(c, "n1", "events", "extra dead letter  at app/0/3", "missing dead letter  at app/0/1",
			"other dead letter  at app/0/2")
		c.StopAll()
	})
}

// TestVerifyMisplacedRow puts a row in the wrong bucket, so that its key exists twice.
func TestVerifyMisplacedRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Produce(0, 20)
		c.Await("n1", 20)
		time.Sleep(2 * time.Second)
		view, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
		rows := batch.NewBuilder(view.Schema.Columns, 1)
		partition, offset := where(c, "n1", 3)
		for i, v := range eventAt(3, "event 3", partition, offset) {
			rows.Columns[i].AppendValue(v)
		}
		hash, b := make([]uint64, 1), rows.View()
		batch.HashRows(view.Schema, &b, 0, 1, hash)
		wrong := view.Partitions[0].Tablets[1-schema.BucketOf(hash[0], 2)]
		c.WriteTo("n1", wrong, view.Schema.Version, batch.Insert, b)
		wantDifferences(c, "n1", "events", "doubled row tenant=3, id=3 at nowhere", "misplaced row tenant=3, id=3 at nowhere")
		c.StopAll()
	})
}

// TestVerifyRejectsUnverifiableTables covers everything that keeps a verification from starting.
func TestVerifyRejectsUnverifiableTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.Config, "connectors:", `  - name: alone
    columns: [{name: id, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
connectors:`, 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.StartAll()
		c.Produce(0, 10)
		c.Await("n1", 10)
		for table, want := range map[string]string{
			"nothing":               "404 table_not_found",
			schema.DeadLettersTable: "400 system_table",
			"alone":                 "400 no_connector",
		} {
			_, err := c.Verify("n1", table)
			var remote *api.RemoteError
			if !errors.As(err, &remote) || fmt.Sprintf("%d %s", remote.Status, remote.Code) != want {
				t.Errorf("table %s: %v, want %s", table, err, want)
			}
		}
		clustertest.Verifier(c.Nodes["n1"]).Running.Store(true)
		if _, err := c.Verify("n1", "events"); err == nil || !strings.Contains(err.Error(), "is already verifying a table") {
			t.Errorf("a second one: %v", err)
		}
		clustertest.Verifier(c.Nodes["n1"]).Running.Store(false)
		c.Wires["n1"].Set(true)
		if _, err := c.Verify("n1", "events"); err == nil || !strings.Contains(err.Error(), "does not answer") ||
			!strings.Contains(err.Error(), "9092") {
			t.Errorf("without kafka: %v", err)
		}
		c.StopAll()
	})
}

// TestVerifyReplays has rows from dead letters. Some are claimed but not yet applied, and the
// others are marked.
func TestVerifyReplays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.AwaitTables("n1")
		c.Produce(0, 40)
		c.Await("n1", 40)
		time.Sleep(2 * time.Second)
		topic := c.Nodes["n1"].Catalog.Checkpoints()[0].Source.Topic
		rows := ingest.SystemRows(schema.DeadLetters())
		for at := range int64(30) { // offsets beyond what was read, so that they are not fetched from Kafka
			for i, v := range []schema.Value{
				{Bytes: topic[:]}, {}, clustertest.Int(1000 + at), clustertest.String("app"), clustertest.String("app"),
				clustertest.Int(5_000_000),
				schema.Null, clustertest.String(clustertest.GoodEvent(int(1000 + at))), schema.Null, clustertest.String("decode"),
				clustertest.String("bad_type"), clustertest.Int(6_000_000),
			} {
				rows.Columns[i].AppendValue(v)
			}
		}
		w := ingest.TableWriter{Router: c.Nodes["n1"].Router, Write: c.Nodes["n1"].Router.WriteRows}
		if err := w.WriteRows(context.Background(), schema.DeadLettersTable, rows, batch.Insert); err != nil {
			t.Fatal(err)
		}
		if got, err := c.ReplayOn("n1", replay.Request{Limit: 20}); err != nil || got.Replayed != 20 {
			t.Fatalf("replay: %+v, %v", got, err)
		}
		c.WantExact("n1", "events", 60)
		interrupted := errors.New("interrupted")
		clustertest.Replayer(c.Nodes["n1"]).Breaks.After = func(_ context.Context, step string) error {
			if step == "claimed" {
				return interrupted
			}
			return nil
		}
		if _, err := c.ReplayOn("n1", replay.Request{}); err == nil {
			t.Fatal("the second replay was not interrupted")
		}
		c.WantExact("n1", "events", 60)
		clustertest.Replayer(c.Nodes["n1"]).Breaks.After = nil
		if _, err := c.ReplayOn("n1", replay.Request{}); err != nil {
			t.Fatal(err)
		}
		c.WantExact("n1", "events", 70)
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1005%3), clustertest.Int(1005), clustertest.String("forged"),
			clustertest.Int(0), clustertest.Int(1005))
		wantDifferences(c, "n1", "events", "other row tenant=0, id=1005 at dead letters/0/5")
		c.StopAll()
	})
}

// TestVerifyChangedSettings has a connector whose settings change from inserts to upserts, and from
// rejecting unknown fields to ignoring them. Dead letters of the older settings are replayed under
// the newer.
func TestVerifyChangedSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.Config, "format: json\n",
			"format: json\n    write: insert\n    on_unknown_field: dead_letter\n",
			1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		c.Send(0, `{"tenant":1,"id":1,"text":"a"}`, `{"tenant":1,"id":1,"text":"b"}`, `{"tenant":1,"id":2,"x":0}`,
			`{"tenant":1,"id":3,"text":"c"}`, `{"tenant":1,"id":4,"x":0}`)
		c.AwaitRead("n1", 0, 5)
		c.WantExact("n1", "events", 2)
		c.Kill("n1", 1)
		c.Config.Connectors[0].Write, c.Config.Connectors[0].OnUnknownField = configs.WriteUpsert, configs.UnknownFieldIgnore
		c.Start("n1")
		for range 600 {
			if k, ok := c.Nodes["n1"].Catalog.Snapshot().Connector("app"); ok && k.InForce().Version == 2 && k.Coming == nil {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		c.Send(0, `{"tenant":1,"id":3,"text":"d"}`, `{"tenant":1,"id":3,"text":"e","x":0}`, `{"tenant":1,"id":5}`)
		c.AwaitRead("n1", 0, 8)
		v := c.WantExact("n1", "events", 3)
		if v.Result.DeadLetters != 2 || v.Result.Records != 8 {
			t.Errorf("result %s", clustertest.JSON(v.Result))
		}
		time.Sleep(2 * time.Minute) // a claim soon after the change might have used the older settings
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed != 2 {
			t.Fatalf("replay: %+v, %v", got, err)
		}
		c.WantExact("n1", "events", 5)
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(1), clustertest.String("b"), clustertest.Int(0),
			clustertest.Int(1))
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(3), clustertest.String("d"), clustertest.Int(0),
			clustertest.Int(5))
		c.WriteRow("n1", "events", batch.Delete, clustertest.Int(1), clustertest.Int(4), clustertest.String(""), clustertest.Int(0),
			clustertest.Int(0))
		wantDifferences(c, "n1", "events", "missing row  at dead letters/0/1", "other row tenant=1, id=1 at app/0/0 text,kafka_offset",
			"other row tenant=1, id=3 at app/0/6 text,kafka_offset")
		c.StopAll()
	})
}
