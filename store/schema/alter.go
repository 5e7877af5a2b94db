package schema

// Changing and dropping columns.

import (
	"fmt"
	"iter"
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
	case Bool, Int32, Int64, Float32, Float64, String, Binary, UUID, Date, Timestamp, JSON, List, Map, Struct:
	}
	return t.Wide()
}

// Holds reports whether t is the given type or a promotion of it. These are the promotions of
// Iceberg format 2, because other engines read the files of both types as one column.
func (t Type) Holds(narrow Type) bool {
	return t == narrow || (t.Widest() == narrow.Widest() && t.Width() >= narrow.Width() && t.Precision >= narrow.Precision)
}

// At returns the column as of a schema version.
func (c Column) At(version uint32) Column {
	fields, dropped := columnsAt(c.Fields, c.Dropped, version)
	for c.Earlier != nil && c.Earlier.Until > version {
		c = c.Earlier.Column
	}
	c.Fields, c.Dropped = fields, dropped
	if c.Widened > version {
		return c.Narrow()
	}
	return c
}

// columnsAt returns the columns of a table, or the fields of a nested column, as of a version.
func columnsAt(columns []Column, dropped []Former, version uint32) ([]Column, []Former) {
	columns = slices.Clone(columns)
	for last := len(dropped) - 1; last >= 0 && dropped[last].Until > version; last-- {
		d := dropped[last]
		columns = slices.Insert(columns, max(0, min(d.Position, len(columns))), d.Column)
		dropped = dropped[:last:last]
	}
	if len(dropped) == 0 {
		dropped = nil
	}
	columns = slices.DeleteFunc(columns, func(c Column) bool { return c.Since > version })
	for i, c := range columns {
		columns[i] = c.At(version)
	}
	return slices.Clip(columns), dropped
}

// Had reports whether t is the column's current or a former type.
func (c *Column) Had(t Type) bool {
	return t == c.Type || t == c.Narrow().Type || (c.Earlier != nil && c.Earlier.Had(t))
}

// Initial returns the default with which the column was added, or nil. It is the value of all older
// rows, whatever the default is now.
func (c *Column) Initial() *Value {
	for c.Earlier != nil {
		c = &c.Earlier.Column
	}
	return c.Default
}

// EvolvedIn reports whether a record widened the column in this version, as its last change,
// or added or widened a field inside it.
func (c *Column) EvolvedIn(version uint32) bool {
	for i := range c.Fields {
		if f := &c.Fields[i]; f.EvolvedIn(version) || (f.Since == version && f.Field != "") {
			return true
		}
	}
	return c.Widened == version || (c.Earlier != nil && c.Earlier.Evolved && c.Earlier.Until == version)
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
	next.Columns = Clone(s.Columns)
	return &next
}

// Alter gives a column of a result of Next the name, type, nullability, default, Bloom filter, By and
// From of to.
func (s *Schema) Alter(position int, to Column) { s.AlterField(&s.Columns[position], to) }

// AlterField is Alter for a column of s or anything inside one. It does not change c's own fields.
func (s *Schema) AlterField(c *Column, to Column) {
	c.Earlier = &Former{Column: *c, Until: s.Version}
	c.Earlier.Fields, c.Earlier.Dropped = nil, nil
	c.Name = to.Name
	c.Type = to.Type
	c.Nullable = to.Nullable
	c.Default = to.Default
	c.Widened = 0
	c.Source = to.Source
	c.Bloom = to.Bloom
	c.By = to.By
	c.From = to.From
}

// EvolveField widens a leaf inside a column of a result of Next for a record.
func (s *Schema) EvolveField(c *Column, to Type) {
	if c.Since != s.Version && (c.Earlier == nil || c.Earlier.Until != s.Version) {
		s.AlterField(c, *c)
		c.Earlier.Evolved = true
	}
	c.Type = to
}

// AddField appends a field to a struct in a result of Next, and assigns its ids.
func (s *Schema) AddField(to *Column, field Column) {
	field.Nullable = true
	field.Since = s.Version
	numbered, _ := Numbered([]Column{field}, s.LastID())
	to.Fields = append(to.Fields, numbered...)
}

// DropField removes a field from a struct in a result of Next.
func (s *Schema) DropField(from *Column, position int) {
	from.Dropped = append(slices.Clip(from.Dropped), Former{Column: from.Fields[position], Until: s.Version, Position: position})
	from.Fields = slices.Concat(from.Fields[:position], from.Fields[position+1:])
}

// Evolve widens a column of a result of Next for a record.
func (s *Schema) Evolve(position int, to Type) {
	c := &s.Columns[position]
	*c = c.At(s.Version - 1)
	if c.Earlier == nil && c.Type.Wide() == to {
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

// AllDropped yields the dropped columns, and the dropped fields of the others.
func (s *Schema) AllDropped() iter.Seq[*Former] {
	return func(yield func(*Former) bool) {
		for c := range Walk([]Column{{Fields: s.Columns, Dropped: s.Dropped}}) {
			for i := range c.Dropped {
				if !yield(&c.Dropped[i]) {
					return
				}
			}
		}
	}
}

// LastID returns the highest id that the table has ever used.
func (s *Schema) LastID() ColumnID { return (&Column{Fields: s.Columns, Dropped: s.Dropped}).lastID() }

func (c *Column) lastID() ColumnID {
	last := c.ID
	for i := range c.Fields {
		last = max(last, c.Fields[i].lastID())
	}
	for i := range c.Dropped {
		last = max(last, c.Dropped[i].lastID())
	}
	return last
}

// ByID returns the column, or the child of one, that has this id, or nil.
func (s *Schema) ByID(id ColumnID) *Column {
	for c := range Walk(s.Columns) {
		if c.ID == id {
			return c
		}
	}
	return nil
}

// DroppedIn returns the version that dropped a column or a field, or 0.
func (s *Schema) DroppedIn(id ColumnID) uint32 {
	for d := range s.AllDropped() {
		if d.ID == id {
			return d.Until
		}
	}
	return 0
}

// LastDrop returns the last version that dropped a column or a field, or 0.
func (s *Schema) LastDrop() (last uint32) {
	for d := range s.AllDropped() {
		last = max(last, d.Until)
	}
	return last
}

// LastBloomChange returns the last version that added or removed a column's Bloom filter, or 0.
func (s *Schema) LastBloomChange() (last uint32) {
	for _, c := range s.Columns {
		for ; c.Earlier != nil; c = c.Earlier.Column {
			if c.Bloom != c.Earlier.Bloom {
				last = max(last, c.Earlier.Until)
			}
		}
	}
	return last
}

// AlteredSince reports whether a later version has a change that needs data format 6, or any change
// inside a nested column.
func (s *Schema) AlteredSince(version uint32) bool {
	for c := range Walk(s.Columns) {
		if (c.Earlier != nil && c.Earlier.Until > version) ||
			slices.ContainsFunc(c.Fields, func(f Column) bool { return f.Since > version }) {
			return true
		}
	}
	return s.LastDrop() > version
}

// ReusesNameSince reports whether a later version has given a column or a field the former name of
// another.
func (s *Schema) ReusesNameSince(version uint32) bool {
	for _, c := range s.Columns {
		if (&Schema{Columns: c.Fields, Dropped: c.Dropped}).ReusesNameSince(version) {
			return true
		}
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
	return c.Name == name || (c.Earlier != nil && c.Earlier.WasNamed(name))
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
	for c := range Walk(s.Columns) {
		switch was := c.Earlier; {
		case was == nil, was.Until <= old.Version && c.Since <= old.Version && c.Widened == 0:
		case was.Until != s.Version || was.ID != c.ID || was.Since != c.Since || c.Since == s.Version || c.Widened != 0:
			return fmt.Errorf("schema: column %s: its history does not match version %d", c.Name, s.Version)
		case !c.Type.Holds(was.Type) || (c.Type != was.Type && slices.Contains(s.Key, s.PositionOf(c.ID))):
			return fmt.Errorf("schema: column %s cannot change from %s to %s", c.Name, was.Type, c.Type)
		case was.Nullable && !c.Nullable:
			return fmt.Errorf("schema: column %s must stay nullable", c.Name)
		}
	}
	for i := range s.Columns {
		c := &s.Columns[i]
		if was := old.PositionOf(c.ID); was >= 0 && !s.KeepsRules(c, old, &old.Columns[was]) {
			return fmt.Errorf("schema: column %s cannot change its round, by, from or write time", c.Name)
		}
	}
	for d := range s.AllDropped() {
		if old.DroppedIn(d.ID) != d.Until && (d.Until != s.Version || old.ByID(d.ID) == nil || d.IsVersion || d.IsCellVersions) {
			return fmt.Errorf("schema: column %s cannot have been dropped in version %d", d.Name, d.Until)
		}
	}
	return nil
}
