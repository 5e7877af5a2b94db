package catalog

// Schema evolution: columns that records added or widened, and how a definition is compared with
// them.

import (
	"fmt"
	"slices"

	"nyala/store/schema"
)

// PlanEvolution returns the command that gives a connector's table the schema that a record needs.
// version is the settings version with which the record was decoded. If that is no longer the
// newest, there is no command, and the record must be decoded again.
func (s *Snapshot) PlanEvolution(connector string, version uint32, next *schema.Schema) (Command, error) {
	k, ok := s.Connector(connector)
	if !ok || k.floor().Version != version {
		return nil, nil
	}
	t, _ := s.Table(k.Table)
	c, ok := planColumns(Wanted{}, s, t, next)
	if !ok {
		return nil, fmt.Errorf("the settings of another connector of table %s are being changed", k.Table)
	}
	return c, nil
}

// Completed returns a definition with the table's evolved columns merged in. A definition may omit
// a column that records added, or list it at any position. It may give a widened column either
// type. Everything else is left as defined, so that differences are still detected.
func (t *Table) Completed(definition *schema.Schema) *schema.Schema {
	definition = t.withFirstBuckets(definition)
	current := t.Newest()
	mayHaveEvolved := func(c schema.Column) bool { return c.Field != "" || c.Declared() != c.Type || c.Type.Nested() }
	if !slices.ContainsFunc(current.Columns, mayHaveEvolved) {
		return definition
	}

	// A column that records added has a Field. The definition's columns are divided by that,
	// because only the order of the declared ones matters.
	var declared []schema.Column
	evolved := map[string]schema.Column{}
	for _, column := range definition.Columns {
		if position := current.Position(column.Name); position >= 0 {
			column = evolvedLike(column, current.Columns[position])
		}
		if column.Field == "" {
			declared = append(declared, column)
		} else {
			evolved[column.Name] = column
		}
	}

	// Each added column takes the position that it has in the table. The declared columns fill the
	// other positions in the definition's order, so a wrong order is still detected. Those that
	// remain are new, and come last.
	var columns []schema.Column
	for _, column := range current.Columns {
		switch listed, ok := evolved[column.Name]; {
		case ok:
			columns = append(columns, listed)
		case column.Field != "":
			columns = append(columns, column)
		case len(declared) > 0:
			columns = append(columns, declared[0])
			declared = declared[1:]
		}
	}
	return withColumns(definition, append(columns, declared...))
}

// evolvedLike returns a column of a definition with the evolution history of the table's column of
// the same name.
func evolvedLike(c, is schema.Column) schema.Column {
	c.Field = is.Field
	c.Fields = completedFields(&c, &is)
	declared := is.Declared()
	if declared == is.Type || !is.Type.Holds(c.Type) || !c.Type.Holds(declared) {
		return c
	}
	c.Type, c.Widened = is.Type, is.Widened
	if c.Default != nil && is.Default != nil && declared.Kind == schema.Float32 && float64(float32(c.Default.Float)) == is.Default.Float {
		c.Default = is.Default // it was rounded to float32 when the table was created
	}
	return c
}

// withColumns returns s with reordered, and possibly additional, columns.
func withColumns(s *schema.Schema, columns []schema.Column) *schema.Schema {
	out := *s
	out.Columns, _ = schema.Numbered(columns, 0)
	moved := func(positions ...int) (list []int) {
		for _, name := range names(s, positions) {
			list = append(list, out.Position(name))
		}
		return list
	}
	out.Key, out.Hash = moved(s.Key...), moved(s.Hash...)
	if s.Range != nil {
		out.Range = &schema.Range{Column: moved(s.Range.Column)[0], Every: s.Range.Every}
	}
	return &out
}
