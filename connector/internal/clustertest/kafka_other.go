package clustertest

// Further Kafka clusters, beside Cluster.Broker.

import (
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// OtherKafka is a further Kafka cluster with one broker. The nodes reach it over their Wires.
type OtherKafka struct {
	*kfake.Cluster
	of *Cluster
}

// StartKafka starts a Kafka cluster with its own cluster id, which the test's end closes. The port
// must differ from those of the other brokers. For example:
//
//	west := c.StartKafka("west", 9192, kfake.SeedTopics(4, "app"))
func (c *Cluster) StartKafka(id string, port int, options ...kfake.Opt) *OtherKafka {
	c.T.Helper()
	own := []kfake.Opt{kfake.ClusterID(id), kfake.NumBrokers(1), kfake.Ports(port), kfake.ListenFn(c.KafkaNetwork.Listen)}
	broker, err := kfake.NewCluster(append(own, options...)...)
	c.Must(err)
	c.T.Cleanup(broker.Close)
	return &OtherKafka{broker, c}
}

// Client returns a client that produces to the partition in each record. The test's end closes it.
func (k *OtherKafka) Client(options ...kgo.Opt) *kgo.Client {
	k.of.T.Helper()
	own := []kgo.Opt{kgo.SeedBrokers(k.ListenAddrs()...), kgo.Dialer(k.of.KafkaNetwork.DialContext),
		kgo.RecordPartitioner(kgo.ManualPartitioner())}
	client, err := kgo.NewClient(append(own, options...)...)
	k.of.Must(err)
	k.of.T.Cleanup(client.Close)
	return client
}

// Send produces values to a partition, in their order.
func (k *OtherKafka) Send(topic string, partition int32, values ...string) {
	k.of.T.Helper()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Key: []byte("k"), Value: []byte(value)})
	}
	client := k.Client()
	defer client.Close()
	k.of.Must(client.ProduceSync(k.of.T.Context(), records...).FirstErr())
}
