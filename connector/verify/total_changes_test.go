package verify_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// afterRetention is withTotals once Kafka has deleted all records. It passes a time since then.
func afterRetention(t *testing.T, test func(c *clustertest.Cluster, since string)) {
	withTotals(t, func(c *clustertest.Cluster) {
		c.Must(c.Broker.DeleteRecords("app", 0, 3))
		c.Must(c.Broker.DeleteRecords("app", 1, 1))
		c.Must(errors.Join(c.Broker.DeleteRecords("more", 0, -1), c.Broker.DeleteRecords("more", 1, -1)))
		time.Sleep(3 * time.Second)
		test(c, time.Now().Format(time.RFC3339Nano))
	})
}

// wantChanges verifies in full and since a time, and expects so many right changes, and these differences.
func wantChanges(c *clustertest.Cluster, since string, right int64, differences ...string) (v *clustertest.Verification) {
	c.T.Helper()
	for _, since := range []string{since, ""} {
		var err error
		v, err = c.VerifySince(c.T.Context(), "n1", "events", since)
		c.Must(err)
		r := v.Result
		if r.TotalChanges == nil || r.TotalChanges.Rows != right || r.TotalChanges.Error != "" || !slices.Equal(v.List(), differences) ||
			r.NothingChecked != (right == 0 && differences == nil && r.ByHand == 0) || r.Exact != (differences == nil) || r.Complete {
			c.T.Fatalf("since %q: got %s, %q, want %d right changes and %q", since, clustertest.JSON(r), v.List(), right, differences)
		}
	}
	return v
}

func setFirstRow(c *clustertest.Cluster, events, n int64, high string) {
	c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(events), clustertest.Int(n), clustertest.String(high),
		schema.Null)
}

func TestVerifyChangesOfTotals(t *testing.T) {
	afterRetention(t, func(c *clustertest.Cluster, since string) {
		wantChanges(c, since, 0)
		c.Send(0, `{"id":1,"n":3,"high":"b"}`, `{"id":3,"n":1}`)
		c.AwaitRead("n1", 0, 5)
		wantChanges(c, since, 2)

		setFirstRow(c, 6, 16, "c") // as if the record had been counted twice
		d := wantChanges(c, since, 1, "other total id=1 at nowhere events,n").Differences[0]
		if got, want := fmt.Sprint(d.Row, d.Record), "map[events:6 n:16] map[events:5 n:13]"; got != want {
			c.T.Errorf("got %s, want %s", got, want)
		}
		setFirstRow(c, 5, 13, "b") // as if the maximum had been lost
		wantChanges(c, since, 1, "other total id=1 at nowhere high")
		setFirstRow(c, 5, 13, "c")

		c.WriteRow("n1", "events", batch.Delete, clustertest.Int(2), clustertest.Int(0), schema.Null, schema.Null, schema.Null)
		wantChanges(c, since, 2, "missing total id=2 at nowhere")
	})
}

func TestVerifyFindsAnUncountedRecord(t *testing.T) {
	afterRetention(t, func(c *clustertest.Cluster, since string) {
		// The tablet's ledger passes the next offset, so that it discards the record as a duplicate.
		time.Sleep(time.Second)
		n := c.Nodes["n1"]
		k, _ := n.Catalog.Snapshot().Connector("app")
		skip := offsets.Segment{Source: offsets.Source{Connector: "app", Topic: c.Broker.TopicInfo("app").TopicID},
			Settings: k.InForce().Version, Range: offsets.Range{First: 3, Next: 4}}
		entry := batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Segments: []offsets.Segment{skip}})
		_, err := n.Router.WriteRows(c.T.Context(), uint64(c.EventsTable().Partitions[0].Tablets[0]), entry)
		c.Must(err)
		c.Send(0, `{"id":1}`, `{"id":2}`)
		c.AwaitRead("n1", 0, 5)
		wantChanges(c, since, 1, "missing total id=1 at app/0/3")
	})
}

// Only the direct writes between the two instants explain a difference.
func TestVerifyChangesBesideDirectWrites(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		c.PostUntilAnswered("n1", "op=merge", `{"id":2,"events":1}`)
		c.PostUntilAnswered("n1", "op=merge&source=service&sequence=1", `{"id":2,"events":1}`)
		c.Must(c.Broker.DeleteRecords("app", 0, 3))
		c.Apply(clustertest.Adding(c.EditedTable("1h", "1m")))
		time.Sleep(time.Minute)
		setFirstRow(c, 5, 10, "c")
		v, err := c.Verify("n1", "events")
		c.Must(err)
		if v.Result.Kinds[api.OtherTotal] != 1 {
			c.T.Fatalf("got %s, want a difference", clustertest.JSON(v.Result))
		}
		setFirstRow(c, 4, 10, "c")
		c.PostUntilAnswered("n1", "op=merge", `{"id":2,"events":1}`)
		if r := c.WantNoDifferences(); r.ByHand != 1 || r.TotalChanges.Rows != 1 {
			c.T.Fatalf("got %s, want one row that a direct write explains", clustertest.JSON(r))
		}
	})
}

func TestVerifyChangesWithOverflowsAndReplays(t *testing.T) {
	afterRetention(t, func(c *clustertest.Cluster, since string) {
		c.Send(0, `{"id":2,"n":100}`, `{"id":2,"n":1}`, `{"id":1,"n":1000}`)
		c.AwaitRead("n1", 0, 6)
		wantChanges(c, since, 1)
		c.Apply(clustertest.Adding(c.EditedTable("int8", "int16")))
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed != 2 {
			c.T.Fatalf("replay: %+v, %v", got, err)
		}
		if got := wantChanges(c, since, 2).Result.TotalChanges; got.Records != 3 {
			c.T.Errorf("got %+v, want 3 records", got)
		}
	})
}

// The interval starts after whatever cannot be read again.
func TestVerifyChangesStartLater(t *testing.T) {
	for name, event := range map[string]func(*clustertest.Cluster){
		"restart": func(c *clustertest.Cluster) {
			time.Sleep(5 * time.Minute) // for a flush
			c.Stop("n1")
			c.Start("n1")
		},
		"rebuild": func(c *clustertest.Cluster) {
			c.BeginRebuild("buckets: 1", "buckets: 2")
			c.AwaitRebuild("n1")
		},
		"seek": func(c *clustertest.Cluster) {
			c.SetDesired(catalog.Paused)
			c.Send(1, `{"id":2}`)
			c.Seek(clustertest.ToOffset(1, 2))
			c.SetDesired(catalog.Running)
		},
		"retention": func(c *clustertest.Cluster) { c.Must(c.Broker.DeleteRecords("app", 0, 4)) },
	} {
		t.Run(name, func(t *testing.T) {
			afterRetention(t, func(c *clustertest.Cluster, since string) {
				c.Send(0, `{"id":2,"n":1}`)
				c.AwaitRead("n1", 0, 4)
				event(c)
				time.Sleep(2 * time.Second)
				c.Send(0, `{"id":1,"n":1}`)
				c.AwaitRead("n1", 0, 5)
				wantChanges(c, since, 1)
			})
		})
	}
}

func TestVerifyChangesWhileRecordsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 1, 1, strings.Replace(totalsConfig, "buckets: 1", "buckets: 3", 1), kfake.NumBrokers(1),
			kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.StartAll()
		defer c.StopAll()
		const keys = 6
		var producer sync.WaitGroup
		var stop atomic.Bool
		producer.Go(func() {
			for i := 0; !stop.Load(); i++ {
				c.Send(int32(i/keys%2), fmt.Sprintf(`{"id":%d}`, i%keys))
				time.Sleep(70 * time.Millisecond)
			}
		})
		defer producer.Wait()
		defer stop.Store(true)
		c.AwaitRead("n1", 0, 20)
		c.Must(c.Broker.DeleteRecords("app", 0, 10))
		for _, since := range []string{"", "2500ms"} {
			v, err := c.VerifySince(t.Context(), "n2", "events", since)
			c.Must(err)
			if r := v.Result; !r.Exact || r.TotalChanges.Rows != keys || len(r.TotalChanges.Unchecked) > 0 {
				t.Fatalf("since %q: got %s, %q, want all changes checked", since, clustertest.JSON(r), v.List())
			}
		}
	})
}

// After a minute, a tablet knows only its positions at full minutes.
func TestVerifyChangesCoverTheStartOfTheWindow(t *testing.T) {
	withTotals(t, func(c *clustertest.Cluster) {
		time.Sleep(10 * time.Second)
		since := time.Now().Format(time.RFC3339Nano)
		c.Send(0, `{"id":1}`)
		c.AwaitRead("n1", 0, 4)
		setFirstRow(c, 6, 10, "c")
		time.Sleep(2 * time.Minute)
		c.Send(0, `{"id":2}`)
		c.AwaitRead("n1", 0, 5)
		v, err := c.VerifySince(c.T.Context(), "n1", "events", since)
		c.Must(err)
		if !slices.Equal(v.List(), []string{"other total id=1 at nowhere events"}) {
			c.T.Fatalf("got %s, %q, want the wrong total", clustertest.JSON(v.Result), v.List())
		}
	})
}

// One tablet's interval starts at an earlier offset than the other's.
func TestVerifyChangesSkipEarlierRecordsOfOtherTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, strings.Replace(totalsConfig, "buckets: 1", "buckets: 2", 1), kfake.NumBrokers(1),
			kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.StartAll()
		defer c.StopAll()
		const keys = 8
		sendAll := func(partition int32) {
			for id := range keys {
				c.Send(partition, fmt.Sprintf(`{"id":%d}`, id))
			}
		}
		sendAll(0)
		c.AwaitRead("n1", 0, keys)
		time.Sleep(2 * time.Second)
		c.Send(1, `{"id":0}`) // its tablet must start after it, and the other one need not
		c.AwaitRead("n1", 1, 1)
		c.Must(c.Broker.DeleteRecords("app", 1, 1))
		time.Sleep(2 * time.Second)
		sendAll(0)
		c.AwaitRead("n1", 0, 2*keys)
		if got := wantChanges(c, "1h", keys).Result.TotalChanges; got.AllSince <= got.Since {
			t.Errorf("got %+v, want two earlier instants", got)
		}
	})
}

func TestVerifyChangesOfSleepingTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer("{name: text, type: string, nullable: true}", "{name: day, type: date}",
			"primary_key: [id]", "primary_key: [id, day]\n    range: {column: day, every: 1d, ahead: 0}").Replace(totalsConfig)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.StartAll()
		defer c.StopAll()
		const older, old, today = `{"id":1,"day":"1999-12-20"}`, `{"id":1,"day":"1999-12-21"}`, `{"id":1,"day":"2000-01-01"}`
		c.Send(0, older, old, today)
		c.AwaitRead("n1", 0, 3)
		c.Must(c.Broker.DeleteRecords("app", 0, 3))
		time.Sleep(2 * time.Second)
		c.Send(0, older, today)
		c.AwaitAsleep(2, 1)
		c.Send(0, old) // it wakes its tablet
		c.AwaitRead("n1", 0, 6)
		v, err := c.Verify("n1", "events")
		c.Must(err)
		if r := v.Result; !r.Exact || r.TotalChanges.Rows < 2 || r.TotalChanges.Error != "" {
			t.Errorf("got %s, %q, want right changes at least in the two tablets that run", clustertest.JSON(r), v.List())
		}
	})
}

func TestVerifyChangesOfExpiredRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer("{name: text, type: string, nullable: true}", "{name: seen, type: timestamp, nullable: true}",
			"    hash:", "    expire: {column: seen, after: 1m}\n    hash:").Replace(totalsConfig)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.StartAll()
		defer c.StopAll()
		send := func(id int, lasts time.Duration) {
			c.Send(0, fmt.Sprintf(`{"id":%d,"seen":%d}`, id, time.Now().Add(lasts).UnixMilli()))
		}
		send(1, 0)
		send(2, 0)
		send(3, time.Hour)
		c.AwaitRead("n1", 0, 3)
		c.Must(c.Broker.DeleteRecords("app", 0, 3))
		time.Sleep(3 * time.Minute)
		send(1, time.Hour)
		send(3, time.Hour)
		c.AwaitRead("n1", 0, 5)
		if got := wantChanges(c, "170s", 1).Result.TotalChanges; !maps.Equal(got.Unchecked, map[string]int64{api.TotalExpired: 2}) {
			t.Errorf("got %+v, want two rows that may have expired", got)
		}
	})
}

func TestVerifySaysThatNothingWasChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, strings.NewReplacer(", merge: sum", "", ", merge: max", "").Replace(totalsConfig),
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app", "more"))
		c.StartAll()
		defer c.StopAll()
		want := func(what, since string, nothing bool) {
			t.Helper()
			v, err := c.VerifySince(t.Context(), "n1", "events", since)
			c.Must(err)
			if v.Result.NothingChecked != nothing || !v.Result.Exact {
				t.Errorf("%s: got %s, want nothing_checked %t", what, clustertest.JSON(v.Result), nothing)
			}
		}
		c.AwaitTables("n1")
		want("empty topics", "", false)
		c.SetDesired(catalog.Paused)
		c.Send(0, `{"id":1}`)
		want("a paused connector", "", true)
		c.SetDesired(catalog.Running)
		c.AwaitRead("n1", 0, 1)
		want("one row", "", false)
		time.Sleep(time.Minute)
		want("an empty window", "10s", true)
		c.Must(c.Broker.DeleteRecords("app", 0, 1))
		want("deleted records", "", true)
	})
}
