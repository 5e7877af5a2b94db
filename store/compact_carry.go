package store

// Carries the deletions of a compaction's inputs over to its outputs.

import (
	"cmp"
	"context"
	"fmt"

	"nyala/store/internal/deletion"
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
		d.compacting = on
		d.late = nil
	}
}

// byPosition is the pass over the keys.
func (c *carry) byPosition(ctx context.Context, horizon Timestamp) error {
	live := rowsOf(c.inputs) - filesOf(c.inputs).DeadRows
	if len(c.outputs) == 0 || live == rowsOf(c.outputs) { // the outputs have no dead row
		return nil
	}

	// With the compaction's horizon, Order visits exactly the rows of the outputs, in their order.
	// So counting them yields each row's new position, without a lookup.
	in, err := openInputs(c.inputs, horizon)
	if err != nil {
		return err
	}
	stored := make([]chunkTimes, len(c.inputs))
	loadedChunk := make([]uint32, len(c.inputs)) // plus one, or 0
	unfilled := c.outputs
	outputRow := uint32(0)
	visited := int64(0)
	err = rowset.Order(ctx, in.inputs, func(input int, inputRow uint32) error {
		visited++
		if len(unfilled) == 0 {
			return nil
		}

		// Each input's rows ascend, so one chunk of delete times for each input is enough.
		source := c.inputs[input]
		output := unfilled[0]
		if chunk := inputRow / chunkRows; loadedChunk[input] != chunk+1 && len(source.Runs) > 0 {
			if err := stored[input].load(source, 0, chunk); err != nil {
				return err
			}
			loadedChunk[input] = chunk + 1
		}

		// A deletion stays in its form: a manifest must not get one that is later than its
		// timestamp. A recent truncation is left to finish, which records it once for all rows.
		if at := stored[input].at(inputRow); at != 0 {
			c.job.add(outputRow, at)
		} else if at := source.Recent.At(inputRow); at != 0 && at != c.truncation(source) {
			output.Recent.Set(outputRow, at)
		}

		outputRow++
		if uint64(outputRow) == output.Rows {
			if runs := c.job.endRun(nil); runs != nil {
				c.job.changed[output] = runs
			}
			unfilled = unfilled[1:]
			outputRow = 0
		}
		return nil
	})

	// If the counts differ, the positions were wrong, and the deletions may have hit other rows.
	if err = cmp.Or(in.err(), err); err == nil && visited != rowsOf(c.outputs) {
		err = fmt.Errorf("store: tablet %d: compaction %d: got %d rows, want %d: %w", c.tablet.spec.ID, c.job.id, visited,
			rowsOf(c.outputs), rowset.ErrCorrupt)
	}
	return err
}

// truncation returns the time at which an input was truncated, if that is after the manifest, and
// otherwise EndOfTime. All rows of all inputs are older, so it applies to all outputs.
func (c *carry) truncation(d *diskRowSet) Timestamp {
	if at := d.Recent.TruncatedAt(); at > c.job.upTo {
		return at
	}
	return deletion.EndOfTime
}

// takeLate returns the deletions since its last call. The caller holds turn.
func (c *carry) takeLate() (late []lateDeletion) {
	for _, d := range c.inputs {
		late = append(late, d.late...)
		d.late = nil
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
				d.Recent.Set(row, k.at)
			}
		}
	}
	return nil
}

// finish carries the last deletions over. The caller holds turn.
func (c *carry) finish() error {
	err := c.byKey(c.takeLate())
	truncated := deletion.EndOfTime
	for _, d := range c.inputs {
		truncated = min(truncated, c.truncation(d))
	}
	for _, d := range c.outputs {
		if truncated != deletion.EndOfTime && d.hasLiveRows() { // after the deletions by key, which happened earlier
			d.Recent.Truncate(truncated)
		}
	}
	return err
}
