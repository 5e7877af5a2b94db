package catalog

// How a definition changes a table's existing columns.

import (
	"slices"

	"nyala/store/schema"
)

// FormerColumns are the columns that a definition has dropped or renamed. They have no effect once
// the table has followed, so they may stay in the definition.
type FormerColumns struct {
	Dropped     []string
	RenamedFrom map[string]string // by new name, or by the new path of a field
}

// Former returns the content of FormerColumns.
func (s TableSpec) Former() FormerColumns {
	if s.FormerColumns == nil {
		return FormerColumns{}
	}
	return *s.FormerColumns
}

// Altered returns the table as it is once its existing columns follow a definition as far as they
// can. It returns t itself if none changes.
func (t *Table) Altered(spec TableSpec) *Table {
	is, former := t.Newest(), spec.Former()
	next := is.Next()
	for _, name := range former.Dropped {
		if p := next.Position(name); p >= 0 && !slices.Contains(next.Key, p) && !next.Columns[p].IsVersion &&
			!next.Columns[p].IsCellVersions {
			next.Drop(p)
		}
	}
	for i, c := range spec.Schema.Columns {
		p := next.Position(c.Name)
		if p < 0 {
			p = next.Position(former.RenamedFrom[c.Name])
		}
		if p < 0 {
			continue
		}
		has, key := next.Columns[p], slices.Contains(next.Key, p)
		c = evolvedLike(c, has)
		if !c.Type.Holds(has.Type) || key && c.Type != has.Type {
			c.Type, c.Default, c.Bloom = has.Type, has.Default, has.Bloom
		}
		if c.Merge != has.Merge {
			c.Merge, c.Default = has.Merge, has.Default
		}
		c.Nullable, c.Cell = has.Nullable || c.Nullable && !key, has.Cell
		if ownText(c) != ownText(has) {
			next.Alter(p, c)
		}
		former.alterFields(next, &next.Columns[p], &spec.Schema.Columns[i], c.Name)
	}
	for i := range next.Columns {
		former.dropFields(next, &next.Columns[i], next.Columns[i].Name)
	}
	if !next.AlteredSince(is.Version) {
		return t
	}
	out := *t
	out.Schema, out.Change = next, nil
	return &out
}

// Following returns the columns that the table has once it follows a definition. If it cannot, they
// are the definition's.
func (t *Table) Following(spec TableSpec) *schema.Schema {
	spec.RangesMax = t.RangesMax
	switch next, err := Grown(spec, t); {
	case err != nil:
		return t.Completed(spec.Schema)
	case next != nil:
		return next
	}
	return t.Newest()
}
