package store

// Timestamps that the leader makes final without a log entry (package reserve).

import (
	"encoding/binary"

	"nyala/store/batch"
)

// ReserveEntry returns an AdvanceEntry that also lets the leader who appends it promise timestamps
// up to until.
func ReserveEntry(to, until Timestamp) []byte {
	return command(batch.KindAdvance, binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(to)), uint64(until)))
}

// Promise is called on the leader of a term. It reports whether all entries that are stamped from
// now on get a timestamp after at, and the tablet has applied all entries of earlier terms.
func (t *Tablet) Promise(term uint64, at Timestamp) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.mu.failed != nil || t.mu.term != term || !t.mu.reserved.Covers(term, t.mu.last, at) {
		return false
	}
	t.stamped.Raise(at)
	return true
}

// Position is LastTimestamp, or 0 if the tablet has failed and may lack entries.
func (t *Tablet) Position() Timestamp {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.mu.failed != nil {
		return 0
	}
	return t.mu.last
}

// skipReserved moves the last timestamp past those that the leader of another term may have promised.
func (t *Tablet) skipReserved(term uint64) {
	if last := t.mu.reserved.Before(term, t.mu.last); last != t.mu.last {
		t.mu.Lock()
		t.mu.last = last
		t.mu.Unlock()
	}
}
