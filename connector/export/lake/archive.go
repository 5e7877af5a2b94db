package lake

// Archived ranges, which the export keeps after retention has dropped them from the table.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/export"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// findArchived sets a.archived. An archive has the only copy of its rows, so the export fails rather
// than lose them.
func (a *attempt) findArchived() error {
	gone := maps.Clone(a.last.Tablets)
	for _, t := range a.snapshot.Tablets {
		delete(gone, t.ID)
	}
	wasArchive, rebuilt := (a.last.Format == archiveFormat || a.Frozen) && len(gone) > 0, a.last.Schema < a.snapshot.FirstSchema
	switch {
	case wasArchive && rebuilt:
		return errors.New("the table was rebuilt, and the archived ranges do not have its columns: export to another destination")
	case wasArchive && !a.KeepDropped:
		return errors.New("it has archived ranges, which would be deleted: set keep_dropped: true again, or export to another destination")
	case a.KeepDropped && !rebuilt:
		a.archived = slices.Sorted(maps.Keys(gone))
	}
	return nil
}

// keepArchived adds the archived tablets to the next state. Those that must be rewritten are read
// from the export's own files.
func (a *attempt) keepArchived(ctx context.Context) error {
	for _, id := range a.archived {
		for _, g := range a.last.Tablets[id] {
			if a.purged[id] || a.rewritesAll() {
				var err error
				if g.Files, err = a.rewrite(ctx, g); err != nil {
					return fmt.Errorf("archived tablet %d: %w", id, err)
				}
			}
			if len(g.Files) > 0 {
				a.next.Tablets[id] = append(a.next.Tablets[id], g)
			}
		}
	}
	return nil
}

// rewrite copies a generation with the current columns, and without its dead and purged rows.
func (a *attempt) rewrite(ctx context.Context, g generation) ([]file, error) {
	s := &search{counted: &counted{generation: g}, rows: sum(g).rows}
	if err := a.readDeletes(ctx, s); err != nil {
		return nil, err
	}
	columns := a.snapshot.Schema.Columns
	in := &surviving{Stream: a.readExported(ctx, columns, g), dead: s, purge: a.Purge, columns: columns}
	files, err := a.writeStream(ctx, in)
	if err == nil && in.read != s.rows {
		err = fmt.Errorf("its files have %d rows, want %d", in.read, s.rows)
	}
	return files, err
}

// readExported reads columns of exported files, including their dead rows.
func (a *attempt) readExported(ctx context.Context, columns []schema.Column, generations ...generation) query.Stream {
	var names []string
	for _, g := range generations {
		for _, f := range g.Files {
			names = append(names, f.Name)
		}
	}
	return watched{export.ReadFiles(ctx, a.Place, names, columns), a}
}

// surviving is a stream of the rows of a generation that are neither dead nor purged.
type surviving struct {
	query.Stream
	columns []schema.Column
	dead    *search
	purge   *Purge // may be nil
	read    int64
}

// Next implements query.Stream.
func (s *surviving) Next() (*batch.Batch, error) {
	b, err := s.Stream.Next()
	if err != nil {
		return nil, err
	}
	purged, out := s.purge.rowsOf(b), batch.NewBuilder(s.columns, b.Rows)
	for row := range b.Rows {
		s.read++
		if s.read > s.dead.rows || s.dead.isDead(s.read-1) || purged[row/64]>>(row%64)&1 != 0 {
			continue
		}
		for i := range out.Columns {
			out.Columns[i].AppendValue(b.Columns[i].Value(row))
		}
	}
	return new(out.View()), nil
}
