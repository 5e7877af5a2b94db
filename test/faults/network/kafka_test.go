//go:build external && linux

package network

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/tools/child"
)

// brokers is a Kafka cluster on the hub. A broker's id is its index.
type brokers struct {
	ports     []uint16
	processes []*kafka.Broker // nil for the oldest version
}

// lastPort is the highest port in use on the hub. Brokers start before the parallel tests.
var lastPort uint16 = 9000

func nextPort() uint16 {
	lastPort++
	return lastPort
}

func onHub(port uint16) string { return netip.AddrPortFrom(hubAddress, port).String() }

func brokerDir(t *testing.T, port uint16) string {
	dir := filepath.Join(*root, fmt.Sprint("kafka-", port))
	rig.Check(t, os.Mkdir(dir, 0o755))
	return dir
}

// startBrokers starts a cluster whose first broker is also its controller.
func startBrokers(t *testing.T, count int) *brokers {
	b, controller := &brokers{}, onHub(nextPort())
	for i := range count {
		port := nextPort()
		settings := map[string]string{
			"node.id": strconv.Itoa(i), "process.roles": "broker", "controller.quorum.voters": "0@" + controller,
			"listeners": fmt.Sprint("PLAINTEXT://:", port), "advertised.listeners": "PLAINTEXT://" + onHub(port),
			"offsets.topic.replication.factor": strconv.Itoa(count), "broker.session.timeout.ms": "9000",
		}
		if i == 0 {
			settings["process.roles"] += ",controller"
			settings["listeners"] += ",CONTROLLER://" + controller
		}
		broker := rig.Kafka(t, kafka.Options{Dir: brokerDir(t, port), Port: int(port), Settings: settings,
			ClusterID: "bnlhbGEtbmV0d29yay0wMQ", JavaFlags: []string{rig.QuickJava}})
		b.ports, b.processes = append(b.ports, port), append(b.processes, broker)
	}
	return b
}

func threeBrokers(t *testing.T) *brokers { return startBrokers(t, 3) }

//go:embed pom.xml
var oldestPOM []byte

func fetchOldestKafka() (string, error) {
	return kafka.FetchProject(context.Background(), "", "kafka-2.8.2", oldestPOM)
}

const oldestProperties = `broker.id=0
listeners=PLAINTEXT://%s
zookeeper.connect=127.0.0.1:%d
zookeeper.connection.timeout.ms=120000
log.dirs=%s/data
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`

// oldestKafka starts Kafka 2.8 with ZooKeeper.
func oldestKafka(t *testing.T) *brokers {
	libs, err := fetchOldestKafka()
	rig.Check(t, err)
	keeper, port := nextPort(), nextPort()
	dir := brokerDir(t, port)
	java := func(log string, args ...string) {
		flags := []string{rig.QuickJava, "-XX:+UseSerialGC", "-Xmx512m", "-Dzookeeper.admin.enableServer=false", "-cp", libs + "/*"}
		p, err := child.StartLogged(filepath.Join(dir, log), "java", append(flags, args...)...)
		rig.Check(t, err)
		t.Cleanup(p.Kill)
	}
	properties := filepath.Join(dir, "server.properties")
	rig.Check(t, os.WriteFile(properties, fmt.Appendf(nil, oldestProperties, onHub(port), keeper, dir), 0o644))
	java("zookeeper.log", "org.apache.zookeeper.server.ZooKeeperServerMain", fmt.Sprint(keeper), filepath.Join(dir, "zookeeper"))
	java("broker.log", "kafka.Kafka", properties)
	b := &brokers{ports: []uint16{port}}
	admin := kadm.NewClient(b.client(t))
	rig.Wait{Timeout: 3 * time.Minute, Every: time.Second}.Await(t, "Kafka", func() error {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "started")
		return err
	})
	return b
}

func (b *brokers) addresses() (list []string) {
	for _, port := range b.ports {
		list = append(list, onHub(port))
	}
	return list
}

// client returns a client that leaves a hung broker sooner than the nodes do.
func (b *brokers) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.addresses()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequestTimeoutOverhead(3*time.Second), kgo.ProduceRequestTimeout(3*time.Second), kgo.MetadataMinAge(time.Second))...)
	rig.Check(t, err)
	t.Cleanup(client.Close)
	return client
}
