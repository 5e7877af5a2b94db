package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
)

// TestConfigInfer checks that the last thousand records are sampled, however they are spread over
// partitions, and that the output completes a file without tables.
func TestConfigInfer(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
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

func TestConfigInferAllTopics(t *testing.T) {
	const change = `{"before":null,"after":{"id":1,%q:2},"op":"c"}`
	var records []*kgo.Record
	topics := []string{"db.empty"}
	for topic, field := range map[string]string{
		"db.a": "n", "db.b": "m", "db.odd": "a name", "db.xY": "n", "db.xy": "n", "db.letters": "n", "other": "n",
		"db" + strings.Repeat(".n", 13): "n",
	} {
		r := &kgo.Record{Topic: topic, Key: []byte(`{"id":1}`), Value: fmt.Appendf(nil, change, field)}
		if topic == "db.letters" {
			r.Headers = []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte("db.a")}}
		}
		records, topics = append(records, r), append(topics, topic)
	}
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, topics...))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.ListenAddrs()...))
	if err == nil {
		defer client.Close()
		err = client.ProduceSync(t.Context(), records...).FirstErr()
	}
	if err != nil {
		t.Fatal(err)
	}
	infer := []string{"config", "infer", "--brokers", kafka.ListenAddrs()[0], "--whole", "--topics-regex"}
	got := nyala(nil, append(infer, `db\..*`)...)
	for _, want := range []string{"db.empty is left out: it has no records", "db.letters is left out: it holds dead letters",
		"db.xY is left out: topics db.xY and db.xy map to one table", "db.xy is left out"} {
		got.want(t, 0, "tables:", want)
	}
	c, err := configs.Parse("out.yaml", []byte(got.stdout), nil, nil)
	if err != nil {
		t.Fatal(err, got.stdout)
	}
	var names []string
	for _, k := range c.Connectors {
		names = append(names, k.Name)
	}
	want := "[db-topics.db_a db-topics.db_b db" + strings.Repeat("_n", 13) + " db_odd]"
	if fmt.Sprint(names) != want || len(c.Tables) != 4 {
		t.Errorf("got the connectors %s, want %s, in\n%s", names, want, got.stdout)
	}
	nyala(nil, append(infer, `^db\.`)...).want(t, 1, "", "no topic's entire name matches")
	nyala(nil, append(infer, "(")...).want(t, 2, "", "--topics-regex")
	nyala(nil, append(infer, "a", "--topic", "a")...).want(t, 2, "", "want one of them")
}

func TestConfigInferFromANamedKafka(t *testing.T) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	address := kafka.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(`{"id":1}`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	head := "cluster: {name: c, nodes: [{id: n1, peer: 'h:1', http: 'h:2', data: d}]}\n" +
		"kafka_clusters: {west: {brokers: ['" + address + "']}}\n"
	file := writeConfig(t, head)
	for _, flag := range []string{"--topic", "--topics-regex"} {
		got := nyala(nil, "config", "infer", flag, "orders", "--config", file, "--kafka", "west")
		nyala(nil, "config", "check", writeConfig(t, head+got.stdout)).want(t, 0, "", "1 table, 1 connector")
	}
	nyala(nil, "config", "infer", "--topic", "orders", "--config", file).want(t, 2, "", "has no section kafka: pass --kafka west")
	nyala(nil, "config", "infer", "--topic", "orders", "--config", file, "--kafka", "wset").want(t, 2, "", "pass --kafka west")
	nyala(nil, "config", "infer", "--topic", "orders", "--brokers", address, "--kafka", "west").want(t, 2, "", "pass --config FILE")
}
