package store

// The Erase command, which deletes the rows that a condition selected, and starts a purge.

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/store/batch"
)

// Erase deletes the rows that a read has selected. A Write of deletes would not do: it would also
// delete a row that was written after the read, and again whenever it is resent.
type Erase struct {
	Keys  [][]byte  // encoded primary keys
	AsOf  Timestamp // rows that were inserted after this time stay
	Purge Timestamp // unless 0, rows that were dead at this time must leave the files (purge.go)

	Exempt Exemption // from that purge; needs data format 8
}

// Entry returns the command, which is idempotent. Result.Rows counts the deleted rows.
func (c Erase) Entry() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(le.AppendUint64(le.AppendUint64(nil, uint64(c.AsOf)), uint64(c.Purge)), uint32(len(c.Keys)))
	for _, key := range c.Keys {
		b = append(le.AppendUint32(b, uint32(len(key))), key...)
	}
	if len(c.Exempt.RowSets) > 0 {
		b = appendFingerprints(le.AppendUint64(b, c.Exempt.Basis), c.Exempt.RowSets)
	}
	return command(batch.KindErase, b)
}

func parseErase(body []byte) (c Erase, err error) {
	r := &reader{b: body}
	c.AsOf, c.Purge = int64(r.u64()), int64(r.u64())
	for range r.count(4) {
		c.Keys = append(c.Keys, r.bytes())
	}
	if len(r.b) > 0 {
		c.Exempt = Exemption{Basis: r.u64(), RowSets: r.fingerprints()}
	}
	return c, r.end("erase command")
}

// applyErase applies an Erase. Like a Write, it looks keys up without holding mu.
func (t *Tablet) applyErase(e Entry, h batch.Header, body []byte, r Result) Result {
	s := &t.mu.state
	r.Timestamp = max(h.Timestamp, s.last+1)
	c, err := parseErase(body)
	switch width := s.mem.keys.Width; {
	case err != nil, width > 0 && !c.hasWidth(width):
		r.Outcome = Malformed
	case s.closed != 0:
		r.Outcome, r.Next = Closed, int64(s.wakes)
	default:
		if r.Rows, err = t.eraseKeys(c, r.Timestamp); err != nil {
			return t.fail(r, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.Outcome == Applied {
		s.writes++
		s.batches = s.mem.batches
		t.quiet, t.expects = time.Now(), false
		if at := min(c.Purge, r.Timestamp); at > 0 {
			s.purge, s.purgeSeen = s.purge.with(at, c.Exempt), time.Now()
		}
	}
	s.last, s.applied, s.term = r.Timestamp, e.Index, e.Term
	return r
}

func (c Erase) hasWidth(width int) bool {
	for _, key := range c.Keys {
		if len(key) != width {
			return false
		}
	}
	return true
}

// eraseKeys marks the live rows of the keys deleted at the time at, unless they were inserted after AsOf.
func (t *Tablet) eraseKeys(c Erase, at Timestamp) (deleted uint32, _ error) {
	m, before := t.mu.mem, t.mu.mem.footprint()
	var zeros []liveRow
	for _, key := range c.Keys {
		row, err := t.findErased(key, c.AsOf)
		switch {
		case err != nil:
			return 0, err
		case row == liveRow{}:
			continue
		case t.mu.schema.HasZeroQualifier(key):
			zeros = append(zeros, row)
		case row.inMem != 0:
			m.deletions.set(row.inMem-1, at)
		default:
			t.deleteRow(row.older, at, key)
		}
		deleted++
	}
	m.bytes.Add(m.footprint() - before)
	return deleted, t.eraseZeroQualifiers(zeros, at)
}

// liveRow is a row in any rowset. The zero value means none.
type liveRow struct {
	inMem uint32 // its number in the active MemRowSet plus one, or 0
	older storedRow
}

// findErased returns the live row of a key, if it was inserted at or before asOf.
func (t *Tablet) findErased(key []byte, asOf Timestamp) (liveRow, error) {
	s, hash := &t.mu.state, xxhash.Sum64(key)
	if row, ok := s.mem.liveSince(hash, key, asOf); ok {
		return liveRow{inMem: row + 1}, nil
	}
	for _, f := range s.frozen {
		if row, ok := f.liveSince(hash, key, asOf); ok {
			return liveRow{older: storedRow{frozen: f, row: row}}, nil
		}
	}
	for _, d := range s.disks {
		if row, ok, err := d.liveSince(key, asOf); err != nil {
			return liveRow{}, fmt.Errorf("rowset %d: %w", d.id, err)
		} else if ok {
			return liveRow{older: storedRow{disk: d, row: row}}, nil
		}
	}
	return liveRow{}, nil
}

// liveSince returns the live row of a key, if it was inserted at or before asOf.
func (m *memRowSet) liveSince(hash uint64, key []byte, asOf Timestamp) (row uint32, ok bool) {
	if m.rows == 0 {
		return 0, false
	}
	m.buildIndex()
	row1 := m.find(hash, key)
	return row1 - 1, row1 != 0 && !m.deletions.has(row1-1) && m.insertTime(row1-1) <= asOf
}

func (d *diskRowSet) liveSince(key []byte, asOf Timestamp) (row uint32, ok bool, err error) {
	if d.summary.FirstInsert > asOf {
		return 0, false, nil
	}
	row, ok, err = d.liveRow(key)
	if err != nil || !ok || d.summary.LastInsert <= asOf {
		return row, ok, err
	}
	inserted, err := d.AppendInsertTimes(nil, int(row), int(row)+1)
	return row, err == nil && inserted[0] <= asOf, err
}
