package simulation

import (
	"context"
	"fmt"
	"maps"
	"time"

	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
)

// checkAggregates expects a node's aggregates at a snapshot's instant to equal those of its rows. It
// draws no random numbers. A failed read is returned, and a wrong result ends the test.
//
// The first read finds what the cache has of other instants, and the third what it has of this one.
func (s *simulation) checkAggregates(id string, old snapshot, limit time.Duration) (err error) {
	for i := 0; i < 3 && err == nil; i++ {
		err = s.checkAggregatesOnce(id, old, limit)
	}
	return err
}

func (s *simulation) checkAggregatesOnce(id string, old snapshot, limit time.Duration) error {
	type group struct{ count, sum, last, lastOffset int64 }
	want, got := map[int64]group{}, map[int64]group{}
	for key, r := range old.rows {
		if r.partition == 0 && r.offset < 10 {
			continue
		}
		g := want[int64(r.partition)]
		if g.count == 0 || r.offset > g.lastOffset || r.offset == g.lastOffset && key > g.last {
			g.last, g.lastOffset = key, r.offset
		}
		g.count, g.sum = g.count+1, g.sum+r.offset
		want[int64(r.partition)] = g
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	in, err := s.Nodes[id].Reader.Rows(ctx, old.table, query.Request{
		At: old.at, Where: []string{"kafka_partition != 0 or kafka_offset >= 10"},
		GroupBy: []string{"kafka_partition"}, Aggregate: []string{"count,sum(kafka_offset),last(id,kafka_offset),max(kafka_offset)"},
	})
	if err != nil {
		return fmt.Errorf("aggregates: %w", err)
	}
	defer in.Stream.Close()
	err = read.Each(in.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			at := func(column int) int64 { return b.Columns[column].Value(i).Int }
			got[at(0)] = group{at(1), at(2), at(3), at(4)}
		}
		return nil
	})
	if err == nil && !maps.Equal(got, want) {
		s.T.Fatalf("aggregates of %s at %d on %s: got %v, want %v from the rows on %s", old.table, old.at, id, got, want, old.from)
	}
	return err
}
