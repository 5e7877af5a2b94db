package control

// The bounds of the times in a table.

import (
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
)

// TimeBounds returns all bounds that apply to a table with this definition.
func TimeBounds(defined *configs.Table, t *catalog.Table) (list []ingest.ColumnBounds) {
	if r := defined.Range; r != nil {
		list = appendBounds(list, r.Column, r.Past, r.Future, ingest.BoundsOfRange)
	}
	past, future := defined.ExpiryBounds()
	list = appendBounds(list, defined.Expire.Column, past, future, ingest.BoundsOfExpiry)
	return append(list, ApplyingBounds(columnBounds(defined), t.HasDefaultBounds)...)
}

// columnBounds returns the bounds that the columns set, and their defaults. A definition does not say
// whether its table has the defaults, so those must pass through ApplyingBounds.
func columnBounds(t *configs.Table) (list []ingest.ColumnBounds) {
	for _, c := range t.Columns {
		list = appendBounds(list, c.Name, max(c.Past, 0), max(c.Future, 0), ingest.BoundsOfColumn)
		past, future := t.DefaultBounds(c)
		list = appendBounds(list, c.Name, past, future, ingest.BoundsByDefault)
	}
	return list
}

func appendBounds(list []ingest.ColumnBounds, column string, past, future int64, of ingest.BoundsOwner) []ingest.ColumnBounds {
	if past == 0 && future == 0 {
		return list
	}
	return append(list, ingest.ColumnBounds{Column: column, Past: past, Future: future, Of: of})
}

// ApplyingBounds removes the default bounds from a list, unless the table has them.
func ApplyingBounds(list []ingest.ColumnBounds, hasDefaults bool) []ingest.ColumnBounds {
	return slices.DeleteFunc(list, func(b ingest.ColumnBounds) bool { return b.Of == ingest.BoundsByDefault && !hasDefaults })
}
