package catalog

// Which rescued values a rebuild moves, and which it leaves for a later one.

import (
	"slices"

	"nyala/store/schema"
)

// RescuedMoves lists the new table's columns that may take values which were rescued before. A rescue
// column is listed if it may have fields that are now dropped or hashed, which a move removes.
type RescuedMoves struct {
	// Requested is set if nothing else needs the rebuild. Otherwise only the columns that it changes take values.
	Requested bool          `json:"requested,omitempty"`
	Moved     []RescuedMove `json:"moved,omitempty"`
	Unmoved   []RescuedMove `json:"unmoved,omitempty"` // the swap copies them to the table
}

// RescuedMove is one such column.
type RescuedMove struct {
	Column schema.ColumnID `json:"column"`
	// Initial is what older rows got when the column was added. Like null, a rescued value replaces it.
	Initial *schema.Value `json:"initial,omitempty"`
	// WallClock is set if the rescued times look like UTC, but are in the connector's zone.
	WallClock bool `json:"wallClock,omitempty"`
}

// Replaces reports whether a rescued value may replace a value of the column.
func (m RescuedMove) Replaces(t schema.Type, v schema.Value) bool {
	return v.Null || (m.Initial != nil && !m.Initial.Null && schema.Compare(t, *m.Initial, v) == 0)
}

// MoveInto describes a column of the table, and reports whether a rebuild has left its rescued values.
func (t *Table) MoveInto(c *schema.Column) (m RescuedMove, unmoved bool) {
	if i := slices.IndexFunc(t.Unmoved, func(m RescuedMove) bool { return m.Column == c.ID }); i >= 0 {
		return t.Unmoved[i], true
	}
	m.Column = c.ID
	if c.Since != 0 {
		m.Initial = c.Initial()
	}
	return m, false
}
