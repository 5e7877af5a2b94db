package store

// Decides the conditions of an entry's rows.

import (
	"bytes"
	"time"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// hasValidClauses reports whether no conditional row follows another row with its key. Each condition
// can then be decided before the entry, whatever versions and merges make of the rows.
func hasValidClauses(p *batch.Parsed, s *schema.Schema) bool {
	if p.Clauses == nil {
		return true
	}
	keys := batch.NewKeys(s)
	keys.Append(&p.Batch, 0, p.Batch.Rows)
	for row := 1; row < p.Batch.Rows; row++ {
		if bytes.Compare(keys.At(row-1), keys.At(row)) > 0 {
			return false
		}
	}
	for _, c := range p.Clauses {
		if c.If != "" && c.Row > 0 && bytes.Equal(keys.At(int(c.Row-1)), keys.At(int(c.Row))) {
			return false
		}
	}
	return true
}

// checkConditions rejects the rows whose conditions do not hold. It follows findOlder.
func (t *Tablet) checkConditions(entry *batch.Parsed, keys *batch.Keys, at Timestamp) error {
	scratch := &t.scratch

	// A duplicate was decided when it first arrived, and its own effect could make its condition
	// fail now. The stored rows of the others are read together.
	var clauses []batch.Clause
	var older []storedRow
	for _, clause := range entry.Clauses {
		if clause.If == "" || scratch.isDuplicate(entry, int(clause.Row)) {
			continue
		}
		clauses = append(clauses, clause)
		if len(scratch.older) > 0 {
			older = append(older, scratch.older[clause.Row])
		}
	}
	read, err := t.readStored(older, t.mu.schema.Columns)
	if err != nil || clauses == nil {
		return err
	}

	live := t.findLive(keys, at, read, nil)
	expiry := expiryOf(entry, t.mu.schema)
	scratch.verdicts.ifIgnored = map[int]func(){}
	for _, clause := range clauses {
		i := int(clause.Row)
		row := live[clause.Row].values(t.mu.schema)
		stored := live[clause.Row] // fail keeps this instead of row, which may have copies of large values

		// An expired row counts as absent, whether or not a job has deleted it yet.
		if row != nil && expiry != nil && expiry.hasExpired(i, row[expiry.position]) {
			row = nil
			stored = cell{}
		}

		// A row whose condition holds may still be ignored later, for example for its version. Its
		// sender must then see a failure too. Only the delete of an absent row succeeds without an
		// effect.
		fail := func() {
			scratch.verdicts.reject(i, 0)
			scratch.verdicts.report(entry.Offset(i), t.mu.schema, stored.values(t.mu.schema))
		}
		if !t.mu.holds(clause, &entry.Header, row, at) {
			fail()
		} else if row != nil || entry.Op(i) != batch.Delete {
			scratch.verdicts.ifIgnored[i] = fail
		}
	}
	return nil
}

// holds evaluates a condition on a row with the tablet's columns, which is nil if there is none. A
// column that was dropped since the sender's schema version is null.
func (s *state) holds(c batch.Clause, h *batch.Header, row []schema.Value, at Timestamp) bool {
	then := s.schema.At(h.SchemaVersion)
	values := where.MissingRow(then)
	for i, v := range row {
		if position := then.PositionOf(s.schema.Columns[i].ID); position >= 0 {
			values[position] = v
		}
	}
	semantics := where.JSONAsText
	if h.Semantics >= batch.ThirdSemantics {
		semantics = where.TypedJSON
	}
	condition, err := semantics.BindStoredRow(c.If, c.Table, then, time.UnixMicro(at).UTC())
	return err == nil && condition.Fits(then, values) // the sender has bound the same text
}
