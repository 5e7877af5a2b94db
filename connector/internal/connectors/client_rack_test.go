package connectors_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/internal/clustertest"
)

func TestNodeRackIsClientRack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 1, 1, 1, clustertest.Config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
		c.Config.Cluster.Nodes[0].Rack = "zone-a"
		var rack atomic.Value
		c.Broker.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			rack.Store(r.(*kmsg.FetchRequest).Rack)
			return nil, nil, false
		})
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 400)
		c.Await("n1", 400)
		if rack.Load() != "zone-a" {
			t.Errorf("got the client rack %q, want zone-a", rack.Load())
		}
	})
}
