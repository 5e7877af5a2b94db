package rebuild

// Copying the deletes that still keep older writes out.

import (
	"context"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/ingest/decode"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

// copyMarkers runs after the last insert, because a marker that has expired in the old table would
// keep that table's rows out of the new one. batch.Remember never deletes a row, so it needs no
// offsets, and is harmless if it is repeated or late.
//
// Where keys collide, a marker first deletes the row of a lower version. A row of its own version
// stays, because it may have followed the delete. That too may be repeated.
func (s *step) copyMarkers(ctx context.Context, old *read.Settled) error {
	c := s.newConverter()
	if !c.keepsMarkers(s.old.Schema, s.hidden.Schema) {
		return nil
	}
	if c.collides {
		if err := s.sendMarkers(ctx, old, batch.Delete); err != nil {
			return err
		}
	}
	return s.sendMarkers(ctx, old, batch.Remember)
}

// copyLastDelete tells the new tablets when the old table last deleted a row. Dead rows are not copied, so
// they cannot know the keys.
func (s *step) copyLastDelete(ctx context.Context, old, hidden *read.Settled) error {
	var last store.Timestamp
	for _, id := range old.Tablets {
		deletes, err := s.Replicas.Deletes(ctx, id, old.Timestamp, nil)
		if err != nil {
			return err
		}
		last = max(last, deletes.Last)
		s.progress()
	}
	if last == 0 {
		return nil
	}
	return s.writeAll(ctx, hidden.Tablets, store.Erase{Forgotten: last}.Entry)
}

func (s *step) sendMarkers(ctx context.Context, old *read.Settled, op batch.Op) error {
	c, to := s.newConverter(), s.hidden.Schema
	for i := range c.omitted {
		c.omitted[i] = !slices.Contains(to.Key, i) && !to.Columns[i].IsVersion && !to.Columns[i].IsCellVersions
	}
	flush := func() error {
		if c.rows.Rows() == 0 {
			return nil
		}
		defer c.rows.Reset()
		return s.writer.WriteRows(ctx, s.hidden.Name, c.rows, op)
	}
	add := func(b *batch.Batch) (err error) {
		for row := 0; row < b.Rows && err == nil; row++ {
			above := c.rows.Rows()
			fits := c.append(b, row) == nil
			if fits && op == batch.Delete {
				fits = lower(&c.rows.Columns[to.VersionColumn()])
			}
			if !fits {
				c.rows.Truncate(above) // the new table cannot hold this key or version
			} else if c.rows.Bytes() >= batchBytes/8 { // each tablet gets one entry
				err = flush()
			}
		}
		return err
	}
	for _, id := range old.Tablets {
		markers, err := s.Reader.Markers(ctx, old, id)
		if err == nil {
			err = s.each(markers, add)
		}
		if err != nil {
			return err
		}
	}
	return flush()
}

// lower decrements the last version of a column, and reports whether there is a lower one.
func lower(k *batch.ColumnBuilder) bool {
	versions := k.View()
	last := versions.Rows - 1
	v := versions.Int(last) - 1
	if versions.Version(last) <= batch.NoVersion+1 || !decode.Fits(k.Type.Kind, v) {
		return false
	}
	k.Truncate(last)
	k.AppendInt(v)
	return true
}

func (c *converter) keepsMarkers(from, to *schema.Schema) bool {
	return catalog.KeepsMarkers(from, to, c.positions)
}
