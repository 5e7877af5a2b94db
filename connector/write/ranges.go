package write

// Rejects rows for which the table must not have a range.

import (
	"context"
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// eachOutsideRanges calls visit with each row that is beyond the bounds of the range, or that retention
// would drop, until it returns false. checks are all those of the table.
func (b *body) eachOutsideRanges(t *catalog.Table, checks []*ingest.TimeCheck, now int64, visit func(row int, why error) (more bool)) {
	r := t.Schema.Range
	if r == nil {
		return
	}
	c := &t.Schema.Columns[r.Column]
	text := func(v int64) []byte { return schema.AppendText(nil, c.Type, schema.Value{Int: v}) }
	values := b.column(c.ID)
	bounded := slices.IndexFunc(checks, func(check *ingest.TimeCheck) bool { return check.Of == ingest.BoundsOfRange })
	kept := max(t.Floor, t.Retained(catalog.Micros(now)))

	for row, more := 0, true; more && row < values.Rows; row++ {
		v := values.Int(row)
		var why error
		if bounded >= 0 {
			why = checks[bounded].Value(v, now)
		}
		if why == nil && v < kept && r.RangeOf(v)+r.Every <= kept {
			why = fmt.Errorf("column %s: got %s, want %s or later: the table keeps no older rows (retain)",
				c.Name, text(v), text(r.RangeOf(kept)))
		}
		if why != nil {
			more = visit(row, why)
		}
	}
}

// withinBounds returns the rows that may have a range. columns are those of b.
func (s *Server) withinBounds(t *catalog.Table, b *body, columns []schema.Column) *batch.Builder {
	outside := make([]bool, b.rows.Rows())
	b.eachOutsideRanges(t, s.timeChecks(t, t.Schema), s.Now().UnixMicro(), func(row int, _ error) bool {
		outside[row] = true
		return true
	})
	if !slices.Contains(outside, true) {
		return b.rows
	}
	all, within := b.rows.View(), batch.NewBuilder(columns, 0)
	for row, skip := range outside {
		if skip {
			continue
		}
		for i := range within.Columns {
			within.Columns[i].AppendCell(&all.Columns[i], row)
		}
	}
	return within
}

// rejectUnplaced rejects the rows for which the table accepts no range partition.
func (b *body) rejectUnplaced(s *schema.Schema, rows *ingest.Direct) error {
	for _, row := range rows.Unplaced {
		if !b.reject(b.places[row], "column %s: the table has no range partition for this row", s.Columns[s.Range.Column].Name) {
			break
		}
	}
	return b.rejection()
}

// defined returns a table as the definition has it, or nil.
func (s *Server) defined(table string) *configs.Table {
	tables := s.Tables()
	for i := range tables {
		if tables[i].Name == table {
			return &tables[i]
		}
	}
	return nil
}

// hasVersions reports whether any row has a value in the table's version column.
func (b *body) hasVersions(s *schema.Schema) bool {
	p := s.VersionColumn()
	return p >= 0 && b.rows.Columns[p].View().Nulls < b.rows.Rows()
}

// createRanges creates the ranges of versioned deletes, which must be stored even if they arrive
// before their rows. It returns l with these ranges.
func createRanges(ctx context.Context, w *ingest.TableWriter, table string, l *ingest.Layout, rows *batch.Builder) (*ingest.Layout, error) {
	if _, err := w.Place(ctx, table, l, rows, batch.Remember); err != nil {
		return nil, err
	}
	now, err := w.Router.Layout(table)
	if err != nil {
		return nil, err
	}
	out := *now
	out.Schema = l.Schema // with which the rows were decoded
	return &out, nil
}
