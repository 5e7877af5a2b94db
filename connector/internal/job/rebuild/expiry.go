package rebuild

// Checks the times that a rebuild converts or moves into the expiry column.

import (
	"fmt"
	"math"
	"slices"

	"nyala/configs"
	"nyala/store/batch"
	"nyala/store/schema"
)

// expiryBounds are the plausible values of the new table's expiry column.
type expiryBounds struct {
	position  int
	low, high int64
}

// expiryBounds returns nil if the new table's rows do not expire.
func (s *step) expiryBounds() (*expiryBounds, error) {
	column := s.Spec.ExpiryColumn()
	if column == nil {
		return nil, nil
	}
	d, err := configs.ParseStoredDefinition(s.Revision.Text)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(d.Tables, func(t configs.Table) bool { return t.Name == s.Spec.Name })
	if i < 0 {
		return nil, fmt.Errorf("the new definition has no table %s", s.Spec.Name)
	}
	b, now := &expiryBounds{s.Spec.Schema.PositionOf(column.ID), math.MinInt64, math.MaxInt64}, int64(s.hidden.Created)
	past, future := d.Tables[i].ExpiryBounds()
	if past > 0 {
		b.low = schema.TimeAs(column.Type.Kind, now-past)
	}
	if future > 0 {
		b.high = schema.TimeAs(column.Type.Kind, now+future)
	}
	return b, nil
}

// checkExpiry checks the last row, unless it has the time that it had in the old table. moved has the values
// that it took from rescue columns.
func (c *converter) checkExpiry(old *batch.Batch, moved map[int]schema.Value) error {
	if c.expiry == nil {
		return nil
	}
	i := c.expiry.position
	column, times := &c.columns[i], &c.rows.Columns[i]
	_, wasRescued := moved[i]
	isConverted := c.positions[i] >= 0 && old.Columns[c.positions[i]].Type != column.Type
	if !wasRescued && !isConverted || c.omitted[i] || times.LastIsNull() {
		return nil
	}
	values := times.View()
	if v := values.Value(values.Rows - 1); v.Int < c.expiry.low || v.Int > c.expiry.high {
		return fmt.Errorf("column %s: got %s, want a time within past and future of the table's expire", column.Name,
			valueText(column.Type, v))
	}
	return nil
}
