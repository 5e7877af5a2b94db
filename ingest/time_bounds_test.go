package ingest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// timeTable is keyed by (at, id) and partitioned by the day of at.
func timeTable() *schema.Schema {
	return &schema.Schema{Version: 1, Key: []int{0, 1}, Hash: []int{1}, Buckets: 1, Range: &schema.Range{Column: 0, Every: microsPerDay},
		Columns: []schema.Column{
			{ID: 1, Name: "at", Type: schema.Type{Kind: schema.Timestamp}},
			{ID: 2, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		}}
}

// boundedSettings returns settings for times in milliseconds, with bounds of ten years and one year.
func boundedSettings() Settings {
	return Settings{Options: decode.Options{TimestampUnit: decode.Milliseconds}, Past: 3650 * microsPerDay, Future: 366 * microsPerDay}
}

// TestWrongUnit mixes seconds and microseconds from another producer into a topic of milliseconds.
// They become dead letters, create no range, and block nothing.
func TestWrongUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.addTable("events", timeTable(), 0, 0)
		n := w.connector(func(o *setup) { o.Settings = boundedSettings() })
		now := time.Now()
		for i := range 300 {
			at := []int64{now.UnixMilli(), now.Unix(), now.UnixMicro()}[i%3]
			w.produceRecords(&kgo.Record{Topic: "app", Value: fmt.Appendf(nil, `{"at":%d,"id":%d}`, at+int64(i), i)})
		}
		w.checkpointed(map[int32]int64{0: 300})
		w.noProblems()
		if l, _ := w.Layout("events"); len(l.Ranges) != 1 || len(w.rows("events")) != 100 {
			t.Errorf("%d rows in %d ranges, want 100 in one", len(w.rows("events")), len(l.Ranges))
		}
		letters := n.Status().Counters.DeadLetters
		if letters[Letter{"route", "too_old"}] != 100 || letters[Letter{"decode", "out_of_range"}] != 100 {
			t.Errorf("dead letters %v, want 100 too old and 100 after the year 9999", letters)
		}
	})
}
