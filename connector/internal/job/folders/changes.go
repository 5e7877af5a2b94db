package folders

// Finds the periods whose rows have changed since the last run.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/read/query"
	"nyala/store/batch"
)

// counts has the number of a tablet's rows in each period.
type counts struct {
	Low  int64    `json:"low"` // of the tablet's range
	Rows byPeriod `json:"rows,omitempty"`
}

// byPeriod has a number for the start of each period. It omits zeros.
type byPeriod map[int64]int64

func (n byPeriod) total() (sum int64) {
	for _, count := range n {
		sum += count
	}
	return sum
}

// add adds a multiple of other.
func (n byPeriod) add(other byPeriod, factor int64) {
	for start, count := range other {
		n[start] += factor * count
	}
}

// findChanges brings the counts up to the snapshot, and marks the folders that have changed.
func (r *round) findChanges(ctx context.Context) error {
	x := r.index
	written, growth := byPeriod{}, byPeriod{}
	counted := map[uint64]*counts{}

	for _, t := range r.tablets {
		before := x.Tablets[t.ID]
		if before != nil && t.Last != 0 && t.Last <= x.Checked {
			counted[t.ID] = before
			continue
		}

		now, fresh, err := r.countAgain(ctx, t, before)
		if err != nil {
			return err
		}
		counted[t.ID] = &counts{Low: t.Low, Rows: now}
		written.add(fresh, 1)
		growth.add(now, 1)
		if before != nil {
			growth.add(before.Rows, -1)
		}

		// Without a new index, each later run would open the tablet again if it sleeps.
		r.mustSave = r.mustSave || before == nil || t.Last != 0
	}

	for id, before := range x.Tablets {
		if counted[id] != nil {
			continue
		}
		if err := r.addVanished(growth, before); err != nil {
			return err
		}
	}

	x.Tablets = counted
	x.Checked = r.snapshot.Timestamp
	r.markChanges(written, growth)
	return nil
}

// addVanished subtracts the rows of a tablet that was replaced. Those of a dropped range stay in their
// folders.
func (r *round) addVanished(growth byPeriod, vanished *counts) error {
	// A definition cannot have such a retain and this export at once, but it can have one after the other.
	dropsByOtherColumn := r.snapshot.KeptFrom != "" && !r.isRangedBy()
	if dropsByOtherColumn && !r.isRebuilt && len(vanished.Rows) > 0 {
		return fmt.Errorf("the table has dropped ranges of another column than by, whose rows the folders would lose: %s", startOver)
	}

	if vanished.Low >= r.index.KeptFrom {
		growth.add(vanished.Rows, -1)
	}
	r.mustSave = true
	return nil
}

// markChanges marks the folders of the periods in which rows were written, or whose number of rows has
// changed.
func (r *round) markChanges(written, growth byPeriod) {
	// A rebuild writes each row again, so only the numbers show what has changed meanwhile. It outdates
	// all folders anyway.
	if r.isRebuilt {
		clear(written)
	}

	for start, grown := range growth {
		// An update looks like an insert and a delete, so this is a lower bound.
		changes := max(written[start], written[start]-grown, grown)
		if changes == 0 {
			continue
		}

		r.mustSave = true
		if f := r.index.Folders[start]; f != nil {
			f.Lacks += changes
			f.noteChange(r.snapshot.Timestamp)
		} else {
			r.countBeforeStart(start, changes)
		}
	}
}

// countAgain returns the rows of a tablet, and those of them that were written since the last count.
// before is nil if there was none.
func (r *round) countAgain(ctx context.Context, t tablet, before *counts) (now, fresh byPeriod, err error) {
	if before == nil {
		now, err = r.countByPeriod(ctx, t, 0)
		return now, now, err
	}

	if fresh, err = r.countByPeriod(ctx, t, r.index.Checked); err != nil {
		return nil, nil, err
	}
	total, err := r.count(ctx, t)
	if err != nil {
		return nil, nil, err
	}

	// If no row was deleted or replaced, the older rows need not be read.
	if total == before.Rows.total()+fresh.total() {
		now = maps.Clone(fresh)
		now.add(before.Rows, 1)
		return now, fresh, nil
	}
	now, err = r.countByPeriod(ctx, t, 0)
	return now, fresh, err
}

// countByPeriod counts the rows of a tablet that were written after since.
func (r *round) countByPeriod(ctx context.Context, t tablet, since int64) (byPeriod, error) {
	counter := periodCounter{calendar: r.calendar}
	q := query.Request{Columns: []string{r.byColumn().Name}, Since: since}
	err := r.scan(ctx, t, q, func(b *batch.Batch) error {
		counter.add(b.Columns[0].Int64s()[:b.Rows])
		return nil
	})

	rows := byPeriod{}
	for _, period := range counter.periods {
		rows[period.Start] = period.rows
	}
	return rows, err
}

// periodCounter counts times by their periods. It remembers the periods, because the calendar is too
// slow to consult for each row.
type periodCounter struct {
	calendar calendar
	periods  []countedPeriod // in order
}

type countedPeriod struct {
	span
	rows int64
}

func (c *periodCounter) add(times []int64) {
	current := &countedPeriod{}
	for _, at := range times {
		if at < current.Start || at >= current.End {
			current = c.find(at)
		}
		current.rows++
	}
}

func (c *periodCounter) find(at int64) *countedPeriod {
	i, found := slices.BinarySearchFunc(c.periods, at, func(p countedPeriod, at int64) int {
		switch {
		case p.End <= at:
			return -1
		case p.Start > at:
			return 1
		}
		return 0
	})
	if !found {
		c.periods = slices.Insert(c.periods, i, countedPeriod{span: c.calendar.periodOf(at)})
	}
	return &c.periods[i]
}
