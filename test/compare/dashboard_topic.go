package main

// The topic of the rows that follow the dashboard's loaded ones.

import (
	"context"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/kafka"
)

const (
	dashboardTopic = "dashboard"
	// partitionRun is the number of consecutive events that go to one partition.
	partitionRun = 4000
)

// produce creates the topic, and fills it with events as JSON.
func (t eventTable) produce(ctx context.Context, broker string, events int64) error {
	fmt.Fprintf(os.Stderr, "producing %d events\n", events)
	if err := kafka.CreateTopic(ctx, broker, dashboardTopic, partitions); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(dashboardTopic), kgo.MaxBufferedRecords(100_000),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	if err != nil {
		return err
	}
	defer client.Close()

	produced := kgo.AbortingFirstErrPromise(client)
	for n := int64(0); n < events && ctx.Err() == nil; n++ {
		value := t.row(t.rows + n).appendJSON(make([]byte, 0, 200))
		client.Produce(ctx, &kgo.Record{Partition: int32(n / partitionRun % partitions), Value: value}, produced.Promise())
	}
	if err := produced.Err(); err != nil {
		return err
	}
	return ctx.Err()
}
