// Package rounding rounds times down to the start of their minute, hour, day or week in a time zone.
//
// Periods follow the local clock. When daylight saving time ends, the day has 25 hours, and the
// repeated hour is a period of its own. A period whose start the clock skipped begins at that jump.
//
// Rounded times are stored in keys, so the result for a time must never change.
package rounding

import (
	"math"
	"time"
)

// Lengths in microseconds.
const (
	second = 1_000_000
	Day    = 24 * 60 * 60 * second
	Week   = 7 * Day
)

// firstMonday is 1970-01-05. All periods are counted from it, so that weeks start on a Monday.
const firstMonday = 4 * Day

// Valid reports whether periods may have a length, in microseconds. Any other length would start at
// another time of the day or week as time passes.
func Valid(every int64) bool {
	return every == Week || every > 0 && every%second == 0 && Day%every == 0
}

// Rounder rounds times. It is not safe for concurrent use.
type Rounder struct {
	every int64
	zone  *time.Location
	last  span // the most recently used one, because searching the zone costs more than all the rest
}

// span is an interval in which a zone has one offset from UTC. All are in microseconds.
type span struct{ from, until, offset int64 }

// New returns a Rounder for a Valid length. A nil zone means UTC.
func New(every int64, zone *time.Location) *Rounder {
	if zone == nil {
		zone = time.UTC
	}
	return &Rounder{every: every, zone: zone}
}

// Time returns the instant at which the period of a time begins. Both are microseconds since 1970.
func (r *Rounder) Time(at int64) int64 {
	s := r.spanOf(at)
	period := r.floor(at + s.offset)
	for {
		start := period - s.offset
		if start > s.from || start == s.from && r.every < Day {
			return start
		}
		// The offset has changed since then, so the clock may have reached the period under the earlier one.
		earlier := r.lookUp(s.from - 1)
		if r.floor(s.from-1+earlier.offset) != period {
			return s.from
		}
		s = earlier
	}
}

// LocalDay returns the local date of a time, in days since 1970.
func (r *Rounder) LocalDay(at int64) int64 {
	local := at + r.spanOf(at).offset
	return (local - modulo(local, Day)) / Day
}

// Date returns the first day of a date's period, which must be a Day or a Week long.
func (r *Rounder) Date(days int64) int64 { return r.floor(days*Day) / Day }

// floor rounds a reading of the local clock.
func (r *Rounder) floor(local int64) int64 { return local - modulo(local-firstMonday, r.every) }

func modulo(a, b int64) int64 {
	m := a % b
	if m < 0 {
		m += b
	}
	return m
}

func (r *Rounder) spanOf(at int64) span {
	if at < r.last.from || at >= r.last.until {
		r.last = r.lookUp(at)
	}
	return r.last
}

func (r *Rounder) lookUp(at int64) span {
	local := time.UnixMicro(at).In(r.zone)
	_, offset := local.Zone()
	from, until := local.ZoneBounds()
	s := span{from: math.MinInt64, until: math.MaxInt64, offset: int64(offset) * second}
	if !from.IsZero() {
		s.from = from.UnixMicro()
	}
	if !until.IsZero() {
		s.until = until.UnixMicro()
	}
	return s
}
