package transform

// Paths of conditions that lead to a field which the transforms remove.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
	"nyala/store/where"
)

// DroppedPath returns a path of a condition on a table whose value drop_fields removes, or nil.
func DroppedPath(o decode.Options, table *schema.Schema, c *where.Condition) *where.Path {
	o.Schema = table
	return pathInto(table, c, o.DropsInside)
}

// HashedPath returns a path of a condition on a table whose value is removed because another column has its
// hash, or nil.
func (t Options) HashedPath(o decode.Options, table *schema.Schema, c *where.Condition) *where.Path {
	o.Schema = table
	h, _ := newHasher(t, &o) // nil if the settings are for an earlier schema
	return pathInto(table, c, func(column int) decode.Drops {
		if how := h.hidingOf(column); how != nil {
			return how.inside
		}
		return nil
	})
}

// pathInto returns the first path of c that ends at or below a field which its column loses.
func pathInto(table *schema.Schema, c *where.Condition, lost func(column int) decode.Drops) *where.Path {
	for _, path := range c.Paths() {
		if path.IDs[0] == recordColumn.ID { // it is read before anything is removed
			continue
		}
		fields := lost(table.PositionOf(path.IDs[0]))
		if slices.ContainsFunc(path.RecordNames(table), func(name string) (isLost bool) {
			fields, isLost = fields.Below(name, nil)
			return isLost
		}) {
			return path
		}
	}
	return nil
}
