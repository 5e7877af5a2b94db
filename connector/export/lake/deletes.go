package lake

// Detection of exported rows that are now dead, because their key was rewritten or deleted.

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"nyala/connector/export"
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
)

// searchesMax is the number of generations that are read concurrently. Each holds a few pages in
// memory.
const searchesMax = 16

// search finds the dead rows of one generation.
type search struct {
	*counted
	rows    int64
	dead    []uint64 // bitmap over the rows of all its files
	missing int64    // number of dead rows not yet found
}

// newSearch returns a search of a generation in which no row is marked yet.
func newSearch(g generation) *search {
	rows := sum(g).rows
	return &search{counted: &counted{generation: g}, rows: rows, dead: make([]uint64, rows/64+1)}
}

func (s *search) isDead(row int64) bool { return s.dead[row/64]&(1<<(row%64)) != 0 }

func (s *search) mark(row int64) {
	if row >= 0 && row < s.rows && !s.isDead(row) {
		s.dead[row/64] |= 1 << (row % 64)
		s.missing--
	}
}

// updateDeletes rewrites each data file that has newly dead rows, or gives it a new delete file.
func (a *attempt) updateDeletes(ctx context.Context, tablet uint64, all []counted) error {
	var searches []*search
	for i := range all {
		if t := sum(all[i].generation); t.alive() != all[i].alive {
			searches = append(searches, &search{counted: &all[i], rows: t.rows, missing: t.rows - all[i].alive})
		}
	}
	for some := range slices.Chunk(searches, searchesMax) {
		if err := a.findDeadRows(ctx, tablet, some); err != nil {
			return err
		}
		for _, s := range some {
			if err := a.writeDeletes(ctx, s); err != nil {
				return err
			}
			s.dead = nil
		}
	}
	return nil
}

// findDeadRows looks for updates first, which needs only the tablet's new keys. It reads the older
// keys only if updates do not account for all dead rows.
func (a *attempt) findDeadRows(ctx context.Context, tablet uint64, searches []*search) error {
	for _, s := range searches {
		if err := a.readDeletes(ctx, s); err != nil {
			return err
		}
	}
	if err := a.compare(ctx, tablet, a.last.Timestamp, searches, true); err != nil {
		return err
	}
	open := slices.DeleteFunc(slices.Clone(searches), func(s *search) bool { return s.missing == 0 })
	if len(open) == 0 {
		return nil
	}
	err := a.compare(ctx, tablet, open[0].After, open, false)
	if err == nil && slices.ContainsFunc(open, func(s *search) bool { return s.missing != 0 }) {
		return errDiffers
	}
	return err
}

// compare merges the exported keys with the tablet's keys that were written after since. If
// markFound is true, it marks the rows whose keys are among those. Otherwise it marks the others.
func (a *attempt) compare(ctx context.Context, tablet uint64, since int64, searches []*search, markFound bool) error {
	key := export.KeySchema(a.snapshot.Schema)
	in, err := a.read(ctx, a.snapshot.Request(tablet, key.Columns, since))
	if err != nil {
		return err
	}
	exported := make([]*export.Keys, len(searches))
	for i, s := range searches {
		var names []string
		for _, f := range s.Files {
			names = append(names, f.Name)
		}
		exported[i] = export.NewKeys(key, watched{export.ReadFiles(ctx, a.Place, names, key.Columns), a})
	}
	now := export.NewKeys(key, in)
	for ; now.Key != nil; now.Next() {
		for i, old := range exported {
			for ; old.Key != nil && bytes.Compare(old.Key, now.Key) <= 0; old.Next() {
				if bytes.Equal(old.Key, now.Key) == markFound {
					searches[i].mark(old.Number)
				}
			}
		}
	}
	err = now.Close()
	for i, old := range exported {
		for row := old.Number; !markFound && row < searches[i].rows; row++ {
			searches[i].mark(row)
		}
		err = errors.Join(err, old.Close())
	}
	return err
}

// readDeletes marks the rows that were already dead at the last export.
func (a *attempt) readDeletes(ctx context.Context, s *search) error {
	s.dead = make([]uint64, s.rows/64+1)
	first := int64(0)
	for _, f := range s.Files {
		if f.Deletes != nil {
			in := export.ReadFiles(ctx, a.Place, []string{f.Deletes.Name}, []schema.Column{iceberg.PositionColumn()})
			err := read.Each(watched{in, a}, func(b *batch.Batch) error {
				for _, row := range b.Columns[0].Int64s() {
					s.mark(first + row)
				}
				return nil
			})
			if err := errors.Join(err, in.Close()); err != nil {
				return err
			}
		}
		first += f.Rows
	}
	return nil
}

// writeDeletes updates the files of a generation whose dead rows are all marked.
func (a *attempt) writeDeletes(ctx context.Context, s *search) error {
	var kept []file
	first := int64(0)
	for _, f := range s.Files {
		var dead []uint32
		for row := range f.Rows {
			if s.isDead(first + row) {
				dead = append(dead, uint32(row))
			}
		}
		first += f.Rows

		files, err := a.withoutRows(ctx, f, dead)
		if err != nil {
			return err
		}
		kept = append(kept, files...)
	}
	s.Files = kept
	return nil
}

// withoutRows returns what replaces a data file that has the given dead rows.
func (a *attempt) withoutRows(ctx context.Context, f file, dead []uint32) ([]file, error) {
	switch n := int64(len(dead)); {
	case n == f.Rows:
		return nil, nil
	case n == f.dead():
		return []file{f}, nil
	case a.RewriteDeletes || f.Bytes <= a.cheapBytes():
		s := newSearch(generation{Files: []file{f}})
		for _, row := range dead {
			s.mark(int64(row))
		}
		return a.copyLiveRows(ctx, nil, s)
	}

	body, err := iceberg.PositionDeletes(a.uri(f.Name), dead)
	if err != nil {
		return nil, err
	}
	f.Deletes = new(a.newFile("-deletes"))
	f.Deletes.Bytes = int64(len(body))
	f.Deletes.Rows = int64(len(dead))
	return []file{f}, a.put(ctx, f.Deletes.Name, body)
}
