package ingest

// Records that cannot be decided yet.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/store/batch"
)

// await waits until the record at an offset can be converted again, and tells the status why. The
// worker holds no chunk meanwhile, so a stop or a revocation does not wait. It fails if the context
// is done or the owner must begin again: newer settings may not need what is waited for.
func (w *worker) await(why *refusal, offset int64) error {
	w.mu.Lock()
	w.mu.rangeWait, w.mu.rangeWaitSince = why.message, time.Now()
	w.mu.Unlock()
	defer w.setRangeWait("")
	logged := why.message == "" // setRangeWait logs then
	return retry(w.ctx, func() error {
		err := why.await(w.ctx)
		if err == nil || w.ctx.Err() != nil {
			return err
		}
		w.setRangeWait(err.Error())
		if !logged {
			logged = true
			w.session.options.Logger.Warn("partition waits", "topic", w.topic, "partition", w.source.Partition, "offset", offset, "reason", err.Error())
		}
		if again := w.useSettingsAt(w.layout, offset); errors.Is(again, errBeginAgain) {
			return again
		}
		return err
	}, errBeginAgain)
}

// giveBack takes records out of a chunk's account. They come again with a later chunk.
func (w *worker) giveBack(c *chunk, records []*kgo.Record) {
	var bytes int64
	for _, r := range records {
		bytes += recordBytes(r)
	}
	c.bytes -= bytes
	w.session.options.Release(bytes)
	w.counters.recentCounts.countRecords(-len(records))
}

// commandPatience is how long a record is waited for while a person waits for the answer.
const commandPatience = 20 * time.Second

// convertWaiting is convert for `nyala verify` and the replay of dead letters. It fails if a record
// cannot be decided for some time.
func (d *converter) convertWaiting(ctx context.Context, r *kgo.Record, rows *batch.Builder) (batch.Op, *refusal, error) {
	for {
		op, why := d.convert(r, rows)
		if why == nil || why.await == nil {
			return op, why, nil
		}
		if err := awaitBriefly(ctx, why); err != nil {
			return 0, nil, fmt.Errorf("ingest: %s/%d: offset %d %w", r.Topic, r.Partition, r.Offset, err)
		}
	}
}

func awaitBriefly(ctx context.Context, why *refusal) error {
	ctx, cancel := context.WithTimeout(ctx, commandPatience)
	defer cancel()
	var first error // the last one may only say that the time is over
	if retry(ctx, func() error {
		err := why.await(ctx)
		first = cmp.Or(first, err)
		return err
	}) != nil {
		return first
	}
	return nil
}
