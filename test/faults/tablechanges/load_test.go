//go:build external

package tablechanges

// The producer, which remembers every record for the model.

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

const (
	batchRecords  = 30
	batchInterval = 100 * time.Millisecond
)

// record is a produced record. Every third one replaces the row of an earlier one. Records with
// the same id share their day and their partition.
type record struct {
	id, seq   int
	fields    map[string]any // its JSON value
	partition int32
	offset    int64
}

// load produces records in the background. Only the test's goroutine calls its methods.
type load struct {
	*trial
	today   time.Time
	stop    chan struct{} // nil while paused
	running sync.WaitGroup

	// The producing goroutine owns these, except while the load is paused.
	client  *kgo.Client
	fields  func(record)
	records []record // indexed by seq
}

func startLoad(r *trial, fields func(record)) *load {
	l := &load{trial: r, today: time.Now().UTC(), fields: fields}
	l.connect(broker.Addr())
	l.resume()
	return l
}

// connect directs a paused load at a broker.
func (l *load) connect(addr string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics())
	rig.Check(l, err)
	l.client = client
	l.Cleanup(func() { l.pause(); client.Close() })
}

// resume continues a paused load, which then produces at least one batch.
func (l *load) resume() {
	stop := make(chan struct{})
	l.stop = stop
	l.running.Go(func() {
		for l.produce() {
			select {
			case <-stop:
				return
			case <-time.After(batchInterval):
			}
		}
	})
}

// pause stops the load, and returns all records. Kafka has acknowledged them.
func (l *load) pause() []record {
	if l.stop != nil {
		close(l.stop)
		l.running.Wait()
		l.stop = nil
	}
	return l.records
}

// setFields sets a function that edits the fields of each later record, and resumes the load. It
// returns the seq of the first such record.
func (l *load) setFields(fields func(record)) (from int) {
	from = len(l.pause())
	l.fields = fields
	l.resume()
	return from
}

// produce writes one batch, and reports whether that succeeded.
func (l *load) produce() bool {
	first := len(l.records)
	var batch []*kgo.Record
	for seq := first; seq < first+batchRecords; seq++ {
		id := seq
		if seq%3 == 2 {
			id = seq * 2 / 3
		}
		day := l.today.AddDate(0, 0, -10*(id%2)) // odd ids are ten days old
		rec := record{id: id, seq: seq, partition: int32(id % partitions),
			fields: map[string]any{"id": id, "day": day.Format(time.DateOnly), "seq": seq, "url": fmt.Sprint("/page/", seq%7)}}
		if l.fields != nil {
			l.fields(rec)
		}
		value, err := json.Marshal(rec.fields)
		if err != nil {
			l.Error(err)
			return false
		}
		l.records, batch = append(l.records, rec), append(batch, &kgo.Record{Topic: l.topic, Partition: rec.partition, Value: value})
	}
	err := l.client.ProduceSync(l.Context(), batch...).FirstErr()
	if err != nil && l.Context().Err() == nil {
		l.Error(err)
	}
	for i, produced := range batch {
		l.records[first+i].offset = produced.Offset
	}
	return err == nil
}
