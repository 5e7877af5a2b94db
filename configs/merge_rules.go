package configs

// A column's merge rule, and what it requires of its table and connectors.

import (
	"slices"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// readMergeRule must run after the column's type and default are read.
func (s *section) readMergeRule(c *columnSettings) {
	rule := yamldoc.Optional(s.Section, "merge", "", choice(schema.MergeSum, schema.MergeMin, schema.MergeMax, schema.MergeFirst))
	if rule.Value == "" || c.Type.Kind == "" {
		return
	}
	var p yamldoc.Problem
	switch isSum, fits := rule.Value == schema.MergeSum, rule.Value.Accepts(c.Type.parsed()); {
	case !fits && isSum:
		p = yamldoc.Problemf("a sum cannot be of type %s", c.Type).WithHint("use an integer, a decimal or float64")
	case !fits:
		p = yamldoc.Problemf("values of type %s have no order", c.Type).WithHint("use first, or remove merge to keep the last value")
	case rule.Value.AcceptsDefault(c.DefaultValue()):
		c.Merge, c.mergeAt = rule.Value, rule.At
		return
	case isSum:
		p = yamldoc.Problemf("the default of a sum must be 0").
			WithHint("to count records, set constants: {" + c.Name + ": 1} on the connector")
	default:
		p = yamldoc.Problemf("%s cannot have a default, which would count as a value", rule.Value).WithHint("use nullable: true instead")
	}
	s.Report(rule.At, s.Object("merge"), p)
}

// checkMergeRules must run after the primary key and the version column are read.
func (t *tableSettings) checkMergeRules() {
	for _, name := range t.names {
		c, object := t.columns[name], t.Label+", column "+name+": merge"
		switch {
		case c.Merge == "":
		case slices.Contains(t.PrimaryKey, name):
			t.Report(c.mergeAt, object, yamldoc.Problemf("a column of the primary key never changes").WithHint("remove merge"))
		case t.VersionColumn != "":
			t.Report(c.mergeAt, object, yamldoc.Problemf("%s combines all records, but version_column ignores the older ones", c.Merge).
				WithHint("remove one of them, or use two tables"))
		}
	}
}

// checkMergeRules must run after the connector's other settings are read.
func (c *connectorSettings) checkMergeRules() {
	if c.table == nil {
		return
	}
	columns := c.table.Columns
	upserts := c.Write == WriteUpsert || c.Write == WriteChanges
	if i := slices.IndexFunc(columns, func(k Column) bool { return k.Merge != "" }); i >= 0 && upserts {
		c.warn(c.name.At, "warning: "+c.Object("write"),
			yamldoc.Problemf("an upsert replaces column %s, and does not apply its merge: %s", columns[i].Name, columns[i].Merge).
				WithHint("set write: merge to combine the records"))
	}
	for _, k := range columns {
		if (k.Merge == schema.MergeMin || k.Merge == schema.MergeMax) && slices.Contains(c.HashColumns, k.Name) {
			c.Report(c.Node("hash_columns").At, c.Object("hash_columns"),
				yamldoc.Problemf("column %s has merge: %s, but hashes do not keep the order of values", k.Name, k.Merge))
		}
	}
	switch i := slices.IndexFunc(columns, func(k Column) bool { return k.Merge == schema.MergeSum }); {
	case i < 0:
	case c.Envelope.isSet():
		c.Report(c.Node("envelope").At, c.Object("envelope"),
			yamldoc.Problemf("an update has the new value of column %s, which merge: sum would add to the old one", columns[i].Name).
				WithHint("remove merge from the column while the table is a mirror"))
	case c.Write == WriteMerge:
		c.checkOverflows(columns[i].Name)
	}
}

// checkOverflows rejects the settings under which the overflow of a sum could not be a dead letter.
func (c *connectorSettings) checkOverflows(sum string) {
	at, object := c.Node("write").At, c.Object("write")
	if c.Rows != "" || c.format().Translated {
		c.Report(at, object, yamldoc.Problemf("a record may have several rows, and an overflow of sum %s would reject only one", sum).
			WithHint("send one row in each record, or insert the rows into another table and aggregate them"))
	}
	if c.OnBadRecord == BadRecordFail {
		c.Report(at, object, yamldoc.Problemf("on_bad_record: fail cannot stop before a record that overflows sum %s", sum).
			WithHint("use on_bad_record: dead_letter, and alert on dead letters"))
	}
}
