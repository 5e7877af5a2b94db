package kafka

// A transactional producer with aborts that tracks what was committed, even across broker kills.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record is the summary of a committed event. It has 16 bytes, so that millions fit in memory.
type Record struct {
	Offset int64
	Hash   uint64 // Event.Hash
}

// Committed is the ground truth: the records that read_committed consumers see, by partition and
// offset.
type Committed struct {
	partitions [][]Record // ascending by offset
}

// Partitions returns the number of partitions.
func (c *Committed) Partitions() int { return len(c.partitions) }

// Partition returns the records of a partition, sorted by offset.
func (c *Committed) Partition(p int32) []Record { return c.partitions[p] }

// Len returns the number of records.
func (c *Committed) Len() (n int) {
	for _, records := range c.partitions {
		n += len(records)
	}
	return n
}

// Find returns the index in Partition(p) of the record at an offset, or false if no committed
// record is there.
func (c *Committed) Find(p int32, offset int64) (int, bool) {
	if int(p) >= len(c.partitions) {
		return 0, false
	}
	return slices.BinarySearchFunc(c.partitions[p], offset, func(r Record, o int64) int { return cmp.Compare(r.Offset, o) })
}

// Producer writes the events of a seed to a topic in transactions. Events of aborted transactions
// have their own numbers, so that they can be detected in a table. If a transaction's outcome is
// unknown, because the broker died or the producer was fenced, it is looked up in the topic. A
// Producer is not safe for concurrent use; Committed may be read between transactions.
type Producer struct {
	client    *kgo.Client
	addr      string
	topic     string
	seed      uint64
	next      int64 // the number of the next event
	lookedUp  int
	committed Committed
	before    []int       // record count of each partition before the last committed transaction
	doubt     atomic.Bool // the broker has stopped since the last transaction was committed
	doubted   []int       // the value of before when that was noticed; nil if nothing is in doubt
}

// pending holds the acknowledged records of one transaction. The client's callbacks write to it,
// possibly late.
type pending struct {
	mu struct {
		sync.Mutex
		partitions [][]Record
		err        error
	}
}

// NewProducer returns a producer whose transactional id is derived from the topic and the seed. Two
// producers with the same id fence each other.
func NewProducer(addr, topic string, partitions int32, seed uint64) (*Producer, error) {
	p := &Producer{addr: addr, topic: topic, seed: seed}
	p.committed.partitions = make([][]Record, partitions)
	return p, p.connect()
}

func (p *Producer) connect() (err error) {
	p.client, err = kgo.NewClient(
		kgo.SeedBrokers(p.addr),
		kgo.DefaultProduceTopic(p.topic),
		kgo.TransactionalID(fmt.Sprintf("%s-%d", p.topic, p.seed)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(100_000),
	)
	if err != nil {
		return fmt.Errorf("kafka: producer: %w", err)
	}
	return nil
}

// Committed returns the ground truth so far. It grows with every committed transaction.
func (p *Producer) Committed() *Committed { return &p.committed }

// LookedUp returns how many transactions had to be looked up in the topic.
func (p *Producer) LookedUp() int { return p.lookedUp }

// BrokerEnds must be called, from any goroutine, before a broker is killed or stopped. Call Recheck
// once the broker is back and no transaction is in progress.
func (p *Producer) BrokerEnds() { p.doubt.Store(true) }

// Recheck reads from the topic the outcome of the last transactions before a broker stopped. Kafka
// 4.3.1 acknowledges a commit once it is in the coordinator's log, and writes the markers to the
// partitions afterwards. A restarted broker may know no leaders yet, conclude that the partitions
// were deleted, and complete the transaction without markers. The next transaction's marker then
// decides its outcome.
func (p *Producer) Recheck(ctx context.Context) error {
	p.notice()
	if p.doubted == nil {
		return nil
	}
	if err := p.abortAll(ctx); err != nil {
		return err
	}
	for i := range p.committed.partitions {
		n := 0 // stays 0 for a partition that was added later
		if i < len(p.doubted) {
			n = p.doubted[i]
		}
		p.committed.partitions[i] = p.committed.partitions[i][:n:n]
	}
	p.doubted = nil
	return p.readOn(ctx, func(int32, Record, int64) error { return nil })
}

// abortAll aborts a transaction in all partitions, which also aborts any earlier one without a
// marker, and waits for the markers.
func (p *Producer) abortAll(ctx context.Context) error {
	for {
		if err := p.reconnect(ctx); err != nil {
			return err
		}
		first := p.next
		p.next += int64(100 * len(p.committed.partitions)) // enough events to reach every partition
		if p.transaction(ctx, first, false) == nil {
			return p.reconnect(ctx)
		}
	}
}

// notice records where the transactions in doubt start.
func (p *Producer) notice() {
	if p.doubt.Swap(false) && p.doubted == nil {
		p.doubted = append([]int{}, p.before...)
	}
}

// Close closes the connections.
func (p *Producer) Close() { p.client.Close() }

// Grow must be called after partitions were added to the topic. The producer then writes to all of
// them.
func (p *Producer) Grow(partitions int32) error {
	p.committed.partitions = append(p.committed.partitions, make([][]Record, int(partitions)-len(p.committed.partitions))...)
	p.client.Close() // it does not know the new partitions
	return p.connect()
}

// Renew must be called after the topic was deleted and recreated. It returns the old topic's ground
// truth, and the producer continues with the next events.
func (p *Producer) Renew(partitions int32) (*Committed, error) {
	old := p.committed
	p.before, p.doubted = nil, nil
	p.committed.partitions = make([][]Record, partitions)
	p.client.Close()
	return &old, p.connect()
}

// Produce writes transactions of `each` events until `events` more are committed; every
// `abortEvery`-th transaction is aborted after all its events were written (0: none).
func (p *Producer) Produce(ctx context.Context, events, each, abortEvery int) error {
	for n := 1; events > 0; n++ {
		committed, err := p.Transaction(ctx, min(each, events), abortEvery == 0 || n%abortEvery != 0)
		if err != nil {
			return err
		}
		events -= committed
	}
	return nil
}

// Transaction writes the next events, all of them acknowledged by the broker, and then commits or
// aborts. It returns how many events are committed.
func (p *Producer) Transaction(ctx context.Context, events int, commit bool) (int, error) {
	first, before := p.next, p.committed.Len()
	p.next += int64(events)
	if err := p.transaction(ctx, first, commit); err != nil {
		if looked := p.lookUp(ctx, first); looked != nil {
			return 0, errors.Join(err, looked)
		}
	}
	return p.committed.Len() - before, nil
}

// transaction writes the events starting at first. After an error, its outcome is unknown.
func (p *Producer) transaction(ctx context.Context, first int64, commit bool) error {
	if err := p.client.BeginTransaction(); err != nil {
		return fmt.Errorf("kafka: begin: %w", err)
	}
	held := &pending{}
	held.mu.partitions = make([][]Record, len(p.committed.partitions))
	for n := first; n < p.next; n++ {
		e := EventAt(p.seed, n)
		p.client.Produce(ctx, &kgo.Record{
			Value:     e.AppendJSON(make([]byte, 0, 256)),
			Partition: int32(mix(uint64(e.ID)) % uint64(len(p.committed.partitions))),
		}, held.acknowledged(e.Hash()))
	}
	if err := p.client.Flush(ctx); err != nil {
		return fmt.Errorf("kafka: flush: %w", err)
	}
	held.mu.Lock()
	defer held.mu.Unlock()
	if held.mu.err != nil {
		return held.mu.err
	}
	if err := p.client.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
		return fmt.Errorf("kafka: end of a transaction (commit %v): %w", commit, err)
	}
	if commit {
		return p.commit(held.mu.partitions)
	}
	return nil
}

func (h *pending) acknowledged(hash uint64) func(*kgo.Record, error) {
	return func(r *kgo.Record, err error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if err != nil {
			h.mu.err = fmt.Errorf("kafka: produce to %s/%d: %w", r.Topic, r.Partition, err)
			return
		}
		h.mu.partitions[r.Partition] = append(h.mu.partitions[r.Partition], Record{r.Offset, hash})
	}
}

// lookUp reads from the topic the outcome of the last transaction, whose events start at first.
func (p *Producer) lookUp(ctx context.Context, first int64) error {
	p.lookedUp++
	if err := p.reconnect(ctx); err != nil {
		return err
	}
	return p.readOn(ctx, func(partition int32, r Record, n int64) error {
		if n < first || n >= p.next {
			return fmt.Errorf("kafka: %s/%d: offset %d has event %d, want one of [%d, %d)", p.topic, partition, r.Offset, n, first, p.next)
		}
		return nil
	})
}

// reconnect reconnects once a broker is available, which ends any open transaction.
func (p *Producer) reconnect(ctx context.Context) error {
	for {
		p.client.Close() // a client that failed to get its producer id does not retry
		if err := p.connect(); err != nil {
			return err
		}
		_, _, err := p.client.ProducerID(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("kafka: producer: %w: %w", ctx.Err(), err)
		case <-time.After(pollInterval):
		}
	}
}

// readOn reads the topic after the last known committed records, validates each record with check,
// and adds them.
func (p *Producer) readOn(ctx context.Context, check func(partition int32, r Record, n int64) error) error {
	from := make([]int64, len(p.committed.partitions))
	for i, records := range p.committed.partitions {
		if n := len(records); n > 0 {
			from[i] = records[n-1].Offset + 1
		}
	}
	found := make([][]Record, len(from))
	err := Read(ctx, p.addr, p.topic, p.seed, from, func(partition int32, r Record, n int64) error {
		found[partition] = append(found[partition], r)
		return check(partition, r, n)
	})
	if err != nil {
		return err
	}
	return p.commit(found)
}

// commit adds the records of committed transactions. The doubtful span starts before the last of
// them, and does not move if there are no records.
func (p *Producer) commit(partitions [][]Record) error {
	p.notice()
	if !slices.ContainsFunc(partitions, func(records []Record) bool { return len(records) > 0 }) {
		return nil
	}
	p.before = p.before[:0]
	for _, records := range p.committed.partitions {
		p.before = append(p.before, len(records))
	}
	return p.committed.add(partitions)
}

// add adds the records of a committed transaction.
func (c *Committed) add(partitions [][]Record) error {
	for i, records := range partitions {
		for _, r := range records {
			have := c.partitions[i]
			if n := len(have); n > 0 && have[n-1].Offset >= r.Offset {
				return fmt.Errorf("kafka: partition %d: offset %d acknowledged after %d", i, r.Offset, have[n-1].Offset)
			}
			c.partitions[i] = append(have, r)
		}
	}
	return nil
}
