package job_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	replays "nyala/connector/internal/job/replay"
	"nyala/store/schema"
)

// withFragileSums runs a test on a cluster in which only the table depends on any two nodes.
func withFragileSums(t *testing.T, test func(c *sums)) {
	withSumsOn(t, 5, 5, func(c *sums) {
		c.AwaitHealthy("n1")
		test(c)
	}, "[id]", "[id]\n    replicas: 3")
}

// recoverFromStale recovers a table's first tablet from a replica that misses what meanwhile does. It
// returns the report.
func (c *sums) recoverFromStale(table string, meanwhile func()) api.Recovery {
	c.T.Helper()
	time.Sleep(5 * time.Second) // until the new cluster is rebalanced, and each replica has applied everything
	view := c.Nodes[c.via].Catalog.Snapshot()
	t, _ := view.Table(table)
	tablet, _ := view.Tablet(t.Partitions[0].Tablets[0])
	if len(tablet.Replicas) != 3 {
		c.T.Fatalf("got the replicas %+v, want three, with no move in progress", tablet.Replicas)
	}
	left, lost := tablet.Replicas[0].Node, []string{tablet.Replicas[1].Node, tablet.Replicas[2].Node}
	c.Must(c.Nodes[left].Checkpoint(c.T.Context()))
	c.Kill(left, 1)
	c.via = lost[0]
	meanwhile()
	time.Sleep(time.Second)
	for _, id := range lost {
		c.Kill(id, 0)
	}
	c.Start(left)
	c.via = left
	time.Sleep(12 * time.Second)
	report, err := c.Recovery(left, http.MethodPost, lost...)
	c.Must(err)
	time.Sleep(2 * time.Second)
	c.ingest(addOne)
	return report
}

func TestSumsAreExactAfterRecovery(t *testing.T) {
	withFragileSums(t, func(c *sums) {
		const query, row, file = "op=merge&source=s&sequence=", `{"id":1,"n":10}`, "id,n\n1,1000\n"
		c.ingest(addHundredLater, addHundredLater)
		c.change("dead_letter", "ignore")
		c.PostUntilAnswered("n1", query+"1", row)
		c.Must(c.load("merge", false, file))
		report := c.recoverFromStale("events", func() {
			c.ingest(addOne)
			_, err := c.ReplayOn(c.via, replays.Request{Limit: 1})
			c.Must(err)
		})
		c.wantText(report.Losses, "sources and loaded files will be rejected")
		c.replay()
		c.wantText(c.Post(c.via, query+"1", row).Error, "would count the other parts twice")
		c.wantText(c.Post(c.via, query+"2", row).Error, "would count the other parts twice")
		c.wantText(c.load("merge", false, file), "would count the other parts twice")
		c.wantTotal(1215)
		c.Must(c.CallNode(c.via, http.MethodDelete, "/api/v1/tables/events/sources/s", nil, nil))
		c.PostUntilAnswered(c.via, query+"2", row)
		c.wantTotal(1225)
	})
}

func TestSumsAreNotRewoundBelowRebuild(t *testing.T) {
	withFragileSums(t, func(c *sums) {
		// The survivor gets the copied total, but not the offsets of the cut.
		_, release := c.HoldRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Checked != 0 }, func() {
			_, err := c.beginRebuild("n, type: int64", "n, type: int32")
			c.Must(err)
		})
		view := c.Nodes["n1"].Catalog.Snapshot()
		hidden, _ := view.TableByID(view.Rebuild.New)
		time.AfterFunc(8*time.Second, release)
		report := c.recoverFromStale(hidden.Name, func() {
			c.AwaitRebuild(c.via)
			c.ingest(addOne)
		})
		c.wantTotal(5)
		c.wantText(report.Losses, "may stay too low")
	})
}

func TestSumsAreNotRewoundBelowSeek(t *testing.T) {
	onlyWithAllPairs(t)
	withFragileSums(t, func(c *sums) {
		report := c.recoverFromStale("events", func() {
			seeker, ctx := clustertest.Seeker(c.Nodes[c.via]), c.T.Context()
			c.ingest(addOne) // is lost
			c.Must(seeker.SetDesired(ctx, "app", catalog.Paused))
			time.Sleep(3 * time.Second)
			c.produce(addOne) // is skipped
			_, err := seeker.Seek(ctx, "app", api.SeekRequest{To: api.SeekLatest})
			c.Must(errors.Join(err, seeker.SetDesired(ctx, "app", catalog.Running)))
			c.ingest(addOne)
		})
		c.wantTotal(5)
		c.wantText(report.Losses, "below app:0:4")
		if slices.ContainsFunc(report.Records, func(m api.MissingRecord) bool { return m.NeedsSeek }) {
			c.T.Errorf("got %+v, want no seek, which would be rejected", report.Records)
		}
	})
}

func TestSumsRejectReplayAfterLostClaims(t *testing.T) {
	withSumsOn(t, 5, 3, func(c *sums) {
		c.ingest(addHundredLater)
		c.change("dead_letter", "ignore")
		c.recoverFromStale(schema.ReplaysTable, func() { c.replay() })
		c.wantText(c.replay().Refused, "a recovery may have lost")
		c.wantTotal(104)
	}, "[id]", "[id]\n    replicas: 5")
}

func TestSumsAreExactAfterRecoveryOfCatalog(t *testing.T) {
	onlyWithAllPairs(t)
	withSumsOn(t, 3, 3, func(c *sums) {
		c.ingest(addHundredLater, addHundredLater, addHundredLater)
		c.change("dead_letter", "ignore")
		replayOne := func() {
			_, err := c.ReplayOn(c.via, replays.Request{Limit: 1})
			c.Must(err)
		}
		replayOne()
		report := c.recoverFromStale("events", func() { c.ingest(addOne); replayOne() })
		c.wantText(report.Losses, "stop its writers")
		c.replay()
		c.wantTotal(305)
	})
}

func onlyWithAllPairs(t *testing.T) {
	if !*bothOrders {
		t.Skip("make pairs runs it")
	}
}

// The recovered tablet lacks the write that made the record overflow, so it would now count it.
func TestOverflowStaysADeadLetterAfterRecovery(t *testing.T) {
	withFragileSums(t, func(c *sums) {
		c.recoverFromStale("events", func() {
			c.PostUntilAnswered(c.via, "op=update", `{"id":1,"n":9223372036854775807}`)
			c.ingest(`{"id":1,"n":100}`)
		})
		c.wantTotal(4)
		c.replay()
		c.wantTotal(104)
	})
}
