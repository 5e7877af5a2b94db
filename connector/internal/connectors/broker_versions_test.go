package connectors_test

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"nyala/connector/internal/clustertest"
)

// startWithBrokerOf starts a node whose broker has only the given requests, and produces 100 records.
func startWithBrokerOf(t *testing.T, versions *kversion.Versions) *clustertest.Cluster {
	c := clustertest.NewOf(t, 1, 1, 1, clustertest.Config,
		kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"), kfake.MaxVersions(versions))
	c.Produce(0, 100)
	c.StartAll()
	return c
}

// Kafka 2.7 has version 9 of Metadata, the last without topic ids.
func TestStatusNamesABrokerWithoutTopicIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithBrokerOf(t, kversion.V2_7_0())
		defer c.StopAll()
		c.AwaitStatusText(false, "the broker has no topic ids")
		c.Await("n1", 0)
	})
}

// The restart continues from checkpoints, which Nyala would otherwise check with that request.
func TestBrokerWithoutOffsetForLeaderEpochIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), -1)
		c := startWithBrokerOf(t, versions)
		defer c.StopAll()
		c.Await("n1", 100)
		c.Stop("n1")
		c.Produce(100, 200)
		c.Start("n1")
		c.Await("n1", 200)
		c.AwaitHealthy("n1")
	})
}
