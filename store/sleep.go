package store

// The Close and Open commands, which stop an idle tablet from accepting rows until it is woken.

import (
	"encoding/binary"
	"slices"
	"time"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// A tablet that no longer receives writes sleeps: its Raft group stops, and the catalog records
// which rows it has (connector/catalog/sleep.go). After a Close, the tablet rejects Writes, so
// nodes that have not heard of it yet do no harm. After an Open, it accepts them again. Both
// commands carry the number of times that the catalog has woken the tablet, so a delayed one has no
// effect.

type closeCommand struct{ wakes uint32 }

type openCommand struct {
	wakes uint32
	time  Timestamp
}

// CloseEntry returns a command that makes a tablet reject Writes. wakes is the number of its last
// Open.
func CloseEntry(wakes uint32) []byte {
	return command(batch.KindClose, binary.LittleEndian.AppendUint32(nil, wakes))
}

// OpenEntry returns a command that makes a closed tablet accept Writes again. wakes is the number
// of times that the catalog has woken it, and time is the catalog's clock at the last one. Readers
// of the sleeping tablet rely on no row being added at or before that time.
func OpenEntry(wakes uint32, time Timestamp) []byte {
	b := binary.LittleEndian.AppendUint32(nil, wakes)
	return command(batch.KindOpen, binary.LittleEndian.AppendUint64(b, uint64(time)))
}

func parseClose(body []byte) (c closeCommand, err error) {
	r := manifest.NewDecoder(body)
	c.wakes = r.Uint32()
	return c, r.End("close command")
}

func parseOpen(body []byte) (c openCommand, err error) {
	r := manifest.NewDecoder(body)
	c.wakes = r.Uint32()
	c.time = int64(r.Uint64())
	return c, r.End("open command")
}

// close makes the tablet reject Writes, unless it has been woken since the command was proposed.
func (s *state) close(body []byte, r Result) Result {
	c, err := parseClose(body)
	switch {
	case err != nil:
		r.Outcome = Malformed
	case s.Openness != manifest.Openness{Wakes: c.wakes}:
		r.Outcome = Superseded
	default:
		s.Closed = r.Index
	}
	return r
}

func (t *Tablet) openLocked(body []byte, r Result) Result {
	s := &t.mu.state
	c, err := parseOpen(body)
	switch {
	case err != nil:
		r.Outcome = Malformed
	case s.Closed == 0 || c.wakes <= s.Wakes:
		r.Outcome = Superseded
	default:
		s.Openness = manifest.Openness{Wakes: c.wakes}
		r.Timestamp = max(r.Timestamp, c.time)
		t.quiet = time.Now()
		t.expects = true
	}
	return r
}

// Closed returns the index of the Close that is in effect, or 0 if the tablet is open, and the
// number of its last Open.
func (t *Tablet) Closed() (index uint64, wakes uint32) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.Closed, t.mu.Wakes
}

// Quiet returns the time since this replica last saw a write. expects reports that the tablet was
// woken and has received no write since, so one is imminent.
func (t *Tablet) Quiet() (since time.Duration, expects bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return time.Since(t.quiet), t.expects
}

// Rested reports whether this replica of a closed tablet may sleep: all rows are in intact files,
// and no purge is unfinished. at is the index of the Close. Compactions do not matter, so replicas
// may sleep with different files.
func (t *Tablet) Rested() (at uint64, ok bool) {
	s := t.stateNow()
	return s.Closed, s.Closed != 0 && s.durable.Index >= s.Closed && s.failed == nil && len(s.damagedFiles) == 0 && !s.purging()
}

// IsOnDisk reports whether this replica has no rows in memory, and has executed all that it has applied.
func (t *Tablet) IsOnDisk() bool {
	s := t.stateNow()
	return s.onDisk()
}

// CompactionDue reports whether the files of this replica of a closed tablet would still change if
// it stayed awake. That includes what its log has ordered, and it has not executed yet. Dead rows
// within the history do not count, because the catalog wakes the tablet later to drop them.
func (t *Tablet) CompactionDue() bool {
	s := t.stateNow()
	return !s.onDisk() || s.needsConversion() || len(t.pick(&s, true)) > 0
}

// Rest makes the tablet durable up to its last entry if all rows are in files, so that its log is
// empty when its Raft group stops. It also releases the leftover files of compactions and copies.
func (t *Tablet) Rest() error {
	t.files.Lock()
	t.discardCompactedLocked()
	if t.preparing.Load() == 0 {
		t.discardPreparedLocked(nil)
	}
	t.files.Unlock()
	t.sweep()
	_, err := t.saveIdle()
	return err
}

// closedQuiet is how long a closed tablet waits before it writes its manifest as of the last entry.
const closedQuiet = 2 * tick

// quietFor returns how long a tablet waits for another entry before it writes its manifest without
// a flush: between one and two times idleQuiet. After a start, every tablet has an entry from its
// new leader, and syncing all manifests at once would stall the log. Tests use a shorter time, so
// that tablets are often idle.
func (spec *Spec) quietFor(s *state) time.Duration {
	if assert.Invariants || s.Closed > s.durable.Index {
		return closedQuiet
	}
	return idleQuiet + time.Duration(firstFlush(spec.ID, int64(idleQuiet)))
}

// LacksKeys reports whether it is certain, without waiting for the disk, that a tablet without unflushed
// rows has none of the keys that a scan selects. That costs a fraction of the scan.
func (t *Tablet) LacksKeys(o ScanOptions) bool {
	s := &Scanner{}
	table, err := t.holdAll(s, o.At)
	if err != nil {
		return false
	}
	defer disk.ReleaseAll(s.disks)
	if _, err := s.bindKeys(table, &o); err != nil || slices.ContainsFunc(s.mems, func(m memView) bool { return len(m.batches) > 0 }) {
		return false
	}
	return !slices.ContainsFunc(s.disks, func(d *disk.RowSet) bool {
		if !s.keys.Overlaps(d.Summary.Least, d.Summary.Greatest) {
			return false
		}
		rows, err := d.TryLocate(&s.keys)
		return err != nil || len(rows) > 0
	})
}
