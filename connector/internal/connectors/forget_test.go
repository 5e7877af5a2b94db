package connectors_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

// TestShortLivedTopicsAreForgotten: topics come and go, and their rows stay in one old range, whose ledger
// names them all. Everything that compares ledgers with checkpoints must work without the checkpoints.
func TestShortLivedTopicsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.RangedConfig, "topics: [app]", "topics_regex: '^app.*'", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 20 * time.Second
		c.Timings.Heartbeat, c.Timings.Commit = 2*time.Second, time.Second
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		connector := func() *catalog.Connector { return c.Nodes["n1"].Catalog.Snapshot().Connectors[0] }
		listed := func() int { return len(clustertest.FetchJSON[[]api.Offset](c, "/api/v1/offsets")) }
		old, rows := time.Now().AddDate(0, 0, -3).UnixMilli(), 0
		produce := func(topic string) {
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.DefaultProduceTopic(topic),
				kgo.Dialer(c.KafkaNetwork.DialContext))
			c.Must(err)
			defer client.Close()
			rows++
			good := kgo.StringRecord(fmt.Sprintf(`{"id":%d,"at":%d}`, rows, old))
			c.Must(client.ProduceSync(t.Context(), good, kgo.StringRecord("not JSON")).FirstErr())
		}

		// The second week has the names of the first.
		const topics = 10
		for week := range 2 {
			for i := range topics {
				c.Must(c.Broker.CreateTopic(fmt.Sprint("app", i), 1, nil))
				produce(fmt.Sprint("app", i))
			}
			c.AwaitRestored("events", "id", rows)
			time.Sleep(10 * time.Second) // for the checkpoints
			if n := listed(); n != topics+1 {
				t.Fatalf("week %d: %d sources are listed, want %d", week, n, topics+1)
			}
			for i := range topics {
				c.Must(c.Broker.DeleteTopic(fmt.Sprint("app", i)))
			}
			c.AwaitThat("only the topic app is listed", func() bool { return listed() == 1 })
			c.AwaitThat("the deletions have a time", func() bool {
				return !slices.ContainsFunc(connector().Known, func(t catalog.KnownTopic) bool { return t.Deleted && t.DeletedSince == 0 })
			})

			c.Stop("n1")
			time.Sleep(catalog.DeletedTopicsKept)
			c.Start("n1")
			c.AwaitThat("the topics are forgotten", func() bool { return len(connector().Known) == 1 })
			if n, logs := len(c.Nodes["n1"].Catalog.Checkpoints()), len(c.EventsTable().Generations); n != 1 || logs != 2 {
				t.Fatalf("week %d: got %d checkpoints and %d generations, want 1 and 2", week, n, logs)
			}
		}

		produce("app")
		c.AwaitRestored("events", "id", rows)
		time.Sleep(5 * time.Second)
		if v := c.WantNoDifferences(); v.Rows != int64(rows) || v.Complete || len(v.Sources) != 2 {
			t.Errorf("verify: got %s, want the forgotten topics as one source that cannot be checked", clustertest.JSON(v))
		}
		c.SetDesired(catalog.Paused)
		c.SetDesired(catalog.Running)
		c.AwaitThat("the old range sleeps again", func() bool {
			tablet, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(c.EventsTable().Partitions[0].Tablets[0])
			return tablet.Asleep != nil && c.EventsTable().SleepLedger == nil
		})
		c.AwaitHealthy("n1")

		c.BackUp(clustertest.Vault)
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		c.ResumeConnector("app")
		produce("app")
		c.AwaitRestored("events", "id", rows)
		c.WantNoDifferences()
	})
}

// TestForgottenTopicReturns: the table has the first two records of a topic that is back with its old id.
func TestForgottenTopicReturns(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.Stop("n1")
		createTopic(c, "app2", 0, 4)
		id := c.Broker.TopicInfo("app2").TopicID
		c.EditCatalog("n1", func(s *catalog.Snapshot) { s.Connectors[0].Forgotten = catalog.ForgottenTopics{IDs: id[:], Until: 1} })
		c.Start("n1")

		r := remedytest.FollowStatus(c, "run nyala connector seek to the first records that the table lacks")
		r.Nyala("connector", "pause", "app")
		r.Nyala("connector", "seek", "app", "--to", "app2:0:2", "--yes")
		r.Nyala("connector", "resume", "app")
		r.WantRows("events", "id", "2", "3")
	})
}
