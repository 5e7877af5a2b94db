package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/read"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// counters is a table with merge rules, whose rows get increments from two partitions and from direct
// writes. The n-th increment of a key adds 4^n to its column marks. So a row says how often it has
// counted each one, and its other columns must follow from that, at any moment and in any order.
type counters struct {
	rng  *rand.Rand
	keys [counterKeys][]*increment
	ends [counterPartitions]int64

	unanswered []*increment      // direct writes with a source
	events     [sharedKeys]int64 // as last seen

	// What a reader that follows the write times has seen.
	marks     [counterKeys]int64
	writeTime int64
}

// increment is a record, or the row of a direct write.
type increment struct {
	id, number int
	amount     int64 // 0 is null; the sum of a key often exceeds its int8
	record     *kgo.Record
	reread     bool // its tablet may have lost the sum that made it overflow, while its dead letter stayed

	// Of a direct write.
	query             string
	ifEvents          int64 // its condition, or 0
	applied, rejected bool  // neither if the outcome is unknown
}

// counterRow has 0 for null.
type counterRow struct{ ID, Marks, Events, Amount, Low, High, Opening, Began, Entry, Ended, Exit int64 }

const (
	countersTable     = "counters" // also its connector and topic
	counterPartitions = 2
	counterKeys       = 12
	sharedKeys        = 3  // the first keys also get direct writes
	incrementsMax     = 31 // of a key, so that its marks fit
)

const countersDefinition = `
tables:
  - name: counters
    columns:
      - {name: id, type: int64}
      - {name: marks, type: int64, merge: sum}
      - {name: events, type: int32, default: 0, merge: sum}
      - {name: amount, type: int8, nullable: true, merge: sum}
      - {name: low, type: int32, nullable: true, merge: min}
      - {name: high, type: int32, nullable: true, merge: max}
      - {name: opening, type: int32, nullable: true, merge: first}
      - {name: began, type: int64, nullable: true, merge: min}
      - {name: entry, type: int32, nullable: true, merge: first, by: began}
      - {name: ended, type: int64, nullable: true, merge: max}
      - {name: exit, type: int32, nullable: true, merge: last, by: ended}
      - {name: hour, type: timestamp, nullable: true, merge: max, round: 1h}
      - {name: props, type: json, nullable: true}
      - {name: number, type: int32, nullable: true, from: props.number}
      - {name: written_at, type: timestamp, set: write_time}
    primary_key: [id]
    hash: {buckets: 2}
connectors: [{name: counters, topics: [counters], table: counters, write: merge, constants: {events: 1}}]`

// prepareCounters adds the table to two fifths of the seeds.
func (s *simulation) prepareCounters() {
	if s.Seed%5 > 1 {
		return
	}
	more, err := configs.ParseStoredDefinition(countersDefinition)
	s.Must(errors.Join(err, s.Broker.CreateTopic(countersTable, counterPartitions, nil)))
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.counters = &counters{rng: rand.New(rand.NewPCG(s.Seed, 65))}
	s.Happened("counters")
}

// draw returns a new increment for one of the first keys, or nil if that key is full.
func (c *counters) draw(keys int) *increment {
	id, amount := c.rng.IntN(keys), max(0, c.rng.Int64N(40)-10)
	if len(c.keys[id]) == incrementsMax {
		return nil
	}
	m := &increment{id: id, number: len(c.keys[id]), amount: amount}
	c.keys[id] = append(c.keys[id], m)
	return m
}

// fields returns the members of its JSON object, except events.
func (m *increment) fields() string {
	amount := "null"
	if m.amount > 0 {
		amount = fmt.Sprint(m.amount)
	}
	return fmt.Sprintf(`"id":%d,"marks":%d,"amount":%s,"low":%[3]s,"high":%[3]s,"opening":%[3]s,"entry":%[3]s,"exit":%[3]s,`+
		`"began":%[4]d,"ended":%[4]d,"hour":%[5]d,"props":{"number":%[6]d}`,
		m.id, int64(1)<<(2*m.number), amount, m.time(), clockOf(m.time()).UnixMilli(), m.number)
}

// time is its event time, which is out of order and often equals that of another increment.
func (m *increment) time() int64 { return 1 + int64(7*m.number+m.id)%11 }

func clockOf(eventTime int64) time.Time {
	return time.Date(2000, 1, 1, 0, 25*int(eventTime), 0, 0, time.UTC)
}

// chooseByTime applies an increment to the first and last values of r.
func (r *counterRow) chooseByTime(m *increment) {
	lower := m.amount != 0 && (r.Entry == 0 || m.amount < r.Entry)
	if r.Began == 0 || m.time() < r.Began || m.time() == r.Began && lower {
		r.Began, r.Entry = m.time(), m.amount
	}
	if m.time() > r.Ended || m.time() == r.Ended && m.amount > r.Exit {
		r.Ended, r.Exit = m.time(), m.amount
	}
}

func (m *increment) String() string {
	origin := m.query
	if m.record != nil {
		origin = fmt.Sprint(m.record.Partition, "/", m.record.Offset)
	}
	return fmt.Sprintf("increment %d of key %d by %d (%s)", m.number, m.id, m.amount, origin)
}

// place is the key of its record's dead letter.
func (m *increment) place() string {
	return fmt.Sprint(countersTable, "|", m.record.Partition, "|", m.record.Offset)
}

func (r counterRow) times(m *increment) int64 { return r.Marks >> (2 * m.number) & 3 }

func (s *simulation) produceCounters() (produced []*increment) {
	c := s.counters
	if c == nil {
		return nil
	}
	var records []*kgo.Record
	for range 16 {
		if m := c.draw(counterKeys); m != nil {
			m.record = &kgo.Record{Topic: countersTable, Partition: c.rng.Int32N(counterPartitions), Value: []byte("{" + m.fields() + "}")}
			records, produced = append(records, m.record), append(produced, m)
			c.ends[m.record.Partition]++
		}
	}
	s.Must(s.producer().ProduceSync(context.Background(), records...).FirstErr())
	return produced
}

func (s *simulation) countersCheckpoint(partition int32) int64 {
	source := offsets.Source{Connector: countersTable, Topic: s.Broker.TopicInfo(countersTable).TopicID, Partition: partition}
	next, _ := s.Nodes["n1"].Catalog.Checkpoint(source)
	return next
}

// markRestoredOverflows runs before a restored connector resumes. A backup pins the dead letters last,
// so they can be newer than its sums.
func (s *simulation) markRestoredOverflows() error {
	letters, err := s.Table("n1", schema.DeadLettersTable, "connector", "partition", "offset")
	for _, m := range slices.Concat(s.counters.keys[:]...) {
		if m.record != nil && m.record.Offset >= s.countersCheckpoint(m.record.Partition) && slices.Contains(letters, m.place()) {
			m.reread = true
		}
	}
	return err
}

// checkCounter compares a row with the increments that it says it has.
func (s *simulation) checkCounter(got counterRow) {
	s.T.Helper()
	want, openings := counterRow{ID: got.ID}, []int64{}
	opened := map[int32]bool{}
	for _, m := range s.counters.keys[got.ID] {
		switch n := got.times(m); {
		case n > 1, n == 1 && m.rejected:
			s.T.Fatalf("%s was counted %d times, rejected: %t: %+v", m, n, m.rejected, got)
		case n == 0:
			continue
		}
		want.Marks, want.Events, want.Amount = want.Marks+1<<(2*m.number), want.Events+1, want.Amount+m.amount
		want.chooseByTime(m)
		if m.amount == 0 {
			continue
		}
		want.Low, want.High = min(cmp.Or(want.Low, m.amount), m.amount), max(want.High, m.amount)
		if m.record == nil || !opened[m.record.Partition] {
			openings = append(openings, m.amount)
		}
		if m.record != nil {
			opened[m.record.Partition] = true
		}
	}
	if len(openings) > 0 {
		want.Opening = openings[max(0, slices.Index(openings, got.Opening))]
	}
	if got != want {
		s.T.Fatalf("got the counters %+v, want %+v, of %v", got, want, s.counters.keys[got.ID])
	}
	s.compared["increments"] += int(got.Events)
}

// readCounters reads and checks the rows, which must have the acknowledged direct writes.
func (s *simulation) readCounters(id string, limit time.Duration) (rows [counterKeys]counterRow, _ error) {
	columns := []string{"id", "marks", "events", "amount", "low", "high", "opening", "began", "entry", "ended", "exit", "hour", "props",
		"number", "written_at"}
	in, _, err := s.ReadAt(id, countersTable, 0, columns, limit)
	if err != nil {
		return rows, err
	}
	defer in.Close()
	var writeTimes [counterKeys]int64
	err = read.Each(in, func(b *batch.Batch) error {
		for i := range b.Rows {
			at := func(column int) int64 { return b.Columns[column].Value(i).Int }
			rows[at(0)] = counterRow{at(0), at(1), at(2), at(3), at(4), at(5), at(6), at(7), at(8), at(9), at(10)}
			s.checkCounter(rows[at(0)])
			hour, props := clockOf(at(9)).Truncate(time.Hour).UnixMicro(), string(b.Columns[12].Value(i).Bytes)
			if at(11) != hour || props != fmt.Sprintf(`{"number":%d}`, at(13)) {
				s.T.Fatalf("%+v: got the hour %d, want %d, and the number %d from %s", rows[at(0)], at(11), hour, at(13), props)
			}
			writeTimes[at(0)] = at(14)
		}
		return nil
	})
	if err == nil {
		s.checkWriteTimes(rows, writeTimes)
	}
	for key := 0; key < sharedKeys && err == nil && !s.isRestored(); key++ {
		s.counters.events[key] = rows[key].Events
		for _, m := range s.counters.keys[key] {
			if m.applied && rows[key].times(m) == 0 {
				s.T.Fatalf("%s was acknowledged, but %s reads %+v", m, id, rows[key])
			}
		}
	}
	return rows, err
}

// checkWriteTimes checks that a row with new increments has a higher write time than all rows of the previous read.
func (s *simulation) checkWriteTimes(rows [counterKeys]counterRow, writeTimes [counterKeys]int64) {
	c := s.counters
	for key, row := range rows {
		if row.Marks&^c.marks[key] != 0 && writeTimes[key] <= c.writeTime {
			s.T.Fatalf("%+v has changed at %d, but an earlier read saw the write time %d", row, writeTimes[key], c.writeTime)
		}
		c.marks[key] = row.Marks
	}
	c.writeTime = max(c.writeTime, slices.Max(writeTimes[:]))
}

// checkCounters runs after all faults and replays.
func (s *simulation) checkCounters() {
	if s.counters == nil {
		return
	}
	s.await(time.Now().Add(endLimit), func() error {
		for p, end := range s.counters.ends {
			if next := s.countersCheckpoint(int32(p)); next < end {
				return fmt.Errorf("%s/%d is at %d, want %d", countersTable, p, next, end)
			}
		}
		if err := s.compareCounters(); err != nil {
			return err
		}
		v, err := s.Verify("n1", countersTable)
		if err == nil && (!v.Result.Exact || v.Result.NotCheckable > 0 || v.Result.ByHand > sharedKeys) {
			s.T.Fatalf("verify %s: %s, differences %s", countersTable, clustertest.JSON(v.Result), clustertest.JSON(v.Differences))
		}
		if err == nil {
			s.verifyWindow("n1", countersTable, v.Result)
		}
		return err
	})
}

// compareCounters checks that each record is counted, or else is a dead letter that has not been replayed.
// Amounts only grow, so a record that overflowed would still do so, unless the partitions were read again
// in another order.
func (s *simulation) compareCounters() error {
	rows, rowsErr := s.readCounters("n1", 20*time.Second)
	letters, lettersErr := s.Table("n1", schema.DeadLettersTable, "connector", "partition", "offset")
	claims, claimsErr := s.Table("n1", schema.ReplaysTable, "connector", "partition", "offset")
	if err := errors.Join(rowsErr, lettersErr, claimsErr); err != nil {
		return err
	}
	replaysAll := s.replaying != nil && s.isAltered(countersTable) && !s.isRestored() // the column is wider
	if t, _ := s.Nodes["n1"].Catalog.Snapshot().Table(countersTable); replaysAll && t.LettersRecovered != 0 {
		dry, err := s.ReplayOn("n1", replay.Request{Dry: true, Where: []string{"connector = " + countersTable}})
		if err != nil {
			return err
		}
		replaysAll = !slices.ContainsFunc(dry.Refused, func(r api.ReplayRefusal) bool { return r.Code == "may_count_twice" })
		s.note("after the recovery, a replay of counters rejects %+v", dry.Refused)
	}
	for _, m := range slices.Concat(s.counters.keys[:]...) {
		if m.record == nil {
			continue
		}
		at, row := m.place(), rows[m.id]
		counted, rejected, replayed := row.times(m) == 1, slices.Contains(letters, at), slices.Contains(claims, at)
		alwaysFitted := !m.reread && row.Amount+m.amount <= math.MaxInt8
		if counted != (!rejected || replayed) || !counted && (replaysAll || alwaysFitted) {
			return &wrongRows{fmt.Sprintf("%s is counted: %t, a dead letter: %t, replayed: %t; the row is %+v",
				m, counted, rejected, replayed, row)}
		}
		if replayed {
			s.Happened("replayed overflow")
		} else if rejected {
			s.Happened("overflow")
		}
	}
	return nil
}

// widenAmount lets the replays of overflows succeed.
func widenAmount(t configs.Table) {
	if t.Name == countersTable {
		t.Columns[slices.IndexFunc(t.Columns, func(c configs.Column) bool { return c.Name == "amount" })].Type.Kind = "int16"
	}
}
