package ingest

// Dead letters of earlier runs, whose records a rewind decides again.
//
// If such a record is rejected again, its dead letter is replaced. If it becomes a row, its dead
// letter is marked in nyala.replays, so that a replay does not write the row once more. Settings
// versions do not fence that table. A mark therefore waits until the ledger of the dead letters has
// passed its record, after which no new version can reject that record.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/offsets"
	"nyala/store/schema"
)

// RewoundOperation is the operation of a mark in nyala.replays. Such a mark has no row.
const RewoundOperation = "seek"

// reachedBefore returns the offset from which no earlier run has decided a record of the source.
func (o *owner) reachedBefore() int64 { return o.session.options.Host.EarlierRuns(o.source) }

// recallRewound reads the offsets of these dead letters, once per owner. It fails as await does.
func (w *worker) recallRewound(offset int64) error {
	if w.rewound != nil {
		return nil
	}
	w.rewound = offsetSet{}
	again := offsets.Range{First: offset, Next: w.reachedBefore()}
	if again.Empty() {
		return nil
	}
	return w.await(&convert.Rejection{Message: "waits to read its dead letters", Await: func(ctx context.Context) error {
		if err := w.session.options.Host.DeadLetters(ctx, w.source, again, w.rewound.add); err != nil {
			return fmt.Errorf("cannot read the partition's dead letters: %w", err)
		}
		return nil
	}}, offset)
}

// findRepaired returns the offsets of the rows of c that were dead letters, and makes
// sendDeadLetters wait for the ledger to pass them.
func (w *worker) findRepaired(c *chunk, records []*kgo.Record, left unplaced) (repaired []int64) {
	if len(w.rewound) == 0 {
		return nil
	}
	for i, offset := range c.offsets {
		row := uint32(i)
		if w.rewound.has(offset) && c.firstOfRecord(row) && !c.formers.has(row) &&
			!slices.Contains(left.rejected, row) && !slices.Contains(left.late, row) {
			repaired = append(repaired, offset)
			w.letters.skip(records[c.records[row]])
		}
	}
	if len(repaired) > 0 {
		w.letters.chunk.released = make(chan struct{})
	}
	return repaired
}

// markRepaired marks the dead letters at some offsets. parent waits for that.
func (w *worker) markRepaired(parent *chunk, repaired []int64) {
	if len(repaired) == 0 {
		return
	}
	c := newSystemChunk(schema.Replays())
	now := schema.Value{Int: time.Now().UnixMicro()}
	text := func(s string) schema.Value { return schema.Value{Bytes: []byte(s)} }
	for _, offset := range repaired {
		for i, v := range []schema.Value{
			{Bytes: w.source.Topic[:]}, {Int: int64(w.source.Partition)}, {Int: offset}, text(w.source.Connector), text(w.topic),
			text(w.session.options.Table), {Bytes: make([]byte, 16)}, {}, text(RewoundOperation), schema.Null, now, now, schema.Null,
		} {
			c.rows.Columns[i].AppendValue(v)
		}
	}
	c.offsets = repaired
	c.parent = parent
	c.owner = w.owner
	c.reachedWhenDecided = LetterWritten
	parent.pending.Add(1)
	c.pending.Store(1)
	w.sendSystem(c, schema.ReplaysTable)
	c.release(true)
}
