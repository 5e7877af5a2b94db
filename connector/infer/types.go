package infer

// A column's type: that of its schema, or the one that decode.Typing chooses for its values.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/batch"
	"nyala/store/schema"
)

// The range of seconds since 1970 in which a number looks like a time: the years 2000 to 2099.
const secondsFirst, secondsNext = 946_684_800, 4_102_444_800

var unitNames = [...]configs.TimestampUnit{decode.Seconds: configs.Seconds, decode.Milliseconds: configs.Milliseconds,
	decode.Microseconds: configs.Microseconds, decode.Nanoseconds: configs.Nanoseconds}

// setTyping tells a draft what its connector can read. One that is inferred too gets the units and
// the zone that its columns need. envelope is nil for plain records.
func (in *inference) setTyping(d *draft, envelope *decode.ChangeEnvelope) {
	o := decode.Options{Format: string(d.format), Envelope: envelope}
	if k := in.given; k != nil {
		o.TimeZone, o.Rescue = k.TimeZone, k.Rescue
		o.TimestampUnit, _ = decode.ParseUnit(string(k.TimestampUnit)) // the configuration has validated it
		d.typing = o.Typing()
		return
	}
	o.Rescue = "rescued" // finish adds the column
	d.typing = o.Typing()
	d.typing.LocalTimes, d.localTimes = d.typing.Relational, d.typing.Relational
	if envelope == nil { // without schemas, Debezium's times are numbers too
		d.typing.Units = []decode.Unit{decode.Seconds, decode.Milliseconds, decode.Microseconds, decode.Nanoseconds}
	}
}

// fitsNested reports whether a nested column takes all values.
func (f *field) fitsNested(c schema.Column) bool {
	c.Name = "v"
	table := &schema.Schema{}
	table.Columns, _ = schema.Numbered([]schema.Column{c}, 0)
	d := json.NewPart(decode.Options{Schema: table})
	rows := batch.NewBuilder(table.Columns, 1)
	return !slices.ContainsFunc(f.values, func(v []byte) bool {
		_, err := decode.Decode(d, &decode.Record{Value: fmt.Appendf(nil, `{"v":%s}`, v)}, rows)
		return err != nil
	})
}

// guess sets a column's type, which is json for arrays and objects, and stays invalid if nothing is
// known. name is the field's path, and is empty inside a nested column.
func (d *draft) guess(c *column, name string) {
	f, typing := c.from, d.typing
	binds := f.origin == declared || f.origin == unchecked && f.kind != jsonType
	if binds && f.origin == unchecked && !decode.TakesAll(f.kind, f.values) {
		binds, c.why = false, fmt.Sprintf("some of its values do not fit %s", f.kind)
	}
	c.Type = f.kind
	// Many schemas do not mark times.
	mayBeTime := !binds || f.kind == stringType || f.kind.Kind == schema.Int64 || f.kind.Kind == schema.Float64
	if f.values == nil || !mayBeTime {
		return
	}
	typing.LocalTimes = typing.LocalTimes && f.origin != declared
	choice := typing.Choose(name, f.values)
	if !binds || choice.Type.Kind == schema.Timestamp {
		c.Type = choice.Type
	}
	c.isMeasurement = !binds && !d.events && typing.Measured(f.name, c.Type, f.values) != c.Type
	switch {
	case c.isMeasurement:
		c.Type, c.why = schema.Type{Kind: schema.Float64}, "whole numbers so far; use int64 if it never has a fraction"
	case choice.NumericTime:
		c.unit = unitNames[choice.Unit]
		c.why = fmt.Sprintf("named like a time, and all its values are in this century as %s since 1970", c.unit)
	case c.Type.Kind == schema.Timestamp:
		c.why = "all its values are times"
	case c.Type.Kind == schema.Date:
		c.why = "all its values are dates"
	case choice.NeedsZone:
		c.why = "looks like a time; without a zone in the values, type timestamp needs the connector's time_zone"
	case !binds && f.form() == mixed:
		c.why = "its values have mixed types"
		if c.Type == stringType {
			c.why += "; to compare its numbers as numbers, use json"
		}
	}
	if c.Type.Kind == schema.Int64 || c.Type.Kind == schema.Float64 {
		d.warnOfWrongClocks(f, name)
	}
	if choice.Truncates {
		d.warnings = append(d.warnings, fmt.Sprintf("field %q has nanoseconds, which a timestamp truncates to microseconds: "+
			"to keep them, read it into a string column too", f.name))
	}
}

// warnOfWrongClocks names a field that would be a time but for a few of its values. It stays a number,
// because the user must decide what happens to the records with those values.
func (d *draft) warnOfWrongClocks(f *field, name string) {
	othersMax := len(f.values) / 10

	var unit decode.Unit
	var others [][]byte
	for _, v := range f.values {
		if choice := d.typing.Choose(name, [][]byte{v}); choice.NumericTime {
			unit = choice.Unit
			continue
		}

		others = append(others, v)
		if len(others) > othersMax {
			return
		}
	}

	if others != nil {
		d.warnf("field %q looks like a time in %s, but %d of its %d values are not in this century, such as %s: to store it as a time, "+
			"give its column the type timestamp, with past and future to reject such values, and set its unit in fields "+
			"(docs/recipes/clocks.md)", f.name, unitNames[unit], len(others), len(f.values), others[0])
	}
}
