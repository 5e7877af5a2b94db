//go:build external

package etl

// The producer, and its journal of what has reached Kafka when.

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

// key is the primary key of an event.
type key struct {
	ID   int64 `json:"id"`
	Time int64 `json:"event_time"` // in microseconds since 1970
}

// change is a record that inserts, updates or deletes an event.
type change struct {
	key
	Amount  int64  `json:"amount"`
	Payload string `json:"payload"`

	deletes bool
}

// put returns a change with a payload that does not compress below a size.
func put(k key, payloadBytes int) change {
	payload := make([]byte, payloadBytes)
	rand.Read(payload)
	text := base64.StdEncoding.EncodeToString(payload)
	return change{key: k, Amount: k.ID + int64(crc32.ChecksumIEEE([]byte(text))), Payload: text}
}

// remove returns a tombstone.
func remove(k key) change { return change{key: k, deletes: true} }

// entry is a line of the journal.
type entry struct {
	key
	Amount       int64 `json:"amount"`
	Deletes      bool  `json:"deletes"`
	Offset       int64 `json:"kafka_offset"`
	Acknowledged int64 `json:"acknowledged"` // in microseconds since 1970
}

// producer writes one topic. One goroutine at a time may send, while others call saveJournal.
type producer struct {
	topic  string
	client *kgo.Client
	nextID int64

	mu struct {
		sync.Mutex
		journal []byte // lines of JSON
	}
}

func newProducer(t *testing.T, broker, topic string) *producer {
	return &producer{topic: topic, client: rig.KafkaClient(t, broker)}
}

// newEvents returns events with new ids, a microsecond apart.
func (p *producer) newEvents(count int, from time.Time, payloadBytes int) (events []change) {
	for i := range int64(count) {
		events = append(events, put(key{ID: p.nextID, Time: from.UnixMicro() + i}, payloadBytes))
		p.nextID++
	}
	return events
}

// send returns when Kafka has acknowledged the changes.
func (p *producer) send(ctx context.Context, changes []change) error {
	return p.sendWith(ctx, p.client, changes)
}

func (p *producer) sendWith(ctx context.Context, client *kgo.Client, changes []change) error {
	records := make([]*kgo.Record, len(changes))
	for i, c := range changes {
		records[i] = &kgo.Record{Topic: p.topic, Key: rig.Must(json.Marshal(c.key))}
		if !c.deletes {
			records[i].Value = rig.Must(json.Marshal(c))
		}
	}

	// With the lock, no reader of the journal misses a record that Kafka has.
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("produce to %s: %w", p.topic, err)
	}

	now := time.Now().UnixMicro()
	for i, c := range changes {
		line := entry{key: c.key, Amount: c.Amount, Deletes: c.deletes, Offset: records[i].Offset, Acknowledged: now}
		p.mu.journal = fmt.Appendf(p.mu.journal, "%s\n", rig.Must(json.Marshal(line)))
	}
	return nil
}

// saveJournal returns a file with all records so far.
func (p *producer) saveJournal(t *testing.T) string {
	p.mu.Lock()
	journal := p.mu.journal
	p.mu.Unlock()

	name := filepath.Join(t.TempDir(), "journal.ndjson")
	rig.Check(t, os.WriteFile(name, journal, 0o600))
	return name
}
