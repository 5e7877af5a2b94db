package configs

// A table's expire key.

import (
	"slices"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// Expire deletes the rows whose time in a column has reached an age. The zero value deletes none.
type Expire struct {
	Column string        // a timestamp or a date
	After  time.Duration // whole days for a date

	// The other settings are 0 for their default, and negative for none.
	Past, Future       int64         // in microseconds; see Table.ExpiryBounds
	HoldRow, HoldTable time.Duration // see Holds
}

const (
	minExpireAfter = time.Second
	defaultHold    = 24 * time.Hour
	minDefaultHold = time.Minute
	// holdsPerAfter scales the default hold of a table, because rows with a short life soon pile up.
	holdsPerAfter = 5
	setToNone     = -1
)

// orDefault resolves one of the optional settings. It returns 0 for none.
func orDefault[T int64 | time.Duration](setting, fallback T) T {
	if setting == 0 {
		return fallback
	}
	return max(setting, 0)
}

// ExpiryBounds returns how far a time in the expiry column may be before and after that of its write, in
// microseconds. 0 means no bound. A column that is also the range column has no defaults of its own.
func (t Table) ExpiryBounds() (past, future int64) {
	e := t.Expire
	if hasRangeBounds := t.Range != nil && t.Range.Column == e.Column; e.After != 0 && !hasRangeBounds {
		past, future = max(defaultPast, 2*e.After.Microseconds()), defaultPast
	}
	if e.After == minExpireAfter { // each row has its own end, which may be the year 9999 for never
		future = 0
	}
	return orDefault(e.Past, past), orDefault(e.Future, future)
}

// Holds returns for how long a dead letter holds the expiry of its row, and that of all rows if its key is
// unknown. The record would have kept its row for After, so HoldRow is added to that.
func (e Expire) Holds() (ofRow, ofTable time.Duration) {
	if e.HoldRow >= 0 {
		ofRow = max(e.After, e.After+orDefault(e.HoldRow, defaultHold)) // the sum may overflow
	}
	scaled := holdsPerAfter * min(e.After, defaultHold/holdsPerAfter)
	return ofRow, orDefault(e.HoldTable, max(scaled, minDefaultHold))
}

// Refreshing returns the connectors whose records can extend the life of a table's rows. An insert cannot,
// nor a merge into a column that keeps its first or lowest time, nor any write if the time is in the key.
func (c *Config) Refreshing(table string) (list []Connector) {
	for _, k := range c.Connectors {
		if k.Table != table || k.Write == WriteInsert {
			continue
		}
		t := c.TableOf(k)
		i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == t.Expire.Column })
		if i < 0 || slices.Contains(t.PrimaryKey, t.Expire.Column) {
			return nil
		}
		if rule := t.Columns[i].Schema().Merge; k.Write != WriteMerge || rule != schema.MergeFirst && rule != schema.MergeMin {
			list = append(list, k)
		}
	}
	return list
}

func (t *tableSettings) readExpire() {
	n := t.Node("expire")
	if n == nil {
		return
	}
	s := t.section.section(n, "tables[].expire", t.Object("expire"), t.At)
	name := yamldoc.Required(s.Section, "column", "name a timestamp or date column, such as column: last_seen", anyText)
	var kind schema.Kind
	if name.OK {
		if c := t.column(name.Value, name.At, s.Object("column")); c != nil {
			kind = c.Type.kind()
		}
	}
	if kind != 0 && !isTime(kind) {
		s.Report(name.At, s.Object("column"),
			yamldoc.Problemf("column %s is of type %s, want a timestamp or a date", name.Value, t.columns[name.Value].Type))
	}
	if c := t.columns[name.Value]; c != nil && c.Set != "" {
		s.Report(name.At, s.Object("column"), yamldoc.Problemf("column %s has the write time, by which rows cannot expire", c.Name).
			WithHint("use another column, which a connector may fill with add: {COLUMN: timestamp}"))
	}
	after := yamldoc.Required(s.Section, "after", "set the age at which a row is deleted, such as after: 30d",
		func(v yamldoc.Value) (time.Duration, error) { return parseExpireAfter(v, kind) })
	t.Expire = Expire{
		Column: name.Value, After: after.Value,
		Past:      yamldoc.Optional(s.Section, "past", 0, parseOptionalBound).Value,
		Future:    yamldoc.Optional(s.Section, "future", 0, parseOptionalBound).Value,
		HoldRow:   yamldoc.Optional(s.Section, "hold_row", 0, parseHold).Value,
		HoldTable: yamldoc.Optional(s.Section, "hold_table", 0, parseHold).Value,
	}
}

func parseHold(v yamldoc.Value) (time.Duration, error) {
	if v.Text == "none" {
		return setToNone, nil
	}
	return parseDurationFrom(time.Second)(v)
}

func parseExpireAfter(v yamldoc.Value, kind schema.Kind) (time.Duration, error) {
	d, err := parseDurationFrom(minExpireAfter)(v)
	if err == nil && kind == schema.Date && d%(24*time.Hour) != 0 {
		err = yamldoc.Got(v, "whole days").WithHint("the column is a date")
	}
	return d, err
}

// expire omits the defaults, as the stored texts of all releases do.
func (p *printer) expire(e Expire) {
	if e.After == 0 {
		return
	}
	pairs := []string{"column", scalarText(e.Column), "after", formatDuration(e.After)}
	pairs = append(pairs, boundPairs(e.Past, e.Future)...)
	optional := func(key string, micros int64, isSet bool) {
		if isSet {
			pairs = append(pairs, key, formatBound(max(micros, 0)))
		}
	}
	optional("hold_row", e.HoldRow.Microseconds(), e.HoldRow != 0)
	optional("hold_table", e.HoldTable.Microseconds(), e.HoldTable != 0)
	p.line(2, "expire: "+flowMapping(pairs...))
}
