package demo

// Lines of text as Kafka records.

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	batchBytesMax    = 1 << 20   // what Kafka accepts by default
	lineBytesMax     = 1_000_000 // leaves space in a batch for its header
	bufferedBytesMax = 32 << 20  // reading waits while this much is unacknowledged
)

// produceLines sends each line as soon as it is read, and returns the number of acknowledged
// records. It stops at an invalid line, after delivering those before it.
func produceLines(ctx context.Context, client *kgo.Client, in io.Reader, separator string) (int, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var acked atomic.Int64
	var pending sync.WaitGroup
	err := readRecords(ctx, in, separator, func(line int, record *kgo.Record) {
		pending.Add(1)
		client.Produce(ctx, record, func(_ *kgo.Record, err error) {
			defer pending.Done()
			if err != nil {
				fail(fmt.Errorf("demo: Kafka did not acknowledge line %d: %w", line, err))
				return
			}
			acked.Add(1)
		})
	})
	pending.Wait()
	return int(acked.Load()), errors.Join(context.Cause(ctx), err)
}

// readRecords calls send for each line that is not blank, until ctx is done. A byte order mark
// selects the encoding. Without one, the bytes are passed unchanged.
func readRecords(ctx context.Context, in io.Reader, separator string, send func(line int, record *kgo.Record)) error {
	lines := bufio.NewScanner(transform.NewReader(in, unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, lineBytesMax)
	number := 0
	for ctx.Err() == nil && lines.Scan() {
		number++
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		record, ok := parseRecord(bytes.Clone(lines.Bytes()), separator)
		if !ok {
			return fmt.Errorf("demo: line %d has no key separator %q; it and the later lines were not sent", number, separator)
		}
		send(number, record)
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("demo: line %d exceeds 1 MB, Kafka's default limit; it and the later lines were not sent", number+1)
	case err != nil:
		return fmt.Errorf("demo: standard input: %w", err)
	}
	return nil
}

// parseRecord splits a line into key and value. It reports false if the separator is missing.
func parseRecord(line []byte, separator string) (*kgo.Record, bool) {
	if separator == "" {
		return kgo.SliceRecord(line), true
	}
	key, value, found := bytes.Cut(line, []byte(separator))
	if len(value) == 0 {
		value = nil // a tombstone
	}
	return kgo.KeySliceRecord(key, value), found
}
