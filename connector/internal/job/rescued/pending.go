package rescued

// Which columns may take values that were rescued before the column or its connector changed.

import (
	"fmt"
	"slices"
	"strconv"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Pending returns the columns of a table that have changed in that way, since the table was created or
// its rescued values were last moved. connectors are those of the table.
func Pending(t *catalog.Table, connectors []*catalog.Connector) map[schema.ColumnID]bool {
	pending, s := map[schema.ColumnID]bool{}, t.Newest()
	replaced := slices.ContainsFunc(connectors, func(k *catalog.Connector) bool { return k.Removed })
	for _, k := range connectors {
		// The settings that rescued a value may be forgotten, or those of another connector.
		unknown := len(k.Versions) >= control.VersionsKept || replaced && k.Versions[0].Since > t.Rebuilt.At
		now := OptionsOf(NewestSettings(k), s)
		for _, v := range versionsOf(k) {
			then := OptionsOf(v.Settings, t.SchemaAt(v.Schema))
			for i := 0; i < len(s.Columns) && then.Rescue != ""; i++ {
				c := &s.Columns[i]
				_, unmoved := t.MoveInto(c)
				if CanTake(now, i) && (unknown || unmoved || changedSince(then, now, i)) {
					pending[c.ID] = true
				}
			}
		}
	}
	return pending
}

// versionsOf returns the known settings of all runs, oldest first.
func versionsOf(k *catalog.Connector) (versions []catalog.SettingsVersion) {
	for _, run := range k.Ended {
		versions = append(versions, run.Versions...)
	}
	return append(versions, k.Versions...)
}

// MayBeOutdated reports whether partial writes may have left the values that a connector rescued before
// them: in release 0.4.0, or while it did not rescue.
func MayBeOutdated(k *catalog.Connector) bool {
	rescued := false
	for _, v := range versionsOf(k) {
		s, _ := control.ParseSettings(v.Settings) // see OptionsOf
		rescued = rescued || s.Rescue != ""
		if rescued && (s.Rescue == "" || !control.ClearsRescued(v.Settings)) {
			return true
		}
	}
	return false
}

// changedSince ignores what evolve did, because it acts before a value is rescued.
func changedSince(then, now *decode.Options, column int) bool {
	c := &now.Schema.Columns[column]
	at := then.Schema.PositionOf(c.ID)
	if at < 0 {
		return !then.Evolve || c.Field == "" || c.Earlier != nil && !c.Earlier.Evolved
	}
	return reading(then, at, then.Evolve) != reading(now, column, then.Evolve)
}

// Changes reports whether a change of the definition may let a column take rescued values. at is its
// position before the change, or -1.
func Changes(before *decode.Options, at int, after *decode.Options, column int) bool {
	return before.Rescue != "" && CanTake(after, column) && (at < 0 || reading(before, at, false) != reading(after, column, false))
}

// CanTake reports whether a move can change a column: it has a field, or is the rescue column. A column
// with a merge rule takes nothing, because a row has only the last of the values that were rescued.
func CanTake(o *decode.Options, column int) bool {
	if o.Schema.Columns[column].Merge != "" {
		return false
	}
	return o.Rescue != "" && (o.Path(column) != nil || o.Schema.Columns[column].Name == o.Rescue)
}

// NewestSettings returns a connector's pending settings, or else the active ones.
func NewestSettings(k *catalog.Connector) string {
	if k.Coming != nil {
		return k.Coming.Settings
	}
	return k.InForce().Settings
}

// OptionsOf returns the decoder's options for stored settings. Those of a newer release rescue nothing.
func OptionsOf(settings string, s *schema.Schema) *decode.Options {
	parsed, _ := control.ParseSettings(settings)
	parsed.Schema, parsed.Hashed = s, parsed.Transforms.HashedColumns(parsed.Options, s)
	parsed.IgnoreDroppedColumns()
	return &parsed.Options
}

// reading describes all that decides which values a column takes.
func reading(o *decode.Options, column int, declared bool) string {
	c := &o.Schema.Columns[column]
	if c.Name == o.Rescue {
		hidden := o.HiddenFields()
		slices.SortFunc(hidden, slices.Compare)
		return fmt.Sprintf("%q", slices.CompactFunc(hidden, slices.Equal))
	}
	text := fmt.Sprintf("%q %s %t %t %s", o.Path(column), typeText(c, declared), o.EmptyAsNull, o.Base64, o.Decimals)
	if c.Holds(schema.Timestamp) {
		text += fmt.Sprint(o.TimestampUnit, o.TimeZone, o.Times[c.Name])
	}
	return text
}

// typeText describes a type with its fields. If declared is set, it omits what records have changed.
func typeText(c *schema.Column, declared bool) string {
	t, fields := c.Type, []string{}
	if declared {
		t = c.Declared()
	}
	for i := range c.Fields {
		if f := &c.Fields[i]; !declared || f.Field == "" {
			fields = append(fields, strconv.Quote(f.RecordName())+typeText(f, declared))
		}
	}
	slices.Sort(fields)
	return fmt.Sprint(t, fields)
}
