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

// Altered returns the table as it would be if its existing columns followed a definition as far as
// they can without a rebuild. For example, a column is renamed or widened, but keeps its type if
// the definition narrows it. The caller finds what could not follow by comparing the result with
// the definition. Altered adds no columns, and returns t itself if none changes.
func (t *Table) Altered(spec TableSpec) *Table {
	current := t.Newest()
	former := spec.Former()
	next := current.Next()

	// The key and the versions decide which row wins, so their columns cannot be dropped.
	for _, name := range former.Dropped {
		position := next.Position(name)
		if position < 0 || slices.Contains(next.Key, position) {
			continue
		}
		if !next.Columns[position].IsVersion && !next.Columns[position].IsCellVersions {
			next.Drop(position)
		}
	}

	for i, wanted := range spec.Schema.Columns {
		position := next.Position(wanted.Name)
		if position < 0 {
			position = next.Position(former.RenamedFrom[wanted.Name])
		}
		if position < 0 {
			continue
		}

		// Each property that cannot change is reset to the existing one. A type can only be
		// widened, a column can become nullable but not the reverse, and a key column can do
		// neither.
		existing := next.Columns[position]
		isKey := slices.Contains(next.Key, position)
		wanted = evolvedLike(wanted, existing)
		if !wanted.Type.Holds(existing.Type) || (isKey && wanted.Type != existing.Type) {
			wanted.Type = existing.Type
			wanted.Default = existing.Default
			wanted.Bloom = existing.Bloom
		}
		if wanted.Merge != existing.Merge || wanted.Round != existing.Round || wanted.IsWriteTime != existing.IsWriteTime {
			wanted.Merge = existing.Merge
			wanted.Round = existing.Round
			wanted.IsWriteTime = existing.IsWriteTime
			wanted.Default = existing.Default
		}
		wanted.By, wanted.From = existing.By, existing.From // followReferences changes these below
		wanted.Nullable = existing.Nullable || (wanted.Nullable && !isKey)
		wanted.Cell = existing.Cell

		if ownText(wanted) != ownText(existing) {
			next.Alter(position, wanted)
		}
		former.alterFields(next, &next.Columns[position], &spec.Schema.Columns[i], wanted.Name)
	}

	// Fields are dropped by their paths, and by and from refer to names, so both follow the
	// renames.
	for i := range next.Columns {
		former.dropFields(next, &next.Columns[i], next.Columns[i].Name)
	}
	followReferences(next, current, spec.Schema)

	if !next.AlteredSince(current.Version) {
		return t
	}
	altered := *t
	altered.Schema, altered.Change = next, nil
	return &altered
}

// followReferences gives the columns of next the by and from that a definition has, where that
// changes no stored value. It needs the new names of all columns and fields. current is the version
// before next.
func followReferences(next, current, definition *schema.Schema) {
	for i := range next.Columns {
		column := &next.Columns[i]
		defined := definition.Position(column.Name)
		if defined < 0 {
			continue
		}
		wanted := *column
		wanted.By, wanted.From = definition.Columns[defined].By, definition.Columns[defined].From
		switch {
		case wanted.By == column.By && wanted.From == column.From, !next.KeepsRules(&wanted, current, current.ByID(column.ID)):
		case column.Earlier != nil && column.Earlier.Until == next.Version: // a version has only one change of a column
			column.By, column.From = wanted.By, wanted.From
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
