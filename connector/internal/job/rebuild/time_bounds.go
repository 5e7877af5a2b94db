package rebuild

// Checks the times that a rebuild converts or moves into a column with bounds.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// timeChecks returns the checks of the new table's bounds.
func (s *step) timeChecks() (checks []*ingest.TimeCheck, _ error) {
	d, err := configs.ParseStoredDefinition(s.Revision.Text)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(d.Tables, func(t configs.Table) bool { return t.Name == s.Spec.Name })
	if i < 0 {
		return nil, fmt.Errorf("the new definition has no table %s", s.Spec.Name)
	}
	for _, bounds := range control.TimeBounds(&d.Tables[i], s.hidden) {
		if bounds.Of == ingest.BoundsOfRange {
			bounds.Past = 0 // a table may keep its rows for longer than it accepts late ones
		}
		if check := bounds.Check(s.Spec.Schema); check != nil {
			checks = append(checks, check)
		}
	}
	return checks, nil
}

// checkTimes checks the last row, except for the times that it had in the old table. moved has the values
// that it took from rescue columns.
func (c *converter) checkTimes(old *batch.Batch, moved map[int]schema.Value) error {
	for _, check := range c.timeChecks {
		i := check.Position
		times := &c.rows.Columns[i]
		_, wasRescued := moved[i]
		isConverted := c.positions[i] >= 0 && old.Columns[c.positions[i]].Type != c.columns[i].Type
		if (!wasRescued && !isConverted) || c.omitted[i] || times.LastIsNull() {
			continue
		}
		values := times.View()
		if err := check.Value(values.Int(values.Rows-1), c.began); err != nil {
			return err
		}
	}
	return nil
}
