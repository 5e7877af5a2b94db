//go:build external

package nemesis

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/internal/connector/countertest"
	"nyala/internal/wait"
)

const (
	readers       = 4
	thinkMax      = 500 * time.Millisecond // between two requests of a client
	answerLimit   = 2 * time.Second        // then a client tries another node
	snapshotsKept = 20                     // reread at the end, on every node
)

// clients write and read during the faults. They can reach every node, even a partitioned one. A
// request may fail, but no response may be wrong.
type clients struct {
	*trial
	mu struct {
		sync.Mutex
		nodes   []*node
		history []porcupine.Operation
		written int // acknowledged writes
	}
	snapshots []snapshot // a sample; takeSnapshots writes this field and the next
	taken     int
	counters  countertest.History
}

// snapshot is the events from an offset on, as of a time.
type snapshot struct {
	first int64
	at    string
	rows  []event
}

func (c *clients) start() {
	for partition := range int32(partitions) {
		c.load.Go(func() { c.write(partition) })
	}
	for range readers {
		c.load.Go(func() {
			for c.think() {
				c.read(c.someKey(), url.Values{})
			}
		})
	}
	c.load.Go(c.takeSnapshots)
	c.startCounters()
}

// follow tells the clients which nodes there are.
func (c *clients) follow(nodes []*node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.nodes = slices.Clone(nodes)
}

func (c *clients) someNode() *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.nodes[rand.N(len(c.mu.nodes))]
}

// someKey returns one of three keys. The set shifts over time, because the check is quadratic in
// the length of a row's history.
func (c *clients) someKey() int64 {
	return int64(time.Since(c.began)/(20*time.Second)) + rand.Int64N(3)
}

// think waits briefly, and reports whether the client should continue.
func (c *clients) think() bool {
	wait.Sleep(c.loading, rand.N(thinkMax))
	return c.loading.Err() == nil
}

func (c *clients) now() int64 { return int64(time.Since(c.began)) }

func (c *clients) note(a access, call, returned int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.history = append(c.mu.history, porcupine.Operation{Input: a, Call: call, Return: returned})
	if a.write && returned != math.MaxInt64 {
		c.mu.written++
	}
}

// write writes registers through one partition, each value once. A write returns once a read with
// after= has seen it. Other partitions write the same rows concurrently.
func (c *clients) write(partition int32) {
	kafka, err := kgo.NewClient(kgo.SeedBrokers(c.broker.Addresses()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		c.Error(err)
		return
	}
	defer kafka.Close()
	for value := int64(partition) + 1; c.think(); value += partitions {
		a, call, returned := access{write: true, key: c.someKey(), value: value}, c.now(), int64(math.MaxInt64)
		record := &kgo.Record{Topic: "registers", Partition: partition, Value: fmt.Appendf(nil, `{"id":%d,"value":%d}`, a.key, value)}
		if err := kafka.ProduceSync(context.Background(), record).FirstErr(); err != nil {
			c.Error(err)
			return
		}
		for again := true; again; again = c.think() {
			if c.read(a.key, url.Values{"after": {fmt.Sprintf("registers:%d:%d", partition, record.Offset)}}) {
				returned = c.now()
				break
			}
		}
		c.note(a, call, returned)
	}
}

// read reads a register on a random node, and reports whether the node responded.
func (c *clients) read(key int64, query url.Values) bool {
	ctx, cancel := context.WithTimeout(c.loading, answerLimit)
	defer cancel()
	query.Set("where", fmt.Sprint("id = ", key))
	call, p := c.now(), c.someNode()
	rows, _, err := readRows[struct{ Value int64 }](ctx, p.Client(), "registers", query)
	switch {
	case err != nil:
		return false
	case len(rows) == 0:
		c.note(access{key: key}, call, c.now())
	case len(rows) == 1:
		c.note(access{key: key, value: rows[0].Value}, call, c.now())
	default:
		c.Errorf("%s has %d rows of the key %d: %v", p.ID, len(rows), key, rows)
	}
	return true
}

func (c *clients) takeSnapshots() {
	for ; c.loading.Err() == nil; wait.Sleep(c.loading, 2*time.Second) {
		s, ok := c.takeSnapshot()
		if !ok {
			continue
		}
		c.taken++
		if c.taken <= snapshotsKept {
			c.snapshots = append(c.snapshots, s)
		} else if i := rand.N(c.taken); i < snapshotsKept {
			c.snapshots[i] = s
		}
	}
}

// takeSnapshot reads the newest events on one node. It checks them against a second node's earlier
// checkpoints, and against a third node's rows as of the same time.
func (c *clients) takeSnapshot() (s snapshot, ok bool) {
	ctx, cancel := context.WithTimeout(c.loading, 3*answerLimit)
	defer cancel()
	checkpoints, err := c.checkpoints(ctx, c.someNode())
	if err != nil {
		return s, false
	}
	p, other := c.someNode(), c.someNode()
	if s, err = c.events(ctx, p, max(0, slices.Min(checkpoints[:])-*rate), ""); err != nil {
		return s, false
	}
	if err := checkOnce(s.rows, s.first, checkpoints); err != nil {
		c.Errorf("%s as of %s: %v", p.ID, s.at, err)
	}
	if again, err := c.events(ctx, other, s.first, s.at); err == nil {
		if err := checkSame(s.rows, again.rows); err != nil {
			c.Errorf("%s after %s, as of %s: %v", other.ID, p.ID, s.at, err)
		}
	}
	return s, true
}

// events reads the events from an offset on, as of a time; "" is now.
func (r *trial) events(ctx context.Context, p *node, first int64, at string) (snapshot, error) {
	query := url.Values{"columns": {"kafka_partition,kafka_offset,event_id,user_id"}, "where": {fmt.Sprint("kafka_offset >= ", first)}}
	if at != "" {
		query.Set("at", at)
	}
	rows, at, err := readRows[event](ctx, p.Client(), "events", query)
	return snapshot{first, at, rows}, err
}

func readRows[Row any](ctx context.Context, node *api.Client, table string, query url.Values) (rows []Row, at string, err error) {
	answer, err := node.Do(ctx, http.MethodGet, "/api/v1/tables/"+table+"/rows", query, nil)
	if err != nil {
		return nil, "", err
	}
	defer answer.Body.Close()
	for lines := json.NewDecoder(answer.Body); ; {
		var row Row
		if err := lines.Decode(&row); err == io.EOF {
			return rows, answer.Header.Get(api.TimestampHeader), nil
		} else if err != nil {
			return nil, "", err
		}
		rows = append(rows, row)
	}
}
