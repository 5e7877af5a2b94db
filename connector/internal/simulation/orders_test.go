package simulation

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
	"nyala/store/vfs"
)

// orders is the table that combines the features that the streams lack: Debezium changes from two
// shards, key changes, truncations, evolving columns, direct writes, an export and live reads. It
// has its own model. Direct rows have no shard, so every truncation deletes them.
type orders struct {
	rows       map[int]order // what Kafka's records leave, by id
	columns    int           // that have evolved: c1 and so on
	end        int64         // offset after the last record
	truncated  []int64       // offsets of the truncations
	writes     []*directWrite
	formerName string // set once it may have been renamed
	away       bool   // the next definition gives it another name
	layout     int    // how often its key or partitioning was changed
	oldest     int    // age of the oldest range in days
}

// order is a row that came from Kafka. Its newest evolved column holds its id.
type order struct {
	text   string
	column int
}

// directWrite is one request with its own keys. A truncation that was produced before it was
// acknowledged, and not known to be complete when it began, may or may not delete its rows.
type directWrite struct {
	sequence int
	days     []int // of its rows
	after    int   // truncations that precede it
	before   int   // truncations from this number on follow it; -1 if it is not acknowledged
	put      bool  // it has no source, so an attempt that failed may be applied at any later time
	failed   bool  // an attempt has failed
}

const (
	ordersTable   = clustertest.EvolvingTable
	ordersHistory = time.Minute
	orderKeys     = 40
	orderShards   = 2
	orderDays     = 2 // over which Kafka's keys are spread
)

const ordersConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
kafka: {brokers: ['localhost:9092']}
tables:
  - name: orders
    columns:
      - {name: at, type: timestamp}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: shard, type: string, nullable: true}
    primary_key: [at, id]
    hash: {columns: [id], buckets: 1}
    range: {column: at, every: 1d, ahead: 0}
    history: 1m
connectors:
  - {name: orders, topics: [orders], table: orders, format: debezium-json, on_unknown_field: evolve, fields: {shard: source.table}}
exports:
  - {table: orders, to: /lake, every: 30s}
  - {table: orders, to: /lake/parquet, every: 30s, format: parquet, by: at, time_zone: '-00:01', wait: 0s}
`

// prepareOrders adds the table to two thirds of the seeds whose nodes do not start with older rules.
func (s *simulation) prepareOrders() {
	if rand.New(rand.NewPCG(s.Seed, 6)).IntN(3) == 0 {
		return
	}
	more, err := configs.Parse("orders.yaml", []byte(ordersConfig), nil, nil)
	if err == nil {
		err = s.Broker.CreateTopic(ordersTable, 1, nil)
	}
	if err != nil {
		s.T.Fatal(err)
	}
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.Config.Exports, s.Shared = more.Exports, vfs.NewFaulty(vfs.NewMem())
	s.orders = &orders{rows: map[int]order{}, oldest: orderDays - 1}
}

// useOrders exercises all of the table's features during faults.
func (s *simulation) useOrders() {
	if s.orders == nil {
		return
	}
	s.changeOrders(1 + s.Rand.IntN(20))
	switch s.Rand.IntN(6) {
	case 0:
		s.truncateOrders(s.Rand.IntN(orderShards))
	case 1, 2, 3:
		s.writeOrders(s.Rand.IntN(s.orders.oldest+1), s.Rand.IntN(orderDays))
	}
	if id := s.anyNode(); s.Nodes[id] != nil {
		if _, err := s.liveRows(id, readLimit); err == nil {
			s.Happened("live read")
		}
	}
	s.readFoldersDuringFaults()
}

func (s *simulation) produceOrders(values ...string) {
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: ordersTable, Value: []byte(v)})
	}
	if err := s.producer().ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		s.T.Fatalf("produce to orders: %v", err)
	}
	s.orders.end = records[len(records)-1].Offset + 1
}

// changeOrders produces updates, some of which change the key, and deletes. Some have a new column.
// It returns the key of the first, which is an update.
func (s *simulation) changeOrders(n int) (first int) {
	o := s.orders
	if o.columns < 3 && s.Rand.IntN(4) == 0 {
		o.columns++
		s.Happened("evolve")
	}
	var values []string
	for i := range n {
		id, other := 1+s.Rand.IntN(orderKeys-1), 1+s.Rand.IntN(orderKeys-1) // a delete of 0 would look incomplete
		if i == 0 {
			first = id
		}
		if i > 0 && s.Rand.IntN(5) == 0 {
			delete(o.rows, id)
			values = append(values, orderEvent("d", shardOf(id), clustertest.OrderKey(id%orderDays, id), ""))
			continue
		}
		before := ""
		if shardOf(other) == shardOf(id) && s.Rand.IntN(3) == 0 {
			before = clustertest.OrderKey(other%orderDays, other)
			delete(o.rows, other)
		}
		o.rows[id] = order{fmt.Sprint("change ", s.Rand.Uint32()), o.columns}
		evolved := ""
		if o.columns > 0 {
			evolved = fmt.Sprintf(`,"c%d":%d`, o.columns, id)
		}
		after := fmt.Sprintf(`%s,"text":%q%s`, clustertest.OrderKey(id%orderDays, id), o.rows[id].text, evolved)
		values = append(values, orderEvent("u", shardOf(id), before, after))
	}
	s.produceOrders(values...)
	return first
}

func shardOf(id int) int { return id * orderShards / orderKeys }

// orderEvent is a change event of a shard. before and after are the fields of rows, or empty.
func orderEvent(op string, shard int, before, after string) string {
	event := fmt.Sprintf(`{"before":{%s},"after":{%s},"source":{"table":"s%d"},"op":%q}`, before, after, shard, op)
	return strings.ReplaceAll(event, "{}", "null")
}

func (s *simulation) truncateOrders(shard int) {
	s.note("shard %d of the orders is truncated", shard)
	s.produceOrders(orderEvent("t", shard, "", ""))
	maps.DeleteFunc(s.orders.rows, func(id int, _ order) bool { return shardOf(id) == shard })
	s.orders.truncated = append(s.orders.truncated, s.orders.end-1)
}

// truncateAndWrite writes a new range as soon as a truncation shows, and cuts the power of all nodes
// before the checkpoint is likely to have passed it.
func (s *simulation) truncateAndWrite(string) {
	if s.orders == nil || !s.healthyAgain() {
		return
	}
	marker := s.changeOrders(1)
	if !s.soon(func() bool { s.checkMarks(); return s.marks[s.ordersSource()] >= s.orders.end }) {
		return
	}
	row := fmt.Sprint(marker, "|", s.orders.rows[marker].text)
	s.truncateOrders(shardOf(marker))
	if !s.soon(func() bool {
		rows, err := s.readOrders("n1", readLimit)
		return err == nil && !slices.Contains(rows, row)
	}) {
		return
	}
	s.orders.oldest++
	if w := s.writeOrders(s.orders.oldest); w != nil {
		w.after = len(s.orders.truncated) // its range is newer than the truncation
		s.Happened("write after a truncation")
	}
	for _, id := range s.IDs() {
		s.crash(id)
	}
}

// soon reports whether a condition holds within a few seconds.
func (s *simulation) soon(holds func() bool) bool {
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if holds() {
			return true
		}
	}
	return false
}

func (s *simulation) ordersSource() offsets.Source {
	return offsets.Source{Connector: ordersTable, Topic: s.Broker.TopicInfo(ordersTable).TopicID}
}

// writeOrders starts a direct write with one row in each of the given days. If the previous write
// is still unacknowledged, it resends that instead, and returns nil.
func (s *simulation) writeOrders(days ...int) *directWrite {
	return s.writeOrdersThrough(s.anyNode, days...)
}

func (s *simulation) writeOrdersThrough(node func() string, days ...int) *directWrite {
	o := s.orders
	if n := len(o.writes); n > 0 && o.writes[n-1].before < 0 && s.finishWrite(node()) != nil {
		return nil
	}
	w := &directWrite{sequence: len(o.writes) + 1, days: days, before: -1, put: len(o.writes)%3 == 1}
	w.after, _ = slices.BinarySearch(o.truncated, s.marks[s.ordersSource()])
	o.writes = append(o.writes, w)
	err := s.sendWrite(node(), w)
	s.note("direct write %d: %v", w.sequence, err)
	return w
}

// finishWrite sends the last write again, unless it was acknowledged.
func (s *simulation) finishWrite(id string) error {
	if n := len(s.orders.writes); n > 0 && s.orders.writes[n-1].before < 0 {
		return s.sendWrite(id, s.orders.writes[n-1])
	}
	return nil
}

func (w *directWrite) id(row int) int { return 100*w.sequence + row }

func (s *simulation) sendWrite(id string, w *directWrite) error {
	var body strings.Builder
	for row, day := range w.days {
		fmt.Fprintf(&body, `{%s,"text":"direct"}`+"\n", clustertest.OrderKey(day, w.id(row)))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*readLimit)
	defer cancel()
	client := s.AsAdmin(id, false)
	query := url.Values{"source": {"sim"}, "sequence": {fmt.Sprint(w.sequence)}}
	if w.put {
		query = nil
	}
	res, err := client.Send(ctx, http.MethodPost, "/api/v1/tables/orders/rows", query, "", strings.NewReader(body.String()))
	if err != nil {
		w.failed = true
		return err
	}
	if w.put {
		s.Happened("put")
	}
	w.before = len(s.orders.truncated)
	s.Happened("direct write")
	return res.Body.Close()
}

func (s *simulation) readOrders(id string, limit time.Duration, more ...string) ([]string, error) {
	stream, _, err := s.ReadAt(id, ordersTable, 0, append([]string{"id", "text"}, more...), limit)
	if err != nil {
		return nil, err
	}
	return clustertest.TableRows(stream)
}

// awaitOrders finishes the last direct write, waits until the table is what the model says, and
// returns its number of rows.
func (s *simulation) awaitOrders() (rows int) {
	s.T.Helper()
	o := s.orders
	s.await(time.Now().Add(endLimit), func() (err error) {
		if err := s.finishWrite("n1"); err != nil {
			return err
		}
		if next, _ := s.Nodes["n1"].Catalog.Checkpoint(s.ordersSource()); next < o.end {
			return fmt.Errorf("orders: checkpoint of partition 0 is %d, want %d", next, o.end)
		}
		rows, err = s.compareOrders("n1")
		return err
	})
	return rows
}

func (s *simulation) compareOrders(id string) (int, error) {
	o := s.orders
	var evolved []string
	for c := range o.columns {
		evolved = append(evolved, fmt.Sprint("c", c+1))
	}
	rows, err := s.readOrders(id, 20*time.Second, evolved...)
	if err != nil {
		return 0, err
	}
	line := func(id int, row order) string {
		cells := slices.Repeat([]string{"NULL"}, o.columns)
		if row.column > 0 {
			cells[row.column-1] = fmt.Sprint(id)
		}
		return strings.Join(append([]string{fmt.Sprint(id), row.text}, cells...), "|")
	}
	must := map[string]bool{} // a row that is not listed must not be there
	for id, row := range o.rows {
		must[line(id, row)] = true
	}
	for _, w := range o.writes {
		for row := range w.days {
			if w.before == len(o.truncated) || w.put && w.failed {
				must[line(w.id(row), order{text: "direct"})] = w.after == len(o.truncated)
			}
		}
	}
	for _, row := range rows {
		if _, may := must[row]; !may {
			return 0, &wrongRows{fmt.Sprintf("orders: the row %s is there twice, or must not be there", row)}
		}
		delete(must, row)
	}
	for _, row := range slices.Sorted(maps.Keys(must)) {
		if must[row] {
			return 0, &wrongRows{fmt.Sprintf("orders: the row %s is missing", row)}
		}
	}
	return len(rows), nil
}
