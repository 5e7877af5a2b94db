package convert

// The check of a time against the bounds of a range, of expiry or of a column.

import (
	"fmt"
	"math"

	"nyala/store/schema"
)

// Bounds says how far a column's time may be from that of its write, in microseconds. 0 means no bound.
type Bounds struct {
	Column       string
	Past, Future int64
	Of           BoundsOwner
}

// BoundsOwner is the part of a table's definition that sets bounds. The names are stored in settings.
type BoundsOwner string

// The owners.
const (
	BoundsOfRange  BoundsOwner = "range"
	BoundsOfExpiry BoundsOwner = "expire"
	BoundsOfColumn BoundsOwner = "column"
	// BoundsByDefault are those that a column omits. Tables from before data format 10 do not have them.
	BoundsByDefault BoundsOwner = "default"
)

const (
	microsPerDay = 24 * 60 * 60 * 1_000_000
	// spanLimit is 10,000 years. No two times of a table are further apart, and sums with it do not
	// overflow.
	spanLimit = 10_000 * 366 * microsPerDay
)

// TimeCheck decides whether a time is plausible. An implausible one is usually unset, in the wrong
// unit or from a wrong clock. It would create a useless range, let its row expire at once, or win
// against all later writes. Records, direct writes and rebuilds share this check, so that they agree.
type TimeCheck struct {
	Position int // of the column
	Of       BoundsOwner

	column       *schema.Column
	past, future int64 // in microseconds; widened for a rounded column, and spanLimit for no bound
}

// Check returns the check for the rows of a schema, or nil if nothing is bounded.
func (b Bounds) Check(s *schema.Schema) *TimeCheck {
	position := s.Position(b.Column)
	if position < 0 || (b.Past <= 0 && b.Future <= 0) {
		return nil
	}
	c := &s.Columns[position]
	if c.Type.Kind != schema.Timestamp && c.Type.Kind != schema.Date {
		return nil
	}

	p := &TimeCheck{Position: position, Of: b.Of, column: c}
	p.past, p.future = c.WidenBounds(min(b.Past, spanLimit), min(b.Future, spanLimit))
	if p.past <= 0 {
		p.past = spanLimit
	}
	if p.future <= 0 {
		p.future = spanLimit
	}
	return p
}

// ForDeletes returns the check for deletes, or nil if they may have any time. A row was within its bounds
// when it arrived, and must stay deletable. But the version of a delete is remembered, so one that is
// far ahead would keep all later writes out.
func (p *TimeCheck) ForDeletes() *TimeCheck {
	isOwn := p.Of == BoundsOfColumn || p.Of == BoundsByDefault
	if !p.column.IsVersion || !isOwn {
		return nil
	}
	ahead := *p
	ahead.past = spanLimit
	return &ahead
}

// limits returns the lowest and the highest plausible value of the column for a write at now.
func (p *TimeCheck) limits(now int64) (low, high int64) {
	kind := p.column.Type.Kind
	return schema.TimeAs(kind, now-p.past), schema.TimeAs(kind, now+p.future)
}

// Value returns an error if a value of the column is implausible for a write at now, in microseconds.
func (p *TimeCheck) Value(v, now int64) error {
	const format = "column %s: got %s, want %s or %s: if it is a number in another unit, set timestamp_unit; if it is right, %s"
	switch low, high := p.limits(now); {
	case v < low:
		return fmt.Errorf(format, p.column.Name, p.text(v), p.text(low), "later", p.advice("past"))
	case v > high:
		return fmt.Errorf(format, p.column.Name, p.text(v), p.text(high), "earlier", p.advice("future"))
	}
	return nil
}

// advice says how to accept a time that is beyond the bound with this key.
func (p *TimeCheck) advice(key string) string {
	switch p.Of {
	case BoundsByDefault:
		return fmt.Sprintf("set %s: none on column %s", key, p.column.Name)
	case BoundsOfColumn:
		return fmt.Sprintf("raise %s on column %s", key, p.column.Name)
	}
	return fmt.Sprintf("raise %s in the %s of the table", key, p.Of)
}

// text formats a value of the column.
func (p *TimeCheck) text(v int64) string {
	return string(schema.AppendText(nil, p.column.Type, schema.Value{Int: v}))
}

// micros converts a value of the column. Differences with the result do not overflow.
func (p *TimeCheck) micros(v int64) int64 {
	scale := int64(1)
	if p.column.Type.Kind == schema.Date {
		scale = microsPerDay
	}
	most := math.MaxInt64 / 4 / scale
	return min(max(v, -most), most) * scale
}
