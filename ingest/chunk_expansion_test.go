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
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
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
			n := w.connector(func(o *Options) {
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

// A batch has the rows of its elements, each sent alone. In quadratic time, the last one would copy
// and hash 100 GB.
func TestLongCommonValuesAreTransformedOnce(t *testing.T) {
	const table = "id int64 key; db string null; k string null; doc json null"
	record := func(size int, elements string) *kgo.Record {
		long := strings.Repeat("x", size)
		return &kgo.Record{Key: []byte("k" + long),
			Value: []byte(`{"db":"` + long + `","doc":{"a":1,"b":"` + long + `"},"all":[` + elements + "]}")}
	}
	settings := func(where string, changes bool) Settings {
		s := Settings{Options: decode.Options{Rows: "all", Fields: map[string]string{"db": "$.db", "doc": "$.doc"},
			Add: map[string]string{"k": "key"}, Drop: []string{"$.doc.b"}, Changes: changes}}
		s.Transforms.Where, s.Transforms.Hash, s.Transforms.Secret = where, []string{"db", "k"}, "secret"
		return s
	}
	elements := []string{`{"id":1}`, `{"id":2}`, `{"id":3,"__deleted":true}`, `{"id":4}`}
	for _, where := range []string{"", "id != 1", "id != 2 and db > 'xx'", "id = 4 or k < 'kx'"} {
		for _, changes := range []bool{false, true} {
			var want []string
			for _, e := range elements {
				if row := convertedRows(t, table, settings(where, changes), record(200, e)); row[0] != '!' {
					want = append(want, row)
				}
			}
			got := convertedRows(t, table, settings(where, changes), record(200, strings.Join(elements, ",")))
			if got != strings.Join(want, "; ") || strings.Contains(got, "xx") {
				t.Errorf("where %q, changes %t: got %s, want %s", where, changes, got, want)
			}
		}
	}
	s := decodetest.Table(table)
	c, err := newConverter(new(settings("db > 'xx'", false)), s)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 1)
	if _, why := c.convert(record(1<<20, strings.Repeat(`{"id":1},`, 33_000)+`{"id":1}`), rows); why != nil || rows.Rows() != 33_001 {
		t.Errorf("got %d rows and %v", rows.Rows(), why)
	}
}
