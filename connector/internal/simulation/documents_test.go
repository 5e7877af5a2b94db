package simulation

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
)

// documents is a table whose shape the seed draws: the size of its rows, and how popular its first keys
// are. Most records only count a view, so a small entry produces large rows.
type documents struct {
	rng     *rand.Rand
	key     func() uint64
	sizeMax int
	bodies  map[uint64]string
	views   map[uint64]int
}

const documentsTable, documentKeys = "documents", 40 // the name is also that of its connector and topic

const documentsDefinition = `
tables:
  - name: documents
    columns:
      - {name: id, type: int64}
      - {name: body, type: string, nullable: true}
      - {name: views, type: int64, merge: sum}
    primary_key: [id]
    hash: {buckets: 1}
connectors: [{name: documents, topics: [documents], table: documents, write: merge, constants: {views: 1}}]`

// prepareDocuments adds the table to two in seven of the seeds whose nodes do not start with older rules.
func (s *simulation) prepareDocuments() {
	if s.Seed%7 != 3 && s.Seed%7 != 4 {
		return
	}
	more, err := configs.ParseStoredDefinition(documentsDefinition)
	s.Must(errors.Join(err, s.Broker.CreateTopic(documentsTable, 1, nil)))
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	d := &documents{rng: rand.New(rand.NewPCG(s.Seed, 86)), bodies: map[uint64]string{}, views: map[uint64]int{}}
	d.sizeMax, d.key = []int{100, 10_000, 200_000}[d.rng.IntN(3)], func() uint64 { return d.rng.Uint64N(documentKeys) }
	if skew := []float64{0, 1.2, 3}[d.rng.IntN(3)]; skew > 0 {
		d.key = rand.NewZipf(d.rng, skew, 1, documentKeys-1).Uint64
		s.Happened("popular keys")
	}
	if d.sizeMax > 100 {
		s.Happened("large rows")
	}
	s.documents = d
}

func (s *simulation) produceDocuments() {
	d := s.documents
	if d == nil {
		return
	}
	var records []*kgo.Record
	for range 40 {
		id, body := d.key(), ""
		d.views[id]++
		if d.views[id] == 1 || d.rng.IntN(20) == 0 {
			d.bodies[id] = strings.Repeat(fmt.Sprintf("%09d ", d.rng.IntN(1e9)), 1+d.rng.IntN(d.sizeMax/10))
			body = `,"body":"` + d.bodies[id] + `"`
		}
		records = append(records, &kgo.Record{Topic: documentsTable, Value: fmt.Appendf(nil, `{"id":%d%s}`, id, body)})
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker.ListenAddrs()...), kgo.Dialer(s.KafkaNetwork.DialContext),
		kgo.DisableClientMetrics()) // the batches of the other producer are too small
	s.Must(err)
	defer client.Close()
	s.Must(client.ProduceSync(s.T.Context(), records...).FirstErr())
}

func (s *simulation) checkDocuments() {
	d := s.documents
	if d == nil {
		return
	}
	var want []string
	for _, id := range slices.Sorted(maps.Keys(d.views)) {
		want = append(want, fmt.Sprintf("%d|%d|%s", id, d.views[id], d.bodies[id]))
	}
	s.await(time.Now().Add(endLimit), func() error {
		rows, err := s.Table("n1", documentsTable, "id", "views", "body")
		if err == nil && !slices.Equal(rows, want) {
			return fmt.Errorf("%s: got %.20q, want %.20q", documentsTable, rows, want)
		}
		return err
	})
}
