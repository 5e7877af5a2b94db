package store

// How writes to a tablet with cold rowsets get through an outage of cold storage.

import (
	"errors"
	"fmt"
	"time"

	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/internal/cold"
	"nyala/store/internal/disk"
)

// A write looks its keys up in the cold rowsets, on every replica. An entry that is in the log cannot be
// rejected, and taking its keys for absent would double their rows. So Apply waits until it can read them.
// That blocks the tablet, and keeps segments of the log that all tablets share. To make it rare, the leader
// proposes such an entry only while its own requests succeed, and after it has read the rows (Prefetch).
const coldRetryMin, coldRetryMax = 100 * time.Millisecond, 5 * time.Second

// WorkColdRead is the kind of work of an Apply that waits for cold storage.
const WorkColdRead = "read cold rows"

// checkColdWrite returns why the leader must not propose an entry now, or nil.
func (t *Tablet) checkColdWrite(entry []byte) error {
	if len(entry) >= batch.HeaderSize && batch.Kind(entry[4]) == batch.KindAdvance { // a read waits for it
		return t.checkNotWaiting()
	}
	if !looksUpKeys(entry) {
		return nil
	}
	if d := t.anyCold(); d != nil {
		return t.checkCold([]*disk.RowSet{d})
	}
	return nil
}

func looksUpKeys(entry []byte) bool {
	return len(entry) >= batch.HeaderSize && (batch.Kind(entry[4]) == batch.KindWrite || batch.Kind(entry[4]) == batch.KindErase)
}

// anyCold returns a cold rowset, or nil if the tablet has none.
func (t *Tablet) anyCold() *disk.RowSet {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.anyCold
}

// untilRead repeats a step of Apply for as long as it fails because of cold storage. The step must be
// idempotent. Only StopWaiting ends the wait, or that a rowset is given up.
func (t *Tablet) untilRead(step func() error) error {
	err := step()
	if !errors.Is(err, ErrColdUnavailable) {
		return err
	}
	if t.entryMemory.hasSlot { // other tablets need it
		<-t.manager.largeRowSlots
		t.entryMemory.hasSlot = false
	}
	t.log.Warn("a write waits for cold storage", "index", t.mu.applied+1, "error", err)
	t.waitsForCold.Store(true)
	defer t.waitsForCold.Store(false)
	defer t.attempted(WorkColdRead, nil)
	for pauses := wait.Doubling(coldRetryMin, coldRetryMax); errors.Is(err, ErrColdUnavailable); err = step() {
		if t.givenUpAmong(t.mu.searched) != nil {
			return errReopenWithoutRowSet
		}
		t.attempted(WorkColdRead, err)
		if !wait.Sleep(t.waiting, pauses.NextBackOff()) {
			return errors.Join(errStoppedWaiting, err)
		}
	}
	return err
}

var errStoppedWaiting = errors.New("the replica was stopped")

// WaitsForCold reports whether Apply is blocked until cold storage responds.
func (t *Tablet) WaitsForCold() bool { return t.waitsForCold.Load() }

// checkNotWaiting fails a read that could otherwise wait for Apply throughout an outage.
func (t *Tablet) checkNotWaiting() error {
	if t.WaitsForCold() {
		return cold.Unavailable(fmt.Errorf("a write to tablet %d waits for it", t.spec.ID))
	}
	return nil
}

// StopWaiting makes an Apply fail the tablet instead of waiting for cold storage. Call it before stopping
// the tablet's log, which waits for Apply. The entry is applied again when the tablet is reopened.
func (t *Tablet) StopWaiting() { t.stopWaiting() }

// StopWaiting is Tablet.StopWaiting for all tablets. It also makes all reads of cold files fail.
func (m *Manager) StopWaiting() {
	m.stopWaiting()
	m.coldReader.Cancel()
}
