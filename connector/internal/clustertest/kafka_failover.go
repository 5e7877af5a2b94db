package clustertest

// What happens to a Kafka cluster in its life: it is mirrored, replaced, or loses records.

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/configs"
)

// Records reads the committed records of a partition in the offsets [first, next).
func (k *OtherKafka) Records(topic string, partition int32, first, next int64) (records []*kgo.Record) {
	k.of.T.Helper()
	client := k.Client(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(first)}}))
	defer client.Close()
	for at := first; at < next; {
		fetches := client.PollFetches(k.of.T.Context())
		k.of.Must(fetches.Err())
		for _, r := range fetches.Records() {
			at = r.Offset + 1
			if r.Offset < next && !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records
}

// Append produces copies of records to a topic, as a mirror does. They keep their partitions and
// timestamps.
func (k *OtherKafka) Append(topic string, records []*kgo.Record) {
	k.of.T.Helper()
	var copies []*kgo.Record
	for _, r := range records {
		copies = append(copies, &kgo.Record{Topic: topic, Partition: r.Partition, Key: r.Key, Value: r.Value, Timestamp: r.Timestamp})
	}
	client := k.Client()
	defer client.Close()
	k.of.Must(client.ProduceSync(k.of.T.Context(), copies...).FirstErr())
}

// End returns the offset at which a partition ends.
func (k *OtherKafka) End(topic string, partition int32) int64 {
	return k.PartitionInfo(topic, partition).HighWatermark
}

// WithBrokers returns a configuration whose section kafka leads to another cluster.
func WithBrokers(config *configs.Config, kafka *OtherKafka) *configs.Config {
	out, section := *config, *config.Kafka
	section.Brokers, out.Kafka = kafka.ListenAddrs(), &section
	return &out
}

// DurableKafka is a Kafka cluster that keeps its logs in a directory, so that it can lose a part of them.
type DurableKafka struct {
	*OtherKafka
	dir   string
	start func() *OtherKafka
	// truncated has what each partition was at its last unclean election, as a *kfake.PartitionInfo by
	// the name of its log. The broker's goroutine reads it.
	truncated sync.Map
}

// StartDurableKafka is StartKafka for a DurableKafka.
func (c *Cluster) StartDurableKafka(id string, port int, options ...kfake.Opt) *DurableKafka {
	k := &DurableKafka{dir: c.T.TempDir()}
	k.start = func() *OtherKafka {
		broker := c.StartKafka(id, port, append(options, kfake.DataDir(k.dir))...)
		broker.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
			response := k.endOfLostEpoch(broker, request.(*kmsg.OffsetForLeaderEpochRequest))
			if response == nil {
				return nil, nil, false
			}
			broker.KeepControl()
			return response, nil, true
		})
		return broker
	}
	k.OtherKafka = k.start()
	return k
}

// endOfLostEpoch responds for a partition that has had no record since an unclean election, and returns
// nil for any other request. Apache Kafka records where an epoch begins when it elects the leader. kfake
// looks for the epoch's first record, so until there is one, it does not know where the epoch before ends.
func (k *DurableKafka) endOfLostEpoch(broker *OtherKafka, request *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	if len(request.Topics) != 1 || len(request.Topics[0].Partitions) != 1 {
		return nil
	}
	topic, asked := request.Topics[0].Topic, request.Topics[0].Partitions[0]
	stored, ok := k.truncated.Load(logName(topic, asked.Partition))
	if !ok {
		return nil
	}

	then, now := stored.(*kfake.PartitionInfo), broker.PartitionInfo(topic, asked.Partition)
	if now == nil || now.HighWatermark != then.HighWatermark || asked.LeaderEpoch < then.Epoch || asked.LeaderEpoch >= now.Epoch {
		return nil
	}
	response := request.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	response.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{
		Topic: topic,
		Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{
			{Partition: asked.Partition, LeaderEpoch: then.Epoch, EndOffset: then.HighWatermark},
		},
	}}
	return response
}

func logName(topic string, partition int32) string { return fmt.Sprintf("%s-%d", topic, partition) }

// SaveLog restarts the broker, and returns a function that restarts it with a partition as it is now.
// With newEpoch, the partition then continues in a new leader epoch, as after an unclean election.
// Without it, the broker behaves as if it had been restored from a snapshot of its disk.
func (k *DurableKafka) SaveLog(topic string, partition int32) (lose func(newEpoch bool)) {
	c, saved := k.of, filepath.Join(k.of.T.TempDir(), "saved")
	log := filepath.Join(k.dir, "partitions", logName(topic, partition))
	kept := k.PartitionInfo(topic, partition)
	k.Close()
	c.Must(os.CopyFS(saved, os.DirFS(log)))
	k.OtherKafka = k.start()
	return func(newEpoch bool) {
		epoch := k.PartitionInfo(topic, partition).Epoch
		k.Close()
		c.Must(os.RemoveAll(log))
		c.Must(os.Rename(saved, log))
		if newEpoch {
			k.truncated.Store(logName(topic, partition), kept)
		}
		k.OtherKafka = k.start()
		for newEpoch && k.PartitionInfo(topic, partition).Epoch <= epoch {
			c.Must(k.MoveTopicPartition(topic, partition, k.LeaderFor(topic, partition)))
		}
	}
}
