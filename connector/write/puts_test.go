package write_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/ingest"
	"nyala/store"
	"nyala/store/batch"
)

func TestConcurrentPutsShareEntries(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		var want []string
		for id := 0; id < 40; id += 2 {
			c.PostUntilAnswered("n2", "op=insert", clustertest.DirectRow(id, "old"))
			want = append(want, fmt.Sprint(id, "|old"), fmt.Sprint(id+1, "|new"), fmt.Sprint(100+id, "|new"), fmt.Sprint(101+id, "|new"))
		}
		var wg sync.WaitGroup
		timestamps := make([]int64, 40)
		for id := range timestamps {
			wg.Go(func() {
				got := c.Post("n2", "op=insert", clustertest.DirectRow(100+id, "new")+clustertest.DirectRow(id, "new"))
				timestamps[id] = got.Timestamp
				if got.Rows != 2 || got.Ignored != int64(1-id%2) || got.Source != "" {
					t.Errorf("insert of %d: got %+v", id, got)
				}
			})
			wg.Go(func() {
				if got := c.Post("n2", "op=insert", clustertest.DirectRow(200+id, "bad")+`{"id":"x"}`); got.Error.Code != "bad_row" {
					t.Errorf("got %+v, want bad_row", got)
				}
			})
		}
		wg.Wait()
		if rows, _ := c.Count("n1", slices.Max(timestamps)); rows != 80 {
			t.Errorf("got %d rows as of the last answer, want 80", rows)
		}
		if n := len(slices.Compact(slices.Sorted(slices.Values(timestamps)))); n > 25 || len(c.EventsTable().Writers) > 0 {
			t.Errorf("got %d timestamps and the sources %v, want shared ones and none", n, c.EventsTable().Writers)
		}
		c.AwaitTexts("n3", want...)
	})
}

func TestMergeInsertsOrChangesColumns(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "a")+clustertest.DirectRow(2, "b")+clustertest.DirectRow(3, "c"))
		row := func(id int, more string) string {
			return fmt.Sprintf(`{"tenant":0,"id":%d,"kafka_partition":0,"kafka_offset":7%s}`+"\n", id, more)
		}
		c.PostUntilAnswered("n1", "op=merge", row(1, "")+row(2, `,"text":null`)+row(4, ""))
		if got := c.Post("n1", "op=merge&source=s&sequence=1", "tenant,id,kafka_partition,kafka_offset\n0,3,0,8\n0,5,0,8",
			"Content-Type", "text/csv"); got.Rows != 2 {
			t.Errorf("got %+v", got)
		}
		if got := c.Post("n1", "op=merge", `{"tenant":0,"id":1}`).Error; !strings.Contains(got.Message, "op=update") {
			t.Errorf("got %+v without a required column, want advice", got)
		}
		c.WantEvents("n1", []string{"1|a|7", "2|NULL|7", "3|c|8", "4|NULL|7", "5|NULL|8"}, "id", "text", "kafka_offset")
	})
}

// entryWriter proposes an entry to a tablet.
type entryWriter = func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error)

// putThrough puts row 1 with a Putter of the test's, whose entries with rows pass through write.
func putThrough(c *clustertest.Cluster, p *ingest.Putter, op batch.Op, text string, write entryWriter) error {
	n, ctx := c.Nodes["n1"], context.Background()
	w := &ingest.TableWriter{Router: n.Router, Write: func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
		if parsed, _ := batch.ParseWrite(entry); write == nil || parsed.Batch.Rows == 0 {
			return n.Router.WriteRows(ctx, tablet, entry)
		}
		return write(ctx, tablet, entry)
	}}
	layout, err := n.Router.Layout("events")
	c.Must(err)
	rows := batch.NewBuilder(layout.Schema.Columns, 1)
	for i, v := range []int64{0, 1, 0, 0, 0} {
		if i == 2 {
			rows.Columns[i].AppendBytes([]byte(text))
		} else {
			rows.Columns[i].AppendInt(v)
		}
	}
	placed, err := w.Place(ctx, "events", layout, rows, op)
	c.Must(err)
	_, err = p.Put(ctx, w, placed, n.Catalog.Snapshot().PutFloor().Version)
	return err
}

// loseAnswer applies the first attempt, calls meanwhile, and reports the attempt as failed.
func loseAnswer(c *clustertest.Cluster, meanwhile func()) entryWriter {
	lost := false
	return func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
		a, err := c.Nodes["n1"].Router.WriteRows(ctx, tablet, entry)
		if !lost {
			lost, a, err = true, ingest.Answer{}, errors.New("the answer is lost")
			meanwhile()
		}
		return a, err
	}
}

func TestResentPutIsAppliedOnce(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		p := &ingest.Putter{Context: t.Context()}
		overwrite := func() { c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "b")) }
		c.Must(putThrough(c, p, batch.Upsert, "a", loseAnswer(c, overwrite)))
		c.AwaitTexts("n1", "1|b")
		if err := putThrough(c, p, batch.Insert, "a", loseAnswer(c, func() {})); !errors.Is(err, ingest.ErrMayBePut) {
			t.Errorf("got %v for an insert whose count is lost, want an unknown outcome", err)
		}
	})
}

func TestPutsOfEarlierProcessAreDuplicates(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		var deliver func()
		err := putThrough(c, &ingest.Putter{Context: t.Context()}, batch.Upsert, "late",
			func(_ context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
				deliver = func() { _, _ = c.Nodes["n1"].Router.WriteRows(t.Context(), tablet, slices.Clone(entry)) }
				return ingest.Answer{}, errors.New("delayed")
			})
		if !errors.Is(err, ingest.ErrMayBePut) {
			t.Fatalf("got %v, want an unknown outcome", err)
		}
		for _, text := range []string{"second", "third"} {
			c.Must(putThrough(c, &ingest.Putter{Context: t.Context()}, batch.Upsert, text,
				func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
					deliver()
					defer deliver()
					return c.Nodes["n1"].Router.WriteRows(ctx, tablet, entry)
				}))
			c.AwaitTexts("n1", "1|"+text)
		}
	})
}

const threeBuckets = "buckets: 3"

func TestRebuildFencesPutsInFlight(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		p := &ingest.Putter{Context: t.Context()}
		rebuild := func() { c.BeginRebuild("buckets: 2", threeBuckets); c.AwaitRebuild("n1") }
		_, err := c.Nodes["n1"].System.Commit(t.Context(), catalog.NotePuts{Table: c.EventsTable().ID}) // as a node does before a put
		c.Must(err)
		var release func()
		err = putThrough(c, p, batch.Upsert, "late", func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
			_, release = c.HoldRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Final }, func() {
				c.BeginRebuild("buckets: 2", threeBuckets)
			})
			return c.Nodes["n1"].Router.WriteRows(ctx, tablet, entry)
		})
		if !errors.Is(err, ingest.ErrFenced) || errors.Is(err, ingest.ErrMayBePut) {
			t.Errorf("got %v during the final pass, want a rejection", err)
		}
		c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events/rebuild", nil, &struct{}{}))
		release()
		if err := putThrough(c, p, batch.Upsert, "a", loseAnswer(c, rebuild)); err != nil {
			t.Errorf("got %v for a put that was applied before the fence", err)
		}
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(2, "b"))
		c.AwaitTexts("n1", "1|a", "2|b")
		if v := c.WantNoDifferences(); v.ByHand != 2 {
			t.Errorf("verify: got %+v, want 2 rows of direct writes", v)
		}
	})
}

func TestRebuildFencesNewRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, strings.NewReplacer("[tenant, id]", "[tenant, id]\n    range: {column: id, every: 100}").Replace(
			clustertest.Config), kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1") // a rebuild is stale if a table or a revision is added while it is planned
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "a"))
		afterAdmission(c, func() { // the put is not routed yet
			_, release := c.HoldRebuild("rebuild.advance", finalPass, func() { c.BeginRebuild("buckets: 2", threeBuckets) })
			time.AfterFunc(time.Second, release)
		})
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(1000, "late"))
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{"1|a", "1000|late"}, "id", "text")
	})
}

func TestNodeFinishesAbandonedRequest(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		ctx, leave := context.WithCancel(t.Context())
		writer := c.Nodes["n1"].Routes.Writer
		propose := writer.Propose
		writer.Propose = func(ctx context.Context, command catalog.Command) (*catalog.Snapshot, error) {
			defer synctest.Wait()
			defer leave()
			return propose(ctx, command)
		}
		c.Serve(ctx, "n1", http.MethodPost, "/api/v1/tables/events/rows?source=s&sequence=1", clustertest.DirectRow(1, "a"))
		if got := c.Post("n1", "source=s&sequence=2", clustertest.DirectRow(2, "b")); got.Error.Code != "" {
			t.Fatalf("got %+v, want the source to be free", got.Error)
		}
		c.AwaitTexts("n1", "1|a", "2|b")
	})
}

func TestDeletedSourceLeavesItsLedgerName(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		forget := func(name string) {
			c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events/sources/"+name, nil, &struct{}{}))
		}
		var want []string
		for id, name := range []string{"a", "a", "b", "c"} {
			c.PostUntilAnswered("n1", "sequence=1&source="+name, "[\n"+clustertest.DirectRow(id, name)+"]")
			forget(name)
			forget(name)
			want = append(want, fmt.Sprint(id, "|", name))
		}
		if w := c.EventsTable().Writers; len(w) != 1 || w[0].Written != 4 || w[0].Source().Connector != "writer:a" {
			t.Errorf("got %+v, want one vacancy with all rows", w)
		}

		// Source d has the ledger name of a. It is deleted during a write, and its number is reused.
		writer, ctx := c.Nodes["n1"].Routes.Writer, t.Context()
		propose, table := writer.Propose, c.EventsTable().ID
		writer.Propose = func(_ context.Context, command catalog.Command) (*catalog.Snapshot, error) {
			if command.Kind() == catalog.KindFinishWrite {
				writer.Propose = propose
				c.PostUntilAnswered("n1", "source=a&sequence=1", clustertest.DirectRow(9, "a"))
				if all := c.EventsTable().Writers; len(all) != 2 || all[0].Source() == all[1].Source() {
					t.Errorf("two sources share a ledger name: %+v", all)
				}
				last, _ := c.EventsTable().Writer("d").Last()
				forget("d")
				_, err := propose(ctx, catalog.BeginWrite{Table: table, Writer: "d", Sequence: 1, Sum: last.Sum, Rows: 1})
				c.Must(err)
				_, err = propose(ctx, catalog.ForgetWriter{Table: table, Writer: "d", First: last.First})
				c.Must(err)
			}
			return propose(ctx, command)
		}
		got := c.Post("n1", "source=d&sequence=1", clustertest.DirectRow(8, "d"))
		if _, unfinished := c.EventsTable().Writer("d").Unfinished(); !unfinished || got.Error.Code != "sequence_cancelled" {
			t.Errorf("got %+v, and late commands ended the new source's write: %v", got.Error, !unfinished)
		}
		c.AwaitTexts("n1", append(want, "8|d", "9|a")...)
	})
}

func TestRecoveryLiftsFenceOfLostRebuild(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		n := c.Nodes["n1"]
		floor := n.Catalog.Snapshot().PutFloor()
		floor.Version++
		for _, id := range c.EventsTable().Partitions[0].Tablets {
			_, err := n.Replicas.ProposeEntry(t.Context(), id, store.FenceEntry(floor))
			c.Must(err)
		}
		before := c.Post("n1", "", clustertest.DirectRow(1, "a")).Error
		_, err := n.System.Commit(t.Context(), catalog.Recover{})
		c.Must(err)
		if after := c.Post("n1", "", clustertest.DirectRow(1, "a")).Error; before.Code != "table_rebuilding" || after.Code != "" {
			t.Errorf("got %+v before the recovery and %+v after it, want only the first rejected", before, after)
		}
	})
}

func TestPutSeesColumnsThatItsNodeMissed(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Isolate("n3", true)
		time.Sleep(10 * time.Second)
		_, err := c.Submit("n1", clustertest.Replacing(clustertest.Extended(c.Config).ShownDefinition()))
		c.Must(err)
		c.AwaitThat("the columns are added", func() bool { return c.EventsSchema("n1").Version == 2 })
		const row = `{"tenant":0,"id":1,"kafka_partition":0,"kafka_offset":0,"extra":"new"}`
		time.AfterFunc(time.Second, func() { c.Isolate("n3", false) })
		if got := c.Post("n3", "", row).Error; got.Code != "" {
			t.Fatalf("got %+v from a node with an old catalog", got)
		}
		c.WantEvents("n1", []string{"1|new"}, "id", "extra")
	})
}

func TestFullDiskRejectsPutsAtOnce(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.FillDisk("n1", 1<<10)
		c.AwaitStatusText(false, "free up space")
		began := time.Now()
		got := c.Post("n1", "", clustertest.DirectRow(1, "lost"))
		if got.Error.Code != "not_written" || !strings.Contains(got.Error.Message, "free up space") || time.Since(began) > time.Second {
			t.Errorf("got %+v after %s, want not_written with the remedy, at once", got.Error, time.Since(began))
		}
		c.Disks["n1"].SetTotal(1 << 40)
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(2, "kept"))
		c.WantEvents("n1", []string{"2|kept"}, "id", "text")
	})
}

// Each entry returns less than the limit, but the request's rows exceed it.
func TestReturnedRowsAreBoundedForTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 1, strings.Replace(clustertest.Config, "buckets: 2", "buckets: 24", 1))
		defer c.StopAll()
		var rows, updates strings.Builder
		for id := range 500 {
			rows.WriteString(clustertest.DirectRow(id, strings.Repeat("x", 20_000)))
			fmt.Fprintf(&updates, `{"tenant":0,"id":%d,"kafka_offset":1}`+"\n", id)
			if id%100 == 99 {
				c.PostUntilAnswered("n1", "", rows.String())
				rows.Reset()
			}
		}
		got := c.Post("n1", "op=update&returning=true", updates.String())
		if got.Rows != 500 || !strings.Contains(got.Warning, "above 4 MiB") {
			t.Errorf("got %d rows, the warning %q and the error %v", got.Rows, got.Warning, got.Error)
		}
	})
}
