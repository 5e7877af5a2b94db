package schema

// The versions of a schema, and which version may follow which.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
)

// Each change of a table's columns increments the schema's version. A schema contains its own
// history, so that At can reconstruct every earlier version. Rows are never rewritten for a change:
// readers match their columns by id, convert them to the current type, and fill in Column.Initial
// where a row predates a column. Positions, also those of the key, differ between versions.

// Wide returns the 64-bit type for int32 and float32, and otherwise t itself.
func (t Type) Wide() Type {
	switch t.Kind {
	case Int32:
		t.Kind = Int64
	case Float32:
		t.Kind = Float64
	case Bool, Int8, Int16, Int64, Float64, Decimal, String, Binary, UUID, Date, Timestamp, JSON, List, Map, Struct:
	}
	return t
}

// Narrow returns the column as it was before it was widened.
func (c Column) Narrow() Column {
	switch {
	case c.Widened == 0:
	case c.Type.Kind == Int64:
		c.Type.Kind = Int32
	case c.Type.Kind == Float64:
		c.Type.Kind = Float32
	}
	c.Widened = 0
	return c
}

// Evolved reports whether a version of s was caused by records rather than by the configuration.
func (s *Schema) Evolved(version uint32) bool {
	return slices.ContainsFunc(s.At(version).Columns, func(c Column) bool {
		return c.EvolvedIn(version) || (c.Since == version && c.Field != "")
	})
}

// At returns s as of an earlier version.
func (s *Schema) At(version uint32) *Schema {
	out := *s
	if version >= s.Version {
		return &out
	}
	out.Version = version
	columns, dropped := columnsAt(s.Columns, s.Dropped, version)
	out.Dropped = dropped
	out.setColumns(columns)
	return &out
}

// Equal reports whether two schemas are identical.
func (s *Schema) Equal(o *Schema) bool { return bytes.Equal(s.Text(), o.Text()) }

// Text returns the canonical encoding of s, which ParseSchema reads.
func (s *Schema) Text() []byte {
	b, err := json.Marshal(s)
	if err != nil {
		panic("schema: " + err.Error()) // a default that JSON cannot encode, which the catalog and Follows reject
	}
	return b
}

// ParseSchema decodes the output of Text, and rejects any other form.
func ParseSchema(text []byte) (*Schema, error) {
	s := &Schema{}
	if err := json.Unmarshal(text, s); err != nil {
		return nil, fmt.Errorf("schema: %w", err)
	}
	if err := s.Validate(); err != nil {
		return nil, err
	}
	if !bytes.Equal(s.Text(), text) {
		return nil, fmt.Errorf("schema: %d bytes are not a canonically encoded schema", len(text))
	}
	return s, nil
}

// Follows returns an error unless s is a valid successor of old.
func (s *Schema) Follows(old *Schema) error {
	if err := s.Validate(); err != nil {
		return err
	}
	switch {
	case s.Version != old.Version+1:
		return fmt.Errorf("schema: version %d cannot follow %d, want %d", s.Version, old.Version, old.Version+1)
	case !s.At(old.Version).Equal(old):
		return fmt.Errorf("schema: version %d does more than append columns and the changes that it records", s.Version)
	case len(s.Columns) == len(old.Columns) && !s.Evolved(s.Version) && !s.AlteredSince(old.Version):
		return fmt.Errorf("schema: version %d has no new column", s.Version)
	}

	// Files identify columns and fields by id. A new one with a used id would read another's
	// values.
	lastID := old.LastID()
	for column := range Walk(s.Columns) {
		if column.Since != s.Version {
			continue
		}
		for field := range Walk([]Column{*column}) {
			if field.ID <= lastID {
				return fmt.Errorf("schema: column %s: got id %d, want one above %d", field.Name, field.ID, lastID)
			}
		}
	}

	// New columns must also ascend among themselves.
	for _, column := range s.Columns {
		if column.Since == s.Version && column.ID <= lastID {
			return fmt.Errorf("schema: column %s: got id %d, want one above %d", column.Name, column.ID, lastID)
		}
		lastID = max(lastID, column.ID)
	}
	return s.checkAltered(old)
}

// validateAdded checks the columns that were added after the first version.
func (s *Schema) validateAdded() error {
	since := uint32(0)
	for i, c := range s.Columns {
		c = c.At(c.Since)
		switch {
		case c.Since < since || c.Since > s.Version:
			return fmt.Errorf("schema: column %s is of version %d, after one of version %d in version %d",
				c.Name, c.Since, since, s.Version)
		case c.Since == 0:
			continue
		case c.Default != nil && (math.IsNaN(c.Default.Float) || math.IsInf(c.Default.Float, 0)):
			return fmt.Errorf("schema: column %s: got the default %g, want a finite number", c.Name, c.Default.Float)
		case !c.Nullable && c.Default == nil:
			return fmt.Errorf("schema: column %s was added but is not nullable and has no default: older rows have no value", c.Name)
		case c.Default != nil && c.Default.Null && !c.Nullable:
			return fmt.Errorf("schema: column %s was added with the default null and is not nullable", c.Name)
		case c.Default != nil && !c.Default.Null && c.Type.Kind == UUID && len(c.Default.Bytes) != 16:
			return fmt.Errorf("schema: column %s: got a default of %d bytes, want 16", c.Name, len(c.Default.Bytes))
		}
		since = c.Since
		for _, k := range s.Key {
			if k == i {
				return fmt.Errorf("schema: column %s was added and cannot be in the primary key", c.Name)
			}
		}
	}
	return nil
}

// validateWidened checks the widened columns. A key column cannot be widened, because its encoding
// depends on its width.
func (s *Schema) validateWidened() error {
	for i, c := range s.Columns {
		switch {
		case c.Widened == 0:
		case c.Widened <= max(c.Since, 1) || c.Widened > s.Version || c.Narrow().Type == c.Type:
			return fmt.Errorf("schema: column %s of type %s cannot have been widened in version %d of %d",
				c.Name, c.Type, c.Widened, s.Version)
		case slices.Contains(s.Key, i):
			return fmt.Errorf("schema: column %s is in the primary key and cannot be widened", c.Name)
		}
	}
	return nil
}
