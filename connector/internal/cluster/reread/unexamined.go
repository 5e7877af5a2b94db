package reread

// Decides from the settings alone, when Kafka or the tablets do not respond.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Presume rejects a reading of records that a connector has read before, if that connector has ever filled the
// primary key in another way. cause is why the records could not be examined. A warning would not do, because
// the rows are doubled as soon as Kafka is back. The Reading needs no Logs.
func (c *Checker) Presume(r Reading, by *catalog.Connector, cause error) *Rejection {
	if r.Schema == nil || !c.System.Catalog.Snapshot().Supports(catalog.FeatureOldRecords) {
		return nil
	}
	now := c.keyInputs(r.Table, r.Settings, r.Schema)

	for _, former := range c.earlierSettings(r, by, false) {
		then := c.keyInputs(r.Table, former.Settings, r.schemaOf(former))
		for i := range min(len(then), len(now)) {
			if then[i] == now[i] {
				continue
			}
			return &Rejection{
				Reason: fmt.Sprintf("connector %s may store records of table %s twice, because they were read with other settings for "+
					"the key column %s, and their keys could not be compared (%v)", r.Connector, r.Table.Name,
					r.Schema.Columns[r.Schema.Key[i]].Name, cause),
				Remedy: "run the command again when Kafka and the table can be read"}
		}
	}
	return nil
}

// keyInputs describes, for each column of the primary key, where some settings get its value and how they
// convert it. It returns nil for settings that this node cannot read.
func (c *Checker) keyInputs(t *catalog.Table, settings string, s *schema.Schema) (list []string) {
	version := c.settingsOf(t, settings, s).Each[0]
	if version.Unknown != nil || s == nil {
		return nil
	}
	o := version.Settings.Options
	o.Schema = s

	for _, position := range s.Key {
		// A copy of a time has the field and the unit of its original.
		if original, isCopy := strings.CutPrefix(o.Add[s.Columns[position].Name], decode.TimePrefix); isCopy && s.Position(original) >= 0 {
			position = s.Position(original)
		}
		column := &s.Columns[position]
		path := o.Path(position)

		input := fmt.Sprintf("%q %q %t", path, o.Add[column.Name], slices.Contains(version.Settings.Transforms.Hash, column.Name))
		if path != nil && column.TakesTimes() {
			form, hasOwn := o.Times[column.Name]
			if !hasOwn {
				form.Unit = o.TimestampUnit
			}
			input += fmt.Sprint(form.Unit, cmp.Or(form.Zone, o.TimeZone))
		}
		list = append(list, input)
	}
	return list
}
