package rig

// Kafka and its clients.

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/kafka"
	"nyala/tools/broker"
)

// QuickJava is the flag for a JVM that lives for minutes, whose optimizing compiler would cost more
// than it saves.
const QuickJava = "-XX:TieredStopAtLevel=1"

// Kafka runs a broker of Apache Kafka until the test ends. It needs a JDK and mvn.
func Kafka(t testing.TB, o kafka.Options) *kafka.Broker {
	t.Helper()
	b, err := kafka.Start(t.Context(), o)
	Check(t, err)
	t.Cleanup(func() { Check(t, b.Close()) })
	return b
}

// FakeKafka runs kfake in the test's process until the test ends.
func FakeKafka(t testing.TB, o broker.Options) *broker.Broker {
	t.Helper()
	b, err := broker.Start(o)
	Check(t, err)
	t.Cleanup(b.Close)
	return b
}

// KafkaClient returns a client of a broker, which is closed when the test ends.
func KafkaClient(t testing.TB, address string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(address), kgo.DisableClientMetrics()}, options...)...)
	Check(t, err)
	t.Cleanup(client.Close)
	return client
}
