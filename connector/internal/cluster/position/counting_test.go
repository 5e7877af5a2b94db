package position_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/schema"
)

// countingConfig counts the records of the topic app, under any name that MirrorMaker gives it.
const countingConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
tables:
  - name: events
    columns: [{name: id, type: int64}, {name: n, type: int64, nullable: true, merge: sum}]
    primary_key: [id]
    hash: {buckets: 2}
connectors: [{name: app, topics_regex: '^(\w+\.)?app(-copy)?$', table: events, write: merge}]
`

// counting is a cluster whose table counts the records of a Kafka cluster, at first home.
type counting struct {
	*clustertest.Cluster
	home *clustertest.DurableKafka
}

// withCounting runs a test on some nodes. The topic app has two partitions, and no records yet.
func withCounting(t *testing.T, nodes int, test func(c *counting), adjust ...func(c *counting)) {
	synctest.Test(t, func(t *testing.T) {
		c := &counting{Cluster: clustertest.NewOf(t, nodes, nodes, 1, countingConfig, kfake.NumBrokers(1), kfake.Ports(9092))}
		c.home = c.StartDurableKafka("home", 9192, kfake.SeedTopics(2, "app"))
		c.Config = clustertest.WithBrokers(c.Config, c.home.OtherKafka)
		c.AllowVault()
		for _, f := range adjust {
			f(c)
		}
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		test(c)
	})
}

// count produces n records to a partition. They repeat every three records, and all have the same
// timestamp, which is later than that of the previous call.
func count(kafka *clustertest.OtherKafka, topic string, partition int32, n int) {
	time.Sleep(10 * time.Millisecond)
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Partition: partition, Value: fmt.Appendf(nil, `{"id":%d,"n":1}`, i%3), Timestamp: time.Now()})
	}
	kafka.Append(topic, records)
}

// mirror copies what a topic has from an offset on.
func mirror(from *clustertest.OtherKafka, topic string, to *clustertest.OtherKafka, name string, first int64) {
	for _, p := range from.PartitionInfos(topic) {
		to.Append(name, from.Records(topic, p.Partition, first, p.HighWatermark))
	}
}

func (c *counting) total() (sum int) {
	rows, _ := c.Table("n1", "events", "n")
	for _, row := range rows {
		n, _ := strconv.Atoi(row)
		sum += n
	}
	return sum
}

// wantTotal waits until the table has counted a number of records, and checks that it stays there.
func (c *counting) wantTotal(want int) {
	c.T.Helper()
	for began := time.Now(); c.total() < want && time.Since(began) < time.Minute; {
		time.Sleep(500 * time.Millisecond)
	}
	time.Sleep(3 * time.Second)
	if got := c.total(); got != want {
		c.T.Fatalf("got a total of %d, want %d: %q", got, want, c.Nodes["n1"].Cluster.Status(c.T.Context()).Reasons)
	}
}

// restart restarts all nodes, one at a time.
func (c *counting) restart() {
	for _, id := range c.IDs() {
		c.Stop(id)
		c.Start(id)
	}
	c.AwaitTables("n1")
}

// switchTo restarts the nodes with the brokers of another cluster.
func (c *counting) switchTo(kafka *clustertest.OtherKafka) {
	c.Config = clustertest.WithBrokers(c.Config, kafka)
	clear(c.Configs)
	c.restart()
}

// upgradeTo is switchTo for a single node whose catalog has recorded no positions.
func (c *counting) upgradeTo(kafka *clustertest.OtherKafka) {
	c.Config = clustertest.WithBrokers(c.Config, kafka)
	clear(c.Configs)
	c.Stop("n1")
	c.SetFormat8("n1")
	c.Start("n1")
	c.AwaitTables("n1")
}

// followSeek runs the seek that a text advises, and resumes the connector if the command says so.
func (c *counting) followSeek(text string, flags ...string) (plan api.SeekPlan) {
	c.T.Helper()
	const resume = "nyala connector resume"
	printed := remedytest.Run(c.Cluster, text, "nyala connector seek app ", append(flags, "--json")...)
	c.Must(json.Unmarshal([]byte(printed.Stdout), &plan))
	if strings.Contains(printed.Stderr, resume) {
		remedytest.Run(c.Cluster, printed.Stderr, resume)
	}
	return plan
}

// wantCounted compares the table with a model, which has the numbers that were passed to count.
func (c *counting) wantCounted(r *remedytest.Remedy, batches ...int) {
	c.T.Helper()
	var sums [3]int
	for _, n := range batches {
		for i := range n {
			sums[i%3]++
		}
	}
	r.WantRows("events", "id,n", fmt.Sprint("0|", sums[0]), fmt.Sprint("1|", sums[1]), fmt.Sprint("2|", sums[2]))
}

// someAnd returns the numbers of countSome, and more.
func someAnd(more ...int) []int { return append([]int{10, 20, 20, 10, 10}, more...) }

// awaitStop waits until the status has a single reason with a text, and returns it.
func (c *counting) awaitStop(text string) string {
	c.T.Helper()
	c.AwaitStatusText(false, text)
	time.Sleep(15 * time.Second)
	status := c.Nodes["n1"].Cluster.Status(c.T.Context())
	othersRead := len(c.Nodes) > 1
	if len(status.Reasons) != 1 || !strings.Contains(status.Reasons[0], text) || status.Connectors[0].LagRecords == 0 && !othersRead {
		c.T.Fatalf("got the reasons %q and a lag of %d, want one with %q", status.Reasons, status.Connectors[0].LagRecords, text)
	}
	return status.Reasons[0]
}

// continueAt pauses the connector, seeks, and resumes it.
func (c *counting) continueAt(req api.SeekRequest) api.SeekPlan {
	c.T.Helper()
	plan := c.Seek(req)
	c.SetDesired(catalog.Running)
	return plan
}

// wantNoSeek expects a seek to be rejected, and returns why.
func (c *counting) wantNoSeek(req api.SeekRequest, code, text string) string {
	c.T.Helper()
	before := c.Nodes["n1"].Catalog.Checkpoints()
	_, err := c.TrySeek(req)
	clustertest.WantRemote(c.T, err, code, text)
	if after := c.Nodes["n1"].Catalog.Checkpoints(); fmt.Sprint(before) != fmt.Sprint(after) {
		c.T.Fatalf("a rejected seek has changed the checkpoints from %v to %v", before, after)
	}
	return err.Error()
}

// wantNoLoss checks that neither the status nor the gaps speak of a loss.
func (c *counting) wantNoLoss() {
	c.T.Helper()
	time.Sleep(30 * time.Second)
	if status := c.AwaitHealthy("n1"); strings.Contains(fmt.Sprint(status.Warnings), "lost") {
		c.T.Errorf("got the notes %q", status.Warnings)
	}
	c.WantColumn(schema.GapsTable, "reason")
	c.wantVerified()
}

func (c *counting) wantVerified() {
	c.T.Helper()
	if v, err := c.Verify("n1", "events"); err != nil || len(v.Differences) > 0 {
		c.T.Errorf("verify: got %+v, %v", v, err)
	}
}

var toMirror = api.SeekRequest{To: api.SeekMirror}
