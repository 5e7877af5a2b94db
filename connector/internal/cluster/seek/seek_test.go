package seek_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// wantSnapshotOffsets compares the offsets of partition 0 in a snapshot.
func wantSnapshotOffsets(c *clustertest.Cluster, completeBelow, nothingFrom int64) {
	c.T.Helper()
	var s export.Snapshot
	err := c.CallNode("n1", http.MethodGet, "/api/v1/tables/events/snapshot", nil, &s)
	if err != nil || s.Sources[len(s.Sources)-1].Connector != "app" || s.Sources[0].CompleteBelow != completeBelow ||
		s.Sources[0].NothingFrom != nothingFrom {
		c.T.Fatalf("offsets of a snapshot: got %+v, %v, want %d and %d", s.Sources, err, completeBelow, nothingFrom)
	}
}

const correctedMapping = `
connectors: [{name: app, topics: [app], table: events, fields: {text: body}, add: {kafka_offset: offset, kafka_partition: partition}}]`

func TestSeekRewindsWithCurrentSettings(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.SendIDs(0, 3)
		c.Send(0, `{"tenant":1,"id":3,"text":{},"body":"repaired"}`, `broken`, `{"tenant":1,"id":5,"text":"kept","body":{}}`)
		c.AwaitRead("n1", 0, 6)
		c.WantColumn(schema.DeadLettersTable, "offset", "3", "4")
		c.Apply(clustertest.Adding(correctedMapping))
		if plan := c.Seek(clustertest.ToOffset(0, 1)); plan.Reread != 5 || plan.Skipped != 0 ||
			!strings.Contains(clustertest.JSON(plan.Warnings), "back in time") {
			t.Fatalf("plan of a rewind: got %+v", plan)
		}
		wantSnapshotOffsets(c, 1, 6)
		c.WantExact("n1", "events", 4)
		c.Kill("n1", 1)
		c.Start("n1")
		c.AwaitTables("n1")
		c.ResumeTo(6)
		c.WantColumn("events", "text", "kept", "new", "new", "old", "repaired")
		c.WantColumn(schema.DeadLettersTable, "offset", "3", "4", "5")
		c.WantColumn(schema.ReplaysTable, "offset", "3")
		wantSnapshotOffsets(c, 6, 6)
		if r, err := c.ReplayOn("n1", replay.Request{}); err != nil || r.Replayed != 0 {
			t.Errorf("replay: got %+v, %v", r, err)
		}
		if v := c.WantExact("n1", "events", 5); !v.Result.Complete || len(v.Result.Sources) != 4 {
			t.Errorf("got %+v", v.Result)
		}

		// Each row gets what the other run would have written.
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(0), clustertest.String("new"), clustertest.Int(0),
			clustertest.Int(0))
		c.WriteRow("n1", "events", batch.Upsert, clustertest.Int(1), clustertest.Int(1), clustertest.String("old"), clustertest.Int(0),
			clustertest.Int(1))
		v, err := c.Verify("n1", "events")
		if err != nil || len(v.Differences) != 2 {
			t.Fatalf("got %+v, %v, want two differences", v, err)
		}
		for i, d := range v.Differences {
			if *d.Offset != int64(i) || !slices.Equal(d.Columns, []string{"text"}) {
				t.Errorf("got %s", clustertest.JSON(d))
			}
		}
	})
}

func TestSeekRecordsSkippedOffsets(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.SendIDs(0, 10)
		c.AwaitRead("n1", 0, 10)
		c.Seek(api.SeekRequest{To: api.SeekStartFrom})
		c.SendIDs(10, 20)
		time.Sleep(time.Minute)
		c.SendIDs(20, 30)
		if plan := c.Seek(api.SeekRequest{To: "-30s"}); plan.Skipped != 10 || plan.Reread != 0 {
			t.Fatalf("plan of a skip: got %+v", plan)
		}
		c.WantColumn(schema.GapsTable, "first", "10")
		c.WantColumn(schema.GapsTable, "next", "20")
		c.ResumeTo(30)
		if v := c.WantExact("n1", "events", 20); !v.Result.Complete || v.Result.Sources[0].Gaps != 10 {
			t.Errorf("got %+v", v.Result)
		}
		for range 18 { // more runs than the catalog keeps
			c.Seek(clustertest.ToOffset(0, 15))
			c.ResumeTo(30)
		}
		if v, err := c.Verify("n1", "events"); err != nil || !v.Result.Exact || v.Result.Rows != 25 || v.Result.NotCheckable != 10 {
			t.Errorf("got %+v, %v", clustertest.JSON(v.Result), err)
		}
	})
}

func TestSeekRejectsWrongRequests(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.SendIDs(0, 10)
		c.AwaitRead("n1", 0, 10)
		rejects := func(req api.SeekRequest, code, text string) {
			t.Helper()
			_, err := c.TrySeek(req)
			clustertest.WantRemote(t, err, code, text)
		}
		rejects(clustertest.ToOffset(0, 5), "connector_running", "pause it first")
		c.SetDesired(catalog.Stopped)
		rejects(clustertest.ToOffset(0, 11), "offset_out_of_range", "want 0 to 10")
		rejects(clustertest.ToOffset(0, -1), "offset_out_of_range", "want 0 to 10")
		rejects(clustertest.ToOffset(4, 0), "source_not_found", "want 0 to 3")
		rejects(api.SeekRequest{Partitions: []api.SeekTarget{{Topic: "idle", To: "0"}}}, "source_not_found", "does not read")
		rejects(api.SeekRequest{Partitions: slices.Repeat(clustertest.ToOffset(0, 1).Partitions, 2)}, "bad_request", "twice")
		for _, to := range []string{"", "5", "beginning", "2100-01-01"} {
			rejects(api.SeekRequest{To: to}, "bad_request", "earliest")
		}
		plan, err := c.TrySeek(api.SeekRequest{To: api.SeekEarliest, DryRun: true})
		if err != nil || plan.Applied || plan.Reread != 10 {
			t.Errorf("dry run: got %+v, %v", plan, err)
		}
		c.SetDesired(catalog.Running)
		c.SetDesired(catalog.Stopped)
		rejects(api.SeekRequest{To: api.SeekEarliest, IfVersion: plan.Version}, "stale", "in the meantime")
		var at api.Checkpoints
		if err := c.CallNode("n1", http.MethodGet, "/api/v1/connectors/app/offsets", nil, &at); err != nil ||
			at.State != api.ConnectorStopped || at.Partitions[0].Topic != "app" || at.Partitions[0].Offset != 10 {
			t.Errorf("got %+v, %v", at, err)
		}
	})
}

// TestSeekToMirroredTopic loses a topic while records are in flight. Its mirror has another id and
// other offsets.
func TestSeekToMirroredTopic(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitHealthy("n1")
		c.SendIDs(0, 10)
		for rows := 0; rows < 10; time.Sleep(time.Millisecond) {
			all, _ := c.Rows("n1")
			rows = len(all)
		}
		c.Kill("n1", 1)
		admin, ctx := c.KafkaAdmin(), t.Context()
		if _, err := admin.DeleteTopic(ctx, "app"); err != nil {
			t.Fatal(err)
		}
		c.Start("n1")
		time.Sleep(10 * time.Second)
		if err := c.CallNode("n1", http.MethodPost, "/api/v1/connectors/app/pause", nil, new(api.Checkpoints)); err != nil {
			t.Fatal(err)
		}
		c.Kill("n1", 1)
		if err := c.Broker.CreateTopic("app", 1, nil); err != nil {
			t.Fatal(err)
		}
		c.SendIDs(4, 20)
		time.Sleep(2 * time.Minute) // until the group is empty
		commit := kadm.OffsetsList{{Topic: "app", At: 6, LeaderEpoch: -1, Metadata: "nyala/1 the-old-topic"}}
		if err := c.KafkaAdmin().CommitAllOffsets(ctx, "nyala-app", commit.Offsets()); err != nil {
			t.Fatal(err)
		}
		c.Start("n1")
		time.Sleep(20 * time.Second)
		_, err := c.TrySeek(api.SeekRequest{To: api.SeekGroup})
		clustertest.WantRemote(t, err, "connector_pausing", "from offset 0 to 10")
		if plan, err := c.TrySeek(api.SeekRequest{To: api.SeekGroup, Force: true}); err != nil || !plan.Applied || len(plan.Moves) != 1 ||
			plan.Moves[0].To != 6 {
			t.Fatalf("move to the group's commit: got %+v, %v", plan, err)
		}
		c.SetDesired(catalog.Running)
		time.Sleep(30 * time.Second)
		if v, err := c.Verify("n1", "events"); err != nil || !v.Result.Exact || v.Result.Rows != 20 || v.Result.NotCheckable != 10 {
			t.Errorf("got %+v, %v", clustertest.JSON(v.Result), err)
		}
	})
}

func TestSeekWakesSleepingTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.RangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 5 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.AwaitHealthy("n1")
		old := time.Now().Add(-100 * time.Hour).UnixMilli()
		c.SetDesired(catalog.Paused)
		c.ProduceAt(old, old+1, old+2, old+3)
		c.Seek(clustertest.ToOffset(0, 2))
		c.ResumeTo(4)
		_, running := c.Asleep("n1")
		c.AwaitAsleep(1, running-1)
		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		wantSnapshotOffsets(c, 0, 4)
		c.ResumeTo(4)
		wantFenced(c)
		c.WantExact("n1", "events", 4)
		c.Seek(api.SeekRequest{To: api.SeekEarliest}) // its ledgers are now above the checkpoint
		c.AwaitAsleep(1, running-1)
	})
}

// TestSeekRejectsEarlierOwners makes the requests of an owner that hung through a seek.
func TestSeekRejectsEarlierOwners(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.SendIDs(0, 10)
		c.Send(1, clustertest.GoodEvent(20))
		c.Await("n1", 11)
		old, err := c.Nodes["n1"].OptionsOf(c.Config.Connectors[0])
		if err != nil {
			t.Fatal(err)
		}
		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		if below := c.SetDesired(catalog.Paused); below != 0 {
			t.Fatalf("the checkpoints add up to %d after a rewind of all partitions", below)
		}
		source := c.Nodes["n1"].Catalog.Checkpoints()[0].Source
		if _, err := old.Host.Positions().Raise(t.Context(), []ingest.Checkpoint{{Source: source, Next: 5}}); err == nil {
			t.Error("an earlier run raised a checkpoint")
		}
		if _, err := old.Host.BeginTruncation(t.Context(), source, 5); err == nil {
			t.Error("an earlier run began a truncation")
		}
		wantFenced(c)
	})
}

// wantFenced checks that the running tablets of table events reject earlier runs.
func wantFenced(c *clustertest.Cluster) {
	c.T.Helper()
	n := c.Nodes["n1"]
	view := n.Catalog.Snapshot()
	for _, id := range view.TabletsHolding("events") {
		late := offsets.Segment{Source: offsets.Source{Connector: "app"}.InRun(1), Settings: view.RunOf("app") - 1}
		if n.Replicas.Get(id).Tablet.Ledger().Check(late) == nil {
			c.T.Fatalf("tablet %d accepts rows of an earlier run", id)
		}
	}
}

// TestSeekMarksNoLetterForAFencedRow suspends an owner that has turned a dead letter into a row,
// until other settings reject the record again.
func TestSeekMarksNoLetterForAFencedRow(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Send(0, `{"tenant":1,"id":3,"text":{},"body":"repaired"}`)
		c.AwaitRead("n1", 0, 1)
		c.Apply(clustertest.Adding(correctedMapping))
		c.Seek(clustertest.ToOffset(0, 0))
		routed := &clustertest.Trap{Point: "ingest.routed", Hold: make(chan struct{})}
		c.ArmTrap(routed)
		c.SetDesired(catalog.Running)
		<-routed.Fired
		c.Apply(clustertest.Adding(c.Config.ShownDefinition()))
		close(routed.Hold)
		c.AwaitRead("n1", 0, 1)
		c.WantColumn("events", "text")
		c.WantColumn(schema.ReplaysTable, "offset")
	})
}

// TestRecoverAfterSeek recovers from a replica that missed the rows of a rewind, although its
// ledger of an earlier run has passed their offsets. A second seek must not hide that loss.
func TestRecoverAfterSeek(t *testing.T) {
	for _, seeksAgain := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { recoverAfterSeek(t, seeksAgain) })
	}
}

func recoverAfterSeek(t *testing.T, seeksAgain bool) {
	c := clustertest.New(t, 5, 3, 1)
	c.StartAll()
	defer c.StopAll()
	c.AwaitRevision(1)
	c.SendIDs(0, 20)
	c.AwaitRead("n1", 0, 20)
	c.Apply(clustertest.Adding(correctedMapping))
	c.Seek(clustertest.ToOffset(0, 0))
	c.AwaitHealthy("n1")
	left, lost := c.Lose("n1", "events")
	time.Sleep(5 * time.Second) // until it has applied the fence
	if err := c.Nodes[left].Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Kill(left, 1)
	time.Sleep(10 * time.Second)
	seeker, ctx := clustertest.Seeker(c.Nodes[lost[0]]), t.Context()
	err := seeker.SetDesired(ctx, "app", catalog.Running)
	c.AwaitRead(lost[0], 0, 20)
	if seeksAgain && err == nil {
		if err = seeker.SetDesired(ctx, "app", catalog.Paused); err == nil {
			_, err = seeker.Seek(ctx, "app", clustertest.ToOffset(0, 19))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range lost {
		c.Kill(id, 0)
	}
	c.Start(left)
	time.Sleep(20 * time.Second)
	report, err := c.Recovery(left, http.MethodGet, lost...)
	if err != nil || len(report.Records) != 1 || report.Records[0].First != 0 || report.Records[0].NeedsSeek != seeksAgain {
		t.Fatalf("missing records: got %+v, %v", report.Records, err)
	}
	printed := remedytest.Nyala(c, append([]string{"unsafe", "recover"}, lost...)...)
	time.Sleep(2 * time.Second)
	if seeksAgain {
		r := remedytest.Follow(c, printed.Stdout, "precede a seek, so they are NOT read again until you run")
		r.Run("nyala connector seek")
		r.Run("nyala connector resume")
		r.WantRows("events", "text", slices.Repeat([]string{"new"}, 20)...)
	}
	c.AwaitRead(left, 0, 20)
	c.WantExact(left, "events", 20)
}
