package configs

// A column's round, from and set, and what they require of its table and connectors.

import (
	"slices"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/fieldpath"
	"nyala/internal/rounding"
	"nyala/store/schema"
)

// SetWriteTime as Column.Set gives each row the timestamp of the write that last changed it.
const SetWriteTime = "write_time"

const roundSection = "tables[].columns[].round"

// computedBy returns the key by which Nyala fills the column, or "".
func (c Column) computedBy() string {
	switch {
	case c.From != "":
		return "from"
	case c.Set != "":
		return "set"
	}
	return ""
}

// takesTimes reports whether the column, or anything inside it, reads times. A date with round does.
func (c Column) takesTimes() bool { return c.holds(schema.Timestamp) || c.Round.IsSet() }

// kindOfInput returns the kind of the values that the column takes.
func (c Column) kindOfInput() schema.Kind {
	if c.Round.IsSet() {
		return schema.Timestamp
	}
	return c.Type.kind()
}

// readColumnRules must run after the column's type, default and merge rule are read.
func (s *section) readColumnRules(c *columnSettings) {
	s.readRounding(c)
	from := yamldoc.Optional(s.Section, "from", "", parsePath)
	set := yamldoc.Optional(s.Section, "set", "", choice(SetWriteTime))
	c.fromAt, c.setAt, c.Set = from.At, set.At, set.Value
	if from.Value != "" {
		c.From = fieldpath.Join(fieldpath.Split(from.Value))
	}
	reject := func(at yamldoc.Position, key, message, hint string) {
		s.Report(at, s.Object(key), yamldoc.Problem{Message: message, Hint: hint})
	}
	switch {
	case c.Set == "" || c.Type.Kind == "":
	case c.Type.kind() != schema.Timestamp:
		reject(set.At, "set", "the write time needs the type timestamp, got "+c.Type.String(), "")
	case c.Merge != "" || c.Default != nil || c.From != "" || c.Round.IsSet():
		reject(set.At, "set", "every write replaces the write time, so it cannot have merge, default, from or round", "remove them")
	}
	switch {
	case c.From == "" || c.Set != "":
	case c.Merge != "":
		reject(from.At, "from", "a column with from equals that value in every row, so it cannot have merge",
			"remove from, and set fields: {"+c.Name+": PATH} on the connector")
	case c.Default != nil:
		reject(from.At, "from", "a column with from is null in a row that lacks that value, so it cannot have a default",
			"use nullable: true instead")
	}
}

// readRounding reads either a length, or a mapping with a length and a time zone.
func (s *section) readRounding(c *columnSettings) {
	n := s.Node("round")
	if n == nil {
		return
	}
	var r schema.Rounding
	if n.Kind == yamldoc.KindMapping {
		in := s.section(n, roundSection, s.Object("round"), n.At)
		r.Every = yamldoc.Required(in.Section, "every", "set the length of a period, such as every: 1d", parsePeriod).Value
		if zone := yamldoc.Optional(in.Section, "time_zone", "", parseZone).Value; zone != "UTC" {
			r.Zone = zone
		}
	} else {
		r.Every = yamldoc.Optional(s.Section, "round", 0, parsePeriod).Value
	}
	var p yamldoc.Problem
	switch {
	case !r.IsSet() || c.Type.Kind == "":
		return
	case !isTime(c.Type.kind()):
		p = yamldoc.Problemf("values of type %s cannot be rounded, want a timestamp or a date", c.Type)
	case !r.Accepts(c.Type.parsed()):
		p = yamldoc.Problemf("a date can be rounded only to 1d or 7d").WithHint("use the type timestamp")
	case c.Default != nil:
		p = yamldoc.Problemf("a column with round cannot have a default").WithHint("use nullable: true instead")
	default:
		c.Round, c.roundAt = r, n.At
		return
	}
	s.Report(n.At, s.Object("round"), p)
}

// parsePeriod returns microseconds.
func parsePeriod(v yamldoc.Value) (int64, error) {
	d, err := parseUnits(v, durationUnits, "a period such as 1m, 1h, 1d or 7d", len(durationUnits))
	if micros := time.Duration(d).Microseconds(); err != nil || rounding.Valid(micros) {
		return micros, err
	}
	return 0, yamldoc.Got(v, "7d, or whole seconds that divide a day, such as 5m, 1h or 1d").
		WithHint("for months, round to 1d, and add up the days in a query")
}

// formatRounding is the inverse of readRounding.
func formatRounding(r schema.Rounding) string {
	every := formatDuration(time.Duration(r.Every) * time.Microsecond)
	if r.Zone == "" {
		return every
	}
	return flowMapping("every", every, "time_zone", scalarText(r.Zone))
}

// checkColumnRules must run after the primary key, the version column and the cell versions are read.
func (t *tableSettings) checkColumnRules() {
	writeTime := ""
	for _, name := range t.names {
		c := t.columns[name]
		key, at := c.computedBy(), c.fromAt
		switch {
		case key == "set":
			at = c.setAt
		case key == "" && c.Round.IsSet():
			key, at = "round", c.roundAt
		case key == "":
			continue
		}
		object := t.Label + ", column " + name + ": " + key
		switch {
		case t.CellVersions != "":
			t.Report(at, object, yamldoc.Problemf("a table with cell_versions stores each cell as it was written").WithHint("remove "+key))
		case name == t.VersionColumn:
			t.Report(at, object, yamldoc.Problemf("the version column must have each record's own version").WithHint("use another column"))
		case key == "set" && slices.Contains(t.PrimaryKey, name):
			t.Report(at, object, yamldoc.Problemf("a column of the primary key never changes").WithHint("remove it from primary_key"))
		case key == "set" && writeTime != "":
			t.Report(at, object, yamldoc.Problemf("column %s already has the write time", writeTime))
		case key == "set":
			writeTime = name
		case key == "from":
			t.checkFrom(c, object)
		}
	}
}

// checkRoundedLifetimes rejects a retain or an expire that would delete the rows of the current period.
func (t *tableSettings) checkRoundedLifetimes() {
	check := func(key, column string, lifetime time.Duration) {
		if c := t.columns[column]; c != nil && lifetime > 0 && lifetime.Microseconds() < c.Round.Every {
			t.Report(t.Node(key).At, t.Object(key), yamldoc.Problemf("rows would be deleted before their period of %s has ended", c.Round).
				WithHint("their age counts from the start of the period, so keep them at least that long"))
		}
	}
	check("expire", t.Expire.Column, t.Expire.After)
	if r := t.Range; r != nil && t.columns[r.Column] != nil {
		unit := time.Microsecond
		if t.columns[r.Column].Type.kind() == schema.Date {
			unit = 24 * time.Hour
		}
		check("range", r.Column, time.Duration(r.Retain)*unit)
	}
}

func (t *tableSettings) checkFrom(c *columnSettings, object string) {
	useFields := "to fill it from a record's field, remove from, and set fields: {" + c.Name + ": " + c.From + "} on the connector"
	source := t.columns[fieldpath.Split(c.From)[0]]
	if !t.complete || source != nil && source.Type.Kind == "" {
		return
	}
	var sources schema.Schema
	if source != nil {
		sources.Columns = append(sources.Columns, source.Schema())
	}
	switch _, err := sources.OriginOf(c.From); {
	case err != nil:
		t.Report(c.fromAt, object, yamldoc.Problemf("%v", err).WithHint(useFields))
	case slices.Contains(t.PrimaryKey, c.Name):
		t.Report(c.fromAt, object, yamldoc.Problemf("a delete or an update has its key, but not %s", source.Name).WithHint(useFields))
	case !c.Nullable:
		t.Report(c.fromAt, object, yamldoc.Problemf("a row may lack %s", c.From).WithHint("add nullable: true"))
	case source.From != "":
		t.Report(c.fromAt, object, yamldoc.Problemf("column %s is itself filled from %s", source.Name, source.From).
			WithHint("start the path there"))
	case source.Merge != "":
		t.Report(c.fromAt, object, yamldoc.Problemf("column %s has merge: %s, which this one would not follow", source.Name, source.Merge).
			WithHint(useFields))
	}
}

// checkColumnRules must run after the connector's other settings are read.
func (c *connectorSettings) checkColumnRules() {
	if c.table == nil {
		return
	}
	for _, column := range c.table.Columns {
		key, _ := c.filledBy(column.Name)
		if own := column.computedBy(); own != "" && key != "" {
			c.Report(c.Node(key).At, c.Object(key), yamldoc.Problemf("column %s is already filled by its %s", column.Name, own).
				WithHint("a column can have only one source"))
		}
		if column.Round.IsSet() && c.Write == WriteChanges && slices.Contains(c.table.PrimaryKey, column.Name) {
			c.Report(c.name.At, c.Object("write"),
				yamldoc.Problemf("key column %s is rounded, so the delete of one source row would delete its entire period", column.Name).
					WithHint("remove round, and group the rows by time in your query"))
		}
	}
}
