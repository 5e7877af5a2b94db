package simulation

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
	"nyala/store/schema"
)

// batches is a table whose records have rows for both of its tablets. Its settings and columns change
// with those of the streams, so a batch with an unknown field may be rows, a dead letter, or replayed.
type batches struct {
	rng     *rand.Rand
	records []producedBatch
	op      string // starts each record if the connector reads it through an envelope
	end     int64  // offset after the last record
}

type producedBatch struct {
	offset   int64
	ids      []int // they repeat, and a record that is not odd shares them with others
	bad, odd bool  // its last element is invalid, or has an unknown field
}

const batchesTable = "batches"

const batchesConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
kafka: {brokers: ['localhost:9092']}
tables:
  - name: batches
    columns: [{name: id, type: int64}, {name: record, type: int64}, {name: element, type: int32}]
    primary_key: [id]
    hash: {buckets: 2}
connectors: [{name: batches, topics: [batches], table: batches, rows: data, fields: {record: $.number}, add: {element: index}}]
`

// prepareBatches adds the table to a quarter of the seeds whose nodes do not start with an older
// release.
func (s *simulation) prepareBatches() {
	rng := rand.New(rand.NewPCG(s.Seed, 33))
	if rng.IntN(4) != 0 {
		return
	}
	config, op := batchesConfig, ""
	if s.Seed%2 == 1 {
		config, op = strings.Replace(config, "rows: data", "envelope: {op: op, row: data, upsert: [put]}", 1), `"op":"put",`
	}
	more, err := configs.Parse("batches.yaml", []byte(config), nil, nil)
	if err == nil {
		err = s.Broker.CreateTopic(batchesTable, 1, nil)
	}
	if err != nil {
		s.T.Fatal(err)
	}
	more = clustertest.Rejecting(more, s.rejects)
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.batches = &batches{rng: rng, op: op}
}

// produceBatches is called before each fault.
func (s *simulation) produceBatches() {
	b := s.batches
	if b == nil {
		return
	}
	var records []*kgo.Record
	first := len(b.records)
	for number := first; number < first+4; number++ {
		kind := b.rng.IntN(6)
		p := producedBatch{bad: kind == 0, odd: kind == 1}
		var elements []string
		for range 1 + b.rng.IntN(10) {
			id := b.rng.IntN(6)
			if p.odd || b.rng.IntN(2) == 0 {
				id += 10 * (number + 1)
			}
			p.ids, elements = append(p.ids, id), append(elements, fmt.Sprint(`{"id":`, id))
		}
		last := map[int]string{0: ".5", 1: `,"unknown":1`}[kind]
		value := fmt.Appendf(nil, `{%s"data":[%s%s}],"number":%d}`, b.op, strings.Join(elements, "},"), last, number)
		b.records, records = append(b.records, p), append(records, &kgo.Record{Topic: batchesTable, Value: value})
	}
	if err := s.producer().ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		s.T.Fatalf("produce to batches: %v", err)
	}
	for i, r := range records {
		b.records[first+i].offset, b.end = r.Offset, r.Offset+1
	}
}

// checkBatches runs after all faults and replays.
func (s *simulation) checkBatches() {
	if s.batches == nil {
		return
	}
	s.T.Helper()
	source := offsets.Source{Connector: batchesTable, Topic: s.Broker.TopicInfo(batchesTable).TopicID}
	s.await(time.Now().Add(endLimit), func() error {
		if next, _ := s.Nodes["n1"].Catalog.Checkpoint(source); next < s.batches.end {
			return fmt.Errorf("batches: checkpoint of partition 0 is %d, want %d", next, s.batches.end)
		}
		if err := s.compareBatches(); err != nil {
			return err
		}
		v, err := s.Verify("n1", batchesTable)
		if err == nil && !v.Result.Exact {
			return &wrongRows{fmt.Sprintf("verify batches: %s, differences %s", clustertest.JSON(v.Result),
				clustertest.JSON(v.Differences))}
		}
		return err
	})
}

// compareBatches checks that each record has all its rows, or else a dead letter without a claim.
func (s *simulation) compareBatches() error {
	got, place := map[string][]string{}, []string{"connector", "offset"}
	for table, columns := range map[string][]string{
		batchesTable: {"id", "record", "element"}, schema.DeadLettersTable: place, schema.ReplaysTable: place,
	} {
		stream, _, err := s.ReadAt("n1", table, 0, columns, 20*time.Second)
		if err == nil {
			got[table], err = clustertest.TableRows(stream)
		}
		if err != nil {
			return err
		}
	}
	want := map[int]string{}
	for number, p := range s.batches.records {
		at := fmt.Sprint(batchesTable, "|", p.offset)
		rejected, replayed := slices.Contains(got[schema.DeadLettersTable], at), slices.Contains(got[schema.ReplaysTable], at)
		if !p.odd && (rejected != p.bad || replayed) {
			return &wrongRows{fmt.Sprintf("batches: %+v is a dead letter: %v, replayed: %v", p, rejected, replayed)}
		}
		for element, id := range p.ids {
			if !rejected || replayed {
				want[id] = fmt.Sprintf("%d|%d|%d", id, number, element)
			}
		}
	}
	if rows, want := slices.Sorted(slices.Values(got[batchesTable])), slices.Sorted(maps.Values(want)); !slices.Equal(rows, want) {
		return &wrongRows{fmt.Sprintf("batches: got the rows %v, want %v", rows, want)}
	}
	return nil
}
