package ingest

// Bounds for the time of a row, relative to the timestamp of its record.

import (
	"fmt"
	"math"
	"strings"
	"time"

	"nyala/ingest/decode"
	"nyala/internal/rounding"
	"nyala/store/batch"
	"nyala/store/schema"
)

// timeBounds rejects rows with an implausible time, usually a number in the wrong unit. Such a time
// would create a useless range, or let its row expire at once.
//
// The result depends only on the record and the settings, so it is the same on every node at any
// time. "Now" is therefore the record's Kafka timestamp, not a node's clock.
type timeBounds struct {
	column       int    // its position
	expires      bool   // it is the expiry column; otherwise the range column
	name         string // describes that column
	scale        int64  // microseconds in one unit of the column
	past, future int64  // microseconds before and after the record's timestamp
	unit         int    // index in units: how numbers are read
	copied       bool   // the column copies another one, so it can take the record's timestamp without loss

	rounder *rounding.Rounder // for that timestamp; nil unless the column has round
}

const (
	microsPerDay = 24 * 60 * 60 * 1_000_000
	// spanLimit is 10,000 years. No two times of a table are further apart, and sums with it do not
	// overflow.
	spanLimit = 10_000 * 366 * microsPerDay

	// Kafka timestamps outside these bounds are ignored: -1, 0, and numbers in seconds or
	// microseconds, all of which Kafka accepts.
	recordedFirst = 946_684_800_000     // the beginning of 2000
	recordedLast  = 253_402_300_799_999 // the end of 9999
)

// The rejection codes, as they appear in metrics.
const (
	tooOld      = "too_old"
	tooFarAhead = "too_far_ahead"
)

// units are the units in which a producer may count time.
var units = [...]struct {
	unit  decode.Unit
	name  string
	nanos int64
}{{decode.Seconds, "s", 1e9}, {decode.Milliseconds, "ms", 1e6}, {decode.Microseconds, "us", 1e3}, {decode.Nanoseconds, "ns", 1}}

// ColumnBounds says how far a column's time may be from its record's timestamp, in microseconds. 0 means no
// bound.
type ColumnBounds struct {
	Column string `json:"column"`
	Past   int64  `json:"past,omitempty"`
	Future int64  `json:"future,omitempty"`
}

// newTimeBounds returns the bounds of the range column, or nil if it has none.
func newTimeBounds(o *Settings, s *schema.Schema) *timeBounds {
	if s.Range == nil {
		return nil
	}
	return ColumnBounds{s.Columns[s.Range.Column].Name, o.Past, o.Future}.bind(o, s, false)
}

// bind returns nil if nothing is bounded.
func (b ColumnBounds) bind(o *Settings, s *schema.Schema, expires bool) *timeBounds {
	position := s.Position(b.Column)
	if position < 0 || b.Past <= 0 && b.Future <= 0 {
		return nil
	}
	c := s.Columns[position]
	p := &timeBounds{column: position, expires: expires, name: c.Name}
	p.past, p.future = c.WidenBounds(min(b.Past, spanLimit), min(b.Future, spanLimit))
	switch c.Type.Kind {
	case schema.Timestamp:
		p.scale, p.copied = 1, strings.HasPrefix(o.Add[c.Name], decode.TimePrefix)
	case schema.Date:
		p.scale = microsPerDay
	case schema.Bool, schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Float32, schema.Float64, schema.Decimal,
		schema.String, schema.Binary, schema.UUID, schema.JSON, schema.List, schema.Map, schema.Struct:
		return nil
	}
	if p.copied && c.Round.IsSet() {
		zone, _ := decode.LoadZone(c.Round.Zone) // the decoder reports the error
		p.rounder = rounding.New(c.Round.Every, zone)
	}
	if p.past <= 0 {
		p.past = spanLimit
	}
	if p.future <= 0 {
		p.future = spanLimit
	}
	unit := o.TimestampUnit
	if f, ok := o.Times[c.Name]; ok {
		unit = f.Unit
	}
	for units[p.unit].unit != unit {
		p.unit++
	}
	return p
}

// within is the fast path: one comparison accepts nearly all rows. It checks the last row of a
// timestamp column.
func (p *timeBounds) within(c *batch.ColumnBuilder, recorded int64) bool {
	return p.scale == 1 && uint64(c.LastInt64()-recorded*1000+p.past) <= uint64(p.past+p.future)
}

// check checks the last row of the column, and corrects a copied time.
func (p *timeBounds) check(c *batch.ColumnBuilder, recorded int64) *rejection {
	if p.copied && p.checkValue(c.LastInt64(), recorded) != nil {
		at := recorded * 1000
		if p.rounder != nil {
			at = p.rounder.Time(at)
		}
		c.Truncate(c.Rows() - 1)
		c.AppendInt(at)
	}
	if p.scale == 1 {
		return p.checkValue(c.LastInt64(), recorded)
	}
	return p.checkValue(int64(c.LastInt32()), recorded)
}

// checkExpiry is check for the expiry column, in which a row may have no time of its own. If the record's
// timestamp is unusable, a time that is too old for every usable timestamp is still rejected.
func (p *timeBounds) checkExpiry(c *batch.ColumnBuilder, recorded int64) *rejection {
	if c.LastIsNull() || c.KeepsLast() {
		return nil
	}
	if recorded >= recordedFirst && recorded <= recordedLast {
		if p.within(c, recorded) {
			return nil
		}
		return p.check(c, recorded)
	}
	values := c.View()
	v, low := values.Int(values.Rows-1), (recordedFirst*1000-p.past)/p.scale
	if v >= low {
		return nil
	}
	return &rejection{stage: "route", code: tooOld, message: fmt.Sprintf("%s: column %s is %s, and the record's timestamp in Kafka, %d, "+
		"is not a time in milliseconds: want %s or later; if the time is right, raise past in the expire of the table",
		tooOld, p.name, p.text(v), recorded, p.text(low))}
}

// checkValue checks a value of the column. recorded is the record's timestamp in
// milliseconds.
func (p *timeBounds) checkValue(v, recorded int64) *rejection {
	low, high := recorded*1000-p.past, recorded*1000+p.future
	if p.scale != 1 {
		day := schema.Range{Every: p.scale}
		low, high = day.RangeOf(low)/p.scale, day.RangeOf(high)/p.scale
	}
	if v >= low && v <= high || recorded < recordedFirst || recorded > recordedLast {
		return nil
	}
	return p.rejection(v, recorded)
}

// rejection explains to the record's producer what is wrong, and the likely cause.
func (p *timeBounds) rejection(v, recorded int64) *rejection {
	most := math.MaxInt64 / 4 / p.scale // differences with it do not overflow
	at, now := min(max(v, -most), most)*p.scale, recorded*1000
	code, far, side, bound, key := tooOld, now-at, "before", p.past, "past"
	if at > now {
		code, far, side, bound, key = tooFarAhead, at-now, "after", p.future, "future"
	}
	unit := ""
	if p.scale == 1 {
		unit = fmt.Sprintf("; numbers are read as %s (timestamp_unit, or the column's unit in fields)", units[p.unit].name)
		if other, meant := p.otherUnit(at, now); other != "" {
			unit += fmt.Sprintf(", as %s it would be %s", other, p.text(meant))
		}
	}
	if p.expires {
		key += " in the expire"
	} else {
		key += " in the range"
	}
	return &rejection{stage: "route", code: code, message: fmt.Sprintf(
		"%s: column %s is %s, %s %s the record's timestamp in Kafka, %s: want at most %s%s; if the time is right, raise %s of the table",
		code, p.name, p.text(v), spanText(far), side, time.UnixMilli(recorded).UTC().Format(time.RFC3339), spanText(bound), unit, key)}
}

// text formats a value of the column.
func (p *timeBounds) text(v int64) string {
	kind := schema.Timestamp
	if p.scale != 1 {
		kind = schema.Date
	}
	return string(schema.AppendText(nil, schema.Type{Kind: kind}, schema.Value{Int: v}))
}

// otherUnit returns a unit in which the number would be within the bounds, and the resulting time.
func (p *timeBounds) otherUnit(at, now int64) (name string, meant int64) {
	read := units[p.unit].nanos
	for _, u := range units {
		switch {
		case u.nanos < read:
			meant = at / (read / u.nanos)
		case at < 0 || at > spanLimit/(u.nanos/read):
			continue
		default:
			meant = at * (u.nanos / read)
		}
		if meant >= now-p.past && meant <= now+p.future {
			return u.name, meant
		}
	}
	return "", 0
}

// spanText formats a duration in days, or to the second if it is short.
func spanText(micros int64) string {
	if micros >= 2*microsPerDay {
		return fmt.Sprintf("%d days", micros/microsPerDay)
	}
	return (time.Duration(micros) * time.Microsecond).Round(time.Second).String()
}
