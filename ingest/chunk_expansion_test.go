package ingest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Small records become 100 rows of 10 kB. While the tablets are stalled, all decoded rows are charged.
func TestExpandedRowsAreReservedFirst(t *testing.T) {
	const rows, size = 100, 10_000
	long := strings.Repeat("x", size)
	for _, source := range []string{"batch", "constant", "default"} {
		synctest.Test(t, func(t *testing.T) {
			w, s := newWorld(t, map[string]int32{"app": 1}), eventTable()
			var events []string
			for id := range rows {
				events = append(events, fmt.Sprintf(`{"tenant":0,"id":%d}`, id))
			}
			text, perRecord := &s.Columns[2], int64(1)
			if source == "batch" {
				events, perRecord = []string{`{"long":"` + long + `","all":[` + strings.Join(events, ",") + "]}"}, rows
			} else if source == "default" {
				text.Default = &schema.Value{Bytes: []byte(long)}
			}
			w.addTable("events", s, -everything, everything)
			var records []*kgo.Record
			for _, e := range events {
				records = append(records, &kgo.Record{Topic: "app", Value: []byte(e)})
			}
			w.produceRecords(records...)
			w.setWrite(func(uint64, int) writeFault { return writeFails })
			var held atomic.Int64
			n := w.connector(func(o *setup) {
				o.Acquire = func(_ context.Context, n int64) error { held.Add(n); return nil }
				o.Release = func(n int64) { held.Add(-n) }
				if source == "batch" {
					o.Rows, o.Fields = "all", map[string]string{text.Name: "$.long"}
				} else if source == "constant" {
					o.Add[text.Name] = decode.ConstantPrefix + long
				}
			})
			time.Sleep(time.Minute)
			if decoded := n.partition(0).Position * perRecord * size; decoded == 0 || held.Load() < decoded-2*freeExpansion {
				t.Errorf("%s: %d bytes are decoded, and %d charged", source, decoded, held.Load())
			}
			w.setWrite(nil)
			w.checkpointed(map[int32]int64{0: int64(len(records))})
			w.awaitRows(rows)
			if held.Load() != 0 {
				t.Errorf("%s: %d bytes stay charged", source, held.Load())
			}
		})
	}
}
