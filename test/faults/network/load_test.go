//go:build external && linux

package network

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

// load produces an insert and an update for each partition in each round, and sends a put, a get and
// a readiness probe to each running node. Requests do not wait for each other.
type load struct {
	*cluster
	producer *kgo.Client
	cancel   context.CancelFunc
	requests sync.WaitGroup
	mu       struct {
		sync.Mutex
		random  *rand.Rand
		results []result
		keys    []versions  // of kv
		idle    []int       // keys whose last put was acknowledged; no other key is written again
		events  map[int]int // what that table must have in the end
		inserts []insert    // by key
	}
}

const roundEvery = 400 * time.Millisecond

// versions bounds what a read of a key may return.
type versions struct{ acknowledged, attempted int }

// insert is the times of a record with a new key. appended is zero until Kafka has acknowledged it.
type insert struct{ sent, appended time.Time }

type kind string

const (
	put   kind = "put"
	get   kind = "get"
	ready kind = "ready"
)

// result is a finished request.
type result struct {
	kind  kind
	node  id
	began time.Time
	took  time.Duration
	err   error
}

func startLoad(c *cluster) *load {
	ctx, cancel := context.WithCancel(c.t.Context())
	l := &load{cluster: c, producer: c.brokers.client(c.t), cancel: cancel}
	l.mu.random, l.mu.events, l.mu.keys = rand.New(rand.NewPCG(1, 1)), map[int]int{}, make([]versions, 1)
	c.t.Cleanup(l.end)
	l.requests.Go(func() {
		for wait.Sleep(ctx, roundEvery) {
			for range partitions {
				l.produce()
			}
			for _, n := range c.running() {
				l.send(put, n, l.putKey)
				l.send(get, n, l.getKey)
				l.send(ready, n, l.probe)
			}
		}
	})
	return l
}

func (l *load) end() {
	l.cancel()
	l.requests.Wait()
}

// flowing requires that both tables have the rows of a few rounds.
func (l *load) flowing() error {
	for _, table := range []string{"kv", "events"} {
		if rows, err := l.scan(n1, table); len(rows) < 12 {
			return fmt.Errorf("%s has %d rows: %v", table, len(rows), err)
		}
	}
	return nil
}

// padding returns text that compresses little.
func padding(bytes int) string {
	var b strings.Builder
	for b.Len() < bytes {
		b.WriteString(cryptorand.Text())
	}
	return b.String()
}

func (l *load) record(key, version int) *kgo.Record {
	return &kgo.Record{Topic: l.name, Partition: int32(version % partitions), Value: []byte(row{key, version, padding(l.pad)}.String())}
}

func (l *load) produce() {
	l.mu.Lock()
	key := len(l.mu.inserts)
	updated := -1 - key%(5*partitions) // always in the same partition
	l.mu.inserts = append(l.mu.inserts, insert{sent: time.Now()})
	l.mu.events[key], l.mu.events[updated] = key, key
	l.mu.Unlock()
	l.producer.Produce(context.Background(), l.record(updated, key), nil)
	l.producer.Produce(context.Background(), l.record(key, key), func(_ *kgo.Record, err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if err == nil {
			l.mu.inserts[key].appended = time.Now()
		}
	})
}

func (l *load) send(k kind, n id, request func(id) error) {
	l.requests.Go(func() {
		began := time.Now()
		err := request(n)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.mu.results = append(l.mu.results, result{k, n, began, time.Since(began), err})
	})
}

func (l *load) probe(n id) error {
	_, err := l.request(n, "/ready", "", requestTimeout)
	return err
}

func (l *load) putKey(n id) error {
	l.mu.Lock()
	key := len(l.mu.keys)
	if len(l.mu.idle) > 10 && l.mu.random.IntN(3) == 0 {
		key, l.mu.idle = l.mu.idle[0], l.mu.idle[1:]
	} else {
		l.mu.keys = append(l.mu.keys, versions{})
	}
	l.mu.keys[key].attempted++
	version := l.mu.keys[key].attempted
	l.mu.Unlock()
	if _, err := l.request(n, rowsPath("kv"), row{key, version, padding(l.pad)}.String(), requestTimeout); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.keys[key].acknowledged, l.mu.idle = version, append(l.mu.idle, key)
	return nil
}

// getKey reads the key that was acknowledged last, or any other.
func (l *load) getKey(n id) error {
	l.mu.Lock()
	key := l.mu.random.IntN(len(l.mu.keys))
	if len(l.mu.idle) > 0 && l.mu.random.IntN(2) == 0 {
		key = l.mu.idle[len(l.mu.idle)-1]
	}
	least := l.mu.keys[key].acknowledged
	l.mu.Unlock()
	got, err := l.get(n, "kv", key)
	l.mu.Lock()
	defer l.mu.Unlock()
	if most := l.mu.keys[key].attempted; err == nil && (got < least || got > most) {
		l.t.Errorf("STALE READ: %s returned version %d of key %d, want %d to %d", n, got, key, least, most)
	}
	return err
}

// mark returns a function that permits the loss of the puts that were acknowledged in between.
func (l *load) mark() (permitLoss func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := slices.Clone(l.mu.keys)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for key := range l.mu.keys {
			l.mu.keys[key].acknowledged = 0
		}
		for key, v := range kept {
			l.mu.keys[key].acknowledged = v.acknowledged
		}
	}
}

// expectEvent adds a row that a scenario has produced.
func (l *load) expectEvent(key, version int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.events[key] = version
}

// firstMissing returns the oldest insert that a scan of events lacks, or zero.
func (l *load) firstMissing(rows map[int]int) insert {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, in := range l.mu.inserts {
		if _, ok := rows[key]; !ok {
			return in
		}
	}
	return insert{}
}

// between returns the finished requests of some kinds that a node received in a period.
func (l *load) between(from, to time.Time, n id, kinds ...kind) (list []result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.mu.results {
		if r.node == n && slices.Contains(kinds, r.kind) && !r.began.Before(from) && r.began.Before(to) {
			list = append(list, r)
		}
	}
	return list
}

// checkExact ends the load, and compares both tables on each node with what was written.
func (l *load) checkExact() {
	l.end()
	for _, n := range l.members {
		rig.Wait{Timeout: time.Minute, Every: time.Second}.Await(l.t, "the exact rows", func() error {
			rows, err := l.scan(n, "events")
			if err == nil && !maps.Equal(rows, l.mu.events) {
				err = fmt.Errorf("WRONG ROWS: the %d events on %s differ from the topic's %d", len(rows), n, len(l.mu.events))
			}
			return err
		})
		rows, err := l.scan(n, "kv")
		rig.Check(l.t, err)
		for key, v := range l.mu.keys {
			if rows[key] < v.acknowledged || rows[key] > v.attempted {
				l.t.Fatalf("WRONG ROWS: %s has version %d of key %d, want %d to %d", n, rows[key], key, v.acknowledged, v.attempted)
			}
			delete(rows, key)
		}
		if len(rows) > 0 {
			l.t.Fatalf("WRONG ROWS: %s has keys that were never written: %v", n, rows)
		}
	}
	l.command(l.members[0], "verify", "events")
	l.t.Logf("exact after %d requests and %d records", len(l.mu.results), 2*len(l.mu.inserts))
}
