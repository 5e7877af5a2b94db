package exporter_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// This is Nyala's main job in one test. A node loses power while it reads Kafka, and then all nodes do.
// The exported Parquet files must have each record exactly once.
func TestKafkaToParquetThroughACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.RetainConfig("every: 1d, ahead: 0") + "exports: [{table: events, to: /lake, every: 10s}]\n"
		c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.Shared = vfs.NewFaulty(vfs.NewMem())
		c.StartAll()
		defer c.StopAll()
		var want []string
		produce := func() {
			var values []string
			for range 200 {
				id := len(want)
				values = append(values, fmt.Sprintf(`{"at":%d,"id":%d,"text":"event %[2]d"}`, time.Now().UnixMilli(), id))
				want = append(want, fmt.Sprintf("%d|event %[1]d", id))
			}
			c.ProduceValues(values...)
		}
		produce()
		c.AwaitTexts("n1", want...)
		produce()
		c.Kill("n2", 0.5)
		produce()
		c.Kill("n1", 0)
		c.Kill("n3", 0)

		c.StartAll()
		c.AwaitDecided("n2", int64(len(want)))
		c.AwaitTexts("n2", want...)
		c.AwaitExport("n2", time.Now())
		c.WantExported("n2", len(want))
	})
}
