package complete_test

// What happens in Kafka.

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func TestQuietTopicIsCompleteWithoutChangingTheView(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", now())
		w.awaitComplete("events", w.send("app", 0))
		time.Sleep(15 * time.Second)

		catalog := w.Nodes["n1"].Catalog
		view, applied := catalog.Snapshot(), catalog.Applied()
		w.wantFresh("events")
		if entries := catalog.Applied() - applied; catalog.Snapshot() != view || entries > 4 {
			w.T.Errorf("7 idle seconds took %d entries, or replaced the view", entries)
		}
		w.wantFresh("nyala.dead_letters")
		w.AwaitMetrics("n1", fmt.Sprint(`cluster_table_complete_through_timestamp_seconds{table="events"} `,
			w.table("events").CompleteThrough.Seconds()))

		s := w.snapshot("events", "")
		if age := s.Timestamp - s.CompleteThrough; age < 0 || age > fresh.Microseconds() {
			w.T.Errorf("the snapshot of %d is complete through %d", s.Timestamp, s.CompleteThrough)
		}
		if past := w.snapshot("events", "?at=10s+ago"); past.CompleteThrough != 0 {
			w.T.Errorf("a snapshot of the past is complete through %d", past.CompleteThrough)
		}
	})
}

func TestOpenTransactionHoldsTheRecordsBehindIt(t *testing.T) {
	for _, commits := range []bool{true, false} {
		run(t, 1, func(w *world) {
			w.awaitComplete("events", now())
			producer := w.client(kgo.TransactionalID("job"), kgo.TransactionTimeout(10*time.Minute))
			w.Must(producer.BeginTransaction())
			began := w.produce(producer, "app", 1)
			behind := w.send("app", 1)
			w.wantHeld(began, api.HoldTransaction, "offset 0 of partition 1 of app")

			w.Must(producer.EndTransaction(w.T.Context(), kgo.TransactionEndTry(commits)))
			if !commits {
				w.rows--
			}
			w.awaitComplete("events", behind)
			w.wantFresh("events") // the log ends with a marker
		})
	}
}

func TestLagHoldsTheTime(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", now())
		release := w.holdFetches()
		defer release()
		sent := w.send("app", 1)
		w.wantHeld(sent, api.HoldLag, "has not read partition 1 of app up to offset 1")
		release()
		w.awaitComplete("events", sent)
	})
}

func TestPartitionsAndTopicsCountBeforeAnyNodeReadsThem(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", now())
		_, err := w.KafkaAdmin().CreatePartitions(w.T.Context(), 1, "app")
		w.Must(err)
		w.awaitComplete("events", w.send("app", 2))

		w.Must(w.Broker.CreateTopic("app2", 1, nil))
		w.awaitComplete("events", w.send("app2", 0))

		_, err = w.KafkaAdmin().DeleteTopic(w.T.Context(), "app2")
		w.Must(err)
		w.awaitComplete("events", now())
	}, "topics: [app]", "topics_regex: '^app.*$'")
}

func TestMissingTopicGivesNoTime(t *testing.T) {
	for topics, text := range map[string]string{"topics: [app, later]": "later, which does not", "topics_regex: ^later$": "no topic"} {
		run(t, 1, func(w *world) {
			w.wantHeld(1, api.HoldTopic, text)
			w.Must(w.Broker.CreateTopic("later", 1, nil))
			w.awaitComplete("events", w.send("later", 0))
		}, "topics: [app]", topics)
	}
}

func TestEachKafkaClusterHoldsOnlyItsTables(t *testing.T) {
	run(t, 1, func(w *world) {
		west := w.StartKafka("west", 9192, kfake.SeedTopics(1, "app"))
		file := *w.Config
		file.KafkaClusters = map[string]*configs.Kafka{"west": {Brokers: west.ListenAddrs()}}
		w.Reload(&file, "n1")
		w.Apply(clustertest.Adding(clustertest.SecondTable))
		w.Apply(connector("west", "kafka: west, topics: [app]"))
		w.awaitComplete("events", w.send("app", 0))

		west.Close()
		w.wantHeld(now(), api.HoldKafka, "connector west cannot list its partitions")
		w.wantFresh("second")
	})
}

// The other cluster has the topic too, and no record in it.
func TestAnotherKafkaClusterSaysNothing(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", now())
		w.Broker.Close()
		replaced := now()
		w.StartKafka("other", 9092, kfake.SeedTopics(2, "app"))
		time.Sleep(25 * time.Second)
		if got := w.table("events"); got.CompleteThrough > replaced || got.HeldBy == nil {
			w.T.Errorf("got %s, want at most %s", clustertest.JSON(got), replaced)
		}
	})
}

// endAt makes the broker report an end for partition 0, and 0 for partition 1.
func (w *world) endAt(end int64) {
	w.Broker.ControlKey(int16(kmsg.ListOffsets), func(request kmsg.Request) (kmsg.Response, error, bool) {
		w.Broker.KeepControl()
		response := request.ResponseKind().(*kmsg.ListOffsetsResponse)
		response.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "app",
			Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Partition: 0, Offset: end}, {Partition: 1}}}}
		return response, nil, true
	})
}

func TestLogThatEndsBelowItsCheckpointHoldsTheTime(t *testing.T) {
	run(t, 1, func(w *world) {
		w.send("app", 0)
		w.awaitComplete("events", w.send("app", 0))
		w.endAt(1)
		w.wantHeld(now(), api.HoldFailed, "Kafka has lost, in partition 0 of app")
	})
}

// The owner gets no response, so it cannot notice that another record has taken the last offset.
func TestLogThatHasRegrownToItsCheckpointHoldsTheTime(t *testing.T) {
	run(t, 1, func(w *world) {
		w.send("app", 0)
		w.awaitComplete("events", w.send("app", 0))
		defer w.holdFetches()()
		w.Broker.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(request kmsg.Request) (kmsg.Response, error, bool) {
			w.Broker.KeepControl()
			response := request.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
			response.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "app",
				Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 1}}}}
			return response, nil, true
		})
		w.wantHeld(now(), api.HoldFailed, "Kafka has lost, in partition 0 of app")
	})
}

// Kafka's cleaner keeps the last batch of a log even if it has removed all of its records.
func TestCompactedEndOfALogIsPassed(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", w.send("app", 0))
		empty := (&kmsg.RecordBatch{FirstOffset: 1, Length: 49, Magic: 2, LastOffsetDelta: 4, ProducerID: -1}).AppendTo(nil)
		binary.BigEndian.PutUint32(empty[17:], crc32.Checksum(empty[21:], crc32.MakeTable(crc32.Castagnoli)))
		w.endAt(6)
		w.wantHeld(now(), api.HoldLag, "up to offset 6") // a fetch that returns nothing proves nothing

		w.Broker.ControlKey(int16(kmsg.Fetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
			w.Broker.KeepControl()
			fetch := request.(*kmsg.FetchRequest)
			if fetch.MaxWaitMillis > 0 { // of the connector
				return nil, nil, false
			}
			response := fetch.ResponseKind().(*kmsg.FetchResponse)
			response.Topics = []kmsg.FetchResponseTopic{{TopicID: fetch.Topics[0].TopicID,
				Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: 6, LastStableOffset: 6, RecordBatches: empty}}}}
			return response, nil, true
		})
		w.awaitComplete("events", now())
		w.wantFresh("events")
	})
}
