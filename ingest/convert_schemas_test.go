package ingest

import (
	"context"
	"encoding/binary"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/registry"
	"nyala/offsets"
	"nyala/store/schema"
	"nyala/tools/fakeregistry"
)

const avroEventSchema = `{"type":"record","name":"E","fields":[{"name":"tenant","type":"int"},{"name":"id","type":"long"},{"name":"text","type":"string"}]}`

// avroWorld is a world of one partition, and a registry that has schema 1.
type avroWorld struct {
	*world
	registry *fakeregistry.Registry
	produced int
}

func newAvroWorld(t *testing.T) *avroWorld {
	w := newWorld(t, map[string]int32{"app": 1})
	l, err := w.net.Listen("tcp", "127.0.0.1:8081")
	if err != nil {
		t.Fatal(err)
	}
	r := fakeregistry.Serve(l)
	t.Cleanup(r.Close)
	r.Add(1, avroEventSchema)
	return &avroWorld{world: w, registry: r}
}

func (w *avroWorld) start() *node {
	client, err := registry.New(registry.Options{URL: "http://127.0.0.1:8081", Dial: w.dial})
	if err != nil {
		w.t.Fatal(err)
	}
	return w.connector(func(o *setup) { o.Format, o.Kafka.Registry, o.UnknownSchemas = "avro", client, w.unknownSchemas })
}

func (w *avroWorld) unknownSchemas(_ context.Context, _ offsets.Source, _ offsets.Range, visit func(int64)) error {
	for _, letter := range w.rows(schema.DeadLettersTable) {
		offset, err := strconv.ParseInt(strings.Split(letter, "|")[letterOffset], 10, 64)
		if err == nil && strings.Contains(letter, UnknownSchemaPrefix) {
			visit(offset)
		}
	}
	return nil
}

// send produces the next n events with a schema's id.
func (w *avroWorld) send(id byte, n int) {
	var records []*kgo.Record
	for range n {
		text := "t" + strconv.Itoa(w.produced)
		value := binary.AppendVarint([]byte{0, 0, 0, 0, id, 0}, int64(w.produced))
		records = append(records, &kgo.Record{Topic: "app", Value: append(append(value, byte(2*len(text))), text...)})
		w.produced++
	}
	w.produceRecords(records...)
}

// decided waits for all records. Those at the given offsets must be dead letters, and the others
// rows.
func (w *avroWorld) decided(letters ...int) {
	w.t.Helper()
	w.checkpointed(map[int32]int64{0: int64(w.produced)})
	want := ids(w.produced)
	for _, offset := range letters {
		want[offset] = -1
	}
	w.exactlyOnce(map[int32][]int{0: want})
	if got := w.rows(schema.DeadLettersTable); len(got) != len(letters) {
		w.t.Errorf("got dead letters %q, want those of %v", got, letters)
	}
}

func (w *avroWorld) failWrites(table string) {
	w.setWrite(func(id uint64, _ int) writeFault {
		if w.mu.tablets[id].table == table {
			return writeFails
		}
		return writeWorks
	})
}

func TestRegistryIsWaitedFor(t *testing.T) {
	for _, failure := range []int{fakeregistry.Hangs, 401, 404, 503} {
		synctest.Test(t, func(t *testing.T) {
			w := newAvroWorld(t)
			w.registry.Add(2, avroEventSchema)
			n := w.start()
			w.send(1, 10)
			w.decided()
			w.registry.Fail(failure)
			w.send(1, 10)
			w.send(2, 10)
			time.Sleep(time.Minute)
			if p := n.partition(0); !p.Held || p.Checkpoint != 20 ||
				!strings.Contains(p.Reason, "waits for schema 2: schema registry http://127.0.0.1:8081") {
				t.Errorf("failure %d: got %+v", failure, p)
			}
			began := time.Now() // on the bubble's clock
			n.stop()
			if time.Since(began) > time.Second || w.mu.held != 0 {
				t.Errorf("the stop took %s, and left %d bytes held", time.Since(began), w.mu.held)
			}
			n = w.start()
			time.Sleep(time.Minute)
			w.registry.Fail(fakeregistry.Works)
			w.decided()
			if p, s := n.partition(0), n.Status(); p.Held || p.QueuedBytes != 0 || s.Counters.Records != 10 || s.Counters.Restarts != 0 {
				t.Errorf("got %+v, %+v", p, s.Counters)
			}
		})
	}
}

// The schema is registered between a crash and the second read of its record.
func TestUnknownSchemaAcrossACrash(t *testing.T) {
	for stuck, letters := range map[string][]int{schema.DeadLettersTable: nil, "events": {20}} {
		t.Run(stuck+" is not written", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newAvroWorld(t)
				w.failWrites(stuck)
				w.send(1, 20)
				w.send(2, 1)
				w.send(1, 50)
				n := w.start()
				time.Sleep(time.Minute)
				n.crash()
				w.registry.Add(2, avroEventSchema)
				w.setWrite(nil)
				w.send(2, 5)
				w.start()
				w.decided(letters...)
			})
		})
	}
}

func TestUnknownSchemaIsRequestedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newAvroWorld(t)
		w.start()
		w.send(2, 1)
		w.decided(0)
		w.send(2, 3)
		time.Sleep(2500 * time.Millisecond) // a registry server may lag for twice as long
		w.registry.Add(2, avroEventSchema)
		w.decided(0)
	})
}

// Records of a few bytes expand to 500 kB of JSON each. While the tablets are stalled, only one is
// decoded.
func TestSchemaThatExpandsRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newAvroWorld(t)
		s := eventTable()
		s.Columns[2].Type.Kind = schema.JSON
		w.addTable("events", s, -everything, everything)
		w.registry.Add(2, strings.Replace(avroEventSchema, `"string"`, `{"type":"array","items":"null"}`, 1))
		for id := range byte(10) {
			w.produceRecords(&kgo.Record{Topic: "app", Value: append(binary.AppendVarint([]byte{0, 0, 0, 0, 2, 0, 2 * id}, 100_000), 0)})
		}
		w.failWrites("events")
		n := w.start()
		time.Sleep(time.Minute)
		if p := n.partition(0); p.Position != 1 {
			t.Errorf("%d records are decoded, want 1", p.Position)
		}
		w.setWrite(nil)
		w.checkpointed(map[int32]int64{0: 10})
		w.awaitRows(10)
		w.noProblems()
	})
}
