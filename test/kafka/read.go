package kafka

// Reads committed records, and verifies every byte.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
)

// Read visits the committed records of a topic that was produced from seed, each with its event
// number. It reads each partition from an offset (the beginning if from is nil) to its current end.
// A record that differs from its event in any byte is an error.
func Read(ctx context.Context, addr, topic string, seed uint64, from []int64, visit func(partition int32, r Record, n int64) error) error {
	at, ends, err := bounds(ctx, addr, topic, from)
	if err != nil || len(at) == 0 {
		return err
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(addr),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: at}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // so that the end is reached
	)
	if err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	defer client.Close()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("kafka: reading %s: %w", topic, err)
		}
		for it := fetches.RecordIter(); !it.Done(); {
			r := it.Next()
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			if r.Attrs.IsControl() {
				continue
			}
			n, hash, err := identify(seed, r.Value)
			if err == nil {
				err = visit(r.Partition, Record{r.Offset, hash}, n)
			}
			if err != nil {
				return fmt.Errorf("kafka: %s/%d: offset %d: %w", topic, r.Partition, r.Offset, err)
			}
		}
	}
	return nil
}

// AwaitMarkers waits until every transaction in a topic has its marker, and returns the end offsets.
// A broker acknowledges a commit or an abort before it writes the markers. Until then, the last
// transaction is invisible, and the ends are one offset short.
func AwaitMarkers(ctx context.Context, addr, topic string) (kadm.ListedOffsets, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	defer client.Close()
	for admin := kadm.NewClient(client); ; {
		stable, stableErr := admin.ListCommittedOffsets(ctx, topic)
		ends, endsErr := admin.ListEndOffsets(ctx, topic)
		err := errors.Join(stableErr, stable.Error(), endsErr, ends.Error())
		ends.Each(func(end kadm.ListedOffset) {
			if at, _ := stable.Lookup(topic, end.Partition); at.Offset != end.Offset {
				err = errors.Join(err, fmt.Errorf("partition %d is stable at %d, and ends at %d", end.Partition, at.Offset, end.Offset))
			}
		})
		if err == nil {
			return ends, nil
		}
		if !wait.Sleep(ctx, pollInterval) {
			return nil, fmt.Errorf("kafka: markers of %s: %w: %w", topic, ctx.Err(), err)
		}
	}
}

// bounds returns where reading starts and ends. It omits partitions with nothing to read.
func bounds(ctx context.Context, addr, topic string, from []int64) (at map[int32]kgo.Offset, ends map[int32]int64, err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return nil, nil, fmt.Errorf("kafka: %w", err)
	}
	defer client.Close()
	first, err := kadm.NewClient(client).ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, nil, fmt.Errorf("kafka: start offsets of %s: %w", topic, err)
	}
	last, err := kadm.NewClient(client).ListCommittedOffsets(ctx, topic)
	if err != nil {
		return nil, nil, fmt.Errorf("kafka: end offsets of %s: %w", topic, err)
	}
	at, ends = map[int32]kgo.Offset{}, map[int32]int64{}
	for p, o := range last[topic] {
		begin, _ := first.Lookup(topic, p)
		if o.Err != nil || begin.Err != nil {
			return nil, nil, fmt.Errorf("kafka: bounds of %s/%d: %v, %w", topic, p, begin.Err, o.Err)
		}
		if int(p) < len(from) {
			begin.Offset = max(begin.Offset, from[p])
		}
		if begin.Offset < o.Offset {
			at[p], ends[p] = kgo.NewOffset().At(begin.Offset), o.Offset
		}
	}
	return at, ends, nil
}

// identify returns which event of a seed a record contains.
func identify(seed uint64, value []byte) (n int64, hash uint64, err error) {
	_, text, _ := bytes.Cut(value, []byte(`"event_id"`))
	text, _, _ = bytes.Cut(text, []byte(","))
	text = bytes.Trim(text, ": \t\r\n")
	if n, err = strconv.ParseInt(string(text), 10, 64); err != nil {
		return 0, 0, fmt.Errorf("no event: %s: %w", value, err)
	}
	e := EventAt(seed, n)
	if want := e.AppendJSON(make([]byte, 0, 256)); !bytes.Equal(want, value) {
		return 0, 0, fmt.Errorf("got %s, want %s", value, want)
	}
	return n, e.Hash(), nil
}
