package store

// The Erase command, which deletes the rows that a condition selected, and starts a purge.

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/schema"
)

// Erase deletes the rows that a read has selected. A Write of deletes would not do: it would also
// delete a row that was written after the read, and again whenever it is resent.
type Erase struct {
	Keys  [][]byte  // encoded primary keys
	AsOf  Timestamp // rows that were inserted after this time stay
	Purge Timestamp // unless 0, rows that were dead at this time must leave the files (purge.go)

	Exempt Exemption // from that purge

	// Unless Expired is zero, only the rows that it selects are deleted, and their versions stay in markers.
	Expired Cutoff
	// Forgotten is a time up to which any key may have been deleted, in a table that this one is copied from.
	Forgotten Timestamp
}

// Entry returns the command, which is idempotent. Result.Rows counts the deleted rows.
func (c Erase) Entry() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(le.AppendUint64(le.AppendUint64(nil, uint64(c.AsOf)), uint64(c.Purge)), uint32(len(c.Keys)))
	for _, key := range c.Keys {
		b = append(le.AppendUint32(b, uint32(len(key))), key...)
	}
	extended := c.Expired != Cutoff{} || c.Forgotten != 0
	if len(c.Exempt.RowSets) > 0 || extended {
		b = manifest.AppendFingerprints(le.AppendUint64(b, c.Exempt.Basis), c.Exempt.RowSets)
	}
	if extended {
		b = le.AppendUint32(b, uint32(c.Expired.Column))
		b = le.AppendUint64(le.AppendUint64(b, uint64(c.Expired.Bound)), uint64(c.Forgotten))
	}
	return command(batch.KindErase, b)
}

func parseErase(body []byte) (c Erase, err error) {
	r := manifest.NewDecoder(body)
	c.AsOf, c.Purge = int64(r.Uint64()), int64(r.Uint64())
	for range r.Count(4) {
		c.Keys = append(c.Keys, r.Bytes())
	}
	if len(r.Rest()) > 0 {
		c.Exempt = Exemption{Basis: r.Uint64(), RowSets: r.Fingerprints()}
	}
	if len(r.Rest()) > 0 {
		c.Expired = Cutoff{Column: schema.ColumnID(r.Uint32()), Bound: int64(r.Uint64())}
		c.Forgotten = int64(r.Uint64())
	}
	return c, r.End("erase command")
}

// applyErase applies an Erase. Like a Write, it looks keys up without holding mu.
func (t *Tablet) applyErase(entry Entry, header batch.Header, body []byte, result Result) Result {
	state := &t.mu.state
	result.Timestamp = max(header.Timestamp, state.last+1)

	erase, err := parseErase(body)
	switch {
	case err != nil, !haveWidth(erase.Keys, state.mem.Keys.Width):
		result.Outcome = Malformed
	case state.Closed != 0:
		result.Outcome = Closed
		result.Next = int64(state.Wakes)
	default:
		result.Rows, err = t.eraseKeys(erase, result.Timestamp, header.Semantics)
		if err = cmp.Or(state.spillFiles().err(), err); err != nil {
			return t.fail(result, err)
		}
	}

	// The deletions have the new timestamp, so readers see none of them until it is published here.
	t.mu.Lock()
	defer t.mu.Unlock()
	if result.Outcome == Applied {
		state.writes++
		t.recordDeletesLocked(header.Semantics)
		state.deletes.Last = max(state.deletes.Last, erase.Forgotten)
		state.deletes.Traceless = max(state.deletes.Traceless, erase.Forgotten)
		state.batches = state.mem.Batches
		t.quiet = time.Now()
		t.expects = false
		if at := min(erase.Purge, result.Timestamp); at > 0 {
			state.purge = state.purge.With(at, erase.Exempt.RowSets, erase.Exempt.Basis)
			state.purgeSeen = time.Now()
		}
	}
	state.last = result.Timestamp
	state.applied, state.term = entry.Index, entry.Term
	return result
}

// haveWidth reports whether encoded keys fit a table's schema.Schema.KeyWidth.
func haveWidth(keys [][]byte, width int) bool {
	return width == 0 || !slices.ContainsFunc(keys, func(key []byte) bool { return len(key) != width })
}

// eraseKeys marks the selected rows deleted at the time at.
func (t *Tablet) eraseKeys(c Erase, at Timestamp, semantics batch.Semantics) (deleted uint32, _ error) {
	table := t.mu.schema
	active := t.mu.mem
	before := active.footprint()
	rows, err := t.selectErased(c)
	if err != nil {
		return 0, err
	}

	marksAll := c.Expired != Cutoff{} && table.VersionColumn() >= 0
	var marked []liveRow
	for _, row := range rows {
		switch {
		case marksAll, table.HasZeroQualifier(row.key): // the latter may also hold family deletes, which must stay
			marked = append(marked, row)
			continue
		case row.inMem != 0:
			active.Deletions.Set(row.inMem-1, at)
		default:
			t.mu.deleteRow(row.older, at, row.key)
		}
		t.scratch.noteDelete(at, keyDelete{hadRow: true})
	}

	active.bytes.Add(active.footprint() - before)
	return uint32(len(rows)), t.eraseWithMarkers(marked, at, marksAll, semantics)
}

// selectErased returns the rows that an Erase deletes, each only once.
func (t *Tablet) selectErased(c Erase) (rows []liveRow, _ error) {
	selected := make(map[string]bool, len(c.Keys))
	for _, key := range c.Keys {
		var row liveRow
		err := t.untilRead(func() (err error) {
			row, err = t.mu.findErased(key, c.AsOf)
			return err
		})
		if err != nil {
			return nil, err
		}
		if found := row.inMem != 0 || row.older != (storedRow{}); found && !selected[string(key)] {
			row.key = key
			selected[string(key)] = true
			rows = append(rows, row)
		}
	}
	if c.Expired == (Cutoff{}) {
		return rows, nil
	}
	return t.onlyExpired(rows, c.Expired)
}

// eraseWithMarkers applies a Write of deletes without a version, because only its rows can become markers.
func (t *Tablet) eraseWithMarkers(rows []liveRow, at Timestamp, marksAll bool, semantics batch.Semantics) error {
	if len(rows) == 0 {
		return nil
	}

	// An Erase has only encoded keys, but a Write needs the values of the key columns.
	table := t.mu.schema
	var keyColumns []schema.Column
	for _, position := range table.Key {
		keyColumns = append(keyColumns, table.Columns[position])
	}
	stored, err := t.readLive(rows, keyColumns)
	if err != nil {
		return err
	}

	// Before the fourth semantics, the Write did not follow those of its Erase.
	if semantics < batch.FourthSemantics {
		semantics = batch.SecondSemantics
	}

	deletes := batch.NewBuilder(table.Columns, len(rows))
	write := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: table.Version, Semantics: semantics}}
	for i, row := range stored {
		for position := range table.Columns {
			column := &table.Columns[position]
			if slices.Contains(table.Key, position) {
				deletes.Columns[position].AppendValue(row.value(position, column))
			} else {
				deletes.Columns[position].AppendValue(column.Empty())
			}
		}
		write.Refs = append(write.Refs, batch.Ref{Row: uint32(i)})
	}
	write.Op = batch.Delete
	write.Batches = []batch.Batch{deletes.View()}

	// The MemRowSet keeps the columns of this entry. It does not pass through applyEntry, so its
	// memory is counted here.
	entry := batch.AppendWrite(nil, write)
	parsed, err := batch.ParseSparse(entry)
	if err != nil {
		return err
	}
	t.mu.mem.bytes.Add(entryBytes(entry, &parsed.Batch))
	_, err = t.write(parsed, Result{Timestamp: at}, len(entry), marksAll)
	return err
}

// liveRow is a row in any rowset. The zero value means none.
type liveRow struct {
	key   []byte
	inMem uint32 // its number in the active MemRowSet plus one, or 0
	older storedRow
}

// readLive returns the rows with at least some of their columns.
func (t *Tablet) readLive(rows []liveRow, columns []schema.Column) ([]cell, error) {
	var older []storedRow
	for _, row := range rows {
		older = append(older, row.older)
	}
	read, err := t.readStored(older, columns)
	if err != nil {
		return nil, err
	}
	stored := make([]cell, len(rows))
	for i, row := range rows {
		switch {
		case row.inMem != 0:
			stored[i] = cellIn(t.mu.mem, row.inMem-1)
		case row.older.frozen != nil:
			stored[i] = cellIn(row.older.frozen.memRowSet, row.older.row)
		default:
			stored[i] = read[row.older]
		}
	}
	return stored, nil
}

// findErased returns the live row of a key, if it was inserted at or before asOf.
func (s *state) findErased(key []byte, asOf Timestamp) (liveRow, error) {
	hash := xxhash.Sum64(key)
	if row, ok := s.mem.liveSince(hash, key, asOf); ok {
		return liveRow{inMem: row + 1}, nil
	}
	for _, f := range s.frozen {
		if row, ok := f.liveSince(hash, key, asOf); ok {
			return liveRow{older: storedRow{frozen: f, row: row}}, nil
		}
	}
	for _, d := range s.searched {
		if row, ok, err := d.LiveSince(key, asOf); err != nil {
			return liveRow{}, fmt.Errorf("rowset %d: %w", d.ID, err)
		} else if ok {
			return liveRow{older: storedRow{disk: d, row: row}}, nil
		}
	}
	return liveRow{}, nil
}

// liveSince returns the live row of a key, if it was inserted at or before asOf.
func (m *memRowSet) liveSince(hash uint64, key []byte, asOf Timestamp) (row uint32, ok bool) {
	if m.Rows == 0 {
		return 0, false
	}
	m.BuildIndex()
	row1 := m.Find(hash, key)
	return row1 - 1, row1 != 0 && !m.Deletions.Has(row1-1) && m.InsertTime(row1-1) <= asOf
}
