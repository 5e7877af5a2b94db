package infer

// Inference of a column's type from its values. The decoder decides which types accept them, so
// this file only chooses among those.

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/ingest/evolve"
	"nyala/store/batch"
	"nyala/store/schema"
)

var (
	// The last word of a name, ignoring a unit, determines its meaning: created_by and time_zone_id
	// are not times. The exception is a name such as time_received.
	timeName = regexp.MustCompile(`((?i:time|timestamp|epoch|(^|_)(ts|at|date|(created|updated|modified)(_?on)?))|[a-z](At|Ts|Date))` +
		`(?i:_s|_?(ms|us|ns|secs?|seconds|millis?|micros?|nanos?|utc|unix|epoch))*$`)
	timeFirstName = regexp.MustCompile(`^[tT]ime(stamp)?[_A-Z]`)
	// countName matches the numbers that identify or count, and so have no fractions.
	countName = regexp.MustCompile(`(?i:(^|_)(count|qty|quantity|number|code|status|port|year|index|offset))$|[a-z](Count|Number|Code)$`)
)

// The range of seconds since 1970 in which a number looks like a time: the years 2000 to 2099.
const secondsFirst, secondsNext = 946_684_800, 4_102_444_800

// convert decodes the values as a column. ok is false if the decoder rejects one.
func (f *field) convert(c schema.Column, form decode.TimeForm) (values batch.Column, ok bool) {
	c.Name = "v"
	table := &schema.Schema{}
	table.Columns, _ = schema.Numbered([]schema.Column{c}, 0)
	d := json.NewPart(decode.Options{Schema: table, Edition: configs.NewestEdition, TimestampUnit: form.Unit, TimeZone: form.Zone})
	rows, r := batch.NewBuilder(table.Columns, 1), &decode.Record{}
	for _, v := range f.values {
		r.Value = append(append(append(r.Value[:0], `{"v":`...), v...), '}')
		if _, err := decode.Decode(d, r, rows); err != nil {
			return values, false
		}
	}
	return rows.View().Columns[0], true
}

func (f *field) fits(t schema.Type) bool {
	_, ok := f.convert(schema.Column{Type: t}, decode.TimeForm{})
	return ok
}

func (f *field) any(holds func([]byte) bool) bool { return slices.ContainsFunc(f.values, holds) }

// isFloat reports whether the values are numbers, of which some are written as fractions.
func (f *field) isFloat() bool {
	return f.origin != observed && f.kind.Kind == schema.Float64 || f.form() == number && f.any(func(v []byte) bool {
		return v[0] != '{' && bytes.ContainsAny(v, ".eE") || isExtended(v, "$numberDouble")
	})
}

// guess sets the column's type, which is json for arrays and objects, and stays invalid if nothing
// is known. name has the names of the field's path, and is empty inside a nested column, whose
// fields have no unit of their own. fractions means that another field of its object is a float.
func (c *column) guess(name string, fractions bool) {
	f := c.from
	binds := f.origin == declared || f.origin == unchecked && f.kind != jsonType
	if binds && f.origin == unchecked && !f.fits(f.kind) {
		binds, c.why = false, fmt.Sprintf("some of its values do not fit %s", f.kind)
	}
	// Many schemas do not mark times.
	mayBeTime := !binds || f.kind == stringType || f.kind.Kind == schema.Int64 || f.kind.Kind == schema.Float64
	c.Type = f.kind
	if f.values == nil || mayBeTime && c.guessTime(name, binds) || binds {
		return
	}
	candidates := append(f.candidates(), stringType, jsonType)
	c.Type = candidates[slices.IndexFunc(candidates, f.fits)]
	if f.form() == mixed {
		c.why = "its values have mixed types"
	}
	if fractions && c.Type.Kind == schema.Int64 && f.mayHaveFractions() {
		c.Type.Kind, c.why = schema.Float64, "other fields of its object have fractions, and many producers write 1.0 as 1"
	}
}

// candidates returns the types that are better than text for the values, the best first.
func (f *field) candidates() []schema.Type {
	switch form := f.form(); {
	case form == boolean:
		return []schema.Type{{Kind: schema.Bool}}
	case form == number && f.any(func(v []byte) bool { return isExtended(v, "$numberDecimal") }): // each has its own scale
		return []schema.Type{{Kind: schema.Decimal, Precision: 38, Scale: 9}, {Kind: schema.Decimal, Precision: 38, Scale: 18}}
	case f.isFloat():
		return []schema.Type{{Kind: schema.Float64}}
	case form == number:
		return []schema.Type{{Kind: schema.Int64}, {Kind: schema.Decimal, Precision: 20}}
	case form == object:
		return []schema.Type{{Kind: schema.UUID}, {Kind: schema.Binary}}
	case form == text && !f.any(func(v []byte) bool { return !bytes.Contains(v, []byte("-")) }): // bare digits may be a hash
		return []schema.Type{{Kind: schema.UUID}}
	}
	return nil
}

// mayHaveFractions reports whether whole numbers could be measurements. Long ones are ids or times,
// whose digits a float may not keep.
func (f *field) mayHaveFractions() bool {
	return !idName.MatchString(f.name) && !countName.MatchString(f.name) && !versionName.MatchString(f.name) &&
		!f.any(func(v []byte) bool { return len(v) > 9 })
}

// guessTime sets the type to timestamp or date if the values are such. A number needs a name that
// suggests a time. Only text and MongoDB's $date are trusted outside this century.
func (c *column) guessTime(name string, hasSchema bool) bool {
	f, timestamp, date := c.from, schema.Type{Kind: schema.Timestamp}, schema.Type{Kind: schema.Date}
	timely := func(t schema.Type, form decode.TimeForm, trusted bool) bool {
		values, ok := f.convert(schema.Column{Type: t}, form)
		for row := 0; row < values.Rows && ok && !trusted; row++ {
			seconds := values.Int(row) / 1e6
			if t == date {
				seconds = values.Int(row) * 86400
			}
			ok = seconds >= secondsFirst && seconds < secondsNext
		}
		return ok
	}
	if f.any(isNumeric) {
		named := timeName.MatchString(evolve.Names{}.For(name)) || timeFirstName.MatchString(f.name) && !idName.MatchString(f.name)
		if name == "" || !named {
			return false
		}
		for _, unit := range []configs.TimestampUnit{configs.Seconds, configs.Milliseconds, configs.Microseconds, configs.Nanoseconds} {
			if parsed, _ := decode.ParseUnit(string(unit)); timely(timestamp, decode.TimeForm{Unit: parsed}, false) {
				c.Type, c.unit = timestamp, unit
				c.why = fmt.Sprintf("named like a time, and all its values are in this century as %s since 1970", unit)
				return true
			}
		}
		return false
	}
	switch trusted := !f.any(func(v []byte) bool { return v[0] != '"' && !isExtended(v, "$date") }); {
	case timely(timestamp, decode.TimeForm{}, trusted):
		c.Type, c.why = timestamp, "all its values are times"
		return true
	case timely(timestamp, decode.TimeForm{Zone: "UTC"}, trusted):
		c.why = "looks like a time; without a zone in the values, type timestamp needs the connector's time_zone"
	case !hasSchema && timely(date, decode.TimeForm{}, trusted):
		c.Type, c.why = date, "all its values are dates"
		return true
	}
	return false
}

// isNumeric reports whether a value is a number, which may be in a string.
func isNumeric(v []byte) bool {
	if v[0] != '"' {
		return formOf(v) == number
	}
	_, err := strconv.ParseFloat(string(bytes.TrimSpace(content(v))), 64)
	return err == nil
}
