package sequences_test

// Running a sequence on a cluster, and comparing each replica with the model.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

const nodeConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
kafka_clusters:
  same: {brokers: [%[3]s]}
  west: {brokers: ["127.0.0.1:9192"]}
  home: {brokers: ["127.0.0.1:9292"]}
  away: {brokers: ["127.0.0.1:9392"]}
`

// cluster runs the steps. It panics with a failure, because one of testing.T would prevent shrinking.
type cluster struct {
	*clustertest.Cluster
	want     *model // after the current step
	producer *kgo.Client
	west     *clustertest.OtherKafka // has the topic second, if its connector names that cluster
	ends     map[string]int64        // by topic
	lastSent map[string]sent         // likewise
	jobs     *sync.Map               // gets the kinds that run
	writes   int                     // with a source
	created  bool                    // the table db_made must have its rows

	machines []configs.ClusterNode // the last is a spare

	coldFaults clustertest.ColdFaults

	// Of a sequence with failovers.
	sites    map[string]*clustertest.DurableKafka
	site     *clustertest.DurableKafka // that the connector app reads
	mirrored map[string]int64          // by topic, the offset below which the other site has its records
}

type failure struct{ error }

func check(err error) {
	if err != nil {
		panic(failure{err})
	}
}

// recoverFailure must be deferred. It turns the failure of a step into an error.
func recoverFailure(err *error, step *int) {
	switch cause := recover().(type) {
	case nil:
	case failure:
		*err = fmt.Errorf("step %d: %w", *step, cause.error)
	default:
		panic(cause)
	}
}

// play runs a sequence in a bubble, and returns its first failure.
func play(t *testing.T, s *sequence, jobs *sync.Map) (err error) {
	if s.on[optCold] {
		time.Sleep(coldAge)
	}
	c := &cluster{ends: map[string]int64{}, lastSent: map[string]sent{}, jobs: jobs, Cluster: clustertest.NewOf(t, s.nodes+1, s.nodes, 1,
		nodeConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app", "old", "second", "letters"))}
	if s.on[optKafka] {
		c.west = c.StartKafka("west", 9192, kfake.SeedTopics(1, "second"))
	}
	if s.site != "" {
		c.startSites()
	}
	c.machines = c.Config.Cluster.Nodes
	c.useMachines(s.nodes)
	c.AllowVault()
	c.ExportCheapBytes = int64(s.buckets % 2)
	if s.on[optCold] {
		c.WrapCold, c.SleepAfter = c.coldFaults.Wrap, 10*time.Second
	}
	c.Observers = append(c.Observers, c)
	c.producer, err = kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))
	c.Must(err)
	defer c.StopAll()
	defer c.producer.Close()
	current := 0
	defer recoverFailure(&err, &current)
	for i, step := range s.steps {
		current, c.want = i, step.after
		step.run(c)
		c.compare()
	}
	c.awaitComplete()
	c.flush() // which compares the replicas' checksums
	c.compare()
	return nil
}

// Started implements clustertest.Observer.
func (c *cluster) Started(string, *node.Node) {}

// Reached implements clustertest.Observer.
func (c *cluster) Reached(_, point string) {
	if rest, ok := strings.CutPrefix(point, "job."); ok {
		c.jobs.Store(catalog.JobKind(top(rest)), true)
	}
}

func (c *cluster) view() *catalog.Snapshot { return c.Nodes["n1"].Catalog.Snapshot() }

func (c *cluster) await(what string, holds func() bool) {
	for began := time.Now(); !holds(); time.Sleep(50*time.Millisecond + time.Since(began)/8) {
		c.checkComplete()
		if time.Since(began) > 4*time.Minute {
			check(fmt.Errorf("timed out before %s; the status has %q", what, c.Nodes["n1"].Cluster.Status(c.T.Context()).Reasons))
		}
	}
}

// call sends a request, and decodes the last line of its response into last, unless that is nil.
func (c *cluster) call(method, path, body string, last any) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 5*time.Minute)
	defer cancel()
	res := c.Serve(ctx, "n1", method, "/api/v1/"+path, body)
	var line json.RawMessage
	for in := json.NewDecoder(res.Body); in.More(); {
		check(in.Decode(&line))
	}
	var outcome struct{ Error any }
	if res.Code >= 300 || json.Unmarshal(line, &outcome) == nil && outcome.Error != nil {
		check(fmt.Errorf("%s %s: status %d: %s", method, path, res.Code, line))
	}
	if last != nil {
		check(json.Unmarshal(line, last))
	}
}

func (c *cluster) compare() {
	c.checkComplete()
	if got, want := c.rows(), c.want.rows(); !slices.Equal(got, want) {
		check(fmt.Errorf("got the rows\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  ")))
	}
	if c.want.on[optCold] {
		c.checkCold()
	}
	if !c.created {
		return
	}
	if rows, err := c.Table("n1", "db_made"); len(rows) != createdRows {
		check(fmt.Errorf("the created table has %q, %v", rows, err))
	}
}

// rows reads the table from each replica's own storage. They must agree in every byte.
func (c *cluster) rows() (rows []string) {
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	settled, err := c.Nodes["n1"].Reader.Settle(ctx, c.want.table, 0, read.AllTablets)
	check(err)
	for _, id := range settled.Tablets {
		tablet, _ := c.view().Tablet(id)
		first := c.rowsOfReplica(tablet.Replicas[0].Node, id, settled)
		for _, r := range tablet.Replicas[1:] {
			if other := c.rowsOfReplica(r.Node, id, settled); !slices.Equal(first, other) {
				check(fmt.Errorf("the replicas of tablet %d differ:\n  %s\n  %s", id, first, other))
			}
		}
		rows = append(rows, first...)
	}
	scanned, err := c.ScanAndResume("n1", c.want.table, api.ScanRequest{})
	check(err)
	objects := rows
	rows, scanned = modelRows(rows), modelRows(scanned)
	if !slices.Equal(scanned, rows) {
		check(fmt.Errorf("a scan differs from the replicas:\n  %s\n  %s", scanned, rows))
	}
	c.checkAggregates(objects)
	return rows
}

// modelRows converts JSON objects to the model's form.
func modelRows(objects []string) (rows []string) {
	for _, text := range objects {
		var row object
		check(json.Unmarshal([]byte(text), &row))
		delete(row, "cells") // later writes show whether they are right
		rows = append(rows, rowText(flatten(leaves{}, "", row)))
	}
	slices.Sort(rows)
	return rows
}

func (c *cluster) rowsOfReplica(node string, id catalog.TabletID, settled *read.Settled) (rows []string) {
	replica, err := clustertest.UpToDate(c.Nodes[node], id, settled.Timestamp)
	check(err)
	check(replica.Status().Differs)
	s := settled.Table.Schema
	scan := store.ScanOptions{At: min(settled.Timestamp, replica.LastTimestamp()), Schema: s}
	for _, column := range s.Columns {
		scan.Columns = append(scan.Columns, column.ID)
	}
	in, err := replica.Scan(scan)
	check(err)
	rows, err = readObjects(in, s.Columns)
	check(err)
	return rows
}

// readObjects returns the sorted rows of a stream as JSON, and closes it.
func readObjects(in query.Stream, columns []schema.Column) (rows []string, _ error) {
	defer in.Close()
	err := read.Each(in, func(b *batch.Batch) error {
		for row := range b.Rows {
			var members []string
			for i, column := range columns {
				members = append(members, fmt.Sprintf("%q:%s", column.Name, column.AppendJSON(nil, b.Columns[i].Value(row))))
			}
			rows = append(rows, "{"+strings.Join(members, ",")+"}")
		}
		return nil
	})
	slices.Sort(rows)
	return rows, err
}

// flatten adds the values of an object that are not null. A path that is there twice gets both values.
func flatten(to leaves, prefix string, o object) leaves {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		switch v := o[name].(type) {
		case nil:
		case object:
			flatten(to, prefix+name+".", v)
		case float64:
			to[prefix+name] = fmt.Sprint(cmp.Or[any](to[prefix+name], ""), strconv.FormatFloat(v, 'f', -1, 64))
		default:
			to[prefix+name] = fmt.Sprint(cmp.Or[any](to[prefix+name], ""), v)
		}
	}
	return to
}
