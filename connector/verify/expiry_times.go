package verify

// What each record does to the time by which its row expires.

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A digest of timeKind has oldTime as its row if the record's time is below the cutoff. Its operation
// says what that time does: an upsert replaces the row's, an insert counts only if the row has none, and
// a delete removes the row's.
const (
	oldTime       = 1
	keepsTime     = batch.Update
	firstTimePart = 1 << 14 // above the parts of columns
)

// expiry is the state of a run on a table in which rows have expired. Otherwise it is empty.
type expiry struct {
	columns  []expiryColumn
	times    []digest // of the key that is being judged
	used     bool     // only an expiry explains a part of that key
	replayed bool     // the current records are replayed dead letters
}

// expiryColumn is a column by which rows have expired. It may have been dropped since.
type expiryColumn struct {
	schema.Column
	cutoff  catalog.Cutoff
	dropped *batch.Column // its values in the current records, if the table no longer has it
}

func newExpiry(s *schema.Schema, cutoffs []catalog.Cutoff) (e expiry) {
	for _, cutoff := range cutoffs {
		if i := s.PositionOf(cutoff.Column); i >= 0 {
			e.columns = append(e.columns, expiryColumn{Column: s.Columns[i], cutoff: cutoff})
		} else if i := slices.IndexFunc(s.Dropped, func(d schema.Former) bool { return d.ID == cutoff.Column }); i >= 0 {
			e.columns = append(e.columns, expiryColumn{Column: s.Dropped[i].Column, cutoff: cutoff})
		}
	}
	return e
}

// read takes the dropped columns of some records, which are valid until done is called.
func (e *expiry) read(in *ingest.Reread) (done func()) {
	for i := range e.columns {
		if c := &e.columns[i]; in.Rows.Rows > 0 && in.Rows.Column(c.ID) == nil {
			c.dropped = in.Dropped(c.Column)
		}
	}
	return func() {
		for i := range e.columns {
			e.columns[i].dropped = nil
		}
	}
}

// beginReplayed marks the records as replayed until done is called. Such a record leaves the stored time
// unchanged if its own is lower, so that column must be judged apart from the others.
func (r *Run) beginReplayed() (done func()) {
	for _, c := range r.expiry.columns {
		if i := r.o.Table.Schema.PositionOf(c.ID); i >= 0 && !c.IsVersion && !slices.Contains(r.o.Table.Schema.Key, i) {
			r.noteKeptColumn(i)
		}
	}
	r.expiry.replayed = true
	return func() { r.expiry.replayed = false }
}

// mayKeep reports whether the current records may have left a column unchanged for that reason.
func (e *expiry) mayKeep(column schema.ColumnID) bool {
	return e.replayed && slices.ContainsFunc(e.columns, func(c expiryColumn) bool { return c.ID == column })
}

// split keeps the digests of timeKind of the next key, and returns the others.
func (e *expiry) split(list []digest) []digest {
	n := len(list)
	for n > 0 && list[n-1].kind == timeKind {
		n--
	}
	e.times, e.used = list[n:], false
	return list[:n]
}

// in returns the column's values in the current records, or nil if they are not known.
func (c *expiryColumn) in(b *batch.Batch) *batch.Column {
	if c.dropped != nil {
		return c.dropped
	}
	return b.Column(c.ID)
}

func (c *expiryColumn) isOld(values *batch.Column, row int) bool {
	return !values.IsNull(row) && values.Int(row) < c.cutoff.Bound(c.Type.Kind)
}

// addTimes adds a record's digests of timeKind.
func (r *Run) addTimes(record digest, b *batch.Batch, row int) error {
	for i := range r.expiry.columns {
		c, d := &r.expiry.columns[i], record
		d.kind, d.part, d.row, d.counted = timeKind, uint16(firstTimePart+i), 0, false
		values := c.in(b)
		if values == nil || c.isOld(values, row) {
			d.row = oldTime
		}
		switch {
		case d.op == batch.Delete:
			d.open = d.open || r.byCell
		case values == nil: // a replayed row
			d.op = batch.Upsert
		case r.byCell:
			c.asCell(&d, cellWrite(r.o.Table.Schema, b, row, d.op), values, row)
		default:
			c.asColumn(&d, values, row)
		}
		if err := r.buckets.add(&d); err != nil {
			return err
		}
	}
	return nil
}

// asColumn replaces the operation of a write with what it does to the time.
func (c *expiryColumn) asColumn(d *digest, values *batch.Column, row int) {
	combines, old := c.Merge != "", d.row == oldTime
	switch {
	case combines && d.op == batch.Upsert && values.IsNull(row) && !values.IsKept(row):
		d.op = batch.Delete
	case combines && values.IsNull(row):
		d.op = keepsTime
	case combines && d.op == batch.Insert:
		d.open = true // the row may exist without a time
	case d.op == batch.Insert, values.IsKept(row):
		d.op = batch.Insert
	case !combines, d.op != batch.Merge, c.Merge == schema.MergeMax && !old, c.Merge == schema.MergeMin && old:
		d.op = batch.Upsert
	default:
		d.op = batch.Insert
	}
}

// asCell is asColumn for a table with cell versions.
func (c *expiryColumn) asCell(d *digest, w batch.CellVersions, values *batch.Column, row int) {
	written, writes := w.Cells[c.Cell]
	deleted, deletes := w.DeletedUpTo(c.Cell)
	switch {
	case c.Cell == "" && len(w.Cells) == 0: // the key of a family delete has no qualifier
		d.op, d.version = keepsTime, batch.NoVersion
	case c.Cell == "": // every record has the key and the version
		d.op, d.version, d.open = batch.Upsert, batch.NoVersion, true
	case writes && !values.IsNull(row):
		d.op, d.version = batch.Upsert, cellVersion(written)
	case c.dropped != nil && d.row == oldTime: // its version is not known
		d.op, d.version = batch.Upsert, batch.NoVersion
	case writes, deletes:
		d.op, d.version, d.open = batch.Delete, cellVersion(max(written, deleted))+1, true
	default:
		d.op, d.version = keepsTime, batch.NoVersion
	}
}

// foldsTime reports whether d can replace the last of some sorted digests. Only the first and the last
// of a series of equal times matter.
func foldsTime(list []digest, d digest) bool {
	if d.kind != timeKind || len(list) < 2 {
		return false
	}
	repeats := func(a, b digest) bool {
		rises := a.version <= b.version
		a.offset, a.version = b.offset, b.version
		return rises && a == b
	}
	return repeats(list[len(list)-2], list[len(list)-1]) && repeats(list[len(list)-1], d)
}

// whyOld describes the time by which a record's row may have expired, or returns "".
func (e *expiry) whyOld(in *ingest.Reread, row int) string {
	defer e.read(in)()
	for i := range e.columns {
		if c := &e.columns[i]; in.Op(row) != batch.Delete && c.isOld(c.in(&in.Rows), row) {
			return fmt.Sprintf("%s is before %s", c.Name, time.UnixMicro(int64(c.cutoff.Time)).UTC().Format(time.RFC3339))
		}
	}
	return ""
}

// noteOld remembers a record of the row's key whose time may have let it expire. An earlier one of the
// same source counts only if the traced record has no time to replace it.
func (t *tracer) noteOld(row *tracedRow, s *source, in *ingest.Reread, i int) {
	why := t.expiry.whyOld(in, i)
	if why == "" || row.old != "" || row.op == batch.Delete {
		return
	}
	earlier := s == t.source && in.Offsets[i] < t.at.offset
	for j := range t.expiry.columns {
		c := &t.expiry.columns[j]
		own := row.record.Column(c.ID)
		keepsStored := own == nil || own.IsNull(0) || row.op == batch.Insert || c.Merge == schema.MergeMin || c.Merge == schema.MergeFirst
		if keepsStored || !earlier && c.Merge != schema.MergeMax {
			row.old = fmt.Sprintf("in %s, %s", position{s.topic, s.Partition, in.Offsets[i]}, why)
		}
	}
}

// expire concludes that the row has expired.
func (row *tracedRow) expire() {
	row.Outcome, row.Reason = api.TraceExpired, row.old
	if row.stored != nil {
		row.Reason += ", and a later write has started a new row"
	}
}
