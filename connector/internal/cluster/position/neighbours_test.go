package position_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

const secondConnector = "connectors: [{name: west, kafka: west, topics: [app], table: events, write: merge}]"

// withWest is withCounting with a second Kafka cluster, whose topic app is empty.
func withWest(t *testing.T, test func(c *counting, west *clustertest.OtherKafka)) {
	var west *clustertest.OtherKafka
	withCounting(t, 1, func(c *counting) { test(c, west) }, func(c *counting) {
		west = c.startAway("app")
		c.Config.KafkaClusters = map[string]*configs.Kafka{"west": clustertest.WithBrokers(c.Config, west).Kafka}
	})
}

func TestSumCountsASecondRegion(t *testing.T) {
	withWest(t, func(c *counting, west *clustertest.OtherKafka) {
		c.countSome()
		count(west, "app", 0, 9)
		c.Apply(clustertest.Adding(secondConnector))
		c.wantTotal(79)
		c.AwaitHealthy("n1")
	})
}

// The mirror of a busy topic always lacks the last stored records.
func TestSumRejectsALaggingMirror(t *testing.T) {
	withWest(t, func(c *counting, west *clustertest.OtherKafka) {
		count(c.home.OtherKafka, "app", 0, 6)
		mirror(c.home.OtherKafka, "app", west, "app", 0)
		count(c.home.OtherKafka, "app", 0, 3)
		c.wantTotal(9)

		printed := remedytest.Try(c.Cluster, "apply", "--add", remedytest.File(c.T, "west.yaml", secondConnector), "--yes")
		r := remedytest.Follow(c.Cluster, printed.String(), "leave out connector %s, so that the table gets each record once")
		r.WantRows("events", "id,n", "0|3", "1|3", "2|3")
	})
}

// A plan cannot recognize a mirror that has no record yet, or a topic that a pattern matches later.
func TestSumStopsAtAMirrorThatAppearsLater(t *testing.T) {
	const remedy = "to count each once, take topic"
	t.Run("in another cluster", func(t *testing.T) {
		withWest(t, func(c *counting, west *clustertest.OtherKafka) {
			c.Apply(clustertest.Adding(secondConnector))
			time.Sleep(10 * time.Second)
			count(c.home.OtherKafka, "app", 0, 6)
			c.wantTotal(6)
			copied := c.home.Records("app", 0, 0, 6)
			count(c.home.OtherKafka, "app", 0, 3)
			west.Append("app", copied)

			r := remedytest.FollowStatus(c.Cluster, "to count each once, take topic %s out of connector %s with nyala apply")
			r.Nyala("connector", "remove", r.Value(`out of connector (\w+)`))
			r.WantRows("events", "id,n", "0|3", "1|3", "2|3")
		})
	})
	t.Run("under another name", func(t *testing.T) {
		withCounting(t, 1, func(c *counting) {
			count(c.home.OtherKafka, "app", 0, 6)
			count(c.home.OtherKafka, "app", 0, 3)
			c.wantTotal(9)
			c.Must(c.home.CreateTopic("west.app", 2, nil))
			c.home.Append("west.app", c.home.Records("app", 0, 0, 6))
			c.AwaitStatusText(false, remedy)
			c.wantTotal(9)
		})
	})
}

// The connector of the original is gone, so only its last stored records show that.
func TestSumRejectsTheMirrorOfARemovedConnector(t *testing.T) {
	withWest(t, func(c *counting, west *clustertest.OtherKafka) {
		count(c.home.OtherKafka, "app", 0, 6)
		c.wantTotal(6)
		c.SetDesired(catalog.Paused)
		mirror(c.home.OtherKafka, "app", west, "app", 0)
		count(west, "app", 0, 3)
		c.Must(west.CreateTopic("west.app", 2, nil))
		mirror(west, "app", west, "west.app", 0)
		remedytest.Nyala(c.Cluster, "connector", "remove", "app")
		c.Apply(clustertest.Adding(strings.Replace(secondConnector, "[app]", "[west.app]", 1)))

		r := remedytest.FollowStatus(c.Cluster, "remove this connector, point that one at the copy, and run nyala connector seek")
		r.Nyala("connector", "remove", "west")
		c.Apply(clustertest.Adding("connectors: [{name: app, kafka: west, topics: [west.app], table: events, write: merge}]"))
		r.Run("nyala connector seek")
		r.Nyala("connector", "resume", "app")
		r.WantRows("events", "id,n", "0|3", "1|3", "2|3")
	})
}

// Retention, expiry and old versions wait for the time up to which a connector has consumed its topics.
// A cluster that lacks those topics must not make it look caught up.
func TestAnotherKafkaHoldsTheConsumedTime(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.Apply(clustertest.Adding(`
tables:
  - {name: versioned, history: 1m, columns: [{name: id, type: int64}, {name: n, type: int64}], primary_key: [id], version_column: n}
connectors: [{name: versioned, topics: [app], table: versioned}]`))
		consumed := func() catalog.Micros {
			k, _ := c.Nodes["n1"].Catalog.Snapshot().Connector("versioned")
			return k.Consumed.Time
		}
		c.countSome()
		c.AwaitThat("the connector has consumed its topic", func() bool { return consumed() > 0 })
		c.switchTo(c.startAway("home.app"))
		before := consumed()
		time.Sleep(time.Minute)
		if after := consumed(); after != before {
			c.T.Errorf("the consumed time has advanced from %d to %d", before, after)
		}
	})
}

func TestNameOfAMovedTopicMeansItsCopy(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		load := func(offset string) (int, string) {
			w := c.Request("n1", http.MethodGet, "/iceberg/v1/namespaces/main/tables/events@app:0:"+offset)
			return w.Code, w.Body.String()
		}
		if status, body := load("50"); status != http.StatusOK {
			c.T.Fatalf("before the move: got %d, %s", status, body)
		}
		away := c.startAway("app")
		mirror(c.home.OtherKafka, "app", away, "app", 0)
		count(away, "app", 0, 6)
		plan := c.Apply(clustertest.Adding("connectors: [{name: app, kafka: away, topics: [app], table: events, write: merge}]"))
		r := remedytest.Follow(c.Cluster, strings.Join(plan.Warnings, "\n"), "there, and it reads nothing until you run")
		r.Run("nyala connector pause")
		c.wantCounted(r, someAnd(6)...)
		time.Sleep(10 * time.Second)
		if status, body := load("56"); status != http.StatusOK {
			c.T.Errorf("got %d, %s", status, body)
		}
		if _, body := load("57"); !strings.Contains(body, "below offset 56") {
			c.T.Errorf("beyond the copy's checkpoint: got %s", body)
		}
	}, func(c *counting) {
		away := *c.Config.Kafka
		away.Brokers = []string{"127.0.0.1:9292"}
		c.Config.KafkaClusters = map[string]*configs.Kafka{"away": &away}
	})
}
