package batch

// The rows that a truncation deletes.

import (
	"slices"

	"nyala/store/schema"
)

// Scope selects the rows that came from one source table: those that have its values, or null, in
// its columns. Null counts because such a row was stored without its origin. The zero value selects
// all rows.
type Scope struct {
	Batch // one row; without columns, none
}

// NewScope returns the scope for the given values, which must not be null.
func NewScope(columns []schema.Column, values []schema.Value) Scope {
	b := NewBuilder(columns, 1)
	for i, v := range values {
		b.Columns[i].AppendValue(v)
	}
	return Scope{b.View()}
}

// All reports whether the scope selects all rows.
func (s *Scope) All() bool { return len(s.Columns) == 0 }

// Covers reports whether the scope selects a row of b, which must have the scope's columns.
func (s *Scope) Covers(b *Batch, row int) bool {
	for i := range s.Columns {
		want := &s.Columns[i]
		if v := b.Column(want.ID).Value(row); !v.Null && schema.Compare(want.Type, v, want.Value(0)) != 0 {
			return false
		}
	}
	return true
}

// Limit restricts a truncation, which has its segment, to the scope.
func (s *Scope) Limit(w *Write) *Write {
	if !s.All() {
		w.Batches = []Batch{s.Batch}
		w.Refs = []Ref{{}}
		w.Segment = []uint16{0}
		w.Delta = []uint32{0}
	}
	return w
}

// Equal reports whether two scopes have the same columns and values.
func (s *Scope) Equal(other *Scope) bool {
	sameID := func(a, b Column) bool { return a.ID == b.ID }
	return slices.EqualFunc(s.Columns, other.Columns, sameID) && s.Covers(&other.Batch, 0)
}
