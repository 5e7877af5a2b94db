package connectors_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/raftlog/simnet"
	"nyala/store/vfs"
)

const updatesConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: %q}]}
node: {memory: 4GiB}
kafka: {brokers: [%q]}
tables:
  - name: users
    columns: [{name: id, type: int64}, {name: v, type: int64}, {name: plan, type: string, nullable: true},
      {name: seen, type: timestamp, nullable: true}, {name: url, type: string, nullable: true}, {name: visits, type: int32, nullable: true},
      {name: email, type: string, nullable: true}, {name: country, type: string, nullable: true},
      {name: score, type: float64, nullable: true}, {name: ok, type: bool, nullable: true}]
    primary_key: [id]
    hash: {columns: [id], buckets: 4}
    %s
connectors: [{name: users, topics: [users], table: users, write: %s}]
`

var updatedRows = flag.Int("updates.rows", 200_000, "rows of the table in BenchmarkUpdates")

// updateMode is a way to update rows. A merge sets four of eight columns.
type updateMode struct {
	name, table, write string
	rise               int // of the version in the update; below updatedRows, most are lower than the table's highest
}

// BenchmarkUpdates updates every row of a table once, in random order, from Kafka to the
// acknowledgement of one node. Each iteration runs the modes in turn. It reports their median rates
// relative to plain upserts: per CPU time, which includes the broker's, and per elapsed time.
func BenchmarkUpdates(b *testing.B) {
	modes := []updateMode{{name: "plain"}, {"times", "version_column: v", "", *updatedRows}, {"counters", "version_column: v", "", 1},
		{name: "merge", write: "merge"}}
	for _, where := range []string{"memory", "disk"} {
		b.Run(where, func(b *testing.B) {
			cpus, walls := make([][]time.Duration, len(modes)), make([][]time.Duration, len(modes))
			for b.Loop() {
				for i, m := range modes {
					cpu, wall := m.measure(b, where == "disk")
					cpus[i], walls[i] = append(cpus[i], cpu), append(walls[i], wall)
				}
			}
			for unit, costs := range map[string][][]time.Duration{"cpu": cpus, "wall": walls} {
				median := func(i int) float64 { return float64(slices.Sorted(slices.Values(costs[i]))[len(costs[i])/2]) }
				b.ReportMetric(median(0)/float64(*updatedRows), unit+"-ns/plain-row")
				for i := 1; i < len(modes); i++ {
					b.ReportMetric(median(0)/median(i), unit+"-"+modes[i].name+"/plain")
				}
			}
		})
	}
}

func mustInBenchmark(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (m updateMode) measure(b *testing.B, flushed bool) (cpu, wall time.Duration) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, "users"))
	mustInBenchmark(b, err)
	defer broker.Close()
	file := fmt.Sprintf(updatesConfig, b.TempDir(), broker.ListenAddrs()[0], m.table, cmp.Or(m.write, "upsert"))
	produceUsers(b, broker, 0, false)
	n := startBenchmarkNode(b, file, broker, node.FlushOptions{Bytes: 1 << 30})
	defer n.Close()
	await := func(rows int) {
		for n.Connectors.Statuses()["users"].Counters.Rows < int64(rows) {
			time.Sleep(5 * time.Millisecond)
		}
	}
	await(*updatedRows)
	mustInBenchmark(b, clustertest.Seeker(n).SetDesired(b.Context(), "users", catalog.Paused))
	for _, cut := n.Catalog.Cut("users"); !cut; _, cut = n.Catalog.Cut("users") {
		time.Sleep(20 * time.Millisecond)
	}
	if flushed {
		flushUserTables(b, n)
	}
	produceUsers(b, broker, m.rise, m.write == "merge")
	runtime.GC()
	before := processTime(b)
	mustInBenchmark(b, clustertest.Seeker(n).SetDesired(b.Context(), "users", catalog.Running))
	await(*updatedRows + 1)
	began := time.Now()
	await(2 * *updatedRows)
	return processTime(b) - before, time.Since(began)
}

func startBenchmarkNode(b *testing.B, file string, broker *kfake.Cluster, flush node.FlushOptions) *node.Node {
	config, err := configs.Parse("bench.yaml", []byte(file), nil, nil)
	mustInBenchmark(b, err)
	config.Open = true
	network := simnet.New(1)
	n, err := node.Start(node.Options{Config: config, Node: "n1", FS: vfs.OS(), Logger: slog.New(slog.DiscardHandler),
		Entropy: rand.NewChaCha8([32]byte{}), Flush: flush,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == broker.ListenAddrs()[0] {
				return net.Dial("tcp", addr)
			}
			return network.Host(addr).Dial(ctx, addr)
		},
		Listen: func(addr string) (net.Listener, error) { return network.Host(addr).Listen(), nil }})
	mustInBenchmark(b, err)
	return n
}

func flushUserTables(b *testing.B, n *node.Node) {
	for _, t := range n.Tablets.Tablets() {
		if !strings.HasPrefix(t.Spec().Table, "nyala.") {
			mustInBenchmark(b, n.Tablets.Flush(b.Context(), t.Spec().ID))
		}
	}
}

func produceUsers(b *testing.B, broker *kfake.Cluster, rise int, partial bool) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.DefaultProduceTopic("users"))
	mustInBenchmark(b, err)
	defer client.Close()
	for i, id := range rand.Perm(*updatedRows) {
		value := fmt.Appendf(nil, `{"id":%d,"v":%d,"plan":"plan %d","seen":%d,"url":"https://example.com/pages/%d","visits":%d`,
			id, id+rise, i%5, 1_795_000_000_000+i, i%9973, i%100)
		if !partial {
			value = fmt.Appendf(value, `,"email":"user%d@example.com","country":"c%d","score":%d.5,"ok":true`, id, i%40, i%1000)
		}
		client.Produce(context.Background(), &kgo.Record{Value: append(value, '}')}, nil)
	}
	mustInBenchmark(b, client.Flush(b.Context()))
}

func processTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	mustInBenchmark(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
