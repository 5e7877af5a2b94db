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
		if c.Merge != has.Merge || c.Round != has.Round || c.IsWriteTime != has.IsWriteTime {
			c.Merge, c.Round, c.IsWriteTime, c.Default = has.Merge, has.Round, has.IsWriteTime, has.Default
		}
		c.By, c.From = has.By, has.From // until followReferences
		c.Nullable, c.Cell = has.Nullable || c.Nullable && !key, has.Cell
		if ownText(c) != ownText(has) {
			next.Alter(p, c)
		}
		former.alterFields(next, &next.Columns[p], &spec.Schema.Columns[i], c.Name)
	}
	for i := range next.Columns {
		former.dropFields(next, &next.Columns[i], next.Columns[i].Name)
	}
	followReferences(next, is, spec.Schema)
	if !next.AlteredSince(is.Version) {
		return t
	}
	out := *t
	out.Schema, out.Change = next, nil
	return &out
}

// followReferences gives the columns of next the by and from that a definition has, where that changes no
// stored value. It needs the new names of all columns and fields. is precedes next.
func followReferences(next, is, definition *schema.Schema) {
	for i := range next.Columns {
		c := &next.Columns[i]
		defined := definition.Position(c.Name)
		if defined < 0 {
			continue
		}
		wanted := *c
		wanted.By, wanted.From = definition.Columns[defined].By, definition.Columns[defined].From
		switch {
		case wanted.By == c.By && wanted.From == c.From, !next.KeepsRules(&wanted, is, is.ByID(c.ID)):
		case c.Earlier != nil && c.Earlier.Until == next.Version: // a version has only one change of a column
			c.By, c.From = wanted.By, wanted.From
		default:
			next.Alter(i, wanted)
		}
	}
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
