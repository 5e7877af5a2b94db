package convert

// Bounds for the time of a row, relative to the timestamp of its record.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/ingest/decode"
	"nyala/internal/rounding"
	"nyala/store/batch"
	"nyala/store/schema"
)

// timeBounds is a TimeCheck for records. Its result depends only on the record and the settings, so it is
// the same on every node at any time. "Now" is therefore the record's Kafka timestamp, not a node's
// clock.
type timeBounds struct {
	TimeCheck
	isDate  bool
	mayLack bool // a row may have no time, which a range column in the key must have
	unit    int  // index in units: how numbers are read
	copied  bool // the column copies another one, so it can take the record's timestamp without loss

	onlyUnits bool // for the key of a delete: only a time in another unit is rejected

	rounder *rounding.Rounder // for that timestamp; nil unless the column has round
}

// Kafka timestamps outside these bounds are ignored: -1, 0, and numbers in seconds or microseconds,
// all of which Kafka accepts.
const (
	RecordedFirst = 946_684_800_000     // the beginning of 2000
	recordedLast  = 253_402_300_799_999 // the end of 9999
)

// The rejection codes, as they appear in metrics.
const (
	TooOld      = "too_old"
	TooFarAhead = "too_far_ahead"
)

// units are the units in which a producer may count time.
var units = [...]struct {
	unit  decode.Unit
	name  string
	nanos int64
}{{decode.Seconds, "s", 1e9}, {decode.Milliseconds, "ms", 1e6}, {decode.Microseconds, "us", 1e3}, {decode.Nanoseconds, "ns", 1}}

// newTimeBounds returns the bounds for the deletes among the records, and for all other records.
func newTimeBounds(o *Settings, s *schema.Schema) (ofDeletes, ofWrites []*timeBounds) {
	for _, b := range o.Bounds {
		check := b.Check(s)
		if check == nil {
			continue
		}

		bounds := check.forRecords(o)
		ofWrites = append(ofWrites, bounds)
		if ahead := check.ForDeletes(); ahead != nil {
			ofDeletes = append(ofDeletes, ahead.forRecords(o))
		}
		if ofKeys := bounds.forKeysOfDeletes(s); ofKeys != nil {
			ofDeletes = append(ofDeletes, ofKeys)
		}
	}
	return ofDeletes, ofWrites
}

func (p *TimeCheck) forRecords(o *Settings) *timeBounds {
	c := p.column
	b := &timeBounds{TimeCheck: *p, isDate: c.Type.Kind == schema.Date, mayLack: p.Of != BoundsOfRange}
	b.copied = !b.isDate && strings.HasPrefix(o.Add[c.Name], decode.TimePrefix)
	if b.copied && c.Round.IsSet() {
		zone, _ := decode.LoadZone(c.Round.Zone) // the decoder reports the error
		b.rounder = rounding.New(c.Round.Every, zone)
	}

	unit := o.TimestampUnit
	if f, ok := o.Times[c.Name]; ok {
		unit = f.Unit
	}
	for units[b.unit].unit != unit {
		b.unit++
	}
	return b
}

// forKeysOfDeletes returns the check of the unit in a delete's key, or nil if the column needs none.
//
// With a wrong unit, the rows become dead letters. Their deletes must do so too. Otherwise they would
// miss, and a replay with the right unit would store the deleted rows.
func (p *timeBounds) forKeysOfDeletes(s *schema.Schema) *timeBounds {
	if p.isDate || p.copied || !slices.Contains(s.Key, p.Position) {
		return nil
	}
	ofKeys := *p
	ofKeys.onlyUnits = true
	return &ofKeys
}

// within is the fast path: one comparison accepts nearly all rows. It checks the last row of a
// timestamp column, which must have a value.
func (p *timeBounds) within(c *batch.ColumnBuilder, recorded int64) bool {
	return !p.isDate && IsUsable(recorded) && uint64(c.LastInt64()-recorded*1000+p.past) <= uint64(p.past+p.future)
}

// lacksTime reports whether the last row has no time of its own.
func (p *timeBounds) lacksTime(c *batch.ColumnBuilder) bool {
	return p.mayLack && (c.LastIsNull() || c.KeepsLast())
}

// check checks the last row of the column, and corrects a copied time.
func (p *timeBounds) check(c *batch.ColumnBuilder, recorded int64) *Rejection {
	if p.isDate {
		return p.checkValue(int64(c.LastInt32()), recorded)
	}
	if p.onlyUnits {
		return p.checkUnit(c.LastInt64(), recorded)
	}

	why := p.checkValue(c.LastInt64(), recorded)
	if why == nil || !p.copied || !IsUsable(recorded) {
		return why
	}

	at := recorded * 1000
	if p.rounder != nil {
		at = p.rounder.Time(at)
	}
	c.Truncate(c.Rows() - 1)
	c.AppendInt(at)
	return p.checkValue(at, recorded)
}

// checkUnit rejects a time beyond the bounds only if another unit makes it plausible, because a row that
// has grown older than past must stay deletable.
func (p *timeBounds) checkUnit(v, recorded int64) *Rejection {
	at, now := p.micros(v), recorded*1000
	if !IsUsable(recorded) || p.admits(v, now) {
		return nil
	}

	// Without a bound for the future, an old time would pass as a distant one.
	plausible := *p
	if p.future >= spanLimit {
		plausible.future = 366 * microsPerDay
	}
	other, meant := plausible.otherUnit(at, now)
	if other == "" { // the row may have grown older than past
		plausible.past = spanLimit
		other, meant = plausible.otherUnit(at, now)
	}
	if other == "" {
		return nil
	}

	code, key := exceededBound(at, now)
	return &Rejection{Stage: "route", Code: code, Message: fmt.Sprintf(
		"%s: column %s is %s, so the delete would miss its row: %s; if the time is right, %s",
		code, p.column.Name, p.text(v), p.unitHint(other, meant), p.advice(key))}
}

// admits reports whether a value of the column is within the bounds around now.
func (p *timeBounds) admits(v, now int64) bool {
	low, high := p.limits(now)
	return v >= low && v <= high
}

// IsUsable reports whether a record's timestamp is a time in milliseconds.
func IsUsable(recorded int64) bool { return recorded >= RecordedFirst && recorded <= recordedLast }

// checkValue checks a value of the column. recorded is the record's timestamp in milliseconds.
func (p *timeBounds) checkValue(v, recorded int64) *Rejection {
	if IsUsable(recorded) {
		if !p.admits(v, recorded*1000) {
			return p.rejection(v, recorded)
		}
		return nil
	}

	// Without a usable timestamp, a time is rejected only if it is too old for every usable one. A range
	// has always accepted those, too.
	low, _ := p.limits(RecordedFirst * 1000)
	if p.Of == BoundsOfRange || v >= low {
		return nil
	}
	return &Rejection{Stage: "route", Code: TooOld, Message: fmt.Sprintf("%s: column %s is %s, and the record's timestamp in Kafka, %d, "+
		"is not a time in milliseconds: want %s or later; if the time is right, %s",
		TooOld, p.column.Name, p.text(v), recorded, p.text(low), p.advice("past"))}
}

// rejection explains to the record's producer what is wrong, and the likely cause.
func (p *timeBounds) rejection(v, recorded int64) *Rejection {
	at, now := p.micros(v), recorded*1000
	code, key := exceededBound(at, now)
	far, side, bound := now-at, "before", p.past
	if code == TooFarAhead {
		far, side, bound = at-now, "after", p.future
	}

	unit := ""
	if !p.isDate {
		unit = "; " + p.unitHint(p.otherUnit(at, now))
	}
	return &Rejection{Stage: "route", Code: code, Message: fmt.Sprintf(
		"%s: column %s is %s, %s %s the record's timestamp in Kafka, %s: want at most %s%s; if the time is right, %s", code, p.column.Name,
		p.text(v), spanText(far), side, time.UnixMilli(recorded).UTC().Format(time.RFC3339), spanText(bound), unit, p.advice(key))}
}

// exceededBound returns the rejection code of a time that is beyond the bounds, and the key that sets its bound.
func exceededBound(at, now int64) (code, key string) {
	if at > now {
		return TooFarAhead, "future"
	}
	return TooOld, "past"
}

// unitHint says how numbers are read, and which time the number would be in another unit, unless that is "".
func (p *timeBounds) unitHint(other string, meant int64) string {
	hint := fmt.Sprintf("numbers are read as %s (timestamp_unit, or the column's unit in fields)", units[p.unit].name)
	if other != "" {
		hint += fmt.Sprintf(", as %s it would be %s", other, p.text(meant))
	}
	return hint
}

// otherUnit returns a unit in which the number would be within the bounds, and the resulting time.
func (p *timeBounds) otherUnit(at, now int64) (name string, meant int64) {
	read := units[p.unit].nanos
	for _, u := range units {
		switch {
		case u.nanos == read:
			continue
		case u.nanos < read:
			meant = at / (read / u.nanos)
		case at < 0 || at > spanLimit/(u.nanos/read):
			continue
		default:
			meant = at * (u.nanos / read)
		}
		// Without a bound for the past, any number would fit as a time in 1970.
		if meant >= now-p.past && meant <= now+p.future && (p.past < spanLimit || meant >= RecordedFirst*1000) {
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
