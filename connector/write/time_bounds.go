package write

// Rejects rows with an implausible time.

import (
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// timeChecks returns the checks of a table's bounds, for rows with these columns.
func (s *Server) timeChecks(t *catalog.Table, columns *schema.Schema) (checks []*ingest.TimeCheck) {
	defined := s.defined(t.Name)
	if defined == nil {
		return nil
	}
	for _, bounds := range control.TimeBounds(defined, t) {
		if check := bounds.Check(columns); check != nil {
			checks = append(checks, check)
		}
	}
	return checks
}

// checkTimes rejects the rows with a time that is out of bounds, or that retention would drop. A request
// that has begun must be finished, whatever has changed since.
func (s *Server) checkTimes(q *request, w *prepared) error {
	if w.begun {
		return nil
	}
	b, now := w.body, s.Now().UnixMicro()
	checks := s.timeChecks(w.table, w.layout.Schema)
	if w.needsRanges(q.op) {
		b.eachOutsideRanges(w.table, checks, now, b.rejectRow)
	}

	for _, check := range checks {
		if check.Of == ingest.BoundsOfRange {
			continue // an update or a delete creates no range
		}
		if q.op == batch.Delete {
			check = check.ForDeletes()
		}
		if check != nil && b.bad == nil { // so that no row is listed twice
			b.checkColumn(w.layout.Schema.Columns[check.Position].ID, check, now)
		}
	}
	return b.rejection()
}

func (b *body) checkColumn(id schema.ColumnID, check *ingest.TimeCheck, now int64) {
	values := b.column(id)
	for row, more := 0, true; more && row < values.Rows; row++ {
		if !hasValue(values, row) {
			continue
		}
		if err := check.Value(values.Int(row), now); err != nil {
			more = b.rejectRow(row, err)
		}
	}
}
