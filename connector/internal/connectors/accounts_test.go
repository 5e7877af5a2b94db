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
	"nyala/store/schema"
)

// withLatest runs a test on a connector that reads the topics app* from `latest`. Topic app has 5
// records before its start. adjust may be nil.
func withLatest(t *testing.T, nodes int, adjust, test func(*clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.Config, "topics: [app]", "topics_regex: '^app.*'", 1) + "    start_from: latest\n"
		c := clustertest.NewOf(t, nodes, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.AllowVault()
		c.Produce(-5, 0)
		if adjust != nil {
			adjust(c)
		}
		c.StartAll()
		defer c.StopAll()
		c.AwaitRead("n1", 0, 5)
		time.Sleep(15 * time.Second)
		test(c)
	})
}

// createTopic creates a topic with the events from one id up to another.
func createTopic(c *clustertest.Cluster, topic string, from, to int) {
	c.Must(c.Broker.CreateTopic(topic, 1, nil))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.DefaultProduceTopic(topic),
		kgo.Dialer(c.KafkaNetwork.DialContext))
	c.Must(err)
	defer client.Close()
	for id := from; id < to; id++ {
		c.Must(client.ProduceSync(c.T.Context(), kgo.StringRecord(clustertest.GoodEvent(id))).FirstErr())
	}
}

// awaitGaps waits until nyala.gaps has the gap of withLatest and the given ones, as topic|first|next|reason.
func awaitGaps(c *clustertest.Cluster, want ...string) {
	c.T.Helper()
	want = slices.Sorted(slices.Values(append(want, "app|0|5|start_from")))
	var got []string
	for range 60 {
		got, _ = c.Table("n1", schema.GapsTable, "topic", "first", "next", "reason")
		slices.Sort(got)
		if slices.Equal(got, want) {
			return
		}
		time.Sleep(time.Second)
	}
	c.T.Fatalf("got the gaps %q, want %q", got, want)
}

func TestStartAtLatestIsAGapButNotALoss(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		awaitGaps(c)
		if s := c.AwaitHealthy("n1"); strings.Contains(fmt.Sprint(s.Warnings), "lost") || c.Metric("n1", "nyala_gap_records_total") != 0 {
			t.Errorf("it counts as a loss: %q", s.Warnings)
		}
		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		c.ResumeTo(5)
		if s := c.WantExact("n1", "events", 5).Result.Sources[0]; s.Gaps != 0 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestStandbyReadsNewTopicsFromTheStart(t *testing.T) {
	withLatest(t, 3, func(c *clustertest.Cluster) { c.Crowd = 40 }, func(c *clustertest.Cluster) {
		for i := range 2 {
			createTopic(c, fmt.Sprint("app", i), 10*i, 10*i+10)
			c.AwaitRestored("events", "id", 10*i+10)
		}
		awaitGaps(c)
	})
}

func TestRestoreReadsTopicsCreatedAfterTheBackup(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.BackUp(clustertest.Vault)
		createTopic(c, "app2", 0, 10)
		c.AwaitRestored("events", "id", 10)
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		c.ResumeConnector("app")
		c.AwaitRestored("events", "id", 10)
		awaitGaps(c)
	})
}

// Data format 6 kept no account of topics and gaps.
func TestUpgradeRecordsTheStartAndReadsNewTopics(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.Stop("n1")
		c.EditCatalog("n1", func(s *catalog.Snapshot) {
			k := s.Connectors[0]
			s.Format, k.Selectors, k.Known, k.Gaps = 6, nil, nil, nil
		})
		createTopic(c, "app2", 0, 10)
		c.Start("n1")
		c.AwaitRestored("events", "id", 10)
		c.AwaitThat("the start is a gap", func() bool { return len(c.Nodes["n1"].Catalog.Snapshot().Connectors[0].Gaps) == 1 })
		awaitGaps(c)
	})
}

func TestLatestAppliesToATopicThatIsSelectedLater(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		createTopic(c, "other", 0, 10)
		c.Apply(clustertest.Replacing(strings.Replace(c.Config.StoredDefinition(), "^app.*", "^(app.*|other)", 1)))
		awaitGaps(c, "other|0|10|start_from")
	})
}

func TestPauseAccountsForNewTopics(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.SetDesired(catalog.Paused)
		c.Produce(0, 2)
		createTopic(c, "app2", 10, 20)
		createTopic(c, "app3", 20, 30)
		c.Must(c.Broker.DeleteRecords("app2", 0, 4))
		if v := c.WantNoDifferences(); v.Complete || v.Unread != 18 || len(v.Sources) != 3 {
			t.Errorf("verify of a paused connector: got %s, want 18 offsets unread", clustertest.JSON(v))
		}
		if plan := c.Seek(api.SeekRequest{Partitions: []api.SeekTarget{{Topic: "app3", To: "7"}}}); plan.Skipped != 7 {
			t.Errorf("got the plan %+v, want 7 offsets skipped", plan)
		}
		c.SetDesired(catalog.Running)
		c.AwaitRestored("events", "id", 2+6+3)
		awaitGaps(c, "app2|0|4|expired", "app3|0|7|seek")
		c.WantWarning("n1", "has lost records of topic app2")
		c.WantExact("n1", "events", 11)
	})
}

func TestTopicRecreatedDuringAPauseIsAGap(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.SetDesired(catalog.Paused)
		c.Produce(0, 3)
		time.Sleep(15 * time.Second)
		c.Must(c.Broker.DeleteTopic("app"))
		createTopic(c, "app", 10, 20)
		c.AwaitStatusText(false, "topic app was deleted or recreated")
		awaitGaps(c, "app|5|8|topic_deleted")
		if lost := c.Metric("n1", "nyala_gap_records_total"); lost != 3 {
			t.Errorf("the metric counts %v lost offsets, want 3", lost)
		}
		c.SetDesired(catalog.Running)
		c.AwaitRestored("events", "id", 10)
		c.AwaitStatusText(true, "has lost records of topic app")
	})
}

func TestDeletedTopicIsAGapUnlessItWasSeenToBeRead(t *testing.T) {
	withLatest(t, 1, func(c *clustertest.Cluster) { createTopic(c, "app2", 0, 0) }, func(c *clustertest.Cluster) {
		c.Must(c.Broker.DeleteTopic("app2"))
		time.Sleep(time.Minute)
		c.Stop("n1")
		c.Produce(0, 3)
		c.Must(c.Broker.DeleteTopic("app"))
		c.Start("n1")
		awaitGaps(c, "app|5|5|topic_deleted")
		c.WantWarning("n1", "may have lost records, because topic app was deleted")
	})
}

func TestVerifyDoesNotCountRebuiltRecordsAsGone(t *testing.T) {
	withLatest(t, 1, nil, func(c *clustertest.Cluster) {
		c.Produce(0, 10)
		c.AwaitRead("n1", 0, 15)
		c.BeginRebuild("[tenant, id]", "[id, tenant]")
		c.AwaitRebuild("n1")
		c.Must(c.Broker.DeleteRecords("app", 0, 8))
		time.Sleep(5 * time.Second)
		if s := c.WantNoDifferences().Sources[0]; s.Gone != 3 || s.NotCompared != 7 {
			t.Errorf("got %+v, want 3 offsets gone and 7 not compared", s)
		}
	})
}

func TestRestoredConnectorKnowsItsOriginal(t *testing.T) {
	withLatest(t, 1, func(c *clustertest.Cluster) { c.Config.Connectors[0].DeadLetterTopic = "bad" }, func(c *clustertest.Cluster) {
		c.BackUp(clustertest.Vault)
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		own := c.Config.Connectors[0]
		for topic, want := range map[string]string{"bad": own.ConsumerGroup, "test-bad": "", "": ""} {
			own.DeadLetterTopic = topic
			if o, err := c.Nodes["n1"].OptionsOf(own); err != nil || o.OriginalGroup != want {
				t.Errorf("with the dead letter topic %q: got the group %q, %v, want %q", topic, o.OriginalGroup, err, want)
			}
		}
	})
}
