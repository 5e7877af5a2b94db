package read_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
)

// Conditions that tablets cannot evaluate work on all nodes, in any order, and for a count.
func TestConditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 1, 5) // one replica: most rows come from other nodes
		c.StartAll()
		c.Produce(0, 700)
		c.Await("n1", 700)
		for _, test := range []struct {
			where string
			want  func(id int64) bool
		}{
			{"tenant = 3 or id < 10", func(id int64) bool { return id%7 == 3 || id < 10 }},
			{"not (TENANT in (1, 2) or text like '%9') and id != 5", func(id int64) bool {
				return id%7 != 1 && id%7 != 2 && id%10 != 9 &&
					id != 5
			}},
			{"text = 'event 12' or text is null", func(id int64) bool { return id == 12 }},
			{"tenant = 8 or tenant > 1000000000000", func(int64) bool { return false }},
		} {
			want := int64(0)
			for id := range int64(700) {
				if test.want(id) {
					want++
				}
			}
			for _, r := range []query.Request{{Columns: []string{"id"}}, {Columns: []string{"id"}, Order: query.OrderKey},
				{Columns: []string{"id"}, Order: query.OrderKey, Limit: 150}, {Count: true}} {
				r.Where = []string{test.where}
				in, err := c.Nodes["n2"].Reader.Rows(t.Context(), "events", r)
				if err != nil {
					t.Fatal(err)
				}
				got := int64(0)
				err = read.Each(in.Stream, func(b *batch.Batch) error {
					got += int64(b.Rows)
					for i := range b.Rows {
						if !r.Count && !test.want(b.Columns[0].Int(i)) {
							t.Errorf("%s: got id %d", test.where, b.Columns[0].Int(i))
						}
					}
					return nil
				})
				most := want
				if r.Limit > 0 {
					most = min(want, r.Limit)
				}
				if err := errors.Join(err, in.Stream.Close()); err != nil || got != most {
					t.Errorf("%s, %+v: got %d rows, %v, want %d", test.where, r, got, err, most)
				}
			}
		}
		_, err := c.Nodes["n3"].Reader.Rows(t.Context(), "events", query.Request{At: time.Now().Add(-time.Hour).UnixMicro()})
		if err == nil || !strings.Contains(err.Error(), "the oldest possible time is 2000-01-01T00:00:") {
			t.Errorf("before the table was created: got %v", err)
		}
		c.StopAll()
	})
}

// A read since another one has the rows that were written between them, from all nodes.
func TestReadSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 1, 6)
		c.StartAll()
		c.Produce(0, 500)
		c.Await("n1", 500)
		last := int64(0)
		for _, want := range []int64{500, 0, 70} {
			if want == 70 {
				c.Produce(480, 550) // 20 of them again
				c.Await("n2", 550)
			}
			in, err := c.Nodes["n2"].Reader.Rows(t.Context(), "events", query.Request{Columns: []string{"id"}, Since: last})
			if err != nil {
				t.Fatal(err)
			}
			got := int64(0)
			err = read.Each(in.Stream, func(b *batch.Batch) error { got += int64(b.Rows); return nil })
			if err := errors.Join(err, in.Stream.Close()); err != nil || got != want {
				t.Errorf("since %d: got %d rows, %v, want %d", last, got, err, want)
			}
			last = in.Timestamp
		}
		c.StopAll()
	})
}
