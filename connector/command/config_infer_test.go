package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestConfigInfer checks that the last thousand records are sampled, however they are spread over
// partitions, and that the output completes a file without tables.
func TestConfigInfer(t *testing.T) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "shop.orders", "empty"))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	address := kafka.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("shop.orders"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	records := []*kgo.Record{{Value: []byte(`{"ancient":1}`)}, {Partition: 1, Value: []byte(`{"seldom":1}`)}}
	for i := range 999 {
		records = append(records, &kgo.Record{Value: fmt.Appendf(nil, `{"id":%d}`, i)})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	head := fmt.Sprintf("cluster: {name: c, nodes: [{id: n1, peer: 'h:1', http: 'h:2', data: d}]}\nkafka: {brokers: ['%s']}\n", address)
	got := nyala(nil, "config", "infer", "--topic", "shop.orders", "--config", writeConfig(t, head))
	if !strings.Contains(got.stdout, "accepts 1000 of the last 1000") || !strings.Contains(got.stdout, "seldom") ||
		strings.Contains(got.stdout, "ancient") {
		t.Fatalf("got %+v", got)
	}
	nyala(nil, "config", "check", writeConfig(t, head+got.stdout)).want(t, 0, "", "1 table, 1 connector")
	nyala(nil, "config", "infer", "--topic", "shop.orders", "--brokers", address).want(t, 0, got.stdout, "")
	complete := nyala(nil, "config", "infer", "--topic", "shop.orders", "--brokers", address, "--whole")
	nyala(nil, "config", "check", writeConfig(t, complete.stdout)).want(t, 0, "", "1 table, 1 connector")
	nyala(nil, "config", "infer", "--topic", "shop.orders", "--config", "x.yaml", "--whole").want(t, 2, "", "append the output")
	nyala(nil, "config", "infer", "--topic", "shop.order", "--brokers", address).want(t, 1, "", `has no topic "shop.order"`)
	nyala(nil, "config", "infer", "--topic", "empty", "--brokers", address).want(t, 1, "", "has no records")
	if err := client.ProduceSync(t.Context(), &kgo.Record{Key: []byte("7")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if got := nyala(nil, "config", "infer", "--topic", "shop.orders", "--brokers", address); !strings.Contains(got.stderr, "tombstones") {
		t.Errorf("got %+v, want a warning that a pipe does not hide", got)
	}
	nyala(nil, "config", "infer", "--topic", "empty", "--brokers", address, "--schema-registry", address).want(t, 2, "", "want http://")
	nyala(nil, "config", "infer", "--topic", "empty").want(t, 2, "", "pass --brokers")
}
