package store

// Carries the deletions of a compaction's inputs over to its outputs.

import (
	"cmp"
	"context"
	"fmt"

	"nyala/store/rowset"
)

// carry moves deletions to the outputs of a compaction. Inputs and outputs have the same rows in the
// same order, except for the dropped ones, so one pass over the keys moves those that exist.
// Deletions from runs go to new runs, and recent ones stay in memory. Concurrent ones follow by key.
type carry struct {
	tablet          *Tablet
	inputs, outputs []*diskRowSet
	job             *deletionJob
}

// lateDeletion is a row that was deleted while a compaction was carrying over its rowset's
// deletions. The key identifies the row in the outputs, because only one version of a key
// was alive.
type lateDeletion struct {
	key []byte
	at  Timestamp
}

// track starts or stops recording the rows of the inputs that Apply deletes.
func (c *carry) track(on bool) {
	c.tablet.lockTurn()
	defer c.tablet.unlockTurn()
	for _, d := range c.inputs {
		d.compacting, d.late = on, nil
	}
}

// byPosition is the pass over the keys.
func (c *carry) byPosition(ctx context.Context, horizon Timestamp) error {
	live := rowsOf(c.inputs) - filesOf(c.inputs).DeadRows
	if len(c.outputs) == 0 || live == rowsOf(c.outputs) { // the outputs have no dead row
		return nil
	}
	in, err := openInputs(c.inputs, horizon)
	if err != nil {
		return err
	}
	stored, loaded := make([]chunkTimes, len(c.inputs)), make([]uint32, len(c.inputs))
	left, row, rows := c.outputs, uint32(0), int64(0)
	err = rowset.Order(ctx, in.inputs, func(input int, from uint32) error {
		rows++
		if len(left) == 0 {
			return nil
		}
		d, to := c.inputs[input], left[0]
		if chunk := from / chunkRows; loaded[input] != chunk+1 && len(d.runs) > 0 {
			if err := stored[input].load(d, 0, chunk); err != nil {
				return err
			}
			loaded[input] = chunk + 1
		}
		if at := stored[input].at(from); at != 0 {
			c.job.add(row, at)
		} else if at := d.recent.at(from); at != 0 && at != c.truncation(d) {
			to.recent.set(row, at)
		}
		row++
		if uint64(row) == to.rows {
			if runs := c.job.endRun(nil); runs != nil {
				c.job.changed[to] = runs
			}
			left, row = left[1:], 0
		}
		return nil
	})
	if err = cmp.Or(in.err(), err); err == nil && rows != rowsOf(c.outputs) {
		err = fmt.Errorf("store: tablet %d: compaction %d: got %d rows, want %d: %w", c.tablet.spec.ID, c.job.id, rows, rowsOf(c.outputs),
			rowset.ErrCorrupt)
	}
	return err
}

// truncation returns the time at which an input was truncated, if that is after the manifest, and
// otherwise endOfTime. All rows of all inputs are older, so it applies to all outputs.
func (c *carry) truncation(d *diskRowSet) Timestamp {
	if at := d.recent.truncated.Load(); at > c.job.upTo {
		return at
	}
	return endOfTime
}

// takeLate returns the deletions since its last call. The caller holds turn.
func (c *carry) takeLate() (late []lateDeletion) {
	for _, d := range c.inputs {
		late, d.late = append(late, d.late...), nil
	}
	return late
}

// byKey marks the live row of each key as deleted, unless it is already marked. The versions of a key
// may span outputs.
func (c *carry) byKey(late []lateDeletion) error {
	for _, k := range late {
		for _, d := range c.outputs {
			if row, alive, err := d.liveRow(k.key); err != nil {
				return err
			} else if alive {
				d.recent.set(row, k.at)
			}
		}
	}
	return nil
}

// finish carries the last deletions over. The caller holds turn.
func (c *carry) finish() error {
	err := c.byKey(c.takeLate())
	truncated := endOfTime
	for _, d := range c.inputs {
		truncated = min(truncated, c.truncation(d))
	}
	for _, d := range c.outputs {
		if truncated != endOfTime && d.hasLiveRows() { // after the deletions by key, which happened earlier
			d.recent.truncate(truncated)
		}
	}
	return err
}
