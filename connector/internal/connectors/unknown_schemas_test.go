package connectors_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
	"nyala/tools/fakeregistry"
)

func TestAvroCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer("format: json", "format: avro", "kafka:\n",
			"kafka:\n  schema_registry: {url: 'http://127.0.0.1:8081'}\n").Replace(clustertest.Config)
		c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(3, "app"))
		l, err := c.KafkaNetwork.Listen("tcp", "127.0.0.1:8081")
		if err != nil {
			t.Fatal(err)
		}
		registry := fakeregistry.Serve(l)
		defer registry.Close()
		registry.Add(1, clustertest.AvroOld)
		registry.Add(2, clustertest.AvroNew)
		registry.Add(4, clustertest.AvroNew)
		c.StartAll()
		defer c.StopAll()

		c.ProduceAvro(0, 600, 1, 2)
		c.Await("n1", 600)
		c.AwaitHealthy("n1")
		if k, _ := c.Nodes["n1"].Catalog.Snapshot().Connector("app"); len(k.Versions) != 1 {
			t.Errorf("two schemas have created %d settings versions", len(k.Versions))
		}

		registry.Fail(503)
		c.ProduceAvro(600, 900, 1, 4)
		c.Kill("n2", 0)
		c.Start("n2")
		time.Sleep(time.Minute)
		const named = "schema registry http://127.0.0.1:8081 answers 503"
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); s.Healthy || !strings.Contains(clustertest.JSON(s.Reasons), named) {
			t.Errorf("without the registry: got healthy %v, %v", s.Healthy, s.Reasons)
		}
		if _, err := c.Verify("n1", "events"); err == nil || !strings.Contains(err.Error(), named) {
			t.Errorf("verify without the registry: got %v", err)
		}
		registry.Fail(fakeregistry.Works)
		c.Await("n2", 900)

		// Records stay dead letters when the registry learns their schema, until they are replayed.
		c.ProduceAvro(900, 920, 3, 2)
		c.Await("n3", 910)
		time.Sleep(10 * time.Second)
		registry.Add(3, clustertest.AvroOld)
		if v := c.WantExact("n3", "events", 910); v.Result.DeadLetters != 10 {
			t.Errorf("got %d dead letters, want 10", v.Result.DeadLetters)
		}
		if r, err := c.ReplayOn("n1", replay.Request{}); err != nil || r.Replayed != 10 {
			t.Errorf("replay: got %+v, %v", r, err)
		}
		c.Await("n2", 920)
		c.WantExact("n2", "events", 920)

		// A rewind asks the registry again, and its answer is final within that run.
		c.ProduceAvro(920, 940, 5, 7)
		time.Sleep(10 * time.Second)
		registry.Add(5, clustertest.AvroOld)
		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		c.SetDesired(catalog.Running)
		c.Await("n1", 930)
		time.Sleep(20 * time.Second)
		registry.Add(7, clustertest.AvroOld)
		c.WantExact("n1", "events", 930)
	})
}

func TestDeadLettersAreReplayedBeforeTheirRegistryChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer("format: json", "format: avro", "kafka:\n",
			"kafka_clusters: {away: {brokers: ['127.0.0.1:9092'], schema_registry: {url: 'http://127.0.0.1:8082'}}}\n"+
				"kafka:\n  schema_registry: {url: 'http://127.0.0.1:8081'}\n").Replace(clustertest.Config)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		l, err := c.KafkaNetwork.Listen("tcp", "127.0.0.1:8081")
		c.Must(err)
		registry := fakeregistry.Serve(l)
		defer registry.Close()
		c.StartAll()
		defer c.StopAll()
		c.ProduceAvro(0, 2, 2)
		c.AwaitDeadLetters("n1", 2)
		registry.Add(2, clustertest.AvroNew)

		move := []string{"apply", remedytest.Edited(c, "table: events", "table: events\n    kafka: away")}
		r := remedytest.Follow(c, remedytest.Nyala(c, append(move, "--dry-run")...).String(),
			"unless both have the same ids, replay them first")
		r.Nyala("dead-letters", "replay")
		r.Nyala(move...)
		r.WantRows("events", "id,text", "0|new", "1|new")
	})
}
