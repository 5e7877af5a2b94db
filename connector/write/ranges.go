package write

// Rejects rows whose time is outside the table's bounds.

import (
	"context"
	"math"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// checkRanges rejects rows that retention would drop, and rows further from now than the range's
// past and future allow. A number in the wrong unit would otherwise create useless ranges.
func (s *Server) checkRanges(t *catalog.Table, b *body) error {
	s.eachOutOfBounds(t, b, func(row int, format string, args ...any) bool { return b.reject(b.places[row], format, args...) })
	return b.rejection()
}

// eachOutOfBounds calls visit with each row that checkRanges rejects and the reason, until it returns
// false.
func (s *Server) eachOutOfBounds(t *catalog.Table, b *body, visit func(row int, format string, args ...any) (more bool)) {
	r := t.Schema.Range
	if r == nil {
		return
	}
	now, c, rows := s.Now().UnixMicro(), t.Schema.Columns[r.Column], b.rows.View()
	values := rows.Find(r.Column, c.ID)
	low, high := s.bounds(t.Name, now)
	if c.Type.Kind == schema.Date {
		low, high = low/microsPerDay, high/microsPerDay
	}
	kept := max(t.Floor, t.Retained(catalog.Micros(now)))
	text := func(v int64) []byte { return schema.AppendText(nil, c.Type, schema.Value{Int: v}) }
	const advice = "if it is a number in another unit, set timestamp_unit; if it is right, raise %s in the range of the table"
	for row, more := 0, true; more && row < values.Rows; row++ {
		switch v := values.Int(row); {
		case v < low:
			more = visit(row, "column %s: got %s, want %s or later: "+advice, c.Name, text(v), text(low), "past")
		case v > high:
			more = visit(row, "column %s: got %s, want %s or earlier: "+advice, c.Name, text(v), text(high), "future")
		case v < kept && r.RangeOf(v)+r.Every <= kept:
			more = visit(row, "column %s: got %s, want %s or later: the table keeps no older rows (retain)",
				c.Name, text(v), text(r.RangeOf(kept)))
		}
	}
}

// withinBounds returns the rows that checkRanges accepts. columns are those of b.
func (s *Server) withinBounds(t *catalog.Table, b *body, columns []schema.Column) *batch.Builder {
	outside := make([]bool, b.rows.Rows())
	s.eachOutOfBounds(t, b, func(row int, _ string, _ ...any) bool {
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

// bounds returns the earliest and latest allowed time of a table's rows, in microseconds since
// 1970.
func (s *Server) bounds(table string, now int64) (low, high int64) {
	low, high = math.MinInt64, math.MaxInt64
	tables := s.Tables()
	i := slices.IndexFunc(tables, func(t configs.Table) bool { return t.Name == table })
	if i < 0 || tables[i].Range == nil {
		return low, high
	}
	r := tables[i].Range
	if r.Past > 0 {
		low = now - r.Past
	}
	if r.Future > 0 {
		high = now + r.Future
	}
	return low, high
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
