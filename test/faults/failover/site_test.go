//go:build external

package failover

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// definition counts the records by user, and also stores each under its position.
const definition = `tables:
  - name: totals
    columns: [{name: user, type: int64}, {name: n, type: int64, default: 0, merge: sum}]
    primary_key: [user]
    hash: {buckets: 2}
  - name: events
    columns: [{name: part, type: int32}, {name: position, type: int64}, {name: id, type: int64}]
    primary_key: [part, position]
    hash: {buckets: 2}
connectors:
  - {name: totals, table: totals, topics_regex: '^(\w+\.)?clicks$', write: merge, constants: {n: 1}}
  - {name: events, table: events, topics_regex: '^(\w+\.)?clicks$', add: {part: partition, position: offset}}
`

const (
	topic    = "clicks"
	users    = 10
	stepWait = 5 * time.Minute
)

var connectors = []string{"totals", "events"}

// site is one node with that definition.
type site struct {
	*testing.T
	*rig.Cluster
	brokers string
}

func startBroker(t *testing.T, o kafka.Options) *kafka.Broker {
	o.JavaFlags, o.HeapBytes = []string{rig.QuickJava}, 384<<20
	return rig.Kafka(t, o)
}

func startSite(t *testing.T, brokers string) *site {
	c := rig.StartCluster(t, rig.Options{Timeout: stepWait, Memory: "1GiB", Kafka: brokers, Definition: definition})
	c.AwaitHealthy(t)
	return &site{t, c, brokers}
}

// startBeside starts the stopped node with other brokers.
func (s *site) startBeside(brokers string) {
	rig.Check(s, s.Replace(s.brokers, brokers))
	s.brokers = brokers
	rig.Check(s, s.Nodes[0].Start())
}

var printedSeek = regexp.MustCompile(`nyala (connector seek \S+( --to \S+)+( --force)?)`)

// followAdvice waits until both connectors have stopped for a cause, and runs the printed commands.
func (s *site) followAdvice(cause string) {
	s.Helper()
	var commands []string
	s.AwaitStatus(s, "stopped by "+cause, func(status api.Status) bool {
		commands = nil
		for _, p := range status.Problems {
			if found := printedSeek.FindStringSubmatch(p.Remedy); found != nil && p.Cause == cause && !status.Healthy {
				commands = append(commands, found[1])
			}
		}
		return len(commands) == len(connectors)
	})
	for _, command := range commands {
		if strings.Contains(command, "--force") {
			s.Fatalf("the status has only an estimate: %s", command)
		}
		s.Logf("nyala %s\n%s", command, s.Nyala(s, append(strings.Fields(command), "--yes")...))
	}
}

func (s *site) numbers(table, columns string) (rows [][]int64) {
	lines, err := csv.NewReader(strings.NewReader(s.Nyala(s, "scan", table, "--format", "csv", "--columns", columns))).ReadAll()
	rig.Check(s, err)
	for _, line := range lines[1:] {
		var row []int64
		for _, text := range line {
			n, err := strconv.ParseInt(text, 10, 64)
			rig.Check(s, err)
			row = append(row, n)
		}
		rows = append(rows, row)
	}
	return rows
}

// difference compares a table with the ids of the records that it should have. It returns "" if it has
// exactly those.
func (s *site) difference(table string, ids []int64) string {
	if table == "events" {
		got := slices.Concat(s.numbers(table, "id")...)
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(ids))) {
			return fmt.Sprintf("table events has %d rows, which differ from the %d records", len(got), len(ids))
		}
		return ""
	}
	var got, want [users]int64
	for _, row := range s.numbers(table, "user,n") {
		got[row[0]] = row[1]
	}
	for _, id := range ids {
		want[id%users]++
	}
	if got != want {
		return fmt.Sprintf("table totals has %v, want %v", got, want)
	}
	return ""
}

// awaitRecords waits until both tables have exactly some records, and the status is healthy.
func (s *site) awaitRecords(ids []int64) {
	s.Helper()
	s.AwaitStatus(s, "caught up", func(status api.Status) bool {
		return status.Healthy && len(status.Connectors) == len(connectors) &&
			!slices.ContainsFunc(status.Connectors, func(c api.Connector) bool { return c.LagRecords > 0 }) &&
			len(s.numbers("events", "id")) >= len(ids) && s.difference("totals", ids) == ""
	})
	if why := s.difference("events", ids); why != "" {
		s.Fatal(why)
	}
	s.Logf("both tables have the %d records", len(ids))
}

func click(id int64) *kgo.Record {
	return &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"id":%d,"user":%d}`, id, id%users)}
}

// idsBelow reads the ids of a partition's records below an offset.
func (s *site) idsBelow(topic string, partition int32, next int64) (ids []int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	rig.Check(s, err)
	defer client.Close()
	for at := int64(0); at < next; {
		fetches := client.PollFetches(s.Context())
		rig.Check(s, fetches.Err())
		for _, r := range fetches.Records() {
			var event struct{ ID int64 }
			rig.Check(s, json.Unmarshal(r.Value, &event))
			at = r.Offset + 1
			if r.Offset < next {
				ids = append(ids, event.ID)
			}
		}
	}
	return ids
}
