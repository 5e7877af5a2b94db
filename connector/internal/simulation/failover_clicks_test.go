package simulation

// The records that go through the failovers, and what two tables must have of them.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// click is a record that shows how often a table has stored it, even if the table only keeps sums.
//
// The column marks is a number in base 4, and each click of a key owns one of its digits. The click's
// value is 1 in that digit, and 0 in the others. So in the sum of a key's marks, each digit counts one
// click. For example, 0201 in base 4 means that the key's first click was stored once, its second not
// at all, and its third twice. The increments of the counters work in the same way.
type click struct {
	place                  // in the topic that it was produced to
	number int             // among all clicks, from 0
	due    time.Time       // since when the connectors can read it
	lost   bool            // Kafka no longer has it, so a table has it only if it was stored before
	stored map[string]bool // the tables in which it was seen
}

const (
	clicksTopic     = "clicks"
	clickPartitions = 2
	clickShards     = 2 // each is in one tablet

	digitBits   = 2
	digitMask   = 1<<digitBits - 1
	clicksOfKey = 63 / digitBits // the digits of a positive int64
)

// clickTables are also the names of their connectors.
var clickTables = []string{"click_sums", "click_events"}

const clicksDefinition = `
tables:
  - name: click_sums
    columns: [{name: shard, type: int64}, {name: id, type: int64}, {name: marks, type: int64, merge: sum}]
    primary_key: [shard, id]
    hash: {columns: [shard], buckets: 2}
  - name: click_events
    columns:
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
      - {name: shard, type: int64}
      - {name: id, type: int64}
      - {name: marks, type: int64}
    primary_key: [kafka_partition, kafka_offset]
    hash: {columns: [kafka_partition], buckets: 1}
connectors:
  - {name: click_sums, edition: 2, kafka: failing, topics_regex: '^(\w+\.)?clicks$', table: click_sums, write: merge}
  - name: click_events
    edition: 2
    kafka: failing
    topics_regex: '^(\w+\.)?clicks$'
    table: click_events
    add: {kafka_partition: partition, kafka_offset: offset}
`

// shard alternates, so that the clicks of a partition go to several tablets.
func (c *click) shard() int { return c.number % clickShards }

// numberInShard counts the earlier clicks of the same shard. They fill one key after the other.
func (c *click) numberInShard() int { return c.number / clickShards }

// id returns the click's key, which no other shard has.
func (c *click) id() int {
	keyInShard := c.numberInShard() / clicksOfKey
	return keyInShard*clickShards + c.shard()
}

// shift returns the lowest bit of the click's digit.
func (c *click) shift() int { return digitBits * (c.numberInShard() % clicksOfKey) }

// mark returns the click's value of the column marks.
func (c *click) mark() int64 { return 1 << c.shift() }

// timesIn returns the click's digit in the sum of its key's marks.
func (c *click) timesIn(marks int64) int64 { return (marks >> c.shift()) & digitMask }

func (c *click) String() string { return fmt.Sprintf("#%d (%d/%d)", c.number, c.partition, c.offset) }

// produceClicks adds records to each partition of the active site. They share a timestamp, which is later
// than all earlier ones.
func (s *simulation) produceClicks() {
	f := s.failovers
	time.Sleep(2 * time.Millisecond)
	var records []*kgo.Record
	for p := range int32(clickPartitions) {
		end := f.active.End(clicksTopic, p)
		for i := range 1 + f.rng.Int64N(6) {
			c := &click{place: place{partition: p, offset: end + i}, number: len(f.clicks), due: time.Now(), stored: map[string]bool{}}
			f.clicks = append(f.clicks, c)
			f.active.own[p] = append(f.active.own[p], c)
			records = append(records, &kgo.Record{Partition: p, Timestamp: c.due,
				Value: fmt.Appendf(nil, `{"shard":%d,"id":%d,"marks":%d}`, c.shard(), c.id(), c.mark())})
		}
	}
	f.active.Append(clicksTopic, records)
}

// lose records that the connectors can no longer read the end of a partition.
func (f *failovers) lose(end []*click) {
	f.losses = append(f.losses, slices.Clone(end))
	for _, c := range end {
		c.lost = true
	}
}

// readMarks returns the sum of the marks of each key. click_sums has one row for a key, and click_events one
// for each record.
func (s *simulation) readMarks(node, table string, limit time.Duration) (map[int]int64, error) {
	in, _, err := s.ReadAt(node, table, 0, []string{"id", "marks"}, limit)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	marks := map[int]int64{}
	err = read.Each(in, func(b *batch.Batch) error {
		for i := range b.Rows {
			marks[int(b.Columns[0].Int(i))] += b.Columns[1].Int(i)
		}
		return nil
	})
	return marks, err
}

// readClicks checks what a table has, and returns the records that it has yet to get.
func (s *simulation) readClicks(node, table string, limit time.Duration) (missing []*click, _ error) {
	marks, err := s.readMarks(node, table, limit)
	if err != nil {
		return nil, err
	}

	// No click may be stored twice, or disappear once it was seen.
	for _, c := range s.failovers.clicks {
		times := c.timesIn(marks[c.id()])
		marks[c.id()] -= times * c.mark()
		switch {
		case times > 1, times == 0 && c.stored[table]:
			s.T.Fatalf("%s on %s has %s %d times; it was seen before: %t", table, node, c, times, c.stored[table])
		case times == 1:
			c.stored[table] = true
			s.compared["records through failovers"]++
		case !c.lost:
			missing = append(missing, c)
		}
	}

	// Each click has subtracted its own digit, so anything that remains was never produced.
	for key, rest := range marks {
		if rest != 0 {
			s.T.Fatalf("%s on %s has the marks %x in key %d, which no record has", table, node, rest, key)
		}
	}

	s.checkLostClicks(table)
	return missing, nil
}

// checkLostClicks expects that each tablet has stored a prefix of the records that a partition has lost.
func (s *simulation) checkLostClicks(table string) {
	for _, lost := range s.failovers.losses {
		var absent [clickShards]*click // of each shard, the last one so far that the table lacks
		for _, c := range lost {
			switch earlier := absent[c.shard()]; {
			case !c.stored[table]:
				absent[c.shard()] = c
			case earlier != nil:
				s.T.Fatalf("%s has the lost record %s, but not %s", table, c, earlier)
			case c.lost:
				s.Happened("stored and lost")
			}
		}
	}
}

const (
	hiddenMax   = 10 * time.Second // how long a healthy status may show no lag although a record is missing
	withheldMax = 45 * time.Second // how long after the faults it may show a missing record as mere lag
)

// checkWithheld compares the status of a connector that has no problem with the records that its table
// lacked later. A connector that the operator has paused must still show its lag.
func (s *simulation) checkWithheld(status *api.Status, k api.Connector, asked, healed time.Time, missing []*click) {
	if len(k.Problems) > 0 && !clustertest.Calm(status) {
		return
	}
	s.compared["healthy statuses in failovers"]++
	for _, c := range missing {
		overdue := asked.Sub(c.due)
		hidden := k.LagRecords == 0 && overdue > hiddenMax
		withheld := !healed.IsZero() && clustertest.Calm(status) && min(overdue, asked.Sub(healed)) > withheldMax
		if hidden || withheld {
			s.T.Fatalf("%s lacks %s after %s, but the status is healthy: %s", k.Table, c, overdue, clustertest.JSON(k))
		}
	}
}

// compareClickCheckpoints expects a connector at the end of the active site's topics.
func (s *simulation) compareClickCheckpoints(id, name string) error {
	at := s.failovers.active
	for _, topic := range at.topics {
		for p := range int32(clickPartitions) {
			next, _ := s.Nodes[id].Catalog.Checkpoint(offsets.Source{Connector: name, Topic: at.TopicInfo(topic).TopicID, Partition: p})
			if end := at.End(topic, p); next != end {
				return fmt.Errorf("%s is at %d in %s/%d, want %d", name, next, topic, p, end)
			}
		}
	}
	return nil
}

// checkFailovers runs after all faults. No seek may have skipped a record that Kafka still had.
func (s *simulation) checkFailovers() {
	if s.failovers == nil {
		return
	}

	// New records show that the connectors still read.
	s.produceClicks()
	s.awaitClicks()

	s.await(time.Now().Add(endLimit), func() error {
		gaps, err := s.Table("n1", schema.GapsTable, "connector")
		for _, name := range clickTables {
			if slices.Contains(gaps, name) {
				all, _ := s.Table("n1", schema.GapsTable)
				return &wrongRows{fmt.Sprintf("%s has a gap among %q", name, all)}
			}
		}
		return err
	})

	for _, table := range clickTables {
		s.await(time.Now().Add(endLimit), func() error {
			v, err := s.VerifyWithin(context.Background(), "n1", table)
			if err == nil && len(v.Differences) > 0 {
				return &wrongRows{fmt.Sprintf("verify %s: %s, differences %s", table, clustertest.JSON(v.Result),
					clustertest.JSON(v.Differences))}
			}
			return err
		})
	}
}
