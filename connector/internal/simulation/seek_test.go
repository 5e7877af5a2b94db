package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read/query"
	"nyala/offsets"
	"nyala/store/schema"
)

// seeks is the model of a connector that is paused, moved and resumed during faults. It advances
// from cut to cut. At each, the rows, dead letters and gaps must equal it exactly. The table's
// ranges are in the past, so its tablets sleep during a pause.
type seeks struct {
	log     [seekPartitions][]int // the id of each record; 0 for a bad one
	next    [seekPartitions]int64 // up to where the current run is in the model
	run     uint32
	asked   map[uint32][seekPartitions]int64 // requested offsets, by the run that they would start
	rows    map[int]string
	decided map[place]bool
	skipped map[place]bool
}

const (
	seekTable      = "moved" // also its connector and topic
	seekPartitions = 2
)

const seekConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
kafka: {brokers: ['localhost:9092']}
tables:
  - name: moved
    columns: [{name: at, type: timestamp}, {name: id, type: int64}, {name: kafka_offset, type: int64}]
    primary_key: [at, id]
    hash: {columns: [id], buckets: 1}
    range: {column: at, every: 1d, ahead: 0}
connectors: [{name: moved, topics: [moved], table: moved, add: {kafka_offset: offset}}]
`

var seekEvents = []string{"exact cut", "rewind", "skip", "seek past a sleeping tablet"}

// prepareSeeks adds the table to half of the seeds whose nodes do not start with older rules.
func (s *simulation) prepareSeeks() {
	if rand.New(rand.NewPCG(s.Seed, 11)).IntN(2) == 0 {
		return
	}
	more, err := configs.Parse("moved.yaml", []byte(seekConfig), nil, nil)
	if err = errors.Join(err, s.Broker.CreateTopic(seekTable, seekPartitions, nil)); err != nil {
		s.T.Fatal(err)
	}
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.seeks = &seeks{asked: map[uint32][seekPartitions]int64{}, rows: map[int]string{},
		decided: map[place]bool{}, skipped: map[place]bool{}}
}

func (s *simulation) produceForSeek() {
	var records []*kgo.Record
	for range 10 + s.Rand.IntN(30) {
		id := 1 + s.Rand.IntN(300)
		r := &kgo.Record{Topic: seekTable, Partition: int32(id % seekPartitions),
			Value: []byte("{" + clustertest.OrderKey(3+id/2%2, id) + "}")}
		if s.Rand.IntN(40) == 0 {
			id, r.Value = 0, []byte("broken")
		}
		records, s.seeks.log[r.Partition] = append(records, r), append(s.seeks.log[r.Partition], id)
	}
	if err := s.producer().ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		s.T.Fatalf("produce to %s: %v", seekTable, err)
	}
}

// useSeeks takes the next step of pause, seek and resume. Any request may have an unknown outcome.
func (s *simulation) useSeeks() {
	if s.seeks == nil {
		return
	}
	n := s.Nodes[s.anyNode()]
	if n == nil {
		return
	}
	k, err := s.checkCut(n, readLimit)
	if wrong, ok := errors.AsType[*wrongRows](err); ok {
		s.T.Fatal(wrong)
	}
	switch {
	case k == nil:
	case k.Desired == catalog.Running:
		s.trapSeek("ingest.proposing", "ingest.answered", "ingest.checkpoint-raising", "control.tablets-prepared")
		s.produceForSeek()
		s.pause(10 * time.Millisecond)
		_ = s.desire(n, catalog.Paused)
	case err == nil:
		s.trapSeek("control.version-begun", "control.tablets-prepared", "control.tablet-opening")
		_ = s.seekSomewhere(n, k)
		if s.Rand.IntN(4) > 0 {
			_ = s.desire(n, catalog.Running)
		}
	case s.Rand.IntN(6) == 0: // before the cut is complete
		_ = s.desire(n, catalog.Running)
	}
	s.produceForSeek()
}

// trapSeek sometimes cuts the power of an owner or of the catalog's leader, or suspends it until it
// has been replaced.
func (s *simulation) trapSeek(points ...string) {
	if s.Rand.IntN(3) == 0 {
		t := &clustertest.Trap{Point: points[s.Rand.IntN(len(points))], Survive: 0.5}
		t.Hang = []time.Duration{0, 6 * time.Second, 15 * time.Second}[s.Rand.IntN(3)]
		s.note("trap at %s, hang %s", t.Point, t.Hang)
		s.ArmTrap(t)
	}
}

func (s *simulation) desire(n *node.Node, d catalog.Desired) error {
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	err := clustertest.Seeker(n).SetDesired(ctx, seekTable, d)
	s.note("%s is set to %s: %v", seekTable, d, err)
	return err
}

// seekSomewhere moves a connector whose cut is in the model.
func (s *simulation) seekSomewhere(n *node.Node, k *catalog.Connector) error {
	req := api.SeekRequest{IfVersion: k.InForce().Version}
	to, repeated := s.seeks.asked[req.IfVersion+1]
	for p, log := range s.seeks.log {
		if _, begun := n.Catalog.Checkpoint(s.seekSource(p)); !begun {
			to[p] = 0 // a first checkpoint skips nothing
		} else if !repeated {
			to[p] = s.Rand.Int64N(int64(len(log)) + 1)
		}
		req.Partitions = append(req.Partitions, api.SeekTarget{Topic: seekTable, Partition: int32(p), To: fmt.Sprint(to[p])})
	}
	s.seeks.asked[req.IfVersion+1] = to
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	plan, err := clustertest.Seeker(n).Seek(ctx, seekTable, req)
	s.note("seek from %v to %v in version %d: %v", s.seeks.next, to, req.IfVersion, err)
	view := n.Catalog.Snapshot()
	if t, _ := view.Table(seekTable); plan.Applied && slices.ContainsFunc(t.Partitions, view.Sleeps) {
		s.Happened("seek past a sleeping tablet")
	}
	return err
}

func (s *simulation) seekSource(partition int) offsets.Source {
	return offsets.Source{Connector: seekTable, Topic: s.Broker.TopicInfo(seekTable).TopicID, Partition: int32(partition)}
}

// checkCut returns the connector, if the catalog responds. The error is nil if it stayed at a
// complete cut while its tables were compared with the model.
func (s *simulation) checkCut(n *node.Node, limit time.Duration) (*catalog.Connector, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	view, err := n.System.Barrier(ctx, 0)
	if err != nil {
		return nil, err
	}
	k, _ := view.Connector(seekTable)
	cut, complete := n.Catalog.Cut(seekTable)
	if k == nil || !complete || k.Coming != nil {
		return k, errors.New("the connector is not at a cut")
	}
	got, err := seekRows(ctx, n)
	if err == nil {
		view, err = n.System.Barrier(ctx, 0)
	}
	if err != nil {
		return k, err
	}
	if now, _ := view.Connector(seekTable); now != k {
		return k, errors.New("the connector changed")
	}
	s.advanceSeeks(k.Run, cut)
	want := s.seeks.lines()
	if !slices.Equal(got, want) {
		without := func(a, b []string) []string {
			return slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
		}
		return k, &wrongRows{fmt.Sprintf("at the cut %v of run %d: got %q, want %q",
			s.seeks.next, k.Run, without(got, want), without(want, got))}
	}
	s.Happened("exact cut")
	return k, nil
}

// advanceSeeks applies to the model the seek that started a run, and the records below a cut.
func (s *simulation) advanceSeeks(run uint32, cut []catalog.Position) {
	m := s.seeks
	if run != m.run {
		for p, to := range m.asked[run] {
			if to < m.next[p] {
				s.Happened("rewind")
			}
			for at := (place{int32(p), m.next[p]}); at.offset < to; at.offset++ {
				if !m.decided[at] {
					m.skipped[at] = true
					s.Happened("skip")
				}
			}
		}
		m.run, m.next = run, m.asked[run]
	}
	for _, c := range cut {
		next := &m.next[c.Partition]
		if c.Next < *next {
			s.T.Fatalf("the cut of partition %d went back from %d to %d in run %d", c.Partition, *next, c.Next, run)
		}
		for ; *next < c.Next; *next++ {
			m.decided[place{c.Partition, *next}] = true
			if id := m.log[c.Partition][*next]; id > 0 {
				m.rows[id] = fmt.Sprintf("%s %d|%d", seekTable, id, *next)
			}
		}
	}
}

// lines returns what seekRows must return.
func (m *seeks) lines() []string {
	lines := slices.Collect(maps.Values(m.rows))
	for at := range m.decided {
		if m.log[at.partition][at.offset] == 0 {
			lines = append(lines, fmt.Sprintf("%s %d|%d", schema.DeadLettersTable, at.partition, at.offset))
		}
	}
	for at := range m.skipped {
		lines = append(lines, fmt.Sprintf("%s %d|%d", schema.GapsTable, at.partition, at.offset))
	}
	slices.Sort(lines)
	return lines
}

// seekRows returns a sorted line for each row, dead letter and skipped offset.
func seekRows(ctx context.Context, n *node.Node) (lines []string, _ error) {
	ours := []string{"connector = '" + seekTable + "'"}
	for table, q := range map[string]query.Request{
		seekTable:               {Columns: []string{"id", "kafka_offset"}},
		schema.DeadLettersTable: {Columns: []string{"partition", "offset"}, Where: ours},
		schema.GapsTable:        {Columns: []string{"partition", "first", "next"}, Where: ours},
	} {
		in, err := n.Reader.Rows(ctx, table, q)
		if err != nil {
			return nil, err
		}
		rows, err := clustertest.TableRows(in.Stream)
		if err = errors.Join(err, in.Stream.Close()); err != nil {
			return nil, err
		}
		for _, row := range rows {
			var key, first, next int
			_, _ = fmt.Sscanf(row, "%d|%d|%d", &key, &first, &next) // only a gap has the third
			for offset := first; offset < max(next, first+1); offset++ {
				lines = append(lines, fmt.Sprintf("%s %d|%d", table, key, offset))
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// awaitSeekCaughtUp resumes the connector, and waits until it has caught up.
func (s *simulation) awaitSeekCaughtUp() {
	s.await(time.Now().Add(endLimit), func() error {
		err := s.desire(s.Nodes["n1"], catalog.Running)
		for p, log := range s.seeks.log {
			if next, _ := s.Nodes["n1"].Catalog.Checkpoint(s.seekSource(p)); next != int64(len(log)) {
				return fmt.Errorf("%s/%d is at %d, want %d", seekTable, p, next, len(log))
			}
		}
		return err
	})
}

// checkSeeks checks the cut after the faults, and the one after a last seek.
func (s *simulation) checkSeeks() {
	if s.seeks == nil {
		return
	}
	n := s.Nodes["n1"]
	cut := func() (k *catalog.Connector) {
		s.await(time.Now().Add(endLimit), func() (err error) {
			if err = s.desire(n, catalog.Paused); err != nil {
				return err
			}
			if k, err = s.checkCut(n, 20*time.Second); err != nil {
				return err
			}
			v, err := s.Verify("n1", seekTable)
			if err == nil && (!clustertest.Checked(v.Result) || v.Result.Open > 0) {
				return &wrongRows{fmt.Sprintf("verify %s: %s, differences %s", seekTable, clustertest.JSON(v.Result),
					clustertest.JSON(v.Differences))}
			}
			return err
		})
		return k
	}
	_ = s.seekSomewhere(n, cut())
	s.awaitSeekCaughtUp()
	cut()
	s.awaitSeekCaughtUp()
}
