package seek_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

func TestPauseSurvivesRestartsAndKeepsLag(t *testing.T) {
	clustertest.WithRevisionOne(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.Kill("n2", 1) // before it has raised its checkpoints
		c.Produce(100, 200)
		below := c.SetDesired(catalog.Paused)
		c.Produce(200, 300)
		c.Start("n2")
		time.Sleep(25 * time.Second)
		c.Await("n2", below)
		if k := c.AwaitHealthy("n2").Connectors[0]; k.State != api.ConnectorSuspended || k.LagUnknown || k.LagRecords != int64(300-below) {
			t.Errorf("got %+v with %d offsets below the cut", k, below)
		}
		group := c.Config.Connectors[0].ConsumerGroup
		if groups, err := c.KafkaAdmin().DescribeGroups(t.Context(), group); err != nil || len(groups[group].Members) > 0 {
			t.Errorf("got %+v, %v, want an empty group", groups, err)
		}
		c.SetDesired(catalog.Stopped)
		if c.AwaitHealthy("n1").Connectors[0].State != api.ConnectorStopped {
			t.Error("it is not stopped")
		}
		c.SetDesired(catalog.Running)
		c.Await("n3", 300)
		c.WantExact("n1", "events", 300)
	})
}

func TestManyPausesKeepSettingsVersions(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		for i := range 20 {
			c.SetDesired(catalog.Paused)
			c.Produce(10*i, 10*i+10)
			c.SetDesired(catalog.Running)
			c.Await("n1", 10*i+10)
		}
		c.WantExact("n1", "events", 200)
	})
}

func TestPauseWarnsOfRetention(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitHealthy("n1")
		c.SetDesired(catalog.Paused)
		admin, minute := c.KafkaAdmin(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}
		if _, err := admin.AlterTopicConfigs(t.Context(), minute, "app"); err != nil {
			t.Fatal(err)
		}
		c.Send(0, clustertest.GoodEvent(0), clustertest.GoodEvent(1), clustertest.GoodEvent(2))
		c.AwaitStatusText(true, "Kafka's retention.ms is 1m0s")
		if _, err := admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "app", At: 2}}.Offsets()); err != nil {
			t.Fatal(err)
		}
		c.AwaitStatusText(false, "partition 0 of app has lost offsets 0 to 1")

		r := remedytest.FollowStatus(c, ": to record the gap, run nyala connector seek")
		r.Run("nyala connector seek")
		r.Run("nyala connector resume")
		r.WantRows("events", "id", "2")
		r.WantRows("nyala.gaps", "first,next", "0|2")
	})
}

// TestPauseFinishesRecordsInFlight pauses after a crash that left rows above the checkpoint.
func TestPauseFinishesRecordsInFlight(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitHealthy("n1")
		trap := c.Arm("ingest.answered", "n1", 0, 0)
		c.SendIDs(0, 50)
		trap.Await(time.Minute)
		c.Kill("n1", 0)
		c.Wires["n1"].Set(true)
		c.Start("n1")
		time.Sleep(10 * time.Second)
		if err := clustertest.Seeker(c.Nodes["n1"]).SetDesired(t.Context(), "app", catalog.Paused); err != nil {
			t.Fatal(err)
		}
		c.SendIDs(50, 100)
		time.Sleep(5 * time.Second)
		if at, complete := c.Nodes["n1"].Catalog.Cut("app"); complete {
			t.Fatalf("the cut is complete at %v, below stored rows", at)
		}
		c.Wires["n1"].Set(false)
		below := c.SetDesired(catalog.Paused)
		if below == 0 || below > 50 {
			t.Fatalf("the cut is at %d, want it after the last stored row", below)
		}
		wantSnapshotOffsets(c, int64(below), int64(below))
		c.WantExact("n1", "events", int64(below))
	})
}
