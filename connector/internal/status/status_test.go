package status_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/ingest"
)

func oneLine(t *testing.T, list []string, want ...string) {
	t.Helper()
	if len(list) != 1 {
		t.Errorf("got %q, want one that has %q", list, want)
		return
	}
	for _, w := range want {
		if !strings.Contains(list[0], w) {
			t.Errorf("got %q, want %q", list[0], w)
		}
	}
}

// TestStatusReportsForeignConsumers has a missing topic, and then a foreign consumer in the group.
func TestStatusReportsForeignConsumers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		c.AwaitHealthy("n1")
		other, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
			kgo.ClientID("console-consumer"),
			kgo.ConsumerGroup("nyala-app"), kgo.ConsumeTopics("app"), kgo.Balancers(kgo.CooperativeStickyBalancer()))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		c.Produce(400, 800)
		time.Sleep(30 * time.Second)
		s := c.Nodes["n2"].Cluster.Status(context.Background())
		if k := s.Connectors[0]; s.Healthy || k.LagRecords != 100 || k.LagSeconds < 29 {
			t.Errorf("healthy %v, %+v", s.Healthy, k)
		}
		oneLine(t, s.Reasons, "of app is read by another consumer of its group nyala-app, client console-consumer at ")
		lag, counters := map[string]int{}, 0
		for _, id := range []string{"n1", "n2", "n3"} {
			families, err := c.Nodes[id].Metrics.Registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range families {
				for _, m := range f.Metric {
					switch f.GetName() {
					case "nyala_ingest_lag_records":
						lag[m.Label[1].GetValue()] += int(m.Gauge.GetValue()) + 1000
					case "nyala_dead_letters_total":
						counters++
					}
				}
			}
		}
		seen := 0
		for _, n := range lag {
			if n == 1100 {
				seen++
			}
		}
		if len(lag) != 4 || seen != 1 {
			t.Errorf("lags by partition, and 1000 for each node that reports it: %v", lag)
		}
		if want := 3 * len(ingest.Letters()); counters != want {
			t.Errorf("got %d counters of dead letters, want %d", counters, want)
		}
		other.Close()
		c.Await("n1", 800)
		c.AwaitHealthy("n3")
		c.StopAll()
	})
}

func TestStatusNamesAbsentTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, strings.Replace(clustertest.Config, "topics: [app]", "topics: [ap]", 1), kfake.NumBrokers(1),
			kfake.Ports(9092), kfake.SeedTopics(4, "app"))
		c.StartAll()
		c.AwaitTables("n1")
		time.Sleep(time.Minute)
		s := c.Nodes["n1"].Cluster.Status(context.Background())
		oneLine(t, s.Reasons, "connector app: topic ap cannot be read: Kafka has no topic of this name")
		if k := s.Connectors[0]; s.Healthy || k.State != api.ConnectorStarting || !k.LagUnknown || k.LagRecords == 0 {
			t.Errorf("healthy %v, %+v", s.Healthy, k)
		}
		c.StopAll()
	})
}
