package position_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

func TestSumCountsASecondRegionButNotAMirror(t *testing.T) {
	const second = "connectors: [{name: west, kafka: west, topics: [app], table: events, write: merge}]"
	for name, isMirror := range map[string]bool{"region": false, "mirror": true} {
		t.Run(name, func(t *testing.T) {
			var west *clustertest.OtherKafka
			withCounting(t, 1, func(c *counting) {
				c.countSome()
				if isMirror {
					mirror(c.home.OtherKafka, "app", west, "app", 0)
				}
				count(west, "app", 0, 9)
				c.Apply(clustertest.Adding(second))
				if isMirror {
					c.AwaitStatusText(false, "has records that connector app has already counted")
					c.wantTotal(70)
				} else {
					c.wantTotal(79)
					c.AwaitHealthy("n1")
				}
			}, func(c *counting) {
				west = c.startAway("app")
				c.Config.KafkaClusters = map[string]*configs.Kafka{"west": clustertest.WithBrokers(c.Config, west).Kafka}
			})
		})
	}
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
		c.SetDesired(catalog.Paused)
		away := c.startAway("app")
		mirror(c.home.OtherKafka, "app", away, "app", 0)
		count(away, "app", 0, 6)
		c.Apply(clustertest.Adding("connectors: [{name: app, kafka: away, topics: [app], table: events, write: merge}]"))
		c.continueAt(toMirror)
		c.wantTotal(76)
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
