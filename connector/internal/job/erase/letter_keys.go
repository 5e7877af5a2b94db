package erase

// Dead letters that a purge by value erases because they have the key of a purged row. For example, a
// partial record may have Ann's id and street, but not the address that the condition names.

import (
	"context"
	"errors"
	"maps"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

const purgedKeysBytesMax, purgedKeyOverhead = 16 << 20, 64 // about 200,000 short keys

// purgedKeys has the encoded keys of the selected rows, live or dead.
type purgedKeys struct {
	table   catalog.TableID
	tablets map[string]catalog.TabletID
	bytes   int
}

func (p *purgedKeys) full() bool { return p.bytes >= purgedKeysBytesMax }

func (p *purgedKeys) add(table catalog.TableID, tablet catalog.TabletID, key []byte) {
	if p.tablets == nil || p.table != table { // a rebuild may have changed the primary key
		*p = purgedKeys{table: table, tablets: map[string]catalog.TabletID{}}
	}
	if _, known := p.tablets[string(key)]; !known && !p.full() {
		p.tablets[string(key)] = tablet
		p.bytes += len(key) + purgedKeyOverhead
	}
}

// noteKeysOfDead finds for a dry run the keys that searchFilesOfDead finds for a purge.
func (d *tabletDelete) noteKeysOfDead(ctx context.Context) error {
	if !d.holds || !d.byValue(d.selection) {
		return nil
	}
	return d.each(ctx, d.selection, d.id, d.at, true, func(b *batch.Batch, row int) error { d.noteKey(b, row); return nil })
}

// selectLettersByKey sets request.OfKeys. A row that stays, because only an earlier version matches,
// keeps its dead letters.
func (r *run) selectLettersByKey(ctx context.Context) error {
	r.mu.Lock()
	purged := r.mu.purged
	r.mu.Unlock()
	if purged.tablets == nil || purged.table != r.target().ID {
		return nil
	}
	letters, err := r.lettersOf(ctx, purged)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(letters)) {
		stays, err := r.rowStays(ctx, purged.tablets[key], []byte(key))
		if err != nil {
			return err
		}
		if !stays {
			r.OfKeys = append(r.OfKeys, letters[key]...)
		}
	}
	slices.SortFunc(r.OfKeys, slices.Compare)
	if purged.full() {
		r.outOfReach("dead letters that have only the key of a purged row, because more than %d rows match: "+
			"review with nyala dead-letters list", len(purged.tablets))
	}
	return nil
}

// lettersOf returns, by the key of a purged row, the keys of its dead letters and replayed rows.
func (r *run) lettersOf(ctx context.Context, purged purgedKeys) (map[string][][]byte, error) {
	m, s, letters := r.selected.matcher, r.target().Schema, map[string][][]byte{}
	var current []byte // the key of the dead letter that is being read
	note := func(of *schema.Schema, row []schema.Value) bool {
		var key []byte
		for _, i := range s.Key {
			key = schema.AppendKeyValue(key, s.Columns[i].Type, row[of.PositionOf(s.Columns[i].ID)])
		}
		if _, found := purged.tablets[string(key)]; found {
			letters[string(key)] = append(letters[string(key)], current)
		}
		return false // so that all rows of a batch are visited
	}
	var conditions []string
	for _, i := range s.Key {
		conditions = append(conditions, where.Text(&rowset.Predicate{Column: s.Columns[i].ID, Op: rowset.IsNotNull}, s))
	}
	hasKey, err := r.selectFrom(m.view, r.Table, conditions, nil)
	if err != nil {
		return nil, err
	}
	hasKey.fits = func(row []schema.Value) bool { return note(s, row) }
	decode := r.decoderOf(ctx, m, ingest.Probe{Condition: hasKey.plan.Condition(), Test: note})
	err = r.eachStored(ctx, r.selected.letters.all(), func(b *batch.Batch, row int) {
		if m.ours(b, row) {
			current = keyOf(letterSchema, b, row)
			decode(b, row)
		}
	})
	if err != nil {
		return nil, err
	}
	return letters, r.eachStored(ctx, r.selected.replays.all(), func(b *batch.Batch, row int) {
		if m.ours(b, row) {
			current = keyOf(replaySchema, b, row)
			replayMatches(hasKey, cell(replaySchema, b, "row", row).Bytes)
		}
	})
}

// eachStored is eachInTable for the live and the dead rows.
func (s *Server) eachStored(ctx context.Context, of *selection, visit func(*batch.Batch, int)) error {
	settled, err := s.settle(ctx, of.table, read.AllTablets)
	for _, dead := range []bool{false, true} {
		for i := 0; err == nil && i < len(settled.Tablets); i++ {
			err = s.each(ctx, of, settled.Tablets[i], settled.Timestamp, dead, func(b *batch.Batch, row int) error {
				visit(b, row)
				return nil
			})
		}
	}
	return err
}

// rowStays reports whether a key has a live row that the request does not select.
func (r *run) rowStays(ctx context.Context, id catalog.TabletID, key []byte) (stays bool, _ error) {
	t := r.target()
	plan, err := query.Bind(t.Name, t.Schema, query.Request{})
	if err != nil {
		return false, err
	}
	settled, err := r.settle(ctx, t, func(now *catalog.Table) []catalog.TabletID {
		return slices.DeleteFunc(read.AllTablets(now), func(o catalog.TabletID) bool { return o != id })
	})
	if err != nil || len(settled.Tablets) == 0 { // its range was dropped
		return false, err
	}
	in, err := r.Reader.WithKeys(ctx, settled, id, plan, [][]byte{key})
	if err != nil {
		return false, err
	}
	err = read.Each(in, func(b *batch.Batch) error {
		for row := range b.Rows {
			var values []schema.Value
			for _, c := range t.Schema.Columns {
				values = append(values, b.Column(c.ID).Value(row))
			}
			stays = !r.selected.rows.fits(values)
		}
		return nil
	})
	return stays, errors.Join(err, in.Close())
}
