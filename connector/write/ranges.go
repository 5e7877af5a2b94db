package write

// Rejects rows whose time is outside the table's bounds.

import (
	"context"
	"fmt"
	"math"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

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
	now, c := s.Now().UnixMicro(), t.Schema.Columns[r.Column]
	values := b.column(c.ID)
	past, future := s.rangeBounds(t.Name)
	bounds := newTimeBounds(&c, now, past, future, "range")
	kept := max(t.Floor, t.Retained(catalog.Micros(now)))
	for row, more := 0, true; more && row < values.Rows; row++ {
		v := values.Int(row)
		if why := bounds.check(v); why != "" {
			more = visit(row, "%s", why)
		} else if v < kept && r.RangeOf(v)+r.Every <= kept {
			more = visit(row, "column %s: got %s, want %s or later: the table keeps no older rows (retain)",
				c.Name, bounds.text(v), bounds.text(r.RangeOf(kept)))
		}
	}
}

// timeBounds are the lowest and the highest plausible value of a column.
type timeBounds struct {
	column    *schema.Column
	low, high int64
	section   string // the table's key that has past and future
}

// newTimeBounds takes microseconds. A past or future of 0 is no bound.
func newTimeBounds(c *schema.Column, now, past, future int64, section string) timeBounds {
	b := timeBounds{c, math.MinInt64, math.MaxInt64, section}
	past, future = c.WidenBounds(past, future)
	if past > 0 {
		b.low = schema.TimeAs(c.Type.Kind, now-past)
	}
	if future > 0 {
		b.high = schema.TimeAs(c.Type.Kind, now+future)
	}
	return b
}

// check returns why a value is implausible, or "".
func (b *timeBounds) check(v int64) string {
	const why = "column %s: got %s, want %s or %s: if it is a number in another unit, set timestamp_unit; if it is right, raise %s " +
		"in the %s of the table"
	switch {
	case v < b.low:
		return fmt.Sprintf(why, b.column.Name, b.text(v), b.text(b.low), "later", "past", b.section)
	case v > b.high:
		return fmt.Sprintf(why, b.column.Name, b.text(v), b.text(b.high), "earlier", "future", b.section)
	}
	return ""
}

func (b *timeBounds) text(v int64) []byte {
	return schema.AppendText(nil, b.column.Type, schema.Value{Int: v})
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

func (s *Server) rangeBounds(table string) (past, future int64) {
	if t := s.defined(table); t != nil && t.Range != nil {
		return t.Range.Past, t.Range.Future
	}
	return 0, 0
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
