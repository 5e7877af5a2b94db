package schema

// Changing and dropping columns, which needs data format 6.

import (
	"fmt"
	"slices"
)

// Former is a column as it was before it was changed or dropped.
type Former struct {
	Column
	Until    uint32 `json:"until"`              // the schema version that changed or dropped it
	Evolved  bool   `json:"evolved,omitempty"`  // a record caused the change
	Position int    `json:"position,omitempty"` // from which it was dropped
}

// Widest returns the widest type that holds t.
func (t Type) Widest() Type {
	switch t.Kind {
	case Int8, Int16:
		t.Kind = Int64
	case Decimal:
		t.Precision = DecimalDigitsMax
	}
	return t.Wide()
}

// Holds reports whether t is the given type or a promotion of it. These are the promotions of
// Iceberg format 2, because other engines read the files of both types as one column.
func (t Type) Holds(narrow Type) bool {
	return t == narrow || t.Widest() == narrow.Widest() && t.Width() >= narrow.Width() && t.Precision >= narrow.Precision
}

// At returns the column as of a schema version.
func (c Column) At(version uint32) Column {
	for c.Earlier != nil && c.Earlier.Until > version {
		c = c.Earlier.Column
	}
	if c.Widened > version {
		return c.Narrow()
	}
	return c
}

// Had reports whether t is the column's current or a former type.
func (c *Column) Had(t Type) bool {
	return t == c.Type || t == c.Narrow().Type || c.Earlier != nil && c.Earlier.Had(t)
}

// Initial returns the default with which the column was added, or nil. It is the value of all older
// rows, whatever the default is now.
func (c *Column) Initial() *Value {
	for c.Earlier != nil {
		c = &c.Earlier.Column
	}
	return c.Default
}

// EvolvedIn reports whether a record widened the column in this version, as its last change.
func (c *Column) EvolvedIn(version uint32) bool {
	return c.Widened == version || c.Earlier != nil && c.Earlier.Evolved && c.Earlier.Until == version
}

// Declared returns the type that a definition last gave the column, or else its first type.
func (c *Column) Declared() Type {
	for c.Earlier != nil && (c.Earlier.Evolved || c.Earlier.Type == c.Type) {
		c = &c.Earlier.Column
	}
	return c.Narrow().Type
}

// Next returns a copy of s with the next version, for the caller to change.
func (s *Schema) Next() *Schema {
	next := *s
	next.Version++
	next.Columns = slices.Clone(s.Columns)
	return &next
}

// Alter gives a column of a result of Next the name, type, nullability and default of to.
func (s *Schema) Alter(position int, to Column) {
	c := &s.Columns[position]
	c.Earlier = &Former{Column: *c, Until: s.Version}
	c.Name, c.Type, c.Nullable, c.Default, c.Widened = to.Name, to.Type, to.Nullable, to.Default, 0
}

// Evolve widens a column of a result of Next for a record.
func (s *Schema) Evolve(position int, to Type) {
	c := &s.Columns[position]
	if *c = c.At(s.Version - 1); c.Earlier == nil && c.Type.Wide() == to {
		c.Widened = s.Version
	} else {
		s.Alter(position, *c)
		c.Earlier.Evolved = true
	}
	c.Type = to
}

// Drop removes a column, which must not be in the primary key, from a result of Next.
func (s *Schema) Drop(position int) {
	s.Dropped = append(slices.Clip(s.Dropped), Former{Column: s.Columns[position], Until: s.Version, Position: position})
	s.setColumns(slices.Concat(s.Columns[:position], s.Columns[position+1:]))
}

// LastID returns the highest id that the table has ever used.
func (s *Schema) LastID() (last ColumnID) {
	for _, c := range s.Columns {
		last = max(last, c.ID)
	}
	for _, d := range s.Dropped {
		last = max(last, d.ID)
	}
	return last
}

// DroppedIn returns the version that dropped a column, or 0.
func (s *Schema) DroppedIn(id ColumnID) uint32 {
	if i := slices.IndexFunc(s.Dropped, func(d Former) bool { return d.ID == id }); i >= 0 {
		return s.Dropped[i].Until
	}
	return 0
}

// LastDrop returns the last version that dropped a column, or 0.
func (s *Schema) LastDrop() uint32 {
	if len(s.Dropped) == 0 {
		return 0
	}
	return s.Dropped[len(s.Dropped)-1].Until
}

// AlteredSince reports whether a later version has a change that needs data format 6.
func (s *Schema) AlteredSince(version uint32) bool {
	return s.LastDrop() > version ||
		slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Earlier != nil && c.Earlier.Until > version })
}

// ReusesNameSince reports whether a later version has given a column the former name of another.
func (s *Schema) ReusesNameSince(version uint32) bool {
	for _, c := range s.Columns {
		if c.Since <= version && c.At(version).Name == c.Name {
			continue
		}
		if slices.ContainsFunc(s.Columns, func(o Column) bool { return o.ID != c.ID && o.WasNamed(c.Name) }) ||
			slices.ContainsFunc(s.Dropped, func(d Former) bool { return d.WasNamed(c.Name) }) {
			return true
		}
	}
	return false
}

// WasNamed reports whether the column has or had a name.
func (c *Column) WasNamed(name string) bool {
	return c.Name == name || c.Earlier != nil && c.Earlier.WasNamed(name)
}

// setColumns replaces the columns, and updates the positions that refer to them.
func (s *Schema) setColumns(columns []Column) {
	old := s.Columns
	s.Columns = columns
	moved := func(positions ...int) []int {
		positions = slices.Clone(positions)
		for i, p := range positions {
			positions[i] = s.PositionOf(old[p].ID)
		}
		return positions
	}
	s.Key, s.Hash = moved(s.Key...), moved(s.Hash...)
	if s.Range != nil {
		s.Range = &Range{Column: moved(s.Range.Column)[0], Every: s.Range.Every}
	}
}

// checkAltered returns an error unless every row of old is also a row of its successor s.
func (s *Schema) checkAltered(old *Schema) error {
	for i, c := range s.Columns {
		switch was := c.Earlier; {
		case was == nil, was.Until <= old.Version && c.Since <= old.Version && c.Widened == 0:
		case was.Until != s.Version || was.ID != c.ID || was.Since != c.Since || c.Since == s.Version || c.Widened != 0:
			return fmt.Errorf("schema: column %s: its history does not match version %d", c.Name, s.Version)
		case !c.Type.Holds(was.Type) || c.Type != was.Type && slices.Contains(s.Key, i):
			return fmt.Errorf("schema: column %s cannot change from %s to %s", c.Name, was.Type, c.Type)
		case was.Nullable && !c.Nullable:
			return fmt.Errorf("schema: column %s must stay nullable", c.Name)
		}
	}
	for _, d := range s.Dropped[len(old.Dropped):] {
		if d.Until != s.Version || old.PositionOf(d.ID) < 0 || d.IsVersion {
			return fmt.Errorf("schema: column %s cannot have been dropped in version %d", d.Name, d.Until)
		}
	}
	return nil
}
