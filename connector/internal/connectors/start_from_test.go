package connectors_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
)

// readingFrom starts three nodes on a topic of four partitions whose 100 records precede start_from,
// and has them read 100 more.
func readingFrom(t *testing.T, start string) *clustertest.Cluster {
	c := clustertest.NewOf(t, 3, 3, 1, clustertest.Config+"    start_from: "+start+"\n", kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.SeedTopics(4, "app"))
	c.Produce(-100, 0)
	time.Sleep(time.Minute)
	c.StartAll()
	c.AwaitHealthy("n1")
	time.Sleep(30 * time.Second)
	c.Produce(0, 100)
	c.Await("n1", 100)
	return c
}

func addPartition(c *clustertest.Cluster) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext))
	if err != nil {
		c.T.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreatePartitions(c.T.Context(), 1, "app"); err != nil {
		c.T.Fatal(err)
	}
}

func wantRowsAfterAWhile(c *clustertest.Cluster, want int) {
	c.T.Helper()
	time.Sleep(2 * time.Minute)
	if rows, err := c.Table("n1", "events", "id"); len(rows) != want {
		c.T.Fatalf("got %d rows, %v, want %d", len(rows), err, want)
	}
}

func TestAddedPartitionStartsAtItsFirstOffset(t *testing.T) {
	for _, start := range []string{"latest", "2000-01-01T00:00:30Z", "2001-01-01T00:00:00Z"} {
		synctest.Test(t, func(t *testing.T) {
			c := readingFrom(t, start)
			defer c.StopAll()
			addPartition(c)
			c.Produce(100, 200)
			wantRowsAfterAWhile(c, 200)
			if v := c.WantExact("n2", "events", 200); v.Result.Sources[0].Skipped != 25 || v.Result.Sources[4].Skipped != 0 {
				t.Errorf("got the sources %+v, want 25 offsets before the start of the first partitions", v.Result.Sources)
			}
		})
	}
}

func TestRecreatedTopicStartsAtItsFirstOffset(t *testing.T) {
	for _, start := range []string{"latest", "2001-01-01T00:00:00Z"} {
		testRecreatedTopic(t, start)
	}
}

func testRecreatedTopic(t *testing.T, start string) {
	synctest.Test(t, func(t *testing.T) {
		c := readingFrom(t, start)
		defer c.StopAll()
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id, 1)
		}
		c.Broker.Close() // another Kafka, without the group's commits
		var err error
		if c.Broker, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"),
			kfake.ListenFn(c.KafkaNetwork.Listen)); err != nil {
			t.Fatal(err)
		}
		c.Produce(100, 200)
		c.StartAll()
		wantRowsAfterAWhile(c, 200)
	})
}

func TestTopicCreatedLaterStartsAtItsFirstOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, clustertest.Config+"    start_from: latest\n", kfake.NumBrokers(1), kfake.Ports(9092))
		c.StartAll()
		defer c.StopAll()
		time.Sleep(time.Minute)
		if err := c.Broker.CreateTopic("app", 4, nil); err != nil {
			t.Fatal(err)
		}
		c.Produce(0, 100)
		wantRowsAfterAWhile(c, 100)
	})
}

// TestVerifyChecksTheStart has the checkpoint that earlier releases created for an added partition.
func TestVerifyChecksTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := readingFrom(t, string(configs.StartLatest))
		defer c.StopAll()
		time.Sleep(time.Second)
		added := offsets.Source{Connector: "app", Topic: c.Broker.TopicInfo("app").TopicID, Partition: 4}
		if _, err := c.Nodes["n1"].System.CreateCheckpoints(t.Context(), 0, []offsets.Source{added}, []int64{20}); err != nil {
			t.Fatal(err)
		}
		addPartition(c)
		c.Produce(100, 200)
		wantRowsAfterAWhile(c, 180)
		v, err := c.Verify("n1", "events")
		if err != nil || fmt.Sprint(v.Result.Kinds) != fmt.Sprint(map[string]int{api.MissingRow: 20}) {
			t.Errorf("verify: got %s, %v, want 20 missing rows", clustertest.JSON(v.Result), err)
		}
	})
}
