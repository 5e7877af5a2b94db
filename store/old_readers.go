package store

// Readers whose schema is older than the tablet's.

import (
	"fmt"
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Tablets get a schema version before readers do, so a reader may request a column or a field that
// the tablet has dropped. Rows that were written or rewritten since then lack it, and would silently
// read as its default. Such a read therefore succeeds only while all rows predate the drop.

func errChanged(column string) error {
	return fmt.Errorf("store: column %s was changed or dropped during the read: retry", column)
}

// withDropped returns the table with the dropped columns that a scan uses.
func (s *Scanner) withDropped(table *schema.Schema, o *ScanOptions) (*schema.Schema, error) {
	for _, d := range table.Dropped {
		if !slices.Contains(o.Columns, d.ID) && !slices.ContainsFunc(o.Where, func(p rowset.Predicate) bool { return p.Column == d.ID }) {
			continue
		}
		if s.newestVersion() >= d.Until {
			return nil, errChanged(d.Name)
		}
		with := *table
		with.Columns = append(slices.Clip(table.Columns), d.Column)
		table = &with
	}
	return table, nil
}

// readOlderFields makes the scan read its last column with the fields that it had in the reader's
// version.
func (s *Scanner) readOlderFields(requested *schema.Column, version uint32) error {
	c := &s.columns[len(s.columns)-1]
	stored := schema.Schema{Columns: c.At(max(version, s.newestVersion())).Fields}
	for f := range schema.Walk(requested.Fields) {
		if stored.ByID(f.ID) == nil {
			return errChanged(requested.Name)
		}
	}
	c.Fields = requested.Fields
	s.older = true
	return nil
}

// cellsFit reports whether no field has a value that needs a later widening.
func cellsFit(c *schema.Column, cells *batch.Column) bool {
	for row := 0; c.Type.Nested() && row < cells.Rows; row++ {
		if !c.Fits(cells.Bytes(row)) {
			return false
		}
	}
	return true
}

// newestVersion returns the highest schema version of the rows that the scan may return.
func (s *Scanner) newestVersion() (version uint32) {
	for _, m := range s.mems {
		version = max(version, m.insertedIn(0, s.at).newestVersion())
	}
	for _, d := range s.disks {
		version = max(version, d.Summary.SchemaVersion)
	}
	return version
}

// checkReadable returns an error if the part may lack a value that a reader's schema promises.
func (p *Part) checkReadable(reader *schema.Schema) error {
	version := p.mem.newestVersion()
	for _, d := range p.disks {
		version = max(version, d.Summary.SchemaVersion)
	}
	own := p.schema.At(version)
	if !own.AlteredSince(reader.Version) {
		return nil
	}
	for _, c := range reader.Columns {
		if at := own.PositionOf(c.ID); at < 0 || (own.Columns[at].Nullable && !c.Nullable) {
			return errChanged(c.Name)
		}
		for f := range schema.Walk(c.Fields) {
			if stored := own.ByID(f.ID); stored == nil || !f.Had(stored.Type) {
				return errChanged(c.Name)
			}
		}
	}
	return nil
}
