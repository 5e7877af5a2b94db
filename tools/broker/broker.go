package broker

// Broker, which runs kfake on real or supplied listeners.

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kfake"
)

// Options configure a Broker. The zero value is one broker on a free port, without topics.
type Options struct {
	Brokers    int                                                 // 0 means 1
	Ports      []int                                               // one per broker; empty means free ones
	Partitions int                                                 // of each topic; 0 means 1
	Topics     []string                                            // created at startup
	Folder     string                                              // directory in which records survive a restart; empty means memory only
	Listen     func(network, address string) (net.Listener, error) // nil means net.Listen
}

// Broker is a running Kafka cluster in this process.
type Broker struct {
	cluster    *kfake.Cluster
	partitions int
}

// batchBytesMax allows batches as large as real clusters are often configured to accept.
const batchBytesMax = 64 << 20

// segmentBytes is the granularity at which deleted records are freed.
const segmentBytes = 16 << 20

// Start starts a cluster. The caller must close it.
func Start(o Options) (*Broker, error) {
	o.Brokers, o.Partitions = max(o.Brokers, 1), max(o.Partitions, 1)
	opts := []kfake.Opt{
		kfake.NumBrokers(o.Brokers),
		kfake.BrokerConfigs(map[string]string{"message.max.bytes": strconv.Itoa(batchBytesMax),
			"log.segment.bytes": strconv.Itoa(segmentBytes)}),
	}
	if len(o.Topics) > 0 {
		opts = append(opts, kfake.SeedTopics(int32(o.Partitions), o.Topics...))
	}
	if len(o.Ports) > 0 {
		opts = append(opts, kfake.Ports(o.Ports...))
	}
	if o.Folder != "" {
		// Nyala tells clusters apart by their ids. A folder keeps the id with which it was first used.
		opts = append(opts, kfake.DataDir(o.Folder), kfake.SyncWrites(), kfake.ClusterID(rand.Text()))
	}
	if o.Listen != nil {
		opts = append(opts, kfake.ListenFn(o.Listen))
	}
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		return nil, fmt.Errorf("broker: start: %w", err)
	}
	return &Broker{cluster: cluster, partitions: o.Partitions}, nil
}

// Addresses returns the brokers' listen addresses.
func (b *Broker) Addresses() []string { return b.cluster.ListenAddrs() }

// Close stops the cluster.
func (b *Broker) Close() { b.cluster.Close() }

// CreateTopic creates a topic. If partitions is 0, it uses the number for the initial topics.
func (b *Broker) CreateTopic(name string, partitions int) error {
	if err := b.cluster.CreateTopic(name, int32(cmp.Or(partitions, b.partitions)), nil); err != nil {
		return fmt.Errorf("broker: topic %s: %w", name, err)
	}
	return nil
}

// DeleteTopic deletes a topic. A topic that is recreated with the same name is a different topic.
func (b *Broker) DeleteTopic(name string) error {
	if err := b.cluster.DeleteTopic(name); err != nil {
		return fmt.Errorf("broker: topic %s: %w", name, err)
	}
	return nil
}

// DeleteRecords removes the records of a partition below an offset, as retention does.
func (b *Broker) DeleteRecords(topic string, partition int32, below int64) error {
	if err := b.cluster.DeleteRecords(topic, partition, below); err != nil {
		return fmt.Errorf("broker: topic %s partition %d: %w", topic, partition, err)
	}
	return nil
}

// End returns the offset after a partition's last record, or -1 if the partition does not exist.
func (b *Broker) End(topic string, partition int32) int64 {
	info := b.cluster.PartitionInfo(topic, partition)
	if info == nil {
		return -1
	}
	return info.HighWatermark
}

// Commit returns a group's committed offset for a partition, or -1 if it has none.
func (b *Broker) Commit(group, topic string, partition int32) int64 {
	info := b.cluster.GroupInfo(group)
	if info == nil {
		return -1
	}
	if c, ok := info.Commits[topic][partition]; ok {
		return c.Offset
	}
	return -1
}
