package simulation

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// simCodecs are the batch codecs, one per seed. The codec determines where records are in memory,
// and who reuses that memory.
var simCodecs = [...]kgo.CompressionCodec{kgo.NoCompression(), kgo.Lz4Compression(), kgo.SnappyCompression()}

func (s *simulation) newClient(more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(s.Broker.ListenAddrs()...), kgo.Dialer(s.KafkaNetwork.DialContext),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(8<<10), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(simCodecs[s.Seed%uint64(len(simCodecs))]), kgo.DisableClientMetrics())...)
	if err != nil {
		s.T.Fatal(err)
	}
	return client
}

func (s *simulation) producer() *kgo.Client {
	if s.client == nil {
		s.client = s.newClient()
	}
	return s.client
}

func (s *simulation) transactional() *kgo.Client {
	if s.transactor == nil {
		s.transactor = s.newClient(kgo.TransactionalID("sim"))
	}
	return s.transactor
}

// renewClients recreates the clients after a topic change, which they would otherwise take minutes
// to notice.
func (s *simulation) renewClients() {
	for _, c := range []*kgo.Client{s.client, s.transactor} {
		if c != nil {
			c.Close()
		}
	}
	s.client, s.transactor = nil, nil
}

// makeTopics creates the topics that newSimulation did not, with a first record that compaction
// never removes. Unlike Kafka, kfake moves the start of a log to the first remaining record.
//
// That record is in a transaction. kfake drops the markers of a producer that has no record left,
// but still lists its aborted transactions. Clients would then treat all its later ones as aborted
// too.
func (s *simulation) makeTopics() {
	for _, t := range topicsOf(s.streams) {
		if !t.compacted {
			continue
		}
		if err := s.Broker.CreateTopic(t.name, t.begun, map[string]string{"cleanup.policy": "compact"}); err != nil {
			s.T.Fatal(err)
		}
		for p := range t.begun {
			key := keysRepeated + int64(p)
			r := &kgo.Record{Topic: t.name, Partition: p, Key: []byte{byte(p)}, Value: t.value(s.Rand, key)}
			client, ctx := s.transactional(), context.Background()
			if err := errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, r).FirstErr(),
				client.EndTransaction(ctx, kgo.TryCommit)); err != nil {
				s.T.Fatal(err)
			}
			t.sent(r, key, false, false)
		}
	}
}

func (s *simulation) produceSome() {
	for _, t := range topicsOf(s.streams) {
		n := s.Rand.IntN(300)
		if s.Rand.IntN(4) == 0 {
			s.transact(t, n)
			continue
		}
		for n > 0 {
			part := min(n, 1+s.Rand.IntN(50))
			n -= part
			s.put(s.producer(), t, part, true)
		}
	}
	s.noteEnds()
}

// put produces n records and waits for them. The model ignores those of an aborted transaction.
func (s *simulation) put(client *kgo.Client, t *topic, n int, committed bool) {
	type made struct {
		r            *kgo.Record
		key          int64
		deletes, bad bool
	}
	var all []made
	var records []*kgo.Record
	for range n {
		var m made
		m.r, m.key, m.deletes, m.bad = t.make(s.Rand)
		all, records = append(all, m), append(records, m.r)
	}
	if err := client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		s.T.Fatalf("produce to %s: %v", t.name, err)
	}
	for _, m := range all {
		if committed {
			t.sent(m.r, m.key, m.deletes, m.bad)
		}
	}
}

func (s *simulation) transact(t *topic, n int) {
	client := s.transactional()
	for n > 0 {
		part := min(n, 1+s.Rand.IntN(60))
		n -= part
		committed := s.Rand.IntN(3) > 0
		if err := client.BeginTransaction(); err != nil {
			s.T.Fatal(err)
		}
		s.put(client, t, part, committed)
		if err := client.EndTransaction(context.Background(), kgo.TransactionEndTry(committed)); err != nil {
			s.T.Fatal(err)
		}
	}
}

// readEnds queries Kafka for each partition's end offset.
func (s *simulation) readEnds() {
	for _, t := range topicsOf(s.streams) {
		ends, err := kadm.NewClient(s.producer()).ListEndOffsets(context.Background(), t.name)
		if err != nil {
			s.T.Fatal(err)
		}
		ends.Each(func(o kadm.ListedOffset) { t.ends[o.Partition] = o.Offset })
	}
}
