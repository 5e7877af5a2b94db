package simulation

// The oracle of lasting faults: ready nodes serve, Kafka is read, and the reported lag is true.

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	// serveBound is the time after a fault from which every ready node must serve. Kafka then has
	// readBound more to move the partitions.
	serveBound = 30 * time.Second
	readBound  = 15 * time.Second
	// requestBound is the time for a request, and for a record to become a row.
	requestBound = 2 * time.Second
	// lagSlack is the time until a node can know of a record: a rebalance, or a fetch that is overdue.
	lagSlack = 3 * time.Second

	beatPartitions = 6
)

const serviceDefinition = `
tables:
  - {name: beats, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 4}}
connectors: [{name: beats, topics: [beats], table: beats}]`

func (l *lasting) prepareService() {
	more, err := configs.ParseStoredDefinition(serviceDefinition)
	l.Must(err)
	l.Must(l.Broker.CreateTopic("beats", beatPartitions, nil))
	l.Config.Tables, l.Config.Connectors = append(l.Config.Tables, more.Tables...), append(l.Config.Connectors, more.Connectors...)
}

// restartUnderPuts restarts a node gracefully. Each put must be stored, unless it could not connect.
func (l *lasting) restartUnderPuts() {
	rng := rand.New(rand.NewPCG(l.Seed, 64))
	id := l.IDs()[rng.IntN(len(l.IDs()))]
	time.Sleep(time.Duration(rng.Int64N(int64(time.Second))))
	stored := l.InsertDuring("beats", func(n int64) string { return fmt.Sprintf(`{"id":%d}`, math.MinInt64+n) }, func() {
		time.Sleep(100 * time.Millisecond)
		l.stopGracefully(id)
		l.boot(id)
		time.Sleep(100 * time.Millisecond)
	})
	l.awaitCalm("n1")
	if rows, err := l.Table(id, "beats", "id"); err != nil || len(rows) != int(stored) {
		l.T.Fatalf("got %d rows after the restart of %s, %v, but %d puts were acknowledged", len(rows), id, err, stored)
	}
	l.compared["puts during a restart"] += int(stored)
}

// checkService follows the cluster from a new fault until it must have recovered.
func (l *lasting) checkService() {
	for end := time.Now().Add(serveBound); time.Now().Before(end); time.Sleep(min(3*time.Second, time.Until(end))) {
		l.beat()
		l.checkLag(l.anyNode())
	}
	deadline := time.Now().Add(readBound)
	l.checkReadyNodesServe()
	for time.Now().Before(deadline) && l.storedBeats() < len(l.beats) {
		l.checkLag(l.anyNode())
		time.Sleep(time.Second)
	}
	l.beat()
	time.Sleep(requestBound)
	if stored := l.storedBeats(); stored < len(l.beats) {
		l.T.Fatalf("record %d is not a row after %s%s", stored, time.Since(l.beats[stored]), l.describeNodes())
	}
	l.checkReadyNodesServe()
}

// beat produces a record to each partition.
func (l *lasting) beat() {
	var records []*kgo.Record
	for partition := range int32(beatPartitions) {
		records = append(records, &kgo.Record{Topic: "beats", Partition: partition, Value: fmt.Appendf(nil, `{"id":%d}`, len(l.beats))})
		l.beats = append(l.beats, time.Now())
	}
	l.Must(l.producer().ProduceSync(context.Background(), records...).FirstErr())
}

// storedBeats returns the first record that no replica has applied. It sends no request, so it works
// during any fault. A record counts if the ledger of its tablet has passed it.
func (l *lasting) storedBeats() int {
	for ; l.stored < len(l.beats); l.stored++ {
		if !slices.ContainsFunc(l.IDs(), func(id string) bool { return l.hasApplied(id, l.stored) }) {
			break
		}
	}
	return l.stored
}

func (l *lasting) hasApplied(id string, beat int) bool {
	n := l.Nodes[id]
	if n == nil {
		return false
	}
	table, _ := n.Catalog.Snapshot().Table("beats")
	rows, hash := batch.NewBuilder(table.Schema.Columns, 1), make([]uint64, 1)
	rows.Columns[0].AppendValue(clustertest.Int(int64(beat)))
	batch.HashRows(table.Schema, new(rows.View()), 0, 1, hash)
	tablets := table.Partitions[0].Tablets
	r := n.Replicas.Get(tablets[schema.BucketOf(hash[0], len(tablets))])
	if r == nil {
		return false
	}
	for source, next := range r.Tablet.Ledger().All() {
		if int(source.Partition) == beat%beatPartitions && int(next) > beat/beatPartitions {
			return true
		}
	}
	return false
}

// checkLag compares a node's status with the age that the oldest missing record had before the query.
func (l *lasting) checkLag(id string) {
	if l.Nodes[id] == nil {
		return
	}
	began, status := time.Now(), l.Nodes[id].Cluster.Status(context.Background())
	k := status.Connectors[slices.IndexFunc(status.Connectors, func(k api.Connector) bool { return k.Name == "beats" })]
	stored := l.storedBeats()
	if stored == len(l.beats) || began.Sub(l.beats[stored]) <= lagSlack {
		return
	}
	l.compared["lags of missing records"]++
	if age := began.Sub(l.beats[stored]); !k.LagUnknown && k.LagSeconds < age.Seconds()-0.01 {
		l.T.Fatalf("%s reports a lag of %.1f s, but record %d is missing for %s: %s", id, k.LagSeconds, stored, age, clustertest.JSON(k))
	}
}

// checkReadyNodesServe puts rows into all tablets through each ready node, and gets them back.
func (l *lasting) checkReadyNodesServe() {
	ready := slices.DeleteFunc(l.IDs(), func(id string) bool { return l.Nodes[id] == nil || !l.Nodes[id].Ready() })
	if 2*len(ready) <= len(l.IDs()) {
		l.T.Fatalf("only %v are ready%s", ready, l.describeNodes())
	}
	for _, id := range ready {
		var keys []string
		for range 16 {
			l.puts++
			keys = append(keys, fmt.Sprintf(`{"id":%d}`, -l.puts))
		}
		l.request(id, "rows", strings.Join(keys, "\n"))
		if got := l.request(id, "get", `{"keys":[`+strings.Join(keys, ",")+`]}`); strings.Count(got, `"id":-`) != len(keys) {
			l.T.Fatalf("%s returns %s for the keys %v", id, got, keys)
		}
		l.compared["ready nodes"]++
	}
}

func (l *lasting) request(id, operation, body string) string {
	ctx, cancel := context.WithTimeout(context.Background(), requestBound)
	defer cancel()
	res := l.Serve(ctx, id, http.MethodPost, "/api/v1/tables/beats/"+operation, body)
	if res.Code != http.StatusOK || ctx.Err() != nil {
		l.T.Fatalf("%s is ready, but POST %s gives %d %s (%v)%s", id, operation, res.Code, res.Body, ctx.Err(), l.describeNodes())
	}
	return res.Body.String()
}

func (l *lasting) describeNodes() string {
	text := fmt.Sprintf("\nthe outage is %+v", l.outage)
	for _, id := range l.IDs() {
		if n := l.Nodes[id]; n != nil {
			k := n.Connectors.Statuses()["beats"]
			text += fmt.Sprintf("\n%s: %v, not ready: %q, %d leaders, %d partitions, lag %d, %s %s", id, n.Links.View().Own(),
				n.Local.NotReady(), n.Raft.Stats().Leaders, len(k.Partitions), k.LagRecords, k.State, k.Reason)
		}
	}
	return text
}
