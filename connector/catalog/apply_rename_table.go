package catalog

// Renaming a table.

import "strings"

// Rename changes the name of a table, as part of a Revise. The id, tablets and ledgers stay.
type Rename struct {
	Table TableID `json:"table"`
	To    string  `json:"to"`
}

// ToRename returns the table that a definition still has to rename, if there is one.
func (s *Snapshot) ToRename(spec TableSpec) (*Table, bool) {
	if _, done := s.Table(spec.Name); done {
		return nil, false
	}
	return s.Table(spec.RenamedFrom)
}

// Renamed lists the renames that w requires, and returns the view that they would produce.
func (s *Snapshot) Renamed(w Wanted) (_ *Snapshot, renames []Rename) {
	after := s
	for _, spec := range w.Tables {
		if t, ok := after.ToRename(spec); ok {
			after = after.edit()
			after.rename(t, spec.Name)
			renames = append(renames, Rename{t.ID, spec.Name})
		}
	}
	return after, renames
}

// renameAll applies all renames or none.
func (c *change) renameAll(renames []Rename) Result {
	taken := map[string]bool{}
	for _, r := range renames {
		_, exists := c.view().Table(r.To)
		switch t, ok := c.view().TableByID(r.Table); {
		case !ok:
			return reject(TableNotFound, "there is no table with id %d", r.Table)
		case exists || taken[r.To]:
			return reject(TableExists, "table %s exists", r.To)
		case r.To == "" || len(r.To) > nameMax || strings.HasPrefix(r.To, systemPrefix) || strings.HasPrefix(t.Name, systemPrefix):
			return reject(Malformed, "table %s cannot be renamed to %q", t.Name, r.To)
		}
		taken[r.To] = true
	}
	for _, r := range renames {
		t, _ := c.view().TableByID(r.Table)
		c.edit().rename(t, r.To)
		c.noteFreedName()
	}
	return Result{}
}

// rename must be called on a copy returned by edit.
func (s *Snapshot) rename(t *Table, to string) {
	for _, k := range s.ConnectorsOf(t.Name) {
		moved := *k
		moved.Table = to
		s.Connectors = put(s.Connectors, &moved, connectorName)
	}
	next := *t
	next.Name = to
	next.FormerName = t.Name
	next.Retired = false
	s.Tables = put(s.Tables, &next, tableID)
}
