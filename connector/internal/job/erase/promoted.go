package erase

// Conditions on promoted columns, which are evaluated from the parent column in a row that lacks their value.

import (
	"bytes"
	"slices"
	"sync"

	"nyala/connector/read/query"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// promotion computes one promoted column of a condition. Rows from before the column was added lack its
// value, and so does a row whose parent gets the property only from its rescued values.
type promotion struct {
	column, parent int // their positions in the table

	mu struct { // tablets are searched concurrently
		sync.Mutex
		decoder decode.Row
		rows    *batch.Builder // of the parent and the column
	}
}

type promotions []*promotion

func promotionsOf(plan *query.Plan) (all promotions, _ error) {
	s := plan.Schema
	for _, id := range plan.Condition().Columns() {
		c := s.ByID(id)
		if c.From == "" {
			continue
		}
		p := &promotion{column: s.PositionOf(id), parent: s.SourceOf(c)}
		pair := &schema.Schema{Columns: []schema.Column{s.Columns[p.parent], *c}}
		if err := p.mu.decoder.Init(decode.Options{Schema: pair}); err != nil {
			return nil, err
		}
		p.mu.rows = batch.NewBuilder(pair.Columns, 1)
		all = append(all, p)
	}
	return all, nil
}

// unfilled returns the columns that older rows lack.
func (all promotions) unfilled(s *schema.Schema) (positions []int) {
	for _, p := range all {
		if s.Columns[p.column].IsUnfilled() {
			positions = append(positions, p.column)
		}
	}
	return positions
}

// parentOf returns the position of the column whose field has a column's value. That is the column itself
// unless it is promoted.
func (all promotions) parentOf(column int) int {
	if i := slices.IndexFunc(all, func(p *promotion) bool { return p.column == column }); i >= 0 {
		return all[i].parent
	}
	return column
}

// fill computes the columns that are null in a row.
func (all promotions) fill(row []schema.Value) {
	for _, p := range all {
		if row[p.column].Null && !row[p.parent].Null {
			row[p.column] = p.valueIn(row[p.parent])
		}
	}
}

// valueIn returns null if the parent lacks the property, or has one that does not fit the column.
func (p *promotion) valueIn(parent schema.Value) schema.Value {
	p.mu.Lock()
	defer p.mu.Unlock()
	rows := p.mu.rows
	rows.Reset()
	rows.Columns[0].AppendValue(parent)
	rows.Columns[1].AppendNull()
	p.mu.decoder.Columns = rows.Columns
	if p.mu.decoder.ApplyColumnRules() != nil {
		return schema.Null
	}
	filled := rows.View()
	v := filled.Columns[1].Value(0)
	v.Bytes = bytes.Clone(v.Bytes)
	return v
}
