package ingest

// Routing a row to its tablet by range and hash bucket.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Layout is a snapshot of a table's tablets.
type Layout struct {
	Schema *schema.Schema
	Ranges []RangeTablets
	Floor  int64 // retention has dropped all ranges below this value
	// Closing is the span [Low, High) of ranges that retention is about to drop. Routing a row to
	// one of them calls EnsureRange, which waits for the drop.
	Closing struct{ Low, High int64 }
	// Expiry is nil unless the rows expire.
	Expiry *Expiry
	// Inspect, unless it is nil, sees all rows that are routed, except for those of a plain delete. It is
	// called concurrently, and must not keep them.
	Inspect func(*batch.Batch)
}

// RangeTablets is a range partition [Low, High) of the range column and its tablet per hash bucket.
// A table without ranges has one, from math.MinInt64 to math.MaxInt64.
type RangeTablets struct {
	Low, High int64
	Tablets   []uint64
	// Replacements are those of Tablets that have taken the place of a lost one. They get the records
	// of their predecessor again, and so also the truncations from before their own creation.
	Replacements []uint64
}

// sameSchema compares two schemas of one table. A catalog may return a copy each time.
func sameSchema(a, b *schema.Schema) bool {
	return a == b || (a.Version == b.Version && reflect.DeepEqual(a, b))
}

// find returns the index of v's range, or -1. Ranges are in ascending order.
func (l *Layout) find(v int64) int {
	i, _ := slices.BinarySearchFunc(l.Ranges, v, func(r RangeTablets, v int64) int {
		if r.High <= v && r.High != math.MaxInt64 {
			return -1
		}
		return 1
	})
	if i < len(l.Ranges) && l.Ranges[i].Low <= v {
		return i
	}
	return -1
}

// open returns v's range if it exists and is not closing, or nil.
func (l *Layout) open(v int64) *RangeTablets {
	if i := l.find(v); i >= 0 && (v < l.Closing.Low || v >= l.Closing.High) {
		return &l.Ranges[i]
	}
	return nil
}

// slot lists the rows of a chunk that belong to one tablet.
type slot struct {
	tablet uint64
	rows   []uint32
}

// unplaced holds the indexes of rows that have no tablet, in order.
type unplaced struct {
	rejected []uint32 // their range does not exist and will never be created
	late     []uint32 // their range is below the floor
}

// route groups a sealed chunk's rows by tablet into c.slots, and returns the rows whose range the
// table does not accept. It creates missing ranges, and fails only if ctx is done.
func (c *chunk) route(ctx context.Context, router Router, table string, l *Layout) (out unplaced, err error) {
	if l.Inspect != nil && (c.mixed || c.op != batch.Delete) {
		l.Inspect(&c.view)
	}

	// The rows are read by the chunk's own schema, because the columns may have other positions in the
	// layout's version.
	s := cmp.Or(c.schema, l.Schema)
	rows := c.view.Rows
	c.hashes = slices.Grow(c.hashes[:0], rows)[:rows]
	batch.HashRows(s, &c.view, 0, rows, c.hashes)
	var rangeColumn *batch.Column
	if s.Range != nil {
		rangeColumn = &c.view.Columns[s.Range.Column]
	}

	// Consecutive rows usually share a range, so the current range's slots are indexed by bucket. A map
	// from tablet to slot would cost a lookup per row.
	c.slots = c.slots[:0]
	clear(c.slotOfTablet)
	var current *RangeTablets
	var slotOfBucket []int32 // -1 if it is not looked up yet
	routerChosen := false
	for row := range rows {
		value := int64(0)
		if rangeColumn != nil {
			value = rangeColumn.Int(row)
		}

		if current == nil || value < current.Low || (value >= current.High && current.High != math.MaxInt64) {
			// The first missing range may be one of many, which are faster to create together. Finding
			// that out reads the entire column, so it happens at most once.
			current = l.open(value)
			if current == nil && rangeColumn != nil && !routerChosen && value >= l.Floor {
				routerChosen = true
				router = routerFor(router, l, rangeColumn)
			}

			// The later rows use the layout that has the new range.
			if current == nil {
				l, current, err = ensure(ctx, router, table, l, value)
			}
			if errors.Is(err, ErrRangeDropped) {
				out.late = append(out.late, uint32(row))
				err = nil
				continue
			} else if errors.Is(err, ErrRangeRefused) {
				out.rejected = append(out.rejected, uint32(row))
				err = nil
				continue
			} else if err != nil {
				return unplaced{}, err
			}

			// The same buckets have other tablets in this range.
			slotOfBucket = slices.Grow(c.slotOfBucket[:0], len(current.Tablets))[:len(current.Tablets)]
			c.slotOfBucket = slotOfBucket
			for bucket := range slotOfBucket {
				slotOfBucket[bucket] = -1
			}
		}

		// A tablet gets its slot only with its first row, so that no piece is empty.
		bucket := 0
		if len(slotOfBucket) > 1 {
			bucket = l.Schema.TabletOf(c.hashes[row], len(slotOfBucket))
		}
		if slotOfBucket[bucket] < 0 {
			slotOfBucket[bucket] = c.slotOf(current.Tablets[bucket])
		}
		target := &c.slots[slotOfBucket[bucket]]
		target.rows = append(target.rows, uint32(row))
	}
	return out, nil
}

// slotOf returns the slot of a tablet. It appends a missing one, reusing earlier memory.
func (c *chunk) slotOf(tablet uint64) int32 {
	if i, ok := c.slotOfTablet[tablet]; ok {
		return i
	}
	n := len(c.slots)
	if n < cap(c.slots) {
		c.slots = c.slots[:n+1]
	} else {
		c.slots = append(c.slots, slot{})
	}
	s := &c.slots[n]
	s.tablet = tablet
	s.rows = s.rows[:0]
	if c.slotOfTablet == nil {
		c.slotOfTablet = map[uint64]int32{}
	}
	c.slotOfTablet[tablet] = int32(n)
	return int32(n)
}

// ensure finds or creates the range of v. It returns a layout that has the range or, with
// ErrRangeDropped, one whose floor is above v.
func ensure(ctx context.Context, r Router, table string, l *Layout, v int64) (*Layout, *RangeTablets, error) {
	if at := l.open(v); at != nil {
		return l, at, nil
	}
	if v < l.Floor {
		return l, nil, ErrRangeDropped
	}
	err := retry(ctx, func() error {
		if err := r.EnsureRange(ctx, table, v); err != nil && !errors.Is(err, ErrRangeDropped) {
			return err
		}
		fresh, err := r.Layout(table)
		if err != nil {
			return err
		}
		l = fresh
		switch {
		case l.find(v) >= 0:
			return nil
		case v < l.Floor:
			return ErrRangeDropped
		}
		return fmt.Errorf("ingest: table %s: the layout has no range for %d yet", table, v)
	}, ErrRangeRefused)
	if err != nil {
		return l, nil, err
	}
	return l, &l.Ranges[l.find(v)], nil
}
