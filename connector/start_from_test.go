package connector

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
	"nyala/offsets"
)

// readingFrom starts three nodes on a topic of four partitions whose 100 records precede start_from,
// and has them read 100 more.
func readingFrom(t *testing.T, start string) *cluster {
	c := newClusterOf(t, 3, 3, 1, clusterConfig+"    start_from: "+start+"\n", kfake.NumBrokers(1), kfake.Ports(9092),
		kfake.SeedTopics(4, "app"))
	c.produce(-100, 0)
	time.Sleep(time.Minute)
	c.startAll()
	c.awaitHealthy("n1")
	time.Sleep(30 * time.Second)
	c.produce(0, 100)
	c.await("n1", 100)
	return c
}

func (c *cluster) addPartition() {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.broker.ListenAddrs()...), kgo.Dialer(c.kafka.DialContext))
	if err != nil {
		c.t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreatePartitions(c.t.Context(), 1, "app"); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) wantRowsAfterAWhile(want int) {
	c.t.Helper()
	time.Sleep(2 * time.Minute)
	if rows, err := c.table("n1", "events", "id"); len(rows) != want {
		c.t.Fatalf("got %d rows, %v, want %d", len(rows), err, want)
	}
}

func TestAddedPartitionStartsAtItsFirstOffset(t *testing.T) {
	for _, start := range []string{"latest", "2000-01-01T00:00:30Z", "2001-01-01T00:00:00Z"} {
		synctest.Test(t, func(t *testing.T) {
			c := readingFrom(t, start)
			defer c.stopAll()
			c.addPartition()
			c.produce(100, 200)
			c.wantRowsAfterAWhile(200)
			if v := c.wantExact("n2", "events", 200); v.result.Sources[0].Skipped != 25 || v.result.Sources[4].Skipped != 0 {
				t.Errorf("got the sources %+v, want 25 offsets before the start of the first partitions", v.result.Sources)
			}
		})
	}
}

func TestRecreatedTopicStartsAtItsFirstOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := readingFrom(t, "latest")
		defer c.stopAll()
		for _, id := range []string{"n1", "n2", "n3"} {
			c.kill(id, 1)
		}
		c.broker.Close() // another Kafka, without the group's commits
		var err error
		if c.broker, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"),
			kfake.ListenFn(c.kafka.Listen)); err != nil {
			t.Fatal(err)
		}
		c.produce(100, 200)
		c.startAll()
		c.wantRowsAfterAWhile(200)
	})
}

func TestTopicCreatedLaterStartsAtItsFirstOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, clusterConfig+"    start_from: latest\n", kfake.NumBrokers(1), kfake.Ports(9092))
		c.startAll()
		defer c.stopAll()
		time.Sleep(time.Minute)
		if err := c.broker.CreateTopic("app", 4, nil); err != nil {
			t.Fatal(err)
		}
		c.produce(0, 100)
		c.wantRowsAfterAWhile(100)
	})
}

// TestVerifyChecksTheStart has the checkpoint that earlier releases created for an added partition.
func TestVerifyChecksTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := readingFrom(t, string(configs.StartLatest))
		defer c.stopAll()
		time.Sleep(time.Second)
		added := offsets.Source{Connector: "app", Topic: c.broker.TopicInfo("app").TopicID, Partition: 4}
		if _, err := c.nodes["n1"].system.CreateCheckpoints(t.Context(), 0, []offsets.Source{added}, []int64{20}); err != nil {
			t.Fatal(err)
		}
		c.addPartition()
		c.produce(100, 200)
		c.wantRowsAfterAWhile(180)
		v, err := c.verify("n1", "events")
		if err != nil || fmt.Sprint(v.result.Kinds) != fmt.Sprint(map[string]int{api.MissingRow: 20}) {
			t.Errorf("verify: got %s, %v, want 20 missing rows", text(v.result), err)
		}
	})
}
