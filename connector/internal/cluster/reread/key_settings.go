package reread

// Compares the settings that fill the primary key, for when the records cannot be examined or do not say enough.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// keyInput says how some settings fill one column of the primary key. It may contain a secret.
type keyInput struct {
	source string // the part of the record, and what else picks its value
	scale  string // the unit or the hashing, which move all values to where no other record's are
}

// Presume rejects a reading of records that a connector has read before, if that connector has ever filled the
// primary key in another way. cause is why the records could not be examined. A warning would not do, because
// the rows are doubled as soon as Kafka is back. The Reading needs no Logs.
func (c *Checker) Presume(r Reading, by *catalog.Connector, cause error) *Rejection {
	for _, former := range c.earlierSettings(r, by, false) {
		if column, _ := c.changedKeyColumn(r, former); column != "" {
			return &Rejection{
				Reason: fmt.Sprintf("connector %s may store records of table %s twice, because they were read with other settings for "+
					"the key column %s, and their keys could not be compared (%v)", r.Connector, r.Table.Name, column, cause),
				Remedy: "run the command again when Kafka and the table can be read"}
		}
	}
	return nil
}

// ChangesKey reports whether a reading fills the primary key in another way than a connector's active settings do.
func (c *Checker) ChangesKey(r Reading, k *catalog.Connector) bool {
	column, _ := c.changedKeyColumn(r, catalog.FormerSettings{Settings: k.InForce().Settings, Schema: k.InForce().Schema})
	return column != ""
}

// changedKeyColumn names a column of the key that a reading fills in another way than some former settings, or
// returns "". It also reports whether any of them has another scale.
func (c *Checker) changedKeyColumn(r Reading, former catalog.FormerSettings) (name string, isRescaled bool) {
	if r.Schema == nil || former.Settings == r.Settings {
		return "", false
	}
	then := c.keyInputs(r.Table, former.Settings, r.schemaOf(former))
	now := c.keyInputs(r.Table, r.Settings, r.Schema)

	for i := range min(len(then), len(now)) {
		if then[i] != now[i] {
			name = r.Schema.Columns[r.Schema.Key[i]].Name
		}
		isRescaled = isRescaled || then[i].scale != now[i].scale
	}
	return name, isRescaled
}

// keyInputs returns nil for settings that this node cannot read.
func (c *Checker) keyInputs(t *catalog.Table, settings string, s *schema.Schema) (list []keyInput) {
	version := c.settingsOf(t, settings, s).Each[0]
	if version.Unknown != nil || s == nil {
		return nil
	}
	o, transforms := version.Settings.Options, version.Settings.Transforms
	o.Schema = s
	ofAllColumns := fmt.Sprintf("%q %v %v %v", o.Rows, o.KeyFormat, o.HBase.RowKey, o.HBase.Qualifier)

	for _, position := range s.Key {
		// A copy of a time has the field and the unit of its original.
		if original, isCopy := strings.CutPrefix(o.Add[s.Columns[position].Name], decode.TimePrefix); isCopy && s.Position(original) >= 0 {
			position = s.Position(original)
		}
		column, path := &s.Columns[position], o.Path(position)
		input := keyInput{source: fmt.Sprintf("%s %q %q %d", ofAllColumns, path, o.Add[column.Name],
			slices.Index(o.CSV.Names, strings.Join(path, ".")))}

		switch {
		case slices.Contains(transforms.Hash, column.Name):
			input.scale = "hashed with " + string(transforms.Secret)
		case column.Type.Kind == schema.Decimal:
			input.source += o.Decimals
		case column.Type.Kind == schema.String || column.Type.Kind == schema.Binary:
			input.source += fmt.Sprint(o.Base64)
		case path != nil && column.TakesTimes():
			form, hasOwn := o.Times[column.Name]
			if !hasOwn {
				form.Unit = o.TimestampUnit
			}
			input.source += cmp.Or(form.Zone, o.TimeZone)
			input.scale = fmt.Sprint(form.Unit)
		}
		list = append(list, input)
	}
	return list
}
