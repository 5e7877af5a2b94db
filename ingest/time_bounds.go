package ingest

// The bounds of a time in a range column, in the column of expiry or in another one.

import (
	"nyala/ingest/internal/convert"
	"nyala/store/schema"
)

// ColumnBounds says how far a column's time may be from that of its write, in microseconds. 0 means no
// bound.
type ColumnBounds struct {
	Column string      `json:"column"`
	Past   int64       `json:"past,omitempty"`
	Future int64       `json:"future,omitempty"`
	Of     BoundsOwner `json:"of,omitempty"` // empty in Settings.Expiry, whose stored text is older
}

// Check returns the check for the rows of a schema, or nil if nothing is bounded.
func (b ColumnBounds) Check(s *schema.Schema) *TimeCheck { return convert.Bounds(b).Check(s) }

// TimeCheck decides whether a time is plausible. Records, direct writes and rebuilds share it, so that
// they agree.
type TimeCheck = convert.TimeCheck

// BoundsOwner is the part of a table's definition that sets bounds. The names are stored in settings.
type BoundsOwner = convert.BoundsOwner

// The owners.
const (
	BoundsOfRange  = convert.BoundsOfRange
	BoundsOfExpiry = convert.BoundsOfExpiry
	BoundsOfColumn = convert.BoundsOfColumn
	// BoundsByDefault are those that a column omits. Tables from before data format 10 do not have them.
	BoundsByDefault = convert.BoundsByDefault
)

// bounds returns all bounds for the rows of a table, in the order in which a record is checked.
func (s *Settings) bounds(table *schema.Schema) (all []convert.Bounds) {
	if table.Range != nil {
		all = append(all, convert.Bounds{Column: table.Columns[table.Range.Column].Name, Past: s.Past, Future: s.Future, Of: BoundsOfRange})
	}

	expiry := convert.Bounds(s.Expiry)
	expiry.Of = BoundsOfExpiry
	all = append(all, expiry)

	for _, b := range s.Bounds {
		all = append(all, convert.Bounds(b))
	}
	return all
}
